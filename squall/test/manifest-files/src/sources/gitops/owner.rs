//! Decides which objects Flux and Argo CD delete together with their *owner*. An owner is an object that deploys other
//! objects.

use serde_json::Value;

use super::application_set::is_application_set;
use super::synced::is_sync;
use super::{argo, flux};
use crate::deploy_order::ARGO_OPTIONS;
use crate::deploy_tool::DeployTool;
use crate::sources::workload::items;
use crate::target::Document;

/// The kind of an owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnerKind {
    Application,
    ApplicationSet,
    HelmRelease,
    Kustomization,
}

impl OwnerKind {
    /// Returns the kind of an object, if it is an owner.
    pub fn of(object: &Document) -> Option<Self> {
        match object.kind() {
            "Application" => argo::is_application(object).then_some(Self::Application),
            "ApplicationSet" => is_application_set(object).then_some(Self::ApplicationSet),
            "HelmRelease" => flux::is_release(object).then_some(Self::HelmRelease),
            "Kustomization" => is_sync(object).then_some(Self::Kustomization),
            _ => None,
        }
    }

    /// Returns whether deleting `owner` also deletes `object`, one of the objects that `owner` deploys.
    pub fn cascades(self, owner: &Document, object: &Document) -> bool {
        let spec = &owner.json["spec"];
        let is_active = spec["suspend"] != true;
        match self {
            Self::Application => {
                let mut finalizers = items(&owner.json, "/metadata/finalizers").iter().filter_map(Value::as_str);
                let has_option = |option: &&str| {
                    object.lists(ARGO_OPTIONS, option)
                        || items(spec, "/syncPolicy/syncOptions").contains(&(*option).into())
                };
                finalizers.any(|name| name.starts_with(argo::FINALIZER))
                    && !["Delete=false", "Delete=confirm"].iter().any(has_option)
                    && !object.lists("helm.sh/resource-policy", "keep")
                    && object.kind() != "CustomResourceDefinition"
            }
            // If the `ApplicationSet` has no finalizer, all its Applications are deleted with it. A finalizer lets the
            // controller first detach the Applications that it must not delete.
            Self::ApplicationSet => self.prunes(owner, object) || items(&owner.json, "/metadata/finalizers").is_empty(),
            Self::HelmRelease => is_active && DeployTool::HELM.manages(object) && !DeployTool::HELM.spares(object),
            Self::Kustomization => {
                let deletes = match owner.text("/spec/deletionPolicy") {
                    "" | "MirrorPrune" => spec["prune"] == true,
                    policy => policy != "Orphan",
                };
                is_active && deletes && !DeployTool::FLUX.spares(object)
            }
        }
    }

    /// Returns whether `owner` deletes `object` after the user removes `object` from the manifests.
    pub fn prunes(self, owner: &Document, object: &Document) -> bool {
        let tool = match self {
            Self::Application => DeployTool::of_application(owner),
            Self::ApplicationSet => {
                return !["create-only", "create-update"].contains(&owner.text("/spec/syncPolicy/applicationsSync"));
            }
            Self::HelmRelease => DeployTool::of_helm_release(owner),
            Self::Kustomization => DeployTool::of_kustomization(owner),
        };
        owner.json["spec"]["suspend"] != true && tool.prunes() && tool.manages(object) && !tool.spares(object)
    }

    /// Describes the setting that keeps an owner's objects in the cluster when the owner is deleted.
    pub const fn orphaning(self) -> &'static str {
        match self {
            Self::Application => "without the finalizer `resources-finalizer.argocd.argoproj.io`",
            Self::ApplicationSet => {
                "with `syncPolicy.preserveResourcesOnDeletion: true` and no finalizer in its template"
            }
            Self::HelmRelease => "with `suspend: true`",
            Self::Kustomization => "with `deletionPolicy: Orphan`, or with `prune: false` and no `deletionPolicy`",
        }
    }

    /// Describes the setting that turns off pruning for an owner's objects.
    pub const fn sparing(self) -> &'static str {
        match self {
            Self::Application | Self::Kustomization => "with `prune: false`",
            Self::ApplicationSet => self.orphaning(),
            Self::HelmRelease => "with the annotation `helm.sh/resource-policy: keep` on these objects",
        }
    }
}

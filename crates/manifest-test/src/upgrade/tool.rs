//! When each deploy tool applies an object, and whether it deletes the object once the manifests drop it.

use super::release::Item;
use crate::versions::DeployTool;

const HELM_HOOK: &str = "helm.sh/hook";
const HELM_WEIGHT: &str = "helm.sh/hook-weight";
const HELM_DELETE_POLICY: &str = "helm.sh/hook-delete-policy";
const ARGO_HOOK: &str = "argocd.argoproj.io/hook";
const ARGO_WAVE: &str = "argocd.argoproj.io/sync-wave";
const ARGO_OPTIONS: &str = "argocd.argoproj.io/sync-options";
const ARGO_DELETE_POLICY: &str = "argocd.argoproj.io/hook-delete-policy";

/// A step of an upgrade. Steps run in the order of this type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stage {
    pub phase: Phase,
    /// The weight of a Helm hook, or the sync wave of Argo CD.
    pub wave: i64,
}

/// The parts of an upgrade.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The `pre-upgrade` or `PreSync` hooks.
    Before,
    /// The ordinary objects.
    Main,
    /// The `post-upgrade` or `PostSync` hooks.
    After,
}

impl Stage {
    /// The stage before all others.
    pub const FIRST: Self = Self { phase: Phase::Before, wave: i64::MIN };
    /// The stage of an object without annotations.
    pub const MAIN: Self = Self { phase: Phase::Main, wave: 0 };
}

impl DeployTool {
    /// Returns the name of the tool in messages.
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Kubectl => "kubectl apply",
            Self::KubectlPrune => "kubectl apply --prune",
            Self::Helm => "Helm",
            Self::Argocd => "Argo CD",
            Self::ArgocdNoPrune => "Argo CD without pruning",
        }
    }

    /// Whether the tool starts a stage only when the workloads of the earlier stages are available.
    pub(crate) const fn waits_for_workloads(self) -> bool {
        matches!(self, Self::Argocd | Self::ArgocdNoPrune)
    }

    /// Whether the tool deletes the objects that the new version no longer has.
    pub(crate) const fn prunes(self) -> bool {
        matches!(self, Self::KubectlPrune | Self::Helm | Self::Argocd)
    }

    /// Whether the tool treats an object as a hook, which it creates anew for each upgrade.
    pub(crate) fn is_hook(self, item: &Item<'_>) -> bool {
        let has = |annotation| !item.annotation(annotation).is_empty();
        match self {
            _ if item.document.lender.is_some() => false,
            Self::Kubectl | Self::KubectlPrune => false,
            Self::Helm => has(HELM_HOOK),
            Self::Argocd | Self::ArgocdNoPrune => has(HELM_HOOK) || has(ARGO_HOOK),
        }
    }

    /// Whether an object is a definition that Helm installs from the directory `crds`, and never touches again.
    pub(crate) fn installs_once(self, item: &Item<'_>) -> bool {
        let is_outside_release = match item.is_from_cluster() {
            true => item.annotation("meta.helm.sh/release-name").is_empty(),
            false => item.document.is_from_crds,
        };
        self == Self::Helm
            && item.key.is("CustomResourceDefinition")
            && is_outside_release
            && item.document.lender.is_none()
    }

    /// Whether the tool updates an object in place, as a part of the release.
    pub(crate) fn manages(self, item: &Item<'_>) -> bool {
        !self.is_hook(item) && !self.installs_once(item) && item.document.lender.is_none()
    }

    /// Returns the first stage of an upgrade that applies an object; `None` if an upgrade leaves the object out.
    pub(crate) fn stage(self, item: &Item<'_>) -> Option<Stage> {
        let number = |annotation| item.annotation(annotation).parse::<i64>().ok();
        let first_listed = |annotation, events: &[(&str, Phase)]| {
            events.iter().find(|(event, _)| item.lists(annotation, event)).map(|(_, phase)| *phase)
        };
        match self {
            // Another target deploys a borrowed object, and is assumed to do so in time.
            _ if item.document.lender.is_some() => Some(Stage::FIRST),
            Self::Kubectl | Self::KubectlPrune => Some(Stage::MAIN),
            Self::Helm if self.manages(item) => Some(Stage::MAIN),
            Self::Helm => Some(Stage {
                phase: first_listed(HELM_HOOK, &[("pre-upgrade", Phase::Before), ("post-upgrade", Phase::After)])?,
                wave: number(HELM_WEIGHT).unwrap_or(0),
            }),
            Self::Argocd | Self::ArgocdNoPrune => {
                let phase = if !self.is_hook(item) {
                    Phase::Main
                } else if item.annotation(ARGO_HOOK).is_empty() {
                    // Argo CD does not tell an installation from an upgrade.
                    let before = ["pre-install", "pre-upgrade"].map(|event| (event, Phase::Before));
                    let after = ["post-install", "post-upgrade"].map(|event| (event, Phase::After));
                    first_listed(HELM_HOOK, &[before, after].concat())?
                } else {
                    let events = [("PreSync", Phase::Before), ("Sync", Phase::Main), ("PostSync", Phase::After)];
                    first_listed(ARGO_HOOK, &events)?
                };
                Some(Stage { phase, wave: number(ARGO_WAVE).or_else(|| number(HELM_WEIGHT)).unwrap_or(0) })
            }
        }
    }

    /// Returns the stage at whose end the tool deletes an object that the new version no longer has.
    pub(crate) fn deletion_stage(self, item: &Item<'_>) -> Stage {
        match self == Self::Argocd && item.lists(ARGO_OPTIONS, "PruneLast=true") {
            true => Stage { phase: Phase::Main, wave: i64::MAX },
            false => self.stage(item).unwrap_or(Stage::MAIN),
        }
    }

    /// Whether an annotation keeps the tool from deleting an object.
    pub(crate) fn spares(self, item: &Item<'_>) -> bool {
        match self {
            Self::Kubectl | Self::KubectlPrune => item.lists("kustomize.toolkit.fluxcd.io/prune", "disabled"),
            Self::Helm => item.lists("helm.sh/resource-policy", "keep"),
            Self::Argocd | Self::ArgocdNoPrune => item.lists(ARGO_OPTIONS, "Prune=false"),
        }
    }

    /// Whether an annotation lets the tool delete and create an object that it cannot update.
    pub(crate) fn forces(self, item: &Item<'_>) -> bool {
        match self {
            Self::Kubectl | Self::KubectlPrune => item.lists("kustomize.toolkit.fluxcd.io/force", "enabled"),
            Self::Helm => false,
            Self::Argocd | Self::ArgocdNoPrune => item.lists(ARGO_OPTIONS, "Force=true"),
        }
    }

    /// Whether an annotation makes the tool delete and create an object in every upgrade.
    pub(crate) fn always_recreates(self, item: &Item<'_>) -> bool {
        self.waits_for_workloads() && self.forces(item) && item.lists(ARGO_OPTIONS, "Replace=true")
    }

    /// Whether an object still exists when the next upgrade starts.
    pub(crate) fn leaves_in_place(self, item: &Item<'_>) -> bool {
        let is_cleaned_up =
            item.lists(HELM_DELETE_POLICY, "hook-succeeded") || item.lists(ARGO_DELETE_POLICY, "HookSucceeded");
        let expires = item.key.is("Job") && !item.json()["spec"]["ttlSecondsAfterFinished"].is_null();
        !(expires || item.document.name().is_empty() || (self.is_hook(item) && is_cleaned_up))
    }

    /// Whether the tool fails to create a hook if the object exists already.
    pub(crate) fn collides_with_old_hook(self, item: &Item<'_>) -> bool {
        let has_policy = !item.annotation(HELM_DELETE_POLICY).is_empty();
        self == Self::Helm && has_policy && !item.lists(HELM_DELETE_POLICY, "before-hook-creation")
    }
}

//! When each deploy tool applies an object, and whether it deletes the object once the manifests drop it.

use crate::deploy_tool::DeployTool;
use crate::target::Document;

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
    pub const fn title(self) -> &'static str {
        match self {
            Self::Kubectl => "kubectl apply",
            Self::KubectlPrune => "kubectl apply --prune",
            Self::Helm => "Helm",
            Self::Argocd => "Argo CD",
            Self::ArgocdNoPrune => "Argo CD without pruning",
        }
    }

    /// Whether the tool starts a stage only when the workloads of the earlier stages are available.
    pub const fn waits_for_workloads(self) -> bool {
        matches!(self, Self::Argocd | Self::ArgocdNoPrune)
    }

    /// Whether the tool deletes the objects that the new version no longer has.
    pub const fn prunes(self) -> bool {
        matches!(self, Self::KubectlPrune | Self::Helm | Self::Argocd)
    }

    /// Whether the tool treats an object as a hook, which it creates anew for each upgrade.
    pub fn is_hook(self, object: &Document) -> bool {
        let has = |annotation| !object.annotation(annotation).is_empty();
        match self {
            _ if object.lender.is_some() => false,
            Self::Kubectl | Self::KubectlPrune => false,
            Self::Helm => has(HELM_HOOK),
            Self::Argocd | Self::ArgocdNoPrune => has(HELM_HOOK) || has(ARGO_HOOK),
        }
    }

    /// Whether an object is a definition that Helm installs from the directory `crds`, and never touches again.
    pub fn installs_once(self, object: &Document) -> bool {
        let is_outside_release = match object.is_from_cluster() {
            true => object.annotation("meta.helm.sh/release-name").is_empty(),
            false => object.is_from_crds,
        };
        self == Self::Helm
            && object.kind() == "CustomResourceDefinition"
            && is_outside_release
            && object.lender.is_none()
    }

    /// Whether the tool updates an object in place, as a part of the release.
    pub fn manages(self, object: &Document) -> bool {
        !self.is_hook(object) && !self.installs_once(object) && object.lender.is_none()
    }

    /// Returns the first stage of an upgrade that applies an object; `None` if an upgrade leaves the object out.
    pub fn stage(self, object: &Document) -> Option<Stage> {
        let number = |annotation| object.annotation(annotation).parse::<i64>().ok();
        let first_listed = |annotation, events: &[(&str, Phase)]| {
            events.iter().find(|(event, _)| object.lists(annotation, event)).map(|(_, phase)| *phase)
        };
        match self {
            // Another target deploys a borrowed object, and is assumed to do so in time.
            _ if object.lender.is_some() => Some(Stage::FIRST),
            Self::Kubectl | Self::KubectlPrune => Some(Stage::MAIN),
            Self::Helm if self.manages(object) => Some(Stage::MAIN),
            Self::Helm => Some(Stage {
                phase: first_listed(HELM_HOOK, &[("pre-upgrade", Phase::Before), ("post-upgrade", Phase::After)])?,
                wave: number(HELM_WEIGHT).unwrap_or(0),
            }),
            Self::Argocd | Self::ArgocdNoPrune => {
                let phase = if !self.is_hook(object) {
                    Phase::Main
                } else if object.annotation(ARGO_HOOK).is_empty() {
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

    /// Like [`Self::stage`], for the first installation.
    pub fn installation_stage(self, object: &Document) -> Option<Stage> {
        if self != Self::Helm || !self.is_hook(object) {
            return self.stage(object);
        }
        let events = [("pre-install", Phase::Before), ("post-install", Phase::After)];
        let (_, phase) = events.into_iter().find(|(event, _)| object.lists(HELM_HOOK, event))?;
        Some(Stage { phase, wave: object.annotation(HELM_WEIGHT).parse().unwrap_or(0) })
    }

    /// Returns the stage at whose end the tool deletes an object that the new version no longer has.
    pub fn deletion_stage(self, object: &Document) -> Stage {
        match self == Self::Argocd && object.lists(ARGO_OPTIONS, "PruneLast=true") {
            true => Stage { phase: Phase::Main, wave: i64::MAX },
            false => self.stage(object).unwrap_or(Stage::MAIN),
        }
    }

    /// Whether an annotation keeps the tool from deleting an object.
    pub fn spares(self, object: &Document) -> bool {
        match self {
            Self::Kubectl | Self::KubectlPrune => object.lists("kustomize.toolkit.fluxcd.io/prune", "disabled"),
            Self::Helm => object.lists("helm.sh/resource-policy", "keep"),
            Self::Argocd | Self::ArgocdNoPrune => object.lists(ARGO_OPTIONS, "Prune=false"),
        }
    }

    /// Whether an annotation lets the tool delete and create an object that it cannot update.
    pub fn forces(self, object: &Document) -> bool {
        match self {
            Self::Kubectl | Self::KubectlPrune => object.lists("kustomize.toolkit.fluxcd.io/force", "enabled"),
            Self::Helm => false,
            Self::Argocd | Self::ArgocdNoPrune => object.lists(ARGO_OPTIONS, "Force=true"),
        }
    }

    /// Whether an annotation makes the tool delete and create an object in every upgrade.
    pub fn always_recreates(self, object: &Document) -> bool {
        self.waits_for_workloads() && self.forces(object) && object.lists(ARGO_OPTIONS, "Replace=true")
    }

    /// Whether an object still exists when the next upgrade starts.
    pub fn leaves_in_place(self, object: &Document) -> bool {
        let is_cleaned_up =
            object.lists(HELM_DELETE_POLICY, "hook-succeeded") || object.lists(ARGO_DELETE_POLICY, "HookSucceeded");
        let expires = object.kind() == "Job"
            && object.group() == "batch"
            && !object.json["spec"]["ttlSecondsAfterFinished"].is_null();
        !(expires || object.name().is_empty() || (self.is_hook(object) && is_cleaned_up))
    }

    /// Whether the tool fails to create a hook if the object exists already.
    pub fn collides_with_old_hook(self, object: &Document) -> bool {
        let has_policy = !object.annotation(HELM_DELETE_POLICY).is_empty();
        self == Self::Helm && has_policy && !object.lists(HELM_DELETE_POLICY, "before-hook-creation")
    }
}

//! Decides when each deploy tool applies an object, and whether it deletes an object that is removed from the
//! manifests.

use crate::deploy_tool::{DeployTool, Program, Settings};
use crate::target::Document;

const HELM_HOOK: &str = "helm.sh/hook";
const HELM_WEIGHT: &str = "helm.sh/hook-weight";
const HELM_DELETE_POLICY: &str = "helm.sh/hook-delete-policy";
pub(crate) const ARGO_HOOK: &str = "argocd.argoproj.io/hook";
pub(crate) const ARGO_WAVE: &str = "argocd.argoproj.io/sync-wave";
pub(crate) const ARGO_OPTIONS: &str = "argocd.argoproj.io/sync-options";
const ARGO_DELETE_POLICY: &str = "argocd.argoproj.io/hook-delete-policy";

/// A step of an upgrade. Steps run in ascending order: by phase, and then by wave.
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

/// What a deploy tool is asked to do. Only Helm distinguishes between these operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// `helm install`.
    Install,
    /// `helm upgrade`.
    Upgrade,
    /// `helm rollback`.
    Rollback,
}

/// When a tool deletes a Helm or Argo CD hook.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cleanup {
    /// Before it creates the hook again.
    BeforeCreation,
    /// After the hooks have succeeded.
    Succeeded,
    /// After the hook has failed.
    Failed,
}

impl DeployTool {
    /// Whether the tool waits for a sync wave's workloads to be available before it starts the next wave.
    pub fn waits_for_workloads(self) -> bool {
        self.program == Program::Argocd
    }

    /// Whether the tool deletes the objects that the new version no longer has.
    pub const fn prunes(self) -> bool {
        self.has(Settings::PRUNE)
    }

    /// Whether the tool sends an object by server-side apply.
    pub fn applies_server_side(self, object: &Document) -> bool {
        self.sync_option(object, "ServerSideApply", Settings::SERVER_SIDE)
            && !self.sync_option(object, "Replace", Settings::REPLACE)
    }

    /// Whether the tool treats an object as a hook. The tool creates a hook anew for each upgrade.
    pub fn is_hook(self, object: &Document) -> bool {
        let has = |annotation| !object.annotation(annotation).is_empty();
        match self.program {
            _ if object.lender.is_some() => false,
            Program::Kubectl | Program::Flux => false,
            Program::Helm => has(HELM_HOOK),
            Program::Argocd => has(HELM_HOOK) || has(ARGO_HOOK),
        }
    }

    /// Whether an object is a CRD that Helm installs from the directory `crds`, and never touches again.
    pub fn installs_once(self, object: &Document) -> bool {
        self.is_outside_release(object) && !self.has(Settings::UPDATE_DEFINITIONS)
    }

    /// Whether the tool updates an object in place, as a part of the release.
    pub fn manages(self, object: &Document) -> bool {
        !self.is_hook(object) && !self.installs_once(object) && object.lender.is_none()
    }

    /// Whether the tool only creates the object, and never updates it.
    pub fn only_creates(self, object: &Document) -> bool {
        self.installs_once(object)
            || self.has_flux_mark(object, "ssa", "IfNotPresent")
            || (self.has(Settings::KEEP_SECRETS) && !object.regenerated.is_empty() && !self.is_hook(object))
    }

    /// Returns the stages in which `operation` applies `object`, in order. A hook may run in several stages.
    pub fn stages(self, object: &Document, operation: Operation) -> Vec<Stage> {
        let number = |annotation| object.annotation(annotation).parse::<i64>().ok();
        let is_later = operation != Operation::Install;
        let wave = match self.program {
            // Another chart or overlay deploys this object. Assume that the object is deployed first.
            _ if object.lender.is_some() => return vec![Stage::FIRST],
            _ if object.is_install_only && is_later => return Vec::new(),
            _ if self.has_flux_mark(object, "ssa", "Ignore") => return Vec::new(),
            _ if self.has_flux_mark(object, "reconcile", "disabled") => return Vec::new(),
            Program::Helm if self.is_outside_release(object) => {
                let is_upgraded = operation == Operation::Upgrade && self.has(Settings::CREATE_DEFINITIONS);
                return Vec::from_iter((is_upgraded || !is_later).then_some(Stage::FIRST));
            }
            Program::Helm if self.is_hook(object) => number(HELM_WEIGHT),
            Program::Kubectl | Program::Flux | Program::Helm => None,
            Program::Argocd => number(ARGO_WAVE).or_else(|| number(HELM_WEIGHT)),
        };
        let phases =
            [Phase::Before, Phase::Main, Phase::After].into_iter().filter(|phase| match self.is_hook(object) {
                true => self.runs_hook(object, operation, *phase),
                false => *phase == Phase::Main,
            });
        phases.map(|phase| Stage { phase, wave: wave.unwrap_or(0) }).collect()
    }

    /// Returns the first stage in which an upgrade applies an object; `None` if an upgrade leaves the object out.
    pub fn stage(self, object: &Document) -> Option<Stage> {
        self.stages(object, Operation::Upgrade).first().copied()
    }

    /// Like [`Self::stage`], for the first installation.
    pub fn installation_stage(self, object: &Document) -> Option<Stage> {
        self.stages(object, Operation::Install).first().copied()
    }

    /// Returns the stage after which the tool deletes a removed object.
    pub fn deletion_stage(self, object: &Document) -> Stage {
        match self.prunes() && self.sync_option(object, "PruneLast", Settings::PRUNE_LAST) {
            true => Stage { phase: Phase::Main, wave: i64::MAX },
            false => self.stage(object).unwrap_or(Stage::MAIN),
        }
    }

    /// Whether a setting or an annotation forbids the tool to delete an object.
    pub fn spares(self, object: &Document) -> bool {
        match self.program {
            Program::Kubectl | Program::Flux => [("prune", "disabled"), ("reconcile", "disabled"), ("ssa", "Ignore")]
                .iter()
                .any(|(name, value)| self.has_flux_mark(object, name, value)),
            Program::Helm => object.lists("helm.sh/resource-policy", "keep") || self.is_outside_release(object),
            Program::Argocd => {
                let has = |option| object.lists(ARGO_OPTIONS, option);
                has("Prune=false") || has("Prune=confirm") || (self.has(Settings::SPARE) && !has("Prune=true"))
            }
        }
    }

    /// Whether the tool deletes and recreates an object that it cannot update.
    pub fn forces(self, object: &Document) -> bool {
        self.sync_option(object, "Force", Settings::FORCE) || self.has_flux_mark(object, "force", "enabled")
    }

    /// Whether the tool deletes and recreates an object in every upgrade.
    pub fn always_recreates(self, object: &Document) -> bool {
        self.cleans_up(object, Cleanup::BeforeCreation)
            || (self.forces(object) && self.sync_option(object, "Replace", Settings::REPLACE))
    }

    /// Whether `object` is a hook that the tool deletes at `time`.
    pub fn cleans_up(self, object: &Document, time: Cleanup) -> bool {
        let (helm, argo) = match time {
            Cleanup::BeforeCreation => ("before-hook-creation", "BeforeHookCreation"),
            Cleanup::Succeeded => ("hook-succeeded", "HookSucceeded"),
            Cleanup::Failed => ("hook-failed", "HookFailed"),
        };
        let policies = [(HELM_DELETE_POLICY, helm), (ARGO_DELETE_POLICY, argo)];
        let policies = if self.is_helm() { &policies[..1] } else { &policies };
        let is_default =
            time == Cleanup::BeforeCreation && policies.iter().all(|(name, _)| object.annotation(name).is_empty());
        self.is_hook(object)
            && !(self.is_helm() && object.kind() == "CustomResourceDefinition")
            && (is_default || policies.iter().any(|(name, value)| object.lists(name, value)))
    }

    /// Whether an object still exists when the next upgrade starts.
    pub fn leaves_in_place(self, object: &Document) -> bool {
        !(object.expires() || self.cleans_up(object, Cleanup::Succeeded))
    }

    fn runs_hook(self, hook: &Document, operation: Operation, phase: Phase) -> bool {
        let (prefix, argo_event) = match phase {
            Phase::Before => ("pre", "PreSync"),
            Phase::Main => ("", "Sync"),
            Phase::After => ("post", "PostSync"),
        };
        let lists = |event: &str| hook.lists(HELM_HOOK, &format!("{prefix}-{event}"));
        match operation {
            _ if !self.is_helm() && hook.annotation(ARGO_HOOK).is_empty() => lists("install") || lists("upgrade"),
            _ if !self.is_helm() => hook.lists(ARGO_HOOK, argo_event),
            Operation::Install => lists("install"),
            Operation::Upgrade => lists("upgrade") && !self.has(Settings::NO_HOOKS),
            Operation::Rollback => lists("rollback"),
        }
    }

    fn is_outside_release(self, object: &Document) -> bool {
        let is_from_crds = match object.is_from_cluster() {
            true => object.annotation("meta.helm.sh/release-name").is_empty(),
            false => object.is_from_crds,
        };
        self.is_helm() && object.kind() == "CustomResourceDefinition" && is_from_crds && object.lender.is_none()
    }

    /// Returns whether `setting` is on for `object`. The object's Argo CD sync option `name` overrides the tool's
    /// setting.
    fn sync_option(self, object: &Document, name: &str, setting: Settings) -> bool {
        let is =
            |value: bool| self.program == Program::Argocd && object.lists(ARGO_OPTIONS, &format!("{name}={value}"));
        is(true) || (self.has(setting) && !is(false))
    }

    /// Whether `object` has the Flux label or annotation `name` set to `value`. Such a label or annotation shows that
    /// Flux deploys the object, even if this repository has no Flux `Kustomization` for it.
    fn has_flux_mark(self, object: &Document, name: &str, value: &str) -> bool {
        let has = |map: &&str| {
            let mark = &object.json["metadata"][map][format!("kustomize.toolkit.fluxcd.io/{name}")];
            mark.as_str().is_some_and(|mark| mark.eq_ignore_ascii_case(value))
        };
        matches!(self.program, Program::Kubectl | Program::Flux) && ["labels", "annotations"].iter().any(has)
    }
}

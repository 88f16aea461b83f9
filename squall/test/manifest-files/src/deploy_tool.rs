//! The tools that deploy manifests, and their settings. [`crate::deploy_order`] describes what they do with each
//! object.

use std::str::FromStr;

use bitflags::bitflags;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::value;

/// The program that applies a new version. It decides the order of the objects, the hooks, and what is deleted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(from = "ToolName")]
#[schemars(with = "ToolName")]
pub struct DeployTool {
    /// The program.
    pub program: Program,
    /// The behavior that depends on the program's version and configuration.
    pub settings: Settings,
}

/// A program that deploys manifests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Program {
    /// `kubectl apply`.
    #[default]
    Kubectl,
    /// Helm, also as a part of Flux.
    Helm,
    /// Argo CD.
    Argocd,
    /// The controller of Flux's `Kustomization`.
    Flux,
}

bitflags! {
    /// The settings of a [`DeployTool`] that apply to all objects.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
    pub struct Settings: u32 {
        /// Deletes the objects that the new version no longer has.
        const PRUNE = 1;
        /// Prunes only after all other objects are healthy.
        const PRUNE_LAST = 1 << 1;
        /// Never prunes (`Prune=false`), or prunes only after a person confirms (`Prune=confirm`).
        const SPARE = 1 << 2;
        /// Uses server-side apply.
        const SERVER_SIDE = 1 << 3;
        /// Behaves like the installed version of Helm. The settings of that version are added when a chart is rendered.
        const AS_INSTALLED = 1 << 4;
        /// Takes over the fields that other field managers own, instead of failing with a conflict.
        const TAKE_FIELDS = 1 << 5;
        /// Lets the Helm release adopt objects that already exist in the cluster.
        const TAKE_OBJECTS = 1 << 6;
        /// Deletes and recreates an object that it cannot update.
        const FORCE = 1 << 7;
        /// Replaces objects instead of patching them.
        const REPLACE = 1 << 8;
        /// In an upgrade, creates any missing CRDs from the chart's `crds` directory.
        const CREATE_DEFINITIONS = 1 << 9;
        /// Updates the CRDs from the chart's `crds` directory.
        const UPDATE_DEFINITIONS = 1 << 10;
        /// Waits for the workloads to be ready before it runs the hooks that follow them.
        const WAIT = 1 << 11;
        /// Runs no hooks in an upgrade.
        const NO_HOOKS = 1 << 12;
        /// Leaves the `replicas` of existing workloads alone.
        const KEEP_REPLICAS = 1 << 13;
        /// Leaves the data of existing Secrets alone.
        const KEEP_SECRETS = 1 << 14;
        /// Keeps the successful hooks when a later hook fails. Helm versions before 3.19 do this.
        const LEAVE_HOOKS = 1 << 15;
        /// Updates an object that exists in the cluster, but is missing from the previous revision of the Helm release.
        /// Helm does this from 4.2 on; earlier versions fail.
        const UPDATE_UNRECORDED = 1 << 16;
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum ToolName {
    /// `kubectl apply`, which deletes nothing.
    Kubectl,
    /// `kubectl apply --prune`.
    KubectlPrune,
    /// `kubectl apply --server-side`.
    KubectlServerSide,
    /// `helm upgrade`, as the installed version does it.
    Helm,
    /// `helm upgrade` with client-side apply: Helm 3, or Helm 4 for a release that Helm 3 installed.
    Helm3,
    /// `helm upgrade` with server-side apply.
    Helm4,
    /// An Argo CD sync with pruning.
    Argocd,
    /// An Argo CD sync without pruning.
    ArgocdNoPrune,
    /// A Flux `Kustomization` that prunes.
    Flux,
    /// A Flux `HelmRelease` with the default settings.
    FluxHelm,
}

impl DeployTool {
    /// The names of the tools on the command line and in `squall.yaml`.
    pub const NAMES: [&str; 10] = [
        "kubectl",
        "kubectl-prune",
        "kubectl-server-side",
        "helm",
        "helm3",
        "helm4",
        "argocd",
        "argocd-no-prune",
        "flux",
        "flux-helm",
    ];
    /// `kubectl apply`.
    pub const KUBECTL: Self = Self::new(Program::Kubectl);
    /// `kubectl apply --prune`.
    pub const KUBECTL_PRUNE: Self = Self::KUBECTL.with(Settings::PRUNE);
    /// The installed Helm.
    pub const HELM: Self = Self::HELM_3.with(Settings::AS_INSTALLED);
    /// Helm with client-side apply.
    pub const HELM_3: Self = Self::new(Program::Helm).with(Settings::PRUNE);
    /// Helm with server-side apply.
    pub const HELM_4: Self = Self::HELM_3.with(Settings::SERVER_SIDE).with(Settings::UPDATE_UNRECORDED);
    /// Argo CD with pruning.
    pub const ARGOCD: Self = Self::ARGOCD_NO_PRUNE.with(Settings::PRUNE);
    /// Argo CD without pruning.
    pub const ARGOCD_NO_PRUNE: Self = Self::new(Program::Argocd).with(Settings::WAIT).with(Settings::TAKE_FIELDS);
    /// A Flux `Kustomization` that prunes.
    pub const FLUX: Self =
        Self::new(Program::Flux).with(Settings::PRUNE).with(Settings::SERVER_SIDE).with(Settings::TAKE_FIELDS);
    /// A Flux `HelmRelease`.
    pub const FLUX_HELM: Self =
        Self::HELM_4.with(Settings::TAKE_FIELDS).with(Settings::TAKE_OBJECTS).with(Settings::WAIT);

    const fn new(program: Program) -> Self {
        Self { program, settings: Settings::empty() }
    }

    /// Returns the tool with more settings.
    #[must_use]
    pub const fn with(self, settings: Settings) -> Self {
        Self { settings: self.settings.union(settings), ..self }
    }

    /// Whether `setting` is on.
    pub const fn has(self, setting: Settings) -> bool {
        self.settings.contains(setting)
    }

    /// Whether the program is Helm.
    pub fn is_helm(self) -> bool {
        self.program == Program::Helm
    }

    /// Returns the name of the tool in messages.
    pub const fn title(self) -> &'static str {
        match (self.program, self.has(Settings::PRUNE)) {
            (Program::Kubectl, _) if self.has(Settings::SERVER_SIDE) => "kubectl apply --server-side",
            (Program::Kubectl, false) => "kubectl apply",
            (Program::Kubectl, true) => "kubectl apply --prune",
            (Program::Helm, _) => "Helm",
            (Program::Argocd, true) => "Argo CD",
            (Program::Argocd, false) => "Argo CD without pruning",
            (Program::Flux, true) => "Flux",
            (Program::Flux, false) => "Flux without pruning",
        }
    }
}

impl From<ToolName> for DeployTool {
    fn from(name: ToolName) -> Self {
        match name {
            ToolName::Kubectl => Self::KUBECTL,
            ToolName::KubectlPrune => Self::KUBECTL_PRUNE,
            ToolName::KubectlServerSide => Self::KUBECTL.with(Settings::SERVER_SIDE),
            ToolName::Helm => Self::HELM,
            ToolName::Helm3 => Self::HELM_3,
            ToolName::Helm4 => Self::HELM_4,
            ToolName::Argocd => Self::ARGOCD,
            ToolName::ArgocdNoPrune => Self::ARGOCD_NO_PRUNE,
            ToolName::Flux => Self::FLUX,
            ToolName::FluxHelm => Self::FLUX_HELM,
        }
    }
}

impl FromStr for DeployTool {
    type Err = value::Error;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::deserialize(value::StrDeserializer::new(name))
    }
}

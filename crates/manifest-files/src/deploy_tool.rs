//! The tools that deploy manifests.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::value;

/// The program that applies a new version. It decides the order of the objects, the hooks, and what is deleted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DeployTool {
    /// `kubectl apply`, which deletes nothing.
    #[default]
    Kubectl,
    /// `kubectl apply --prune`, or a Flux `Kustomization` that prunes.
    KubectlPrune,
    /// `helm upgrade`, or a Flux `HelmRelease`.
    Helm,
    /// An Argo CD sync with pruning.
    Argocd,
    /// An Argo CD sync without pruning.
    ArgocdNoPrune,
}

impl DeployTool {
    /// The names of the tools on the command line and in the project file.
    pub const NAMES: [&str; 5] = ["kubectl", "kubectl-prune", "helm", "argocd", "argocd-no-prune"];
}

impl FromStr for DeployTool {
    type Err = value::Error;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::deserialize(value::StrDeserializer::new(name))
    }
}

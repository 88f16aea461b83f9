//! The data about what a change does in an environment.

use schemars::JsonSchema;
use serde::Serialize;

/// What a change does in one environment.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct EnvironmentReport {
    /// The name of the environment, or of a target without one.
    pub name: String,
    /// The objects that differ between the versions.
    pub objects: Vec<ObjectChange>,
    /// The workloads whose pods are replaced.
    pub restarts: Vec<String>,
}

/// An object that differs between the versions.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct ObjectChange {
    /// What the deploy tool does.
    pub action: Action,
    /// The kind, the namespace and the name, such as `Service shop/web`.
    pub object: String,
    /// The unified diff of the rendered object, with credentials masked.
    pub diff: String,
}

/// What a deploy tool does with an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// It updates the object.
    Changed,
    /// It creates the object.
    Created,
    /// It deletes the object.
    Deleted,
    /// The object leaves the manifests, but stays in the cluster.
    Abandoned,
}

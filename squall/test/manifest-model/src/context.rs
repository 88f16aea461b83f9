//! What the user specifies outside the manifests.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_api::pod_security::Standard;

use super::availability::Availability;
use super::cluster::shape::ClusterShape;
use super::facts::Facts;
use super::programs::ProgramPolicy;

/// What a finding counts as if it rests on an assumption.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Assumptions {
    /// It keeps its severity.
    #[default]
    Error,
    /// It is advice if it rests on how an app is assumed to behave. Without an old version, it is also advice if it rests on
    /// how the manifests are assumed to be deployed.
    Advice,
}

/// What the user specifies about the apps and the cluster outside the manifests.
#[derive(Debug, Clone, Default)]
pub struct Context {
    /// What the project file (`squall.yaml`) states about each app, by workload name or `namespace/name`.
    pub facts: BTreeMap<String, Facts>,
    /// Which real programs may run in pods instead of simulated containers.
    pub programs: ProgramPolicy,
    /// The minor version of the user's Kubernetes cluster; `None` to assume a current version.
    pub kubernetes_minor: Option<u32>,
    /// The nodes and the storage of the user's cluster.
    pub cluster: ClusterShape,
    /// How much downtime the project file allows.
    pub availability: Vec<Availability>,
    /// The names of the rules whose advice counts as an error.
    pub enforced_rules: Vec<&'static str>,
    /// What a finding counts as if it rests on an assumption.
    pub assumptions: Assumptions,
    /// What the project file states about the edge (the ingress controller or load balancer) in front of every app.
    pub edge: squall_edge::Settings,
    /// The Pod Security levels of namespaces without a Pod Security label. The key is a namespace's name, or `*`.
    pub pod_security: BTreeMap<String, Standard>,
}

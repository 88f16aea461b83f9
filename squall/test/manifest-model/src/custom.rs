//! Locates the fields of a Deployment in a workload of a custom kind.
//!
//! A custom workload, such as an Argo Rollout, is tested as a built-in workload with the same pods: its *stand-in*.
//! Squall's rules refer to each field by its path in a Deployment, so that path must be mapped to the user's object.

use squall_workload::object::Object;

use super::rollout::{Method, Rollout};

/// What is known about a workload of a custom kind.
#[derive(Debug, Clone)]
pub struct Custom {
    /// The kind in the manifest.
    pub kind: String,
    /// How the object describes its pods.
    pub dialect: Dialect,
    /// The pod template. It is in another document if a Rollout has a `workloadRef`.
    pub template: Field,
    /// The JSON pointer of the mapping that corresponds to a Deployment's `spec`.
    pub spec: String,
    /// Whether the object has its own pod selector. If not, its controller adds labels to the pods, and may change the
    /// pods in many other ways.
    pub has_selector: bool,
    /// Whether the stand-in uses the object's update strategy instead of the default strategy.
    pub has_strategy: bool,
    /// The Service that the controller creates, if it is known.
    pub service: Option<Object>,
}

/// The custom kinds whose fields Squall knows.
#[derive(Debug, Clone)]
pub enum Dialect {
    /// A Rollout of Argo Rollouts.
    Rollout(Box<Rollout>),
    /// A CloneSet of OpenKruise.
    CloneSet,
    /// A DeploymentConfig of OpenShift.
    DeploymentConfig,
    /// A Service or a Configuration of Knative Serving.
    Knative,
    /// Any other kind.
    Unknown,
}

/// A field in the manifests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field {
    /// The index of the document.
    pub document: usize,
    /// The JSON pointer in that document.
    pub pointer: String,
}

impl Custom {
    /// Returns a name for the kind, such as `Knative Service`. The name cannot be mistaken for a built-in kind.
    #[must_use]
    pub fn title(&self) -> String {
        match (&self.dialect, self.kind.as_str()) {
            (Dialect::Knative, kind) => format!("Knative {kind}"),
            (_, kind @ ("DaemonSet" | "Deployment" | "StatefulSet")) => format!("custom {kind}"),
            (_, kind) => kind.to_owned(),
        }
    }

    /// Returns the JSON pointer of the mapping that holds `maxSurge` and `maxUnavailable`; `None` if those fields have
    /// no effect.
    pub(super) fn limits_pointer(&self) -> Option<&'static str> {
        match &self.dialect {
            Dialect::Rollout(rollout) => (rollout.method == Method::Canary).then_some("/spec/strategy/canary"),
            Dialect::CloneSet => Some("/spec/updateStrategy"),
            Dialect::DeploymentConfig => Some("/spec/strategy/rollingParams"),
            Dialect::Knative | Dialect::Unknown => None,
        }
    }

    /// Whether this kind is known to support the field at `pointer`, with the same meaning as in a Deployment.
    /// `pointer` refers to the user's object, not to the stand-in.
    #[must_use]
    pub fn has_field(&self, pointer: &str) -> bool {
        let is_below = |parent: &str| pointer.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/'));
        let is_common = ["/spec/replicas", "/spec/minReadySeconds"].contains(&pointer)
            || self.limits_pointer().is_some_and(is_below);
        let is_in_template = is_below(&self.template.pointer);
        match self.dialect {
            Dialect::Rollout(_) => is_in_template || is_common || pointer == "/spec/progressDeadlineSeconds",
            Dialect::CloneSet | Dialect::DeploymentConfig => is_in_template || is_common,
            // Knative allows only some fields of a pod spec, and its feature flags decide which.
            Dialect::Knative => false,
            Dialect::Unknown => is_in_template && self.has_selector,
        }
    }
}

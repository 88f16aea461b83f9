//! Explains in one sentence what an object is waiting for, with evidence.
//!
//! Each explanation has a gate, which is a one-word name for what blocks the object, such as `Scheduling`.
//!
//! 1. The `facts` and `storage` modules read all related objects once.
//! 2. The module for the object's kind derives the explanation, without accessing the cluster. These modules are `pod`,
//!    `rollout`, `node`, `namespace` and `budget`. The `workload` module dispatches to the modules for the remaining
//!    kinds.
//! 3. The `remedy` module suggests a fix, based on the gate and the [`Cause`].
//!
//! The `survey` module does this for everything that is stuck.

mod budget;
mod cause;
mod claim;
mod cron_job;
mod daemon_set;
mod facts;
mod images;
mod init;
mod job;
mod namespace;
mod node;
mod pod;
mod remedy;
mod rollout;
mod stateful_set;
mod storage;
mod survey;
mod text;
mod workload;

use std::fmt::{self, Display};

use jiff::Timestamp;
use squall_api::{Kind, Object};
use squall_client::{Client, Error};

use facts::Facts;

pub use cause::{Cause, Termination};
pub use images::correct_image_name;
pub use survey::{explainable_kinds, survey};

/// Returns whether objects of `kind` can be explained.
#[must_use]
pub fn explains(kind: Kind) -> bool {
    explainable_kinds().any(|known| known == kind)
}

/// What an object is waiting for, with evidence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Explanation {
    /// A one-word name for what blocks the object, like `Surge`, `Available` or `Scheduling`. `None` if it is not
    /// blocked.
    pub gate: Option<&'static str>,
    /// The explanation as a sentence whose subject is left out, such as `is waiting for the scheduler`. The caller puts
    /// the object's name in front.
    pub message: String,
    /// The details that determine the suggested fix.
    pub cause: Cause,
    /// The last clause of `message`, if it counts down to a progress deadline.
    pub countdown: Option<String>,
    /// The facts that support the explanation.
    pub evidence: Vec<Evidence>,
}

/// A fact taken from an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evidence {
    /// The object's type and name, like `pod/kubia`.
    pub object: String,
    /// The resource version at which the fact was observed.
    pub resource_version: String,
    /// The fact.
    pub message: String,
}

impl Explanation {
    /// Returns the message without its [`countdown`](Self::countdown), for displays that are not refreshed.
    #[must_use]
    pub fn message_without_countdown(&self) -> &str {
        let stripped = self.countdown.as_deref().and_then(|countdown| self.message.strip_suffix(countdown));
        stripped.unwrap_or(&self.message)
    }

    fn blocked(gate: &'static str, message: impl Into<String>) -> Self {
        Self { gate: Some(gate), message: message.into(), ..Self::default() }
    }

    fn unblocked(message: impl Into<String>) -> Self {
        Self { gate: None, message: message.into(), ..Self::default() }
    }

    /// Explains an object whose controller should have acted already.
    fn controller_inactive(message: impl Into<String>) -> Self {
        Self::blocked("Controller", message).caused_by(Cause::ControllerInactive)
    }

    /// Explains an object whose controller has not yet observed its latest generation.
    fn unobserved(generation: i64, observed: i64) -> Self {
        Self::controller_inactive(format!(
            "has a change that its controller has not seen (generation {generation}, seen {observed}): is a \
             controller-manager elected?"
        ))
    }

    /// Explains a workload whose pods the apiserver rejects with the message `rejection`.
    fn pods_rejected(rejection: &str) -> Self {
        Self::blocked("ReplicaFailure", format!("cannot create pods: {rejection}"))
            .caused_by(Cause::Reported(rejection.to_owned()))
    }

    fn caused_by(self, cause: Cause) -> Self {
        Self { cause, ..self }
    }

    fn with_evidence(mut self, evidence: impl IntoIterator<Item = Evidence>) -> Self {
        self.evidence.extend(evidence);
        self
    }
}

impl Evidence {
    fn about(object: impl Into<Object>, message: impl Into<String>) -> Self {
        let object = object.into();
        Self {
            object: format!("{}/{}", object.kind().info().singular_group(), object.meta().name),
            resource_version: object.meta().resource_version.clone(),
            message: message.into(),
        }
    }
}

impl Display for Explanation {
    /// Formats the sentence, followed by the evidence in parentheses.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        let facts: Vec<String> = self.evidence.iter().map(|fact| format!("{} {}", fact.object, fact.message)).collect();
        if facts.is_empty() { Ok(()) } else { write!(f, " ({})", facts.join("; ")) }
    }
}

/// Explains what an object is waiting for now. Returns `None` if [`explains`] is false for its kind.
///
/// # Errors
/// If the related objects cannot be read.
pub async fn explain(client: &Client, object: &Object) -> Result<Option<Explanation>, Error> {
    explain_at(client, object, squall_platform::time::now()).await
}

/// Explains what an object was waiting for at the time `now`. The client must read the cluster as of that time.
///
/// # Errors
/// If the related objects cannot be read.
pub async fn explain_at(client: &Client, object: &Object, now: Timestamp) -> Result<Option<Explanation>, Error> {
    if !explains(object.kind()) {
        return Ok(None);
    }
    let facts = Facts::gather(client, object).await?;
    Ok(explain_with_facts(object, &facts, now))
}

fn explain_with_facts(object: &Object, facts: &Facts, now: Timestamp) -> Option<Explanation> {
    match object {
        Object::Deployment(deployment) => Some(rollout::explain_deployment(deployment, facts, now)),
        Object::ReplicaSet(set) => {
            let status = rollout::Replicas {
                desired: set.spec.replicas.unwrap_or(1),
                current: set.status.replicas,
                available: set.status.available_replicas,
                failure: rollout::failure_of_set(set),
                min_ready_seconds: set.spec.min_ready_seconds,
            };
            Some(rollout::explain_replicas(object, &status, facts, now))
        }
        Object::ReplicationController(controller) => {
            let status = rollout::Replicas {
                desired: controller.spec.replicas.unwrap_or(1),
                current: controller.status.replicas,
                available: controller.status.available_replicas,
                failure: rollout::failure_of_controller(controller),
                min_ready_seconds: controller.spec.min_ready_seconds,
            };
            Some(rollout::explain_replicas(object, &status, facts, now))
        }
        Object::Pod(pod) => Some(pod::explain_pod(pod, facts, 0, now)),
        Object::Node(node) => Some(node::explain_node(node, facts, now)),
        Object::Namespace(namespace) => Some(namespace::explain_namespace(namespace)),
        Object::PodDisruptionBudget(budget) => Some(budget::explain_budget(budget)),
        other => workload::explain_schema_defined(other, facts, now),
    }
}

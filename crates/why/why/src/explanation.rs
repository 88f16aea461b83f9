//! What an object is directly waiting for, in one sentence with evidence.

use std::fmt::{self, Display};

use squall_api::Object;

use crate::cause::Cause;
use crate::masking::masked;
use crate::reason::Reason;

/// What an object is waiting for, with evidence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Explanation {
    /// A one-word name for what blocks the object, like `Surge`, `Available` or `Scheduling`. `None` if it is not
    /// blocked.
    pub gate: Option<Reason>,
    /// The explanation as a sentence whose subject is left out, such as `is waiting for the scheduler`. The caller puts
    /// the object's name in front.
    pub message: String,
    /// The details that determine the suggested fix.
    pub cause: Cause,
    /// The countdown to the progress deadline, if `message` ends with one.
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

    pub(crate) fn blocked(gate: Reason, message: impl Into<String>) -> Self {
        Self { gate: Some(gate), message: message.into(), ..Self::default() }
    }

    pub(crate) fn unblocked(message: impl Into<String>) -> Self {
        Self { gate: None, message: message.into(), ..Self::default() }
    }

    /// Explains an object whose controller should have acted already.
    pub(crate) fn controller_inactive(message: impl Into<String>) -> Self {
        Self::blocked(Reason::Controller, message).caused_by(Cause::ControllerInactive)
    }

    /// Explains an object whose controller has not yet observed its latest generation.
    pub(crate) fn unobserved(generation: i64, observed: i64) -> Self {
        Self::controller_inactive(format!(
            "has a change that its controller has not seen (generation {generation}, seen {observed}): is a \
             controller-manager elected?"
        ))
    }

    /// Explains a workload that cannot create pods. `rejection` is the apiserver's error message.
    pub(crate) fn pods_rejected(rejection: &str) -> Self {
        Self::blocked(Reason::ReplicaFailure, format!("cannot create pods: {rejection}"))
            .caused_by(Cause::Reported(rejection.to_owned()))
    }

    /// Returns the name of the pod that the explanation is about.
    pub(crate) fn pod(&self) -> Option<&str> {
        self.evidence.iter().find_map(|fact| fact.object.strip_prefix("pod/"))
    }

    /// Removes control characters and credentials from the message and the evidence.
    pub(crate) fn printable(mut self) -> Self {
        let evidence = self.evidence.iter_mut();
        let texts = evidence.flat_map(|fact| [&mut fact.object, &mut fact.resource_version, &mut fact.message]);
        for text in texts.chain([&mut self.message]) {
            *text = masked(text);
        }
        self
    }

    pub(crate) fn caused_by(self, cause: Cause) -> Self {
        Self { cause, ..self }
    }

    pub(crate) fn with_evidence(mut self, evidence: impl IntoIterator<Item = Evidence>) -> Self {
        self.evidence.extend(evidence);
        self
    }
}

impl Evidence {
    pub(crate) fn about(object: impl Into<Object>, message: impl Into<String>) -> Self {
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

//! What an object is waiting for, in one sentence with evidence.

use std::fmt::{self, Display};

use squall_api::Kind;
use squall_api::metav1::v1::ObjectMeta;

use crate::masking::masked;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::text::printable;

/// What an object is waiting for, with evidence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Explanation {
    /// A one-word name for what blocks the object, like `Surge`, `Available` or `Scheduling`. `None` if it is not
    /// blocked.
    pub gate: Option<Reason>,
    /// The explanation as a sentence whose subject is left out, such as `is waiting for the scheduler`. The caller puts
    /// the object's name in front.
    pub message: String,
    /// What to do first, like `resume the rollout`. `None` if the user only needs to wait.
    pub remedy: Option<String>,
    /// The object whose absence is the root cause.
    pub missing: Option<Target>,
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

    /// Returns the kind and name of a missing object that a pod depends on, like `("config map", "settings")`.
    #[must_use]
    pub fn missing_dependency(&self) -> Option<(&'static str, &str)> {
        let target = self.missing.as_ref()?;
        let noun = match target.kind.info().kind {
            "ConfigMap" => "config map",
            "Secret" => "secret",
            "PersistentVolumeClaim" => "claim",
            "ServiceAccount" => "service account",
            "PriorityClass" => "priority class",
            _ => return None,
        };
        Some((noun, &target.name))
    }
}

impl Evidence {
    pub(crate) fn new(kind: Kind, object: &ObjectMeta, message: &str) -> Self {
        Self {
            object: printable(&format!("{}/{}", kind.info().singular_group(), object.name)),
            resource_version: printable(&object.resource_version),
            message: masked(message),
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

//! The known causes that keep a second run from repairing an update, and the remedy for each. They are recognized by
//! objects and requests, never by the words of an error.

use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::objects::Snapshot;
use squall_lab::runner::Attempt;

use crate::goal::HOOK_ANNOTATION;

/// Why an update needs a person.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind", content = "object")]
pub enum Cause {
    /// The newest revision of this Helm release is pending.
    PendingRelease(String),
    /// This object of a Helm hook is left from the first run.
    HookLeftover(String),
    /// The second run could not create this object, because the first run has.
    RepeatedCreate(String),
    /// Two runs have overlapped, and both have failed or the cluster is not what they reported.
    Overlap,
}

impl Cause {
    /// Returns the cause that a second run has run into. `before` is the state before the first run.
    pub(crate) fn of(second: &Attempt, before: &Snapshot) -> Option<Self> {
        let objects = &second.objects.objects;
        // The only value of a release is the state of its newest revision.
        let pending = objects.iter().find(|it| it.values.get("").is_some_and(|state| state.starts_with("pending-")));
        if let Some(release) = pending {
            return Some(Self::PendingRelease(release.name.clone()));
        }
        // A script may go on after an object that any run finds, such as its namespace.
        let is_new = |name: &&String| before.objects.iter().all(|it| it.name != **name);
        let name = second.refused_creations.iter().find(is_new).filter(|_| second.failure.is_some())?.clone();
        let is_hook = objects.iter().any(|it| it.name == name && it.values.contains_key(HOOK_ANNOTATION));
        Some(if is_hook { Self::HookLeftover(name) } else { Self::RepeatedCreate(name) })
    }

    /// Says what to change.
    #[must_use]
    pub const fn advice(&self) -> &'static str {
        match self {
            Self::PendingRelease(_) => {
                "Call helm-deploy.sh in place of `helm upgrade`. It holds a Lease, and recovers the release."
            }
            Self::HookLeftover(_) => {
                "Add `before-hook-creation` to the hook's annotation `helm.sh/hook-delete-policy`."
            }
            Self::RepeatedCreate(_) => {
                "Use `kubectl apply`, or delete a Job with `--ignore-not-found` before you create it. If the object is a \
                 lock, use a Lease that can be taken over, as helm-deploy.sh does."
            }
            Self::Overlap => "Let each run hold a Lease, as helm-deploy.sh does.",
        }
    }
}

impl Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PendingRelease(name) => write!(f, "{name} stays pending, which blocks every upgrade"),
            Self::HookLeftover(name) => write!(f, "The hook {name} is left, so Helm cannot create it again"),
            Self::RepeatedCreate(name) => write!(f, "{name} already exists, so the second run cannot create it"),
            Self::Overlap => f.write_str("Two runs get in each other's way"),
        }
    }
}

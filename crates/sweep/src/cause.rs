//! The known causes that keep a second run from repairing an update, and the remedy for each. They are recognized by
//! objects and requests, never by the words of an error.

use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::objects::Written;
use squall_lab::runner::ClientRecord;

const DELETE_POLICY: &str = ".metadata.annotations.helm.sh/hook-delete-policy";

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
    /// Returns the cause that the second run of a client has run into.
    pub(crate) fn of(ClientRecord { before, first, second, .. }: &ClientRecord) -> Option<Self> {
        let second = second.as_ref()?;
        // The only value of a release is the state of its newest revision.
        let is_pending = |it: &&Written| it.values.get("").is_some_and(|state| state.starts_with("pending-"));
        if let Some(release) = second.objects.objects.iter().find(is_pending) {
            return Some(Self::PendingRelease(release.name.clone()));
        }
        second.failure.as_ref()?;
        // A script may go on after an object that any run finds, such as its namespace.
        let is_new = |name: &String| before.objects.iter().all(|it| it.name != *name);
        let stays = |it: &Written| it.values.get(DELETE_POLICY).is_some_and(|it| !it.contains("before-hook-creation"));
        let hook = first.objects.objects.iter().find(|it| stays(it) && is_new(&it.name));
        let created = || second.refused_creations.iter().find(|name| is_new(name)).cloned().map(Self::RepeatedCreate);
        hook.map(|it| Self::HookLeftover(it.name.clone())).or_else(created)
    }

    /// Says what to change.
    #[must_use]
    pub const fn advice(&self) -> &'static str {
        match self {
            Self::PendingRelease(_) => {
                "Call helm-deploy.sh in place of `helm upgrade`. It holds a Lease, and marks the revision as failed."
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

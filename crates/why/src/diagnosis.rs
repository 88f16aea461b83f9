//! The result of tracing a blocked object's problem to its root cause.

use std::sync::Arc;

use squall_api::Object;
use squall_collections::Order;

use crate::explanation::Explanation;
use crate::finding::{Link, Outlook};
use crate::log::Log;
use crate::reason::Reason;
use crate::remedy::Remedy;
use crate::snapshot::{Snapshot, Unread};

/// Why an object is in its state, whether that will change, and what to do about it. Its texts contain no control
/// characters.
#[derive(Debug, Clone)]
pub struct Diagnosis {
    /// The diagnosed object.
    pub object: Object,
    /// What the object is directly waiting for.
    pub explanation: Explanation,
    /// The name of the root cause.
    pub reason: Reason,
    /// The chain of causes. It starts with the root cause, and ends with the diagnosed object.
    pub chain: Vec<Link>,
    /// The root causes of other problems that also block the object.
    pub other_causes: Vec<Link>,
    /// How the failing revision differs from the last one that worked.
    pub changes: Vec<String>,
    /// Whether the object will reach its desired state without help.
    pub outlook: Outlook,
    /// The changes that may unblock the object, least invasive first.
    pub remedies: Vec<Remedy>,
    /// What the user can do if no safe command can be derived from the objects.
    pub advice: Vec<String>,
    /// The last output of the failing container.
    pub log: Option<Log>,
    /// If a named object is complete, a sentence that says what was examined, and what the objects cannot show.
    pub examined: Option<String>,
    /// Whether requests through a Service or a route fail now.
    pub(crate) loses_requests: bool,
    /// What could not be read.
    pub unread: Vec<Unread>,
    /// Whether the cause lies entirely in API objects, so that a simulation can reproduce it.
    pub is_reproducible: bool,
    /// The objects that were read.
    pub snapshot: Arc<Snapshot>,
}

/// The diagnoses of all objects that have not reached their desired state.
#[derive(Debug, Clone)]
pub struct Survey {
    /// The diagnoses. An owned object is omitted if it is already in the chain of another diagnosis.
    pub diagnoses: Vec<Diagnosis>,
    /// Weaker signs of a problem, such as recent warnings. They are collected only if there is no diagnosis.
    pub observations: Vec<Link>,
    /// How many objects of each kind were examined, like `3 pods`.
    pub examined: Vec<String>,
    /// What could not be read. These objects may be stuck too.
    pub unread: Vec<Unread>,
}

impl Survey {
    /// Groups the diagnoses by their root cause. In each group, the longest chain is first.
    #[must_use]
    pub fn by_root(&self) -> Vec<Vec<&Diagnosis>> {
        let mut groups: Vec<Vec<&Diagnosis>> = Vec::new();
        for diagnosis in &self.diagnoses {
            match groups.iter_mut().find(|group| group.first().is_some_and(|first| first.has_root_of(diagnosis))) {
                Some(group) => group.push(diagnosis),
                None => groups.push(vec![diagnosis]),
            }
        }
        groups.iter_mut().for_each(|group| group.order_by_key(|found| std::cmp::Reverse(found.chain.len())));
        groups
    }
}

impl Diagnosis {
    fn has_root_of(&self, other: &Self) -> bool {
        // Two diagnoses of one deadlock may start at different objects of the cycle, and so name different root causes.
        let is_in_cycle = |root: &Link| self.chain.iter().any(|link| link.target == root.target);
        self.chain.first() == other.chain.first()
            || ([self.reason, other.reason] == [Reason::Deadlock; 2] && other.chain.first().is_some_and(is_in_cycle))
    }
}

//! Checks a history of writes against every invariant. Also computes the minimum and maximum pod counts in the history.

use std::fmt::{self, Display};
use std::ops::RangeInclusive;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_collections::Order;

use crate::history::{Author, History, World};
use crate::invariants::{ALL, Invariant, Scope};

/// The result of judging a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Judgement {
    /// The range of revisions that were checked.
    pub revisions: RangeInclusive<u64>,
    /// The number of changes that were checked.
    pub changes: usize,
    /// The names of the invariants.
    pub invariants: Vec<&'static str>,
    /// The violations, ordered by revision.
    pub violations: Vec<ViolationRecord>,
}

/// A write that violates an invariant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ViolationRecord {
    /// The revision of the write.
    pub revision: u64,
    /// The controller that made the write, and its process if known.
    pub writer: String,
    /// When the recorder received the write.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The name of the violated invariant.
    pub invariant: &'static str,
    /// The details.
    pub message: String,
}

impl Display for ViolationRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { revision, writer, invariant, message, at } = self;
        write!(f, "revision {revision}, written by {writer} after {:.1} s: {message} ({invariant})", at.as_secs_f64())
    }
}

/// Checks a history against all invariants.
#[must_use]
pub fn judge(revisions: RangeInclusive<u64>, history: &History) -> Judgement {
    let mut violations = Vec::new();
    for invariant in ALL {
        let found = (invariant.check)(history).into_iter();
        violations.extend(found.map(|finding| ViolationRecord {
            revision: finding.revision,
            writer: writer(invariant, history, finding.revision),
            at: history.time_of(finding.revision),
            invariant: invariant.rule.name,
            message: finding.violation.to_string(),
        }));
    }
    violations.order_by_key(|violation| violation.revision);
    Judgement {
        revisions,
        changes: history.changes.len(),
        invariants: ALL.iter().map(|invariant| invariant.rule.name).collect(),
        violations,
    }
}

/// Returns the author of a write that violates an invariant.
fn writer(invariant: &Invariant, history: &History, revision: u64) -> String {
    let default_writer = invariant.rule.writer;
    let author = match invariant.rule.scope {
        Scope::EveryWrite => history.authors.get(&revision),
        Scope::FinalState => None,
    };
    match author {
        Some(Author { elected: Some(election), .. }) => format!("{default_writer} of {}", election.holder),
        Some(Author { elected: None, user, .. }) => user.clone(),
        None => default_writer.to_owned(),
    }
}

/// The minimum and maximum pod counts in a part of a history. They are only reported and not checked, because pods may
/// fail at any time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Extremes {
    /// The smallest number of ready pods that were not terminating.
    #[serde(rename = "leastReady")]
    pub min_ready: usize,
    /// The largest number of pods that were neither terminated nor terminating.
    #[serde(rename = "mostActive")]
    pub max_active: usize,
}

/// Returns the minimum and maximum pod counts after the time `since`.
#[must_use]
pub fn extremes(history: &History, since: Duration) -> Extremes {
    let mut extremes = Extremes { min_ready: usize::MAX, max_active: 0 };
    let mut update = |world: &World| {
        extremes.min_ready = extremes.min_ready.min(world.ready_pods());
        extremes.max_active = extremes.max_active.max(world.active_pods().count());
    };
    if history.changes.first().is_none_or(|first| first.at > since) {
        update(&history.start);
    }
    history.walk(|step| {
        if step.change.at > since {
            update(step.world);
        }
    });
    extremes
}

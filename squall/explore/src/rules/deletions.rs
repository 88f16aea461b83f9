//! Detects deletions that happen only in a run with a fault.

use std::collections::{BTreeMap, BTreeSet};

use super::violation::Violation;
use crate::state_diff::StateDiff;
use crate::trace::Trace;

/// The cumulative number of objects that the controller has deleted, by phase and object name.
pub type Deletions = BTreeMap<(usize, String), usize>;

/// Counts the deletions in a run. Skips objects with generated names, which are replaceable. Counting stops once the
/// cluster fails to settle. Later counts could not be compared with those of the baseline runs.
pub fn deletions(trace: &Trace, state_diff: &StateDiff) -> Deletions {
    let aliases = state_diff.aliases(&trace.changes);
    let mut uids = BTreeMap::<String, BTreeSet<&str>>::new();
    let mut counts = Deletions::new();
    let mut terminating = BTreeSet::new();
    for phase in trace.phases.iter().take_while(|phase| phase.settled.is_some()) {
        for change in
            trace.changes_of(phase).iter().filter(|it| it.is_deleted || !it.meta("deletionTimestamp").is_empty())
        {
            let object_name = aliases.object_name(change);
            let uid = change.meta("uid");
            if terminating.insert(uid)
                && change.user == trace.user
                && !object_name.contains('*')
                && !state_diff.ignores(change)
            {
                uids.entry(object_name).or_default().insert(uid);
            }
        }
        counts.extend(uids.iter().map(|(object_name, uids)| ((phase.number, object_name.clone()), uids.len())));
    }
    counts
}

/// Rule `destroys`: reports an object that the controller deletes after a fault, but keeps when there is no fault.
/// Recreating the object afterwards does not excuse the deletion.
pub fn destroys(deletions: Deletions, baseline: &Deletions) -> Option<Violation> {
    let ((_, object_name), _) =
        deletions.into_iter().find(|(key, count)| *count > baseline.get(key).copied().unwrap_or(0))?;
    Some(Violation::new(
        "destroys",
        &object_name,
        format!("the controller deleted {object_name}, which it keeps in the runs without faults"),
    ))
}

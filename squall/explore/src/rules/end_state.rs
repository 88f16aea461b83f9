//! Rules about the objects that exist when the cluster has settled, which means that objects have stopped changing.

use std::time::Duration;

use super::violation::{MAX_LISTED, Violation};
use crate::state_diff::{Difference, RETAINED_KINDS, StateDiff};
use crate::trace::{STEP_USER, Trace};

/// Rule `same-end`: each step ends in the same state as in the runs without faults.
pub fn same_end(differences: &[Difference], waited: Duration) -> Option<Violation> {
    let mut texts: Vec<String> = differences.iter().take(MAX_LISTED).map(Difference::to_string).collect();
    texts.extend(differences.len().checked_sub(MAX_LISTED).filter(|more| *more > 0).map(|more| format!("{more} more")));
    Some(Violation::new(
        "same-end",
        &differences.first()?.object_name,
        format!("{} (still different after {waited:?} without changes)", texts.join("; ")),
    ))
}

/// Rule `left-over`: after users delete their objects, these objects and everything created for them are removed.
pub fn left_over(trace: &Trace, state_diff: &StateDiff) -> Option<Violation> {
    let state = trace.phases.last()?.settled.as_ref()?;
    let aliases = state_diff.aliases(&trace.changes);
    let created =
        trace.after_start().iter().filter(|it| it.is_new && [STEP_USER, &trace.user].contains(&it.user.as_str()));
    let mut remaining =
        created.filter(|created| !state_diff.ignores(created) && !RETAINED_KINDS.contains(&created.kind.info().kind));
    let remaining = remaining.find_map(|created| state.get(&created.key))?;
    let hint = match &remaining.object["metadata"]["finalizers"] {
        finalizers if !remaining.meta("deletionTimestamp").is_empty() => {
            format!("it is blocked by the finalizers {finalizers}")
        }
        _ => "set an owner reference, or list its kind under `ignore`".to_owned(),
    };
    let object_name = aliases.object_name(remaining);
    Some(Violation::new(
        "left-over",
        &object_name,
        format!("{object_name} remains after the user's objects were deleted: {hint}"),
    ))
}

//! Detects a controller that never becomes idle.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_lab::objects::Change;
use squall_lab::tap::{Position, TapEntry, is_write};
use squall_platform::time::Instant;
use squall_server::faults::taps::Stage;

use super::violation::Violation;
use crate::trace::{self, Trace};

/// A controller that exceeds this request rate while nothing changes is in a hot loop.
const MAX_IDLE_REQUESTS_PER_SECOND: f64 = 10.0;
/// A controller that changes one object more often than this during one step is in a loop.
const MAX_CHANGES_PER_OBJECT: usize = 100;
/// The maximum number of recorded request stages and watch events in a run.
const MAX_TAP_ENTRIES: usize = 50_000;
/// A controller whose write is rejected this many times is in a loop.
const REJECTION_LOOP_THRESHOLD: usize = 5;

/// Rule `rests`: the controller does not keep sending requests while nothing changes. Checks the period `time` before
/// `now`.
pub(super) fn hot_loop(entries: &[TapEntry], now: Instant, time: Duration) -> Option<Violation> {
    let latest =
        trace::requests_at(entries, Stage::Asked).rev().take_while(|(entry, _)| now.duration_since(entry.at) <= time);
    let latest: Vec<Position> = latest.filter_map(|(entry, _)| Position::of(&entry.step)).collect();
    let rate = f64::from(u32::try_from(latest.len()).unwrap_or(u32::MAX)) / time.as_secs_f64();
    let (request, _) =
        most_frequent(latest.iter().map(Position::to_string)).filter(|_| rate > MAX_IDLE_REQUESTS_PER_SECOND)?;
    let text =
        format!("the controller never settles: {rate:.0} requests per second while nothing changes, mostly {request}");
    Some(Violation::new("rests", &request, text))
}

/// Rule `rests`: the controller does not keep retrying a rejected write. Checks the period `time` before `now`.
pub fn repeated_rejection(entries: &[TapEntry], now: Instant, time: Duration) -> Option<Violation> {
    let latest =
        trace::requests_at(entries, Stage::Done).rev().take_while(|(entry, _)| now.duration_since(entry.at) <= time);
    let rejected =
        latest.filter(|(entry, call)| is_write(call) && entry.step.code >= 400).map(|(entry, _)| &entry.step);
    let rejected = rejected.filter_map(|step| Some((Position::of(step)?, step.code, &step.message)));
    let ((write, code, message), count) =
        most_frequent(rejected).filter(|(_, count)| *count >= REJECTION_LOOP_THRESHOLD)?;
    let text =
        format!("the controller never settles: {write} was rejected {count} times in a row with {code}: {message}");
    Some(Violation::new("rests", &format!("{} {} {code}", write.method, write.resource), text))
}

/// Rule `rests`: checks for both [`repeated_rejection`] and [`hot_loop`] while nothing changes.
pub fn looping(entries: &[TapEntry], now: Instant, settle_time: Duration) -> Option<Violation> {
    repeated_rejection(entries, now, settle_time).or_else(|| hot_loop(entries, now, settle_time / 2))
}

/// Rule `rests`: the controller does not keep changing one object, and stays within the size limits of a run.
pub fn endless_changes(trace: &Trace, changes: &[Change]) -> Option<Violation> {
    if trace.entries.len() > MAX_TAP_ENTRIES || changes.len() > MAX_TAP_ENTRIES / 10 {
        let requests = trace::requests_at(&trace.entries, Stage::Asked).count();
        let changes = trace.current_changes().len();
        return Some(Violation::new(
            "rests",
            "",
            format!("the controller never settles: {requests} requests and {changes} changes in one step"),
        ));
    }
    let (key, count) =
        most_frequent(changes.iter().filter(|change| change.user == trace.user).map(|change| &change.key))?;
    (count > MAX_CHANGES_PER_OBJECT)
        .then(|| Violation::new("rests", key, format!("the controller never settles: it changed {key} {count} times")))
}

/// Rule `rests`: returns the violation for a phase whose objects were still changing after `waited`.
pub fn not_settled(changes: &[Change], waited: Duration) -> Option<Violation> {
    let ((key, user), _) = most_frequent(
        changes.iter().rev().take(REJECTION_LOOP_THRESHOLD * 2).map(|change| (&change.key, &change.user)),
    )?;
    Some(Violation::new(
        "rests",
        key,
        format!("the cluster never settles: {user} is still changing {key} after {waited:?}"),
    ))
}

/// Returns the most frequent item and its count.
fn most_frequent<T: Ord>(items: impl Iterator<Item = T>) -> Option<(T, usize)> {
    let mut counts: BTreeMap<T, usize> = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count)
}

//! Derives fault plans from the baseline runs, which are runs without faults. This module does no I/O.
//!
//! A *plan* is one fault at one *fault point*, which is a write or watch event that every baseline run contains. A
//! *step* is a user action. A *phase* is the controller's startup (0), one step, or the final cleanup.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use squall_lab::tap::{Action, CrashSide, EVENT, Position, TapEntry, may_conflict};
use squall_server::faults::taps::Stage;

use super::state_diff::StateDiff;
use super::trace::{self, STEP_USER, Trace};

/// The fault that a plan injects. The variants that find the most bugs come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultType {
    /// The controller is killed after a write is applied.
    CrashAfter,
    /// Starting at an event, the controller sees no changes to objects of the event's kind until the cluster settles.
    Hold,
    /// The controller never sees a step's change to an object. The event is withheld until the next step has changed
    /// the object again.
    Miss,
    /// A write is applied, but the connection breaks before the response.
    LoseResponse,
    /// The next step starts while a write is in flight.
    Hurry,
    /// Starting at an event, the controller sees no changes to objects of the event's kind until the next step has run.
    Lag,
    /// The controller restarts after a step and lists the state from before that step.
    Rewind,
    /// Like [`Self::Rewind`], but further back and for one kind only. The kind that the previous step changed is listed
    /// as of that change. This is possible because each kind has its own watch cache.
    RewindFar,
    /// The controller cannot renew its Lease, and a second instance takes over before a step.
    Rival,
    /// The controller is killed before a write is applied.
    CrashBefore,
    /// A write fails with this HTTP status code.
    ErrorResponse(i32),
    /// Like [`Self::Hold`], but the watch then expires, so the controller must relist.
    Skip,
    /// A write is delayed until everything else has settled.
    Delay,
}

const FAULT_NAMES: [(&str, FaultType); 17] = [
    ("crash-after", FaultType::CrashAfter),
    ("hold", FaultType::Hold),
    ("miss", FaultType::Miss),
    ("lose-answer", FaultType::LoseResponse),
    ("hurry", FaultType::Hurry),
    ("lag", FaultType::Lag),
    ("rewind", FaultType::Rewind),
    ("rewind-far", FaultType::RewindFar),
    ("rival", FaultType::Rival),
    ("crash-before", FaultType::CrashBefore),
    ("409", FaultType::ErrorResponse(409)),
    ("429", FaultType::ErrorResponse(429)),
    ("500", FaultType::ErrorResponse(500)),
    ("503", FaultType::ErrorResponse(503)),
    ("504", FaultType::ErrorResponse(504)),
    ("skip", FaultType::Skip),
    ("delay", FaultType::Delay),
];

/// One fault at one fault point, such as `2 crash-after POST pods web-* #1`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Plan {
    pub(super) fault: FaultType,
    /// The number of the phase in which the fault is injected.
    pub(super) phase: usize,
    /// The request or event within the phase, or `None` for a fault that applies to the whole phase.
    pub(super) fault_point: Option<Position>,
}

impl FaultType {
    /// Returns what the apiserver does to the intercepted request or event at the fault point. Returns `None` for a
    /// fault that applies to a whole phase.
    pub(super) const fn tap_action(self) -> Option<Action> {
        Some(match self {
            Self::CrashAfter => Action::Crash(CrashSide::After),
            Self::CrashBefore => Action::Crash(CrashSide::Before),
            Self::Hold | Self::Lag => Action::Hold,
            Self::Miss | Self::Skip => Action::Skip,
            Self::LoseResponse => Action::LoseResponse,
            Self::ErrorResponse(code) => Action::Error(code),
            Self::Delay | Self::Hurry => Action::Delay(Duration::MAX),
            Self::Rewind | Self::RewindFar | Self::Rival => return None,
        })
    }

    /// Returns whether the fault lasts until the next step has run.
    pub(super) const fn spans_next_step(self) -> bool {
        matches!(self, Self::Miss | Self::Hurry | Self::Lag)
    }

    /// Returns whether the fault lasts until everything else has settled.
    pub(super) const fn lasts_until_settled(self) -> bool {
        matches!(self, Self::Hold | Self::Lag | Self::Miss | Self::Skip | Self::Delay | Self::Rewind)
    }
}

impl Plan {
    /// Describes the fault for a report.
    pub(super) fn describe(&self) -> String {
        let fault_point = self.fault_point.as_ref().map(Position::to_string).unwrap_or_default();
        match self.fault {
            FaultType::CrashAfter => format!("the controller is killed and restarted after {fault_point}"),
            FaultType::CrashBefore => format!("the controller is killed and restarted before {fault_point} is applied"),
            FaultType::Hold => format!("watch events of this kind are delayed, starting at {fault_point}"),
            FaultType::Lag => {
                format!("watch events of this kind are delayed from {fault_point} until the next step has run")
            }
            FaultType::Miss => {
                format!("the controller misses {fault_point}: its watch is delayed and expires after the next step")
            }
            FaultType::Skip => {
                format!("watch events of this kind are delayed from {fault_point}, and then the watch expires")
            }
            FaultType::LoseResponse => format!("{fault_point} is applied, but the response is lost"),
            FaultType::ErrorResponse(504) => format!("{fault_point} is applied, but returns 504"),
            FaultType::ErrorResponse(code) => format!("{fault_point} fails with {code}"),
            FaultType::Hurry => format!("the next step starts while {fault_point} is in flight"),
            FaultType::Delay => format!("{fault_point} is delayed"),
            FaultType::Rewind => "the controller then restarts and lists stale state from before the step".to_owned(),
            FaultType::RewindFar => {
                "the controller then restarts and lists the user's objects as of the previous step".to_owned()
            }
            FaultType::Rival => "the controller cannot renew its Lease, and a second instance takes over".to_owned(),
        }
    }
}

/// Returns the plans for the fault points that all `traces` share.
pub fn all(traces: &[Trace], state_diff: &StateDiff) -> Vec<Plan> {
    let Some(first) = traces.first() else { return Vec::new() };
    let aliases = state_diff.aliases(&first.changes);
    // Generated names differ between runs, so match them by prefix.
    let generalize = |entry: &TapEntry| {
        let position = Position::of(&entry.step)?;
        let name = aliases.apply_to(&position.name);
        Some(Position { name: name.split_inclusive('*').next().unwrap_or_default().to_owned(), ..position })
    };
    let accepts_stale_lists = trace::requests_at(&first.entries, Stage::Asked).any(|(_, call)| call.version == "0");
    let uses_leader_election = trace::leases(&first.entries).any(|(_, call)| !trace::instance(call).is_empty());
    // A controller that writes in no step would pass every `miss` plan, although nothing was tested.
    let writes_in_steps = first.phases.iter().skip(1).any(|it| trace::writes(first.entries_of(it)).next().is_some());
    let mut plans = BTreeSet::new();
    for (phase_index, phase) in first.phases.iter().enumerate() {
        let mut add = |fault, fault_point| plans.insert(Plan { fault, phase: phase.number, fault_point });
        let entries = first.entries_of(phase);
        let overwritten_revisions = overwritten_revisions(first, phase_index);
        let writes: Vec<_> =
            trace::writes(entries).filter_map(|(entry, call)| Some((generalize(entry)?, call))).collect();
        for write in writes.iter().map(|(write, _)| write).collect::<BTreeSet<_>>() {
            let conflicts = writes.iter().all(|(other, call)| !write.matches(other) || may_conflict(call));
            for fault_point in occurrences_to_test(write, traces, phase_index) {
                // Only the first write needs `CrashBefore`. A crash before any later write is equivalent to a crash
                // after the previous write.
                let is_first = fault_point.number == Some(1) && writes.first().is_some_and(|(first, _)| first == write);
                let always = [FaultType::CrashAfter, FaultType::LoseResponse, FaultType::Delay].into_iter();
                let always = always.chain((!overwritten_revisions.is_empty()).then_some(FaultType::Hurry));
                let error_responses =
                    [429, 500, 504].into_iter().chain(conflicts.then_some(409)).map(FaultType::ErrorResponse);
                for fault in always.chain(error_responses).chain(is_first.then_some(FaultType::CrashBefore)) {
                    add(fault, Some(fault_point.clone()));
                }
            }
        }
        let is_overwritten = |entry: &&TapEntry| {
            writes_in_steps && entry.step.objects.iter().any(|it| overwritten_revisions.contains(&it.revision))
        };
        for fault_point in trace::requests_at(entries, Stage::Event)
            .map(|(entry, _)| entry)
            .filter(is_overwritten)
            .filter_map(generalize)
        {
            add(FaultType::Miss, Some(Position { number: Some(1), ..fault_point }));
        }
        if writes.is_empty() {
            continue;
        }
        let events: BTreeSet<Position> =
            trace::requests_at(entries, Stage::Event).filter_map(|(entry, _)| generalize(entry)).collect();
        for fault_point in events.iter().flat_map(|event| occurrences_to_test(event, traces, phase_index)) {
            if fault_point.number == Some(1) {
                add(FaultType::Skip, Some(fault_point.clone()));
                if !overwritten_revisions.is_empty() {
                    add(FaultType::Lag, Some(fault_point.clone()));
                }
            }
            add(FaultType::Hold, Some(fault_point));
        }
        for (fault, applies) in [
            (FaultType::Rewind, accepts_stale_lists),
            (FaultType::RewindFar, accepts_stale_lists && phase_index > 1),
            (FaultType::Rival, uses_leader_election),
        ] {
            if applies && phase_index > 0 {
                add(fault, None);
            }
        }
    }
    plans.into_iter().collect()
}

/// Returns the occurrences of `position` to test in a phase. These are the first, the second, and the last occurrence
/// that all runs reach. The occurrences in between are assumed to behave like the second.
fn occurrences_to_test(position: &Position, traces: &[Trace], phase_index: usize) -> Vec<Position> {
    let count = |trace: &Trace| {
        let entries = trace.phases.get(phase_index).map(|phase| trace.entries_of(phase)).unwrap_or_default();
        let is_event = position.method == EVENT;
        let entries = trace::requests_at(entries, if is_event { Stage::Event } else { Stage::Asked });
        let counted = entries.filter(|(entry, _)| Position::of(&entry.step).is_some_and(|it| position.matches(&it)));
        // Several watches may deliver the same change, so count events by revision.
        let id = |entry: &TapEntry| entry.step.objects.first().filter(|_| is_event).map(|object| object.revision);
        counted.zip(0..).map(|((entry, _), number)| id(entry).unwrap_or(number)).collect::<BTreeSet<u64>>().len()
    };
    let last = traces.iter().map(count).min().unwrap_or(0);
    let numbers: BTreeSet<usize> = [1, 2, last].into_iter().filter(|number| (1..=last).contains(number)).collect();
    numbers.into_iter().map(|number| Position { number: Some(number), ..position.clone() }).collect()
}

/// Returns the revisions of those user changes in a phase that the next step overwrites by changing the same object.
fn overwritten_revisions(trace: &Trace, phase_index: usize) -> BTreeSet<u64> {
    let by_users = |phase_index: usize| {
        let changes = trace.phases.get(phase_index).into_iter().flat_map(|phase| trace.changes_of(phase));
        changes.filter(|change| change.user == STEP_USER)
    };
    let changed_again: BTreeSet<_> = by_users(phase_index.saturating_add(1)).map(|change| &change.key).collect();
    // Skip objects that are waiting for a finalizer. The controller must see their deletion before they can be
    // recreated, so it cannot miss the change.
    let changed =
        by_users(phase_index).filter(|it| changed_again.contains(&it.key) && it.meta("deletionTimestamp").is_empty());
    changed.map(|change| change.revision).collect()
}

impl Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = FAULT_NAMES.iter().find(|(_, fault)| *fault == self.fault).map_or("", |(word, _)| word);
        write!(f, "{} {word}", self.phase)?;
        self.fault_point.iter().try_for_each(|fault_point| write!(f, " {fault_point}"))
    }
}

impl FromStr for Plan {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let syntax_error = || {
            let parts = FAULT_NAMES.map(|(word, _)| word).join(", ");
            format!("expected a plan like \"1 crash-after POST pods #2\": a step, a fault ({parts}) and a fault point")
        };
        let mut parts = text.trim().splitn(3, ' ');
        let phase = parts.next().and_then(|number| number.parse().ok()).ok_or_else(syntax_error)?;
        let fault = parts
            .next()
            .and_then(|word| FAULT_NAMES.iter().find(|(known, _)| *known == word))
            .ok_or_else(syntax_error)?
            .1;
        let fault_point: Option<Position> = parts.next().map(str::parse).transpose()?;
        let targets_event = fault.tap_action().map(|tap_action| matches!(tap_action, Action::Hold | Action::Skip));
        (fault_point.as_ref().map(|fault_point| fault_point.method == EVENT) == targets_event)
            .then_some(Self { fault, phase, fault_point })
            .ok_or_else(syntax_error)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns a trace of a controller that creates `pods` pods, sees the first one, and deletes it.
    fn run(pods: usize, random: &str) -> Trace {
        let pod = json!({"kind": "Pod", "metadata": {"name": format!("web-{random}"), "generateName": "web-"}});
        let mut trace = Trace::started();
        trace.push_request(0, Stage::Asked, "update", &json!({"kind": "Lease", "metadata": {"name": "lock"}}));
        for _ in 0..pods {
            trace.push_request(
                0,
                Stage::Asked,
                "create",
                &json!({"kind": "Pod", "metadata": {"generateName": "web-"}}),
            );
        }
        trace.push_change("explored", pod.clone()).push_request(0, Stage::Event, "watch", &pod);
        trace.push_request(
            0,
            Stage::Asked,
            "delete",
            &json!({"kind": "Pod", "metadata": {"name": pod["metadata"]["name"]}}),
        );
        trace.settle(1);
        trace
    }

    #[test]
    fn plans_cover_shared_fault_points_and_skip_equivalent_ones() {
        let traces = [run(9, "bcdfg"), run(7, "hjklm")];
        let plans = all(&traces, &StateDiff::from_traces(&traces, &[]));
        let texts: Vec<String> = plans.iter().map(Plan::to_string).collect();
        let with = |word: &str| texts.iter().filter_map(|text| text.strip_prefix(word)).collect::<Vec<_>>();
        let writes = ["DELETE pods web-* #1", "POST pods web-* #1", "POST pods web-* #2", "POST pods web-* #7"];
        assert_eq!(with("1 crash-after "), writes);
        assert_eq!(with("1 crash-before "), ["POST pods web-* #1"]);
        assert_eq!(with("1 hold "), ["EVENT pods web-* #1"]);
        assert_eq!((with("1 409").len(), with("1 rewind").len(), plans.len()), (0, 0, 27));
        assert!(plans.iter().all(|plan| plan.to_string().parse().as_ref() == Ok(plan)));
    }

    #[test]
    fn parse_rejects_fault_point_that_does_not_fit_fault() {
        for text in ["", "x rival", "1 boom", "1 rival POST pods", "1 hold POST pods", "1 500 EVENT pods", "1 500"] {
            assert!(text.parse::<Plan>().is_err(), "{text}");
        }
    }
}

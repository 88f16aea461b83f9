//! Derives fault plans from the baseline runs. A plan is one fault at one fault point: a write or watch event that
//! every baseline run contains. Does no I/O.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use squall_process::faults::taps::Stage;

use super::likeness::Likeness;
use super::trace::{self, Trace, USERS};
use crate::tap::{Deed, EVENT, Note, Position, Side, may_conflict};

/// The fault that a plan injects. The variants that find the most bugs come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sort {
    /// The controller is killed after a write is applied.
    CrashAfter,
    /// Starting at an event, the controller sees no changes of that kind until the cluster settles.
    Hold,
    /// The controller never sees a step's change to an object, because the next step changes the object again.
    Miss,
    /// A write is applied, but the connection breaks before the response.
    LoseAnswer,
    /// The next step starts while a write is in flight.
    Hurry,
    /// Starting at an event, the controller sees no changes of that kind until the next step has run.
    Lag,
    /// The controller restarts after a step and lists the state from before that step.
    Rewind,
    /// Like [`Self::Rewind`], but only the kind that the previous step changed is stale, as of that change. Each kind
    /// has its own watch cache.
    RewindFar,
    /// The controller cannot renew its Lease, and a second instance takes over before a step.
    Rival,
    /// The controller is killed before a write is applied.
    CrashBefore,
    /// A write fails with this HTTP status code.
    Answer(i32),
    /// Starting at an event, the controller sees no changes of that kind until the cluster settles, and must then
    /// relist.
    Skip,
    /// A write is delayed until everything else has settled.
    Delay,
}

const WORDS: [(&str, Sort); 17] = [
    ("crash-after", Sort::CrashAfter),
    ("hold", Sort::Hold),
    ("miss", Sort::Miss),
    ("lose-answer", Sort::LoseAnswer),
    ("hurry", Sort::Hurry),
    ("lag", Sort::Lag),
    ("rewind", Sort::Rewind),
    ("rewind-far", Sort::RewindFar),
    ("rival", Sort::Rival),
    ("crash-before", Sort::CrashBefore),
    ("409", Sort::Answer(409)),
    ("429", Sort::Answer(429)),
    ("500", Sort::Answer(500)),
    ("503", Sort::Answer(503)),
    ("504", Sort::Answer(504)),
    ("skip", Sort::Skip),
    ("delay", Sort::Delay),
];

/// One fault at one fault point, such as `2 crash-after POST pods web-* #1`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Plan {
    pub(super) sort: Sort,
    /// The number of the phase in which the fault is injected.
    pub(super) scene: usize,
    /// The request or event within the phase, or `None` for a fault that applies to the whole phase.
    pub(super) at: Option<Position>,
}

impl Sort {
    /// Returns the action that the tap takes at the fault point, if the fault has one.
    pub(super) const fn deed(self) -> Option<Deed> {
        Some(match self {
            Self::CrashAfter => Deed::Crash(Side::After),
            Self::CrashBefore => Deed::Crash(Side::Before),
            Self::Hold | Self::Lag => Deed::Hold,
            Self::Miss | Self::Skip => Deed::Skip,
            Self::LoseAnswer => Deed::LoseAnswer,
            Self::Answer(code) => Deed::Answer(code),
            Self::Delay | Self::Hurry => Deed::Delay(Duration::MAX),
            Self::Rewind | Self::RewindFar | Self::Rival => return None,
        })
    }

    /// Returns whether the fault lasts until the next step has run.
    pub(super) const fn spans(self) -> bool {
        matches!(self, Self::Miss | Self::Hurry | Self::Lag)
    }

    /// Returns whether the fault lasts until everything else has settled.
    pub(super) const fn lasts(self) -> bool {
        matches!(self, Self::Hold | Self::Lag | Self::Miss | Self::Skip | Self::Delay | Self::Rewind)
    }
}

impl Plan {
    /// Describes the fault for a report.
    pub(super) fn in_words(&self) -> String {
        let at = self.at.as_ref().map(Position::to_string).unwrap_or_default();
        match self.sort {
            Sort::CrashAfter => format!("the controller is killed and restarted after {at}"),
            Sort::CrashBefore => format!("the controller is killed and restarted before {at} is applied"),
            Sort::Hold => format!("watch events of this kind are delayed, starting at {at}"),
            Sort::Lag => {
                format!("watch events of this kind are delayed from {at} until the next step has run")
            }
            Sort::Miss => format!("the controller misses {at}: its watch is delayed and expires after the next step"),
            Sort::Skip => format!("watch events of this kind are delayed from {at}, and then the watch expires"),
            Sort::LoseAnswer => format!("{at} is applied, but the response is lost"),
            Sort::Answer(504) => format!("{at} is applied, but returns 504"),
            Sort::Answer(code) => format!("{at} fails with {code}"),
            Sort::Hurry => format!("the next step starts while {at} is in flight"),
            Sort::Delay => format!("{at} is delayed"),
            Sort::Rewind => {
                "the controller then restarts and lists stale state from before the step".to_owned()
            }
            Sort::RewindFar => {
                "the controller then restarts and lists the user's objects as of the previous step"
                    .to_owned()
            }
            Sort::Rival => "the controller cannot renew its Lease, and a second instance takes over".to_owned(),
        }
    }
}

/// Returns the plans for the fault points that all `traces` share, in the order in which they are run.
pub fn all(traces: &[Trace], likeness: &Likeness) -> Vec<Plan> {
    let Some(first) = traces.first() else { return Vec::new() };
    let aliases = likeness.aliases(&first.changes);
    // Generated names differ between runs, so match them by prefix.
    let general = |note: &Note| {
        let position = Position::of(&note.step)?;
        let name = aliases.of(&position.name);
        Some(Position { name: name.split_inclusive('*').next().unwrap_or_default().to_owned(), ..position })
    };
    let takes_any_list = trace::at(&first.notes, Stage::Asked).any(|(_, call)| call.version == "0");
    let is_elected = trace::leases(&first.notes).any(|(_, call)| !trace::life(call).is_empty());
    let mut plans = BTreeSet::new();
    for (place, scene) in first.scenes.iter().enumerate() {
        let mut add = |sort, at| plans.insert(Plan { sort, scene: scene.number, at });
        let (notes, overwritten) = (first.notes_of(scene), overwritten(first, place));
        let writes: Vec<_> = trace::writes(notes).filter_map(|(note, call)| Some((general(note)?, call))).collect();
        for write in writes.iter().map(|(write, _)| write).collect::<BTreeSet<_>>() {
            let conflicts = writes.iter().all(|(other, call)| !write.counts(other) || may_conflict(call));
            for at in numbered(write, traces, place) {
                // Only the first write needs `CrashBefore`: a crash before any other write equals a crash after the
                // previous one.
                let is_first = at.number == Some(1) && writes.first().is_some_and(|(first, _)| first == write);
                let always = [Sort::CrashAfter, Sort::LoseAnswer, Sort::Delay].into_iter();
                let always = always.chain((!overwritten.is_empty()).then_some(Sort::Hurry));
                let answers = [429, 500, 504].into_iter().chain(conflicts.then_some(409)).map(Sort::Answer);
                for sort in always.chain(answers).chain(is_first.then_some(Sort::CrashBefore)) {
                    add(sort, Some(at.clone()));
                }
            }
        }
        let is_overwritten = |note: &&Note| note.step.objects.iter().any(|it| overwritten.contains(&it.revision));
        for at in trace::at(notes, Stage::Event).map(|(note, _)| note).filter(is_overwritten).filter_map(general) {
            add(Sort::Miss, Some(Position { number: Some(1), ..at }));
        }
        if writes.is_empty() {
            continue;
        }
        let events: BTreeSet<Position> = trace::at(notes, Stage::Event).filter_map(|(note, _)| general(note)).collect();
        for at in events.iter().flat_map(|event| numbered(event, traces, place)) {
            if at.number == Some(1) {
                add(Sort::Skip, Some(at.clone()));
                if !overwritten.is_empty() {
                    add(Sort::Lag, Some(at.clone()));
                }
            }
            add(Sort::Hold, Some(at));
        }
        for (sort, applies) in
            [(Sort::Rewind, takes_any_list), (Sort::RewindFar, takes_any_list && place > 1), (Sort::Rival, is_elected)]
        {
            if applies && place > 0 {
                add(sort, None);
            }
        }
    }
    plans.into_iter().collect()
}

/// Returns the occurrences of `position` to test in a phase: the first, the second, and the last that all runs reach.
/// The occurrences in between are assumed to behave like the second.
fn numbered(position: &Position, traces: &[Trace], place: usize) -> Vec<Position> {
    let count = |trace: &Trace| {
        let notes = trace.scenes.get(place).map(|scene| trace.notes_of(scene)).unwrap_or_default();
        let is_event = position.method == EVENT;
        let notes = trace::at(notes, if is_event { Stage::Event } else { Stage::Asked });
        let counted = notes.filter(|(note, _)| Position::of(&note.step).is_some_and(|it| position.counts(&it)));
        // Several watches may deliver the same change, so count events by revision.
        let id = |note: &Note| note.step.objects.first().filter(|_| is_event).map(|object| object.revision);
        counted.zip(0..).map(|((note, _), number)| id(note).unwrap_or(number)).collect::<BTreeSet<u64>>().len()
    };
    let last = traces.iter().map(count).min().unwrap_or(0);
    let numbers: BTreeSet<usize> = [1, 2, last].into_iter().filter(|number| (1..=last).contains(number)).collect();
    numbers.into_iter().map(|number| Position { number: Some(number), ..position.clone() }).collect()
}

/// Returns the revisions of the user changes in a phase whose objects the next step changes again.
fn overwritten(trace: &Trace, place: usize) -> BTreeSet<u64> {
    let by_users = |place: usize| {
        let changes = trace.scenes.get(place).into_iter().flat_map(|scene| trace.changes_of(scene));
        changes.filter(|change| change.user == USERS)
    };
    let again: BTreeSet<_> = by_users(place.saturating_add(1)).map(|change| &change.key).collect();
    // An object that waits for a finalizer cannot be recreated before the controller has seen its deletion.
    let changed = by_users(place).filter(|it| again.contains(&it.key) && it.meta("deletionTimestamp").is_empty());
    changed.map(|change| change.revision).collect()
}

impl Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = WORDS.iter().find(|(_, sort)| *sort == self.sort).map_or("", |(word, _)| word);
        write!(f, "{} {word}", self.scene)?;
        self.at.iter().try_for_each(|at| write!(f, " {at}"))
    }
}

impl FromStr for Plan {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || {
            let words = WORDS.map(|(word, _)| word).join(", ");
            format!("expected a plan like \"1 crash-after POST pods #2\": a step, a fault ({words}) and a fault point")
        };
        let mut words = text.trim().splitn(3, ' ');
        let scene = words.next().and_then(|number| number.parse().ok()).ok_or_else(wrong)?;
        let sort = words.next().and_then(|word| WORDS.iter().find(|(known, _)| *known == word)).ok_or_else(wrong)?.1;
        let at: Option<Position> = words.next().map(str::parse).transpose()?;
        let at_an_event = sort.deed().map(|deed| matches!(deed, Deed::Hold | Deed::Skip));
        (at.as_ref().map(|at| at.method == EVENT) == at_an_event).then_some(Self { sort, scene, at }).ok_or_else(wrong)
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
        trace.asks(0, Stage::Asked, "update", &json!({"kind": "Lease", "metadata": {"name": "lock"}}));
        for _ in 0..pods {
            trace.asks(0, Stage::Asked, "create", &json!({"kind": "Pod", "metadata": {"generateName": "web-"}}));
        }
        trace.stores("explored", pod.clone()).asks(0, Stage::Event, "watch", &pod);
        trace.asks(0, Stage::Asked, "delete", &json!({"kind": "Pod", "metadata": {"name": pod["metadata"]["name"]}}));
        trace.rests(1);
        trace
    }

    #[test]
    fn plans_are_for_what_every_run_did_and_leave_out_their_equals() {
        let traces = [run(9, "bcdfg"), run(7, "hjklm")];
        let plans = all(&traces, &Likeness::of(&traces, &[]));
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
    fn a_plan_has_a_moment_that_fits_its_fault() {
        for text in ["", "x rival", "1 boom", "1 rival POST pods", "1 hold POST pods", "1 500 EVENT pods", "1 500"] {
            assert!(text.parse::<Plan>().is_err(), "{text}");
        }
    }
}

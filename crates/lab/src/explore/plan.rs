//! The plans: each is one fault at one moment, which the runs without faults have shown. Pure.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use squall_process::faults::taps::Stage;

use super::likeness::Likeness;
use super::trace::{self, Trace, USERS};
use crate::tap::{Deed, EVENT, Note, Position, Side, may_conflict};

/// A fault of a plan. Those that find most come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sort {
    /// The program is killed when a write is done.
    CrashAfter,
    /// From an event on, it sees no change of that kind until it rests.
    Hold,
    /// It never sees what a step has made of an object: the next one changes that again.
    Miss,
    /// A write is done, and the connection breaks.
    LoseAnswer,
    /// Users take the next step while a write is on its way.
    Hurry,
    /// From an event on, it sees no change of that kind until users have taken the next step.
    Lag,
    /// It starts again after a step, and is shown the state before it.
    Rewind,
    /// Likewise, and is shown the kind that users changed in the step before as they left it: each kind has its own cache.
    RewindFar,
    /// It cannot renew its Lease, and a second process of it takes over before a step.
    Rival,
    /// It is killed before a write is done.
    CrashBefore,
    /// A write is answered with an error.
    Answer(i32),
    /// From an event on, it sees no change of that kind until it rests, and then has to list again.
    Skip,
    /// A write takes until everything else rests.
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

/// One fault at one moment: `2 crash-after POST pods web-* #1`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Plan {
    pub(super) sort: Sort,
    /// The number of its scene.
    pub(super) scene: usize,
    /// Its request or event in that scene; `None` for the scene as a whole.
    pub(super) at: Option<Position>,
}

impl Sort {
    /// Returns the fault at its position, if it has one.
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

    /// Whether it goes on until the next step has been taken.
    pub(super) const fn spans(self) -> bool {
        matches!(self, Self::Miss | Self::Hurry | Self::Lag)
    }

    /// Whether it goes on until everything else rests.
    pub(super) const fn lasts(self) -> bool {
        matches!(self, Self::Hold | Self::Lag | Self::Miss | Self::Skip | Self::Delay | Self::Rewind)
    }
}

impl Plan {
    /// Says what happens to the program.
    pub(super) fn in_words(&self) -> String {
        let at = self.at.as_ref().map(Position::to_string).unwrap_or_default();
        match self.sort {
            Sort::CrashAfter => format!("it is killed when {at} is done, and starts again"),
            Sort::CrashBefore => format!("it is killed before {at} is done, and starts again"),
            Sort::Hold => format!("its watches of that kind are late from {at} on"),
            Sort::Lag => {
                format!("its watches of that kind are late from {at} on, until users have taken the next step")
            }
            Sort::Miss => format!("it never sees {at}: its watch is late, and expires after the next step"),
            Sort::Skip => format!("its watches of that kind are late from {at} on, and then expire"),
            Sort::LoseAnswer => format!("{at} is done, and the connection breaks"),
            Sort::Answer(504) => format!("{at} is done, and answered with 504"),
            Sort::Answer(code) => format!("{at} is answered with {code}"),
            Sort::Hurry => format!("users take the next step while {at} is on its way"),
            Sort::Delay => format!("{at} is slow"),
            Sort::Rewind => {
                "it starts again afterwards, and lists at an apiserver that has not seen any of it".to_owned()
            }
            Sort::RewindFar => {
                "it starts again afterwards, and an apiserver shows it the users' objects as of the step before"
                    .to_owned()
            }
            Sort::Rival => "it cannot renew its Lease, and a second process has taken over".to_owned(),
        }
    }
}

/// Returns the plans for what all of these runs did, in the order in which they are tried.
pub fn all(traces: &[Trace], likeness: &Likeness) -> Vec<Plan> {
    let Some(first) = traces.first() else { return Vec::new() };
    let aliases = likeness.aliases(&first.changes);
    // A generated name is another one in each run.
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
                // Before any other write is after the one before it.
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

/// Returns a position with the numbers that are tried: the first, the second and the last that all runs have in a scene. Those
/// between them are like the second.
fn numbered(position: &Position, traces: &[Trace], place: usize) -> Vec<Position> {
    let count = |trace: &Trace| {
        let notes = trace.scenes.get(place).map(|scene| trace.notes_of(scene)).unwrap_or_default();
        let is_event = position.method == EVENT;
        let notes = trace::at(notes, if is_event { Stage::Event } else { Stage::Asked });
        let counted = notes.filter(|(note, _)| Position::of(&note.step).is_some_and(|it| position.counts(&it)));
        // Several watches may show one change.
        let id = |note: &Note| note.step.objects.first().filter(|_| is_event).map(|object| object.revision);
        counted.zip(0..).map(|((note, _), number)| id(note).unwrap_or(number)).collect::<BTreeSet<u64>>().len()
    };
    let last = traces.iter().map(count).min().unwrap_or(0);
    let numbers: BTreeSet<usize> = [1, 2, last].into_iter().filter(|number| (1..=last).contains(number)).collect();
    numbers.into_iter().map(|number| Position { number: Some(number), ..position.clone() }).collect()
}

/// Returns the revisions of those changes by users in a scene whose objects they change again in the next.
fn overwritten(trace: &Trace, place: usize) -> BTreeSet<u64> {
    let by_users = |place: usize| {
        let changes = trace.scenes.get(place).into_iter().flat_map(|scene| trace.changes_of(scene));
        changes.filter(|change| change.user == USERS)
    };
    let again: BTreeSet<_> = by_users(place.saturating_add(1)).map(|change| &change.key).collect();
    // An object that waits for a finalizer cannot be created again before the program has seen that.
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
            format!("write a plan like \"1 crash-after POST pods #2\": a step, one of {words}, and its moment")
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

    /// A program that creates so many pods, sees the first, and deletes it.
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

//! Sums up the runs without faults, so that a run with one can be judged.

use std::collections::{BTreeMap, BTreeSet};

use squall_process::faults::taps::Stage;

use super::likeness::Likeness;
use super::plan::{self, Plan};
use super::rules::{self, Breach, Deletions};
use super::subject::Subject;
use super::trace::{self, Trace};
use crate::tap::Note;

/// How a program behaves when nothing breaks.
pub struct Reference {
    /// How each scene ends.
    pub likeness: Likeness,
    /// The plans to try.
    pub plans: Vec<Plan>,
    /// The most children that it has for each purpose at once.
    pub peaks: BTreeMap<String, usize>,
    /// The most objects that it deletes.
    pub deletions: Deletions,
    /// The kinds that it watches when it has started.
    pub watched: BTreeSet<String>,
    /// The runs themselves.
    pub traces: Vec<Trace>,
}

impl Reference {
    /// Learns from runs without faults.
    pub fn of(traces: Vec<Trace>, subject: &Subject) -> Self {
        let likeness = Likeness::of(&traces, &subject.ignore);
        let peaks = traces.iter().flat_map(|trace| rules::peaks(trace, &likeness));
        let peaks = greatest(peaks.map(|(purpose, peak)| (purpose, peak.children)));
        let deletions = greatest(traces.iter().flat_map(|trace| rules::deletions(trace, &likeness)));
        let at_start = traces.iter().filter_map(|trace| Some(watched(trace.notes_of(trace.scenes.first()?))));
        let watched = at_start.reduce(|one, other| &one & &other).unwrap_or_default();
        Self { plans: plan::all(&traces, &likeness), likeness, peaks, deletions, watched, traces }
    }

    /// Judges the way that a run has taken by the ways of these.
    pub fn judge(&self, trace: &Trace) -> Option<Breach> {
        let doubled = rules::second_child(rules::peaks(trace, &self.likeness), &self.peaks);
        doubled.or_else(|| rules::destroys(rules::deletions(trace, &self.likeness), &self.deletions))
    }
}

/// Returns the greatest number for each key.
fn greatest<K: Ord>(numbers: impl Iterator<Item = (K, usize)>) -> BTreeMap<K, usize> {
    let mut all = BTreeMap::new();
    for (key, number) in numbers {
        let most = all.entry(key).or_insert(0);
        *most = number.max(*most);
    }
    all
}

/// Returns the kinds for which watches were opened.
pub fn watched(notes: &[Note]) -> BTreeSet<String> {
    trace::at(notes, Stage::Done)
        .filter(|(_, call)| call.verb == "watch")
        .map(|(_, call)| call.plural.clone())
        .collect()
}

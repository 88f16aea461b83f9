//! Summarizes the baseline runs, which have no faults, so that runs with a fault can be compared with them.

use std::collections::{BTreeMap, BTreeSet};

use squall_process::faults::taps::Stage;

use super::likeness::Likeness;
use super::plan::{self, Plan};
use super::rules::{self, Breach, Deletions};
use super::subject::Subject;
use super::trace::{self, Trace};
use crate::tap::Note;

/// The behavior of a controller without faults.
pub struct Reference {
    /// The expected state at the end of each phase.
    pub likeness: Likeness,
    /// The fault plans to run.
    pub plans: Vec<Plan>,
    /// The peak number of concurrent child objects in each group.
    pub peaks: BTreeMap<String, usize>,
    /// The maximum number of deletions of each object.
    pub deletions: Deletions,
    /// The resources that the controller watches after startup.
    pub watched: BTreeSet<String>,
    /// The traces of the baseline runs.
    pub traces: Vec<Trace>,
}

impl Reference {
    /// Builds the baseline from runs without faults.
    pub fn of(traces: Vec<Trace>, subject: &Subject) -> Self {
        let likeness = Likeness::of(&traces, &subject.ignore);
        let peaks = traces.iter().flat_map(|trace| rules::peaks(trace, &likeness));
        let peaks = greatest(peaks.map(|(purpose, peak)| (purpose, peak.children)));
        let deletions = greatest(traces.iter().flat_map(|trace| rules::deletions(trace, &likeness)));
        let at_start = traces.iter().filter_map(|trace| Some(watched(trace.notes_of(trace.scenes.first()?))));
        let watched = at_start.reduce(|one, other| &one & &other).unwrap_or_default();
        Self { plans: plan::all(&traces, &likeness), likeness, peaks, deletions, watched, traces }
    }

    /// Checks the intermediate behavior of a run against the baseline: duplicate children and unexpected deletions.
    pub fn judge(&self, trace: &Trace) -> Option<Breach> {
        let doubled = rules::second_child(rules::peaks(trace, &self.likeness), &self.peaks);
        doubled.or_else(|| rules::destroys(rules::deletions(trace, &self.likeness), &self.deletions))
    }
}

/// Returns the maximum for each key.
fn greatest<K: Ord>(numbers: impl Iterator<Item = (K, usize)>) -> BTreeMap<K, usize> {
    let mut all = BTreeMap::new();
    for (key, number) in numbers {
        let most = all.entry(key).or_insert(0);
        *most = number.max(*most);
    }
    all
}

/// Returns the resources for which watches were opened.
pub fn watched(notes: &[Note]) -> BTreeSet<String> {
    trace::at(notes, Stage::Done)
        .filter(|(_, call)| call.verb == "watch")
        .map(|(_, call)| call.plural.clone())
        .collect()
}

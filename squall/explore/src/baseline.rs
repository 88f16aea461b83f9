//! Summarizes the baseline runs, which have no faults, so that runs with a fault can be compared with them.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::tap::{Position, TapEntry};
use squall_server::faults::taps::Stage;

use super::plan::{self, Plan};
use super::project::Project;
use super::rules::{self, Deletions, Violation};
use super::state_diff::StateDiff;
use super::trace::{self, Trace};

/// The behavior of a controller without faults.
pub struct Baseline {
    /// The expected state at the end of each phase. The phases of a run are the controller's startup, each user step,
    /// and the final cleanup.
    pub state_diff: StateDiff,
    /// The fault plans to run.
    pub plans: Vec<Plan>,
    /// For each group of interchangeable child objects, such as `Pod web-*`, the most that existed at once.
    pub peaks: BTreeMap<String, usize>,
    /// The maximum number of deletions of each object.
    pub deletions: Deletions,
    /// The resources that the controller watches after startup.
    pub watched: BTreeSet<String>,
    /// The traces of the baseline runs.
    pub traces: Vec<Trace>,
}

impl Baseline {
    /// Builds the baseline from runs without faults.
    pub fn from_traces(traces: Vec<Trace>, project: &Project) -> Self {
        let state_diff = StateDiff::from_traces(&traces, &project.ignore);
        let peaks = traces.iter().flat_map(|trace| rules::peaks(trace, &state_diff));
        let peaks = max_by_key(peaks.map(|(group, peak)| (group, peak.children)));
        let deletions = max_by_key(traces.iter().flat_map(|trace| rules::deletions(trace, &state_diff)));
        let at_start = traces.iter().filter_map(|trace| Some(watched(trace.entries_of(trace.phases.first()?))));
        let watched = at_start.reduce(|one, other| &one & &other).unwrap_or_default();
        Self { plans: plan::all(&traces, &state_diff), state_diff, peaks, deletions, watched, traces }
    }

    /// Checks what happened during a run, as opposed to its end state. Finds duplicate children and deletions that the
    /// baseline does not have.
    pub fn check(&self, trace: &Trace) -> Option<Violation> {
        let duplicate = rules::second_child(rules::peaks(trace, &self.state_diff), &self.peaks);
        duplicate.or_else(|| rules::destroys(rules::deletions(trace, &self.state_diff), &self.deletions))
    }

    /// Explains why a run of `plan` without violations is not a pass, if its fault reached a field that is not
    /// compared.
    pub fn unverified(&self, plan: &Plan, trace: &Trace) -> Option<String> {
        let written =
            self.traces.iter().filter_map(|it| Some(self.state_diff.changed_fields(it, revision_of(plan, it)?)));
        let field = self.state_diff.unverified(trace, plan.phase, &written.flatten().collect::<Vec<_>>())?;
        Some(format!(
            "the fault may have changed {}, which is not compared; if any value is right, pass --ignore {}",
            field.name(),
            field.ignore_entry()
        ))
    }

    /// Returns whether the controller wrote anything after its startup.
    pub fn reacts_to_steps(&self) -> bool {
        self.traces.iter().any(|trace| trace.after_start().iter().any(|change| change.user == trace.user))
    }
}

/// Returns the revision that the write at the plan's fault point produced in a baseline run.
fn revision_of(plan: &Plan, trace: &Trace) -> Option<u64> {
    let fault_point = plan.fault_point.as_ref()?;
    let phase = trace.phases.iter().find(|phase| phase.number == plan.phase)?;
    let responses = trace::requests_at(trace.entries_of(phase), Stage::Done).map(|(entry, _)| &entry.step);
    let mut matching = responses.filter(|step| Position::of(step).is_some_and(|it| fault_point.matches(&it)));
    Some(matching.nth(fault_point.number.unwrap_or(1).saturating_sub(1))?.objects.first()?.revision)
}

/// Returns the maximum for each key.
fn max_by_key<K: Ord>(numbers: impl Iterator<Item = (K, usize)>) -> BTreeMap<K, usize> {
    let mut all = BTreeMap::new();
    for (key, number) in numbers {
        let max = all.entry(key).or_insert(0);
        *max = number.max(*max);
    }
    all
}

/// Returns the resources for which watches were opened.
pub fn watched(entries: &[TapEntry]) -> BTreeSet<String> {
    trace::requests_at(entries, Stage::Done)
        .filter(|(_, call)| call.verb == "watch")
        .map(|(_, call)| call.plural.clone())
        .collect()
}

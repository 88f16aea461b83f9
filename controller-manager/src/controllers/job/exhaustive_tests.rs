//! Exhaustive test of small Jobs, with a controller that crashes after every write, after every second write, or never.
//! Each finished pod and each index must be counted exactly once, and the Job must always finish.

use serde_json::{Value, json};

use super::indexes::Indexes;
use super::simulation::Simulation;

/// A small Job and the faults to inject.
#[derive(Debug, Clone, Copy)]
struct Case {
    completions: usize,
    parallelism: usize,
    limit: usize,
    mode: Mode,
    /// A bit mask of which of the first three pods fail.
    failing: usize,
    /// The number of writes after which the controller crashes.
    max_writes: usize,
    /// Whether a pod finishes after every reconciliation. If `false`, pods finish only when the controller has nothing
    /// to write.
    is_busy: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    NonIndexed,
    Indexed,
    /// Indexed, with `backoffLimitPerIndex`.
    PerIndex,
}

fn spec(case: Case) -> Value {
    let mut spec = json!({"completions": case.completions, "parallelism": case.parallelism});
    if case.mode != Mode::NonIndexed {
        spec["completionMode"] = json!("Indexed");
    }
    let limit = if case.mode == Mode::PerIndex { "backoffLimitPerIndex" } else { "backoffLimit" };
    spec[limit] = json!(case.limit);
    spec
}

/// Runs a Job until it finishes. Calls `before_reconcile` before each reconciliation.
fn run(case: Case, mut before_reconcile: impl FnMut(&mut Simulation, usize)) -> Simulation {
    let mut sim = Simulation::new(&spec(case));
    for round in 0..500 {
        before_reconcile(&mut sim, round);
        let has_written = sim.reconcile(case.max_writes);
        if !sim.reason().is_empty() {
            assert!(!sim.has_tracked(), "a pod still has its finalizer: {case:?} {:?}", sim.trace);
            return sim;
        }
        if has_written && !case.is_busy {
            continue;
        }
        if let Some(uid) = sim.running() {
            let number: usize = uid.parse().unwrap();
            sim.exit_pod(&uid, i32::from(number < 3 && (case.failing >> number) & 1 == 1));
        } else if !sim.stop_one() && !has_written && sim.job.spec.suspend != Some(true) {
            let wait = sim.requeue_after.unwrap_or_else(|| unreachable!("the job is stuck: {case:?} {:?}", sim.trace));
            sim.second += i64::try_from(wait.as_secs()).unwrap() + 1;
        }
    }
    unreachable!("the job never finishes: {case:?} {:?}", sim.trace);
}

fn cases() -> impl Iterator<Item = Case> {
    let sizes = (1..=3).flat_map(|completions| (1..=2).map(move |parallelism| (completions, parallelism)));
    let sizes = sizes.flat_map(|size| (0..=1).map(move |limit| (size, limit)));
    let modes = [Mode::NonIndexed, Mode::Indexed, Mode::PerIndex];
    let kinds = sizes.flat_map(move |size| modes.map(|mode| (size, mode)));
    let with_failures = kinds.flat_map(|kind| (0..8).map(move |failing| (kind, failing)));
    let with_crashes = with_failures.flat_map(|end| [1, 2, usize::MAX].map(|max_writes| (end, max_writes)));
    with_crashes.flat_map(|((((size, limit), mode), failing), max_writes)| {
        let (completions, parallelism) = size;
        [false, true].map(|is_busy| Case { completions, parallelism, limit, mode, failing, max_writes, is_busy })
    })
}

/// Regression test for three Kubernetes issues:
/// - 105200: a pod was counted twice.
/// - 130103: a single-pod Job created two pods, because the controller saw the finalizer removal before the status
///   update.
/// - 109485: pods kept their finalizers after the Job failed.
#[test]
fn each_pod_is_counted_once_despite_controller_crashes() {
    for case in cases() {
        let sim = run(case, |_, _| {});
        let status = &sim.job.status;
        let context = format!("{case:?}: {:?}", sim.trace);
        let counted = usize::try_from(status.succeeded + status.failed).unwrap();
        assert_eq!(counted, sim.created, "{context}");
        let done = Indexes::parse(&status.completed_indexes, case.completions);
        match (case.mode, sim.reason()) {
            (Mode::NonIndexed, "CompletionsReached") => assert_eq!(status.completed_indexes, "", "{context}"),
            (Mode::Indexed, "CompletionsReached") => assert_eq!(done.total(), case.completions, "{context}"),
            (Mode::NonIndexed | Mode::Indexed, "BackoffLimitExceeded") => {
                assert!(usize::try_from(status.failed).unwrap() > case.limit, "{context}");
                continue;
            }
            (Mode::PerIndex, reason) => {
                let failed = Indexes::parse(status.failed_indexes.as_deref().unwrap(), case.completions);
                assert_eq!(
                    (done.intersection_len(&failed), done.union(&failed).total()),
                    (0, case.completions),
                    "{context}"
                );
                assert_eq!(reason, if failed.is_empty() { "CompletionsReached" } else { "FailedIndexes" }, "{context}");
                let pods = done.total() + failed.total() * (case.limit + 1);
                assert!(sim.created >= pods && sim.created <= case.completions * (case.limit + 1), "{context}");
                continue;
            }
            other => unreachable!("{other:?} {context}"),
        }
        assert_eq!(usize::try_from(status.succeeded).unwrap(), case.completions, "{context}");
    }
}

/// Kubernetes issue 134521: a Job could not be resumed.
#[test]
fn job_suspended_at_any_time_succeeds_after_resume() {
    for case in cases().filter(|case| case.failing == 0 && case.limit == 1) {
        for from in 0..8 {
            let sim = run(case, |sim, round| {
                sim.job.spec.suspend = Some((from..from + 6).contains(&round));
            });
            let context = format!("{case:?} {from}: {:?}", sim.trace);
            assert_eq!(sim.reason(), "CompletionsReached", "{context}");
            assert_eq!(usize::try_from(sim.job.status.succeeded).unwrap(), case.completions, "{context}");
            assert_eq!(sim.job.status.failed, 0, "{context}");
        }
    }
}

//! Exhaustive test of small Jobs, with a controller that crashes after every write, after every second write, or never.
//! Each finished pod and each index must be counted exactly once, and the Job must always finish.

use serde_json::{Value, json};

use super::indexes::Indexes;
use super::world::World;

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
    writes: usize,
    /// Whether pods finish between any two reconciliations, instead of only when the controller is idle.
    is_busy: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Plain,
    Indexed,
    /// Indexed, with `backoffLimitPerIndex`.
    PerIndex,
}

fn spec(case: Case) -> Value {
    let mut spec = json!({"completions": case.completions, "parallelism": case.parallelism});
    if case.mode != Mode::Plain {
        spec["completionMode"] = json!("Indexed");
    }
    let limit = if case.mode == Mode::PerIndex { "backoffLimitPerIndex" } else { "backoffLimit" };
    spec[limit] = json!(case.limit);
    spec
}

/// Runs a Job until it finishes. Calls `before_reconcile` before each reconciliation.
fn play(case: Case, mut meddle: impl FnMut(&mut World, usize)) -> World {
    let mut world = World::new(&spec(case));
    for round in 0..500 {
        meddle(&mut world, round);
        let has_written = world.look(case.writes);
        if !world.reason().is_empty() {
            assert!(!world.has_tracked(), "a pod still has its finalizer: {case:?} {:?}", world.trace);
            return world;
        }
        if has_written && !case.is_busy {
            continue;
        }
        if let Some(uid) = world.running() {
            let number: usize = uid.parse().unwrap();
            world.end(&uid, i32::from(number < 3 && (case.failing >> number) & 1 == 1));
        } else if !world.stop_one() && !has_written && world.job.spec.suspend != Some(true) {
            let wait = world.wake_after.unwrap_or_else(|| unreachable!("the job is stuck: {case:?} {:?}", world.trace));
            world.second += i64::try_from(wait.as_secs()).unwrap() + 1;
        }
    }
    unreachable!("the job never finishes: {case:?} {:?}", world.trace);
}

fn cases() -> impl Iterator<Item = Case> {
    let sizes = (1..=3).flat_map(|completions| (1..=2).map(move |parallelism| (completions, parallelism)));
    let sizes = sizes.flat_map(|size| (0..=1).map(move |limit| (size, limit)));
    let modes = [Mode::Plain, Mode::Indexed, Mode::PerIndex];
    let kinds = sizes.flat_map(move |size| modes.map(|mode| (size, mode)));
    let ends = kinds.flat_map(|kind| (0..8).map(move |failing| (kind, failing)));
    let deaths = ends.flat_map(|end| [1, 2, usize::MAX].map(|writes| (end, writes)));
    deaths.flat_map(|((((size, limit), mode), failing), writes)| {
        let (completions, parallelism) = size;
        [false, true].map(|is_busy| Case { completions, parallelism, limit, mode, failing, writes, is_busy })
    })
}

/// Kubernetes issue 105200: a pod was counted twice. Issue 130103: a single-pod Job created two pods, because the
/// controller saw the finalizer removal before the status update. Issue 109485: pods kept their finalizers after the
/// Job failed.
#[test]
fn each_end_is_counted_once_whenever_the_controller_dies() {
    for case in cases() {
        let world = play(case, |_, _| {});
        let (status, context) = (&world.job.status, format!("{case:?}: {:?}", world.trace));
        let counted = usize::try_from(status.succeeded + status.failed).unwrap();
        assert_eq!(counted, world.created, "{context}");
        let done = Indexes::parse(&status.completed_indexes, case.completions);
        match (case.mode, world.reason()) {
            (Mode::Plain, "CompletionsReached") => assert_eq!(status.completed_indexes, "", "{context}"),
            (Mode::Indexed, "CompletionsReached") => assert_eq!(done.total(), case.completions, "{context}"),
            (Mode::Plain | Mode::Indexed, "BackoffLimitExceeded") => {
                assert!(usize::try_from(status.failed).unwrap() > case.limit, "{context}");
                continue;
            }
            (Mode::PerIndex, reason) => {
                let failed = Indexes::parse(status.failed_indexes.as_deref().unwrap(), case.completions);
                assert_eq!((done.common(&failed), done.and(&failed).total()), (0, case.completions), "{context}");
                assert_eq!(reason, if failed.is_empty() { "CompletionsReached" } else { "FailedIndexes" }, "{context}");
                let pods = done.total() + failed.total() * (case.limit + 1);
                assert!(world.created >= pods && world.created <= case.completions * (case.limit + 1), "{context}");
                continue;
            }
            other => unreachable!("{other:?} {context}"),
        }
        assert_eq!(usize::try_from(status.succeeded).unwrap(), case.completions, "{context}");
    }
}

/// Kubernetes issue 134521: a Job could not be resumed.
#[test]
fn a_job_that_is_suspended_at_any_time_succeeds_once_it_is_resumed() {
    for case in cases().filter(|case| case.failing == 0 && case.limit == 1) {
        for from in 0..8 {
            let world = play(case, |world, round| {
                world.job.spec.suspend = Some((from..from + 6).contains(&round));
            });
            let context = format!("{case:?} {from}: {:?}", world.trace);
            assert_eq!(world.reason(), "CompletionsReached", "{context}");
            assert_eq!(usize::try_from(world.job.status.succeeded).unwrap(), case.completions, "{context}");
            assert_eq!(world.job.status.failed, 0, "{context}");
        }
    }
}

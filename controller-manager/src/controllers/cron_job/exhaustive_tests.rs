//! Exhaustive test of short CronJob histories. The controller reconciles at arbitrary times, its clock can jump, and it
//! can crash after any write. Every scheduled time must get exactly one Job.

use std::collections::BTreeSet;

use super::simulation::Simulation;

/// The possible reconcile times, in half minutes after the CronJob's creation.
const RECONCILE_TIMES: [i64; 6] = [1, 2, 3, 4, 5, 9];
const DEPTH: usize = 3;

/// The state after a sequence of reconciliations.
#[derive(Clone)]
struct History {
    sim: Simulation,
    /// The latest time that the clock has shown.
    max_time: i64,
    /// Whether Jobs finish immediately and are then deleted.
    jobs_finish_immediately: bool,
}

impl History {
    fn check(&self, now: i64, period_minutes: i64, crashed: bool) {
        let created = &self.sim.created;
        let numbers: BTreeSet<i64> = created.iter().map(|name| name["tick-".len()..].parse().unwrap()).collect();
        assert_eq!(numbers.len(), created.len(), "a scheduled time has two jobs: {created:?}");
        let is_start = |number: &i64| number % period_minutes == 0 && *number > 0 && number * 60 <= self.max_time;
        assert!(numbers.iter().all(is_start), "{created:?} until {}", self.max_time);
        let due = now / 60 / period_minutes * period_minutes;
        if !crashed && now == self.max_time && due > 0 {
            assert!(numbers.contains(&due), "{due} has no job: {created:?}");
        }
    }

    /// Explores every possible next reconciliation, up to `depth` levels. Returns the number of reconciliations run.
    fn explore(&self, period_minutes: i64, depth: usize) -> usize {
        let mut count = 0;
        for now in RECONCILE_TIMES.map(|half_minutes| half_minutes * 30) {
            for writes in [1, usize::MAX] {
                let mut next = self.clone();
                next.max_time = next.max_time.max(now);
                let crashed = writes < usize::MAX;
                if crashed {
                    next.sim.reconcile(now, writes);
                } else {
                    next.sim.settle(now);
                }
                next.check(now, period_minutes, crashed);
                if next.jobs_finish_immediately {
                    next.sim.finish(next.max_time, 0, "Complete");
                }
                count += 1 + if depth > 1 { next.explore(period_minutes, depth - 1) } else { 0 };
            }
        }
        count
    }
}

#[test]
fn each_scheduled_time_gets_exactly_one_job() {
    for period_minutes in [1, 2] {
        for (policy, jobs_finish_immediately) in [("Allow", false), ("Replace", false), ("Forbid", true)] {
            let mut sim = Simulation::new(&format!("*/{period_minutes} * * * *"), policy);
            sim.cron_job.spec.successful_jobs_history_limit = Some(0);
            let history = History { sim, max_time: 0, jobs_finish_immediately };
            assert_eq!(history.explore(period_minutes, DEPTH), 12 + 12 * 12 + 12 * 12 * 12);
        }
    }
}

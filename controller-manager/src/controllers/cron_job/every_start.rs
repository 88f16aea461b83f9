//! Exhaustive test of short CronJob histories. The controller reconciles at arbitrary times, its clock can jump, and it
//! can crash after any write. Every scheduled time must get exactly one Job.

use std::collections::BTreeSet;

use super::world::World;

/// The possible reconcile times, in half minutes after the CronJob's creation.
const MOMENTS: [i64; 6] = [1, 2, 3, 4, 5, 9];
const LOOKS: usize = 3;

/// The state after a sequence of reconciliations.
#[derive(Clone)]
struct Life {
    world: World,
    /// The latest time that the clock has shown.
    furthest: i64,
    /// Whether Jobs finish immediately and are then deleted.
    is_short: bool,
}

impl Life {
    fn check(&self, now: i64, every: i64, died: bool) {
        let created = &self.world.created;
        let numbers: BTreeSet<i64> = created.iter().map(|name| name["tick-".len()..].parse().unwrap()).collect();
        assert_eq!(numbers.len(), created.len(), "a scheduled time has two jobs: {created:?}");
        let is_start = |number: &i64| number % every == 0 && *number > 0 && number * 60 <= self.furthest;
        assert!(numbers.iter().all(is_start), "{created:?} until {}", self.furthest);
        let due = now / 60 / every * every;
        if !died && now == self.furthest && due > 0 {
            assert!(numbers.contains(&due), "{due} has no job: {created:?}");
        }
    }

    /// Explores every possible next reconciliation, up to `depth` levels. Returns the number of reconciliations run.
    fn go_on(&self, every: i64, looks: usize) -> usize {
        let mut count = 0;
        for now in MOMENTS.map(|moment| moment * 30) {
            for writes in [1, usize::MAX] {
                let mut next = self.clone();
                next.furthest = next.furthest.max(now);
                let died = writes < usize::MAX;
                if died {
                    next.world.look(now, writes);
                } else {
                    next.world.settle(now);
                }
                next.check(now, every, died);
                if next.is_short {
                    next.world.finish(next.furthest, 0, "Complete");
                }
                count += 1 + if looks > 1 { next.go_on(every, looks - 1) } else { 0 };
            }
        }
        count
    }
}

#[test]
fn every_start_is_the_start_of_one_job() {
    for every in [1, 2] {
        for (policy, is_short) in [("Allow", false), ("Replace", false), ("Forbid", true)] {
            let mut world = World::new(&format!("*/{every} * * * *"), policy);
            world.cron_job.spec.successful_jobs_history_limit = Some(0);
            let life = Life { world, furthest: 0, is_short };
            assert_eq!(life.go_on(every, LOOKS), 12 + 12 * 12 + 12 * 12 * 12);
        }
    }
}

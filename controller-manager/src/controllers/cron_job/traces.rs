//! Golden traces of the Jobs that a CronJob creates and deletes, and regression tests for Kubernetes bugs.

use super::world::{World, at};

/// Runs a CronJob for `minutes`, reconciling every 30 seconds. Each Job runs for `job_seconds`. Each trace entry is a
/// minute and the Jobs created or deleted at that time.
fn run(mut world: World, minutes: i64, lasts: i64, end: &str) -> String {
    let mut trace = Vec::new();
    for second in (0..=minutes * 60).step_by(30) {
        world.finish(second, lasts, end);
        let done = world.settle(second);
        let jobs: Vec<&str> = done.split(' ').filter(|word| word.starts_with(['+', '-'])).collect();
        if !jobs.is_empty() {
            let half = if second % 60 == 0 { "" } else { ".5" };
            trace.push(format!("{}{half}:{}", second / 60, jobs.concat()));
        }
    }
    trace.join(" ")
}

#[test]
fn concurrency_policies_do_what_kubernetes_does() {
    for (schedule, policy, lasts, trace) in [
        ("* * * * *", "Allow", 150, "1:+1 2:+2 3:+3 4:+4 5:+5 6:+6"),
        // A run that was blocked by the previous Job starts when that Job finishes.
        ("* * * * *", "Forbid", 150, "1:+1 3.5:+3 6:+6"),
        ("* * * * *", "Replace", 150, "1:+1 2:-1+2 3:-2+3 4:-3+4 5:-4+5 6:-5+6"),
        ("*/2 * * * *", "Forbid", 30, "2:+2 4:+4 6:+6"),
        ("@every 90s", "Allow", 30, "1.5:+1 3:+3 4.5:+4 6:+6"),
        // As in Kubernetes, a Job's name contains its minute, so at most one Job starts per minute.
        ("@every 20s", "Allow", 600, "0.5:+0 1:+1 2:+2 3:+3 4:+4 5:+5 6:+6"),
    ] {
        assert_eq!(run(World::new(schedule, policy), 6, lasts, "Complete"), trace, "{schedule} {policy}");
    }
}

#[test]
fn old_jobs_are_deleted_beyond_their_limits() {
    let world = World::new("* * * * *", "Allow");
    assert_eq!(run(world.clone(), 5, 30, "Complete"), "1:+1 2:+2 3:+3 4:+4 4.5:-1 5:+5");
    assert_eq!(run(world.clone(), 3, 30, "Failed"), "1:+1 2:+2 2.5:-1 3:+3");
    let mut keeps_none = world.clone();
    keeps_none.cron_job.spec.successful_jobs_history_limit = Some(0);
    assert_eq!(run(keeps_none, 3, 30, "Complete"), "1:+1 1.5:-1 2:+2 2.5:-2 3:+3");
    let mut keeps_all = world;
    keeps_all.cron_job.spec.successful_jobs_history_limit = None;
    assert_eq!(run(keeps_all, 5, 30, "Complete"), "1:+1 2:+2 3:+3 4:+4 5:+5");
}

#[test]
fn the_status_follows_the_jobs() {
    let mut world = World::new("* * * * *", "Allow");
    assert_eq!(world.settle(60), "+1");
    let times = |world: &World| {
        let status = &world.cron_job.status;
        (status.last_schedule_time.map(|time| time.seconds), status.last_successful_time.map(|time| time.seconds))
    };
    assert_eq!((world.active(), times(&world)), (vec!["1"], (Some(60), None)));
    assert_eq!(world.settle(125), "+2");
    assert_eq!((world.active(), times(&world)), (vec!["1", "2"], (Some(120), None)));
    world.finish(130, 60, "Complete");
    assert_eq!(world.settle(130), "SawCompletedJob");
    assert_eq!((world.active(), times(&world)), (vec!["2"], (Some(120), Some(130))));
    world.jobs.pop();
    assert_eq!(world.settle(131), "MissingJob");
    assert_eq!((world.active(), times(&world)), (vec![], (Some(120), Some(130))));
}

#[test]
fn nothing_starts_while_suspended_or_deleted() {
    let mut world = World::new("* * * * *", "Allow");
    world.cron_job.spec.suspend = Some(true);
    assert_eq!(world.settle(180), "");
    world.cron_job.spec.suspend = Some(false);
    assert_eq!(world.settle(200), "+3", "the last missed run starts immediately");
    world.cron_job.metadata.deletion_timestamp = Some(Default::default());
    assert_eq!(world.settle(300), "");
}

#[test]
fn a_deadline_ends_the_time_to_start() {
    for (schedule, deadline, second, done) in [
        ("*/2 * * * *", Some(10), 129, "+2"),
        ("*/2 * * * *", Some(10), 130, ""),
        ("*/2 * * * *", Some(0), 120, ""),
        ("*/2 * * * *", None, 239, "+2"),
        // Kubernetes measures an interval from the deadline, so it never starts a Job if the interval is longer than
        // the deadline.
        ("@every 2m", Some(10), 125, "+2"),
    ] {
        let mut world = World::new(schedule, "Allow");
        world.cron_job.spec.starting_deadline_seconds = deadline;
        assert_eq!(world.settle(second), done, "{schedule} {deadline:?} {second}");
    }
}

/// Kubernetes issues 42649 and 45825: after 100 missed starts, a CronJob never ran again.
#[test]
fn many_missed_starts_are_reported_and_the_last_one_comes() {
    let mut world = World::new("* * * * *", "Allow");
    assert_eq!(world.clone().settle(100 * 60), "+100");
    assert_eq!(world.settle(101 * 60), "TooManyMissedTimes +101");
    assert_eq!(world.settle(102 * 60), "+102");
    let mut world = World::new("* * * * *", "Allow");
    world.cron_job.spec.starting_deadline_seconds = Some(600);
    assert_eq!(world.settle(900 * 60), "+900", "most missed runs are past the deadline");
}

/// Kubernetes issues 57853 and 63371: editing the schedule started a Job for a time before the edit.
#[test]
fn a_new_schedule_has_no_missed_starts() {
    let mut world = World::new("0 1 * * *", "Allow");
    assert_eq!(world.settle(90 * 60), "+60");
    world.cron_job.spec.schedule = "10 * * * *".to_owned();
    world.changed = Some(at(100 * 60));
    assert_eq!(world.settle(101 * 60), "");
    assert_eq!(world.settle(130 * 60), "+130");
}

#[test]
fn a_controller_that_died_is_followed_by_one_that_knows_its_job() {
    let mut world = World::new("* * * * *", "Forbid");
    assert_eq!(world.look(60, 1), ["+1"]);
    assert!(world.active().is_empty(), "the controller crashed before it recorded the job");
    assert_eq!(world.settle(120), "JobAlreadyActive JobAlreadyActive");
    assert_eq!(world.active(), ["1"]);
}

#[test]
fn a_job_of_somebody_else_is_reported_and_does_not_count() {
    let mut world = World::new("* * * * *", "Forbid");
    assert_eq!(world.settle(60), "+1");
    world.jobs[0].metadata.name = "by-hand".to_owned();
    world.jobs[0].metadata.uid = "h".to_owned();
    assert_eq!(world.settle(70), "UnexpectedJob MissingJob UnexpectedJob");
    assert!(world.settle(120).contains("+2"));
}

#[test]
fn a_schedule_that_means_no_time_is_reported() {
    for (schedule, zone, reason) in [
        ("0 0 31 2 *", None, "InvalidSchedule"),
        ("0 0", None, "UnparseableSchedule"),
        ("* * * * *", Some("Mars/Base"), "UnknownTimeZone"),
        ("TZ=UTC * * * * *", Some("Asia/Seoul"), "UnsupportedSchedule +1 UnsupportedSchedule UnsupportedSchedule"),
    ] {
        let mut world = World::new(schedule, "Allow");
        world.cron_job.spec.time_zone = zone.map(str::to_owned);
        assert_eq!(world.settle(60), reason, "{schedule}");
    }
}

//! Golden traces of the Jobs that a CronJob creates and deletes, and regression tests for Kubernetes bugs.

use super::simulation::Simulation;

/// Runs a CronJob for `minutes`, reconciling every 30 seconds. Each Job runs for `job_seconds`. Each trace entry is a
/// minute and the Jobs created or deleted at that time.
fn run(mut sim: Simulation, minutes: i64, job_seconds: i64, condition_type: &str) -> String {
    let mut trace = Vec::new();
    for second in (0..=minutes * 60).step_by(30) {
        sim.finish(second, job_seconds, condition_type);
        let done = sim.settle(second);
        let jobs: Vec<&str> = done.split(' ').filter(|word| word.starts_with(['+', '-'])).collect();
        if !jobs.is_empty() {
            let half = if second % 60 == 0 { "" } else { ".5" };
            trace.push(format!("{}{half}:{}", second / 60, jobs.concat()));
        }
    }
    trace.join(" ")
}

#[test]
fn concurrency_policies_match_kubernetes() {
    for (schedule, policy, job_seconds, trace) in [
        ("* * * * *", "Allow", 150, "1:+1 2:+2 3:+3 4:+4 5:+5 6:+6"),
        // A run that was blocked by the previous Job starts when that Job finishes.
        ("* * * * *", "Forbid", 150, "1:+1 3.5:+3 6:+6"),
        ("* * * * *", "Replace", 150, "1:+1 2:-1+2 3:-2+3 4:-3+4 5:-4+5 6:-5+6"),
        ("*/2 * * * *", "Forbid", 30, "2:+2 4:+4 6:+6"),
        ("@every 90s", "Allow", 30, "1.5:+1 3:+3 4.5:+4 6:+6"),
        // As in Kubernetes, a Job's name contains its minute, so at most one Job starts per minute.
        ("@every 20s", "Allow", 600, "0.5:+0 1:+1 2:+2 3:+3 4:+4 5:+5 6:+6"),
    ] {
        assert_eq!(run(Simulation::new(schedule, policy), 6, job_seconds, "Complete"), trace, "{schedule} {policy}");
    }
}

#[test]
fn finished_jobs_beyond_history_limits_are_deleted() {
    let sim = Simulation::new("* * * * *", "Allow");
    assert_eq!(run(sim.clone(), 5, 30, "Complete"), "1:+1 2:+2 3:+3 4:+4 4.5:-1 5:+5");
    assert_eq!(run(sim.clone(), 3, 30, "Failed"), "1:+1 2:+2 2.5:-1 3:+3");
    let mut keeps_none = sim.clone();
    keeps_none.cron_job.spec.successful_jobs_history_limit = Some(0);
    assert_eq!(run(keeps_none, 3, 30, "Complete"), "1:+1 1.5:-1 2:+2 2.5:-2 3:+3");
    let mut keeps_all = sim;
    keeps_all.cron_job.spec.successful_jobs_history_limit = None;
    assert_eq!(run(keeps_all, 5, 30, "Complete"), "1:+1 2:+2 3:+3 4:+4 5:+5");
}

#[test]
fn status_tracks_active_and_finished_jobs() {
    let mut sim = Simulation::new("* * * * *", "Allow");
    assert_eq!(sim.settle(60), "+1");
    let times = |sim: &Simulation| {
        let status = &sim.cron_job.status;
        (status.last_schedule_time.map(|time| time.seconds), status.last_successful_time.map(|time| time.seconds))
    };
    assert_eq!((sim.active(), times(&sim)), (vec!["1"], (Some(60), None)));
    assert_eq!(sim.settle(125), "+2");
    assert_eq!((sim.active(), times(&sim)), (vec!["1", "2"], (Some(120), None)));
    sim.finish(130, 60, "Complete");
    assert_eq!(sim.settle(130), "SawCompletedJob");
    assert_eq!((sim.active(), times(&sim)), (vec!["2"], (Some(120), Some(130))));
    sim.jobs.pop();
    assert_eq!(sim.settle(131), "MissingJob");
    assert_eq!((sim.active(), times(&sim)), (vec![], (Some(120), Some(130))));
}

#[test]
fn nothing_starts_while_suspended_or_deleted() {
    let mut sim = Simulation::new("* * * * *", "Allow");
    sim.cron_job.spec.suspend = Some(true);
    assert_eq!(sim.settle(180), "");
    sim.cron_job.spec.suspend = Some(false);
    assert_eq!(sim.settle(200), "+3", "the last missed run starts immediately");
    sim.cron_job.metadata.deletion_timestamp = Some(Default::default());
    assert_eq!(sim.settle(300), "");
}

#[test]
fn starting_deadline_skips_late_runs() {
    for (schedule, deadline, second, done) in [
        ("*/2 * * * *", Some(10), 129, "+2"),
        ("*/2 * * * *", Some(10), 130, ""),
        ("*/2 * * * *", Some(0), 120, ""),
        ("*/2 * * * *", None, 239, "+2"),
        // Kubernetes measures an `@every` interval from `now - startingDeadlineSeconds`, so it never starts a Job if
        // the interval is longer than the deadline. Squall does start the Job.
        ("@every 2m", Some(10), 125, "+2"),
    ] {
        let mut sim = Simulation::new(schedule, "Allow");
        sim.cron_job.spec.starting_deadline_seconds = deadline;
        assert_eq!(sim.settle(second), done, "{schedule} {deadline:?} {second}");
    }
}

/// Kubernetes issues 42649 and 45825: after 100 missed starts, a CronJob never ran again.
#[test]
fn too_many_missed_starts_warns_and_runs_latest() {
    let mut sim = Simulation::new("* * * * *", "Allow");
    assert_eq!(sim.clone().settle(100 * 60), "+100");
    assert_eq!(sim.settle(101 * 60), "TooManyMissedTimes +101");
    assert_eq!(sim.settle(102 * 60), "+102");
    let mut sim = Simulation::new("* * * * *", "Allow");
    sim.cron_job.spec.starting_deadline_seconds = Some(600);
    assert_eq!(sim.settle(900 * 60), "+900", "most missed runs are past the deadline");
}

/// Kubernetes counts missed runs from the last start, even if the schedule was edited since then.
#[test]
fn changed_schedule_starts_a_job_for_a_time_before_the_change() {
    let mut sim = Simulation::new("0 1 * * *", "Allow");
    assert_eq!(sim.settle(90 * 60), "+60");
    sim.cron_job.spec.schedule = "10 * * * *".to_owned();
    assert_eq!(sim.settle(101 * 60), "+70");
    assert_eq!(sim.settle(130 * 60), "+130");
}

#[test]
fn job_created_before_crash_is_found_after_restart() {
    let mut sim = Simulation::new("* * * * *", "Forbid");
    assert_eq!(sim.reconcile(60, 1), ["+1"]);
    assert!(sim.active().is_empty(), "the controller crashed before it recorded the job");
    assert_eq!(sim.settle(120), "JobAlreadyActive JobAlreadyActive");
    assert_eq!(sim.active(), ["1"]);
}

#[test]
fn unexpected_job_is_reported_and_not_counted_as_active() {
    let mut sim = Simulation::new("* * * * *", "Forbid");
    assert_eq!(sim.settle(60), "+1");
    sim.jobs[0].metadata.name = "by-hand".to_owned();
    sim.jobs[0].metadata.uid = "h".to_owned();
    assert_eq!(sim.settle(70), "UnexpectedJob MissingJob UnexpectedJob");
    assert!(sim.settle(120).contains("+2"));
}

#[test]
fn invalid_schedule_is_reported() {
    for (schedule, zone, reason) in [
        ("0 0 31 2 *", None, "InvalidSchedule"),
        ("0 0", None, "UnparseableSchedule"),
        ("* * * * *", Some("Mars/Base"), "UnknownTimeZone"),
        ("TZ=UTC * * * * *", Some("Asia/Seoul"), "UnsupportedSchedule +1 UnsupportedSchedule UnsupportedSchedule"),
    ] {
        let mut sim = Simulation::new(schedule, "Allow");
        sim.cron_job.spec.time_zone = zone.map(str::to_owned);
        assert_eq!(sim.settle(60), reason, "{schedule}");
    }
}

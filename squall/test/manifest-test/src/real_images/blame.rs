//! Decides whether a real container failed because of the user's mistake, or because of a limit of the test cluster.

use squall_lab::runner::measurement::{FailedJob, Failure};
use squall_manifest_files::deploy_order::Phase;
use squall_manifest_model::knowledge::COMMANDS;
use squall_manifest_model::{Model, Workload};

use crate::plan::{Task, limits_for_real_containers, placeholders};

/// A failed Job or Pod that the deploy tool waits for, such as a Helm hook. Its failure would fail the deploy.
pub struct FailedHook<'a> {
    pub task: Task<'a>,
    pub failure: &'a FailedJob,
    /// Why the test cluster may be at fault, such as `the test cluster has no outside network`.
    pub excuse: Option<String>,
}

/// Detects a regression: the old version of `workload` works, but the new version fails. Returns that failure.
///
/// Returns `None` if the test cluster may be at fault. For example, the cluster may lack something that only the new
/// version needs.
pub fn regression<'a>(model: &Model, workload: &'a Workload) -> Option<&'a Failure> {
    let failure = workload.measurement.as_ref()?.as_ref().err()?;
    let old = model.predecessor(workload).filter(|old| works(old))?;
    let limits = |model, workload: &Workload| {
        [limits_for_real_containers(model, workload), placeholders(model, &workload.object)].concat()
    };
    let harmless = limits(model.old_version()?, old);
    let lacks_more = limits(model, workload).iter().any(|limit| !harmless.contains(limit));
    let may_lack_migration = Task::all(model).any(|task| {
        let is_early = task.stage().is_some_and(|stage| stage.phase != Phase::After);
        is_early && (!task.is_real() || (task.is_awaited() && task.failure().is_some()))
    });
    (!lacks_more && !may_lack_migration).then_some(failure)
}

/// Returns the first hook that failed. The deploy tool would not start the later ones.
pub fn failed_hook(model: &Model) -> Option<FailedHook<'_>> {
    let failed = Task::all(model).filter(Task::is_awaited).filter_map(|task| Some((task, task.failure()?)));
    let (task, failure) = failed.min_by_key(|(task, _)| task.stage())?;
    Some(FailedHook { task, failure, excuse: excuse(model, &task, failure) })
}

fn excuse(model: &Model, task: &Task<'_>, failure: &FailedJob) -> Option<String> {
    let old_model = model.old_version();
    let old = old_model.into_iter().flat_map(Task::all).find(|old| old.is_real() && task.resembles(old));
    let reason = if old.is_some_and(|old| old.failure().is_some()) {
        "the hook of the old version fails too"
    } else if failure.log.iter().any(|line| COMMANDS.network_errors.occurs_in(line)) {
        "the test cluster has no outside network"
    } else if old.is_none() && failure.is_running {
        "it may wait for something that the test cluster lacks"
    } else if old_model.is_none() && model.target.tool.installation_stage(task.document).is_none() {
        "it may need the data of an earlier version"
    } else {
        let harmless = old_model.zip(old).map(|(model, old)| limits_for_task(model, &old)).unwrap_or_default();
        return limits_for_task(model, task).into_iter().find(|limit| !harmless.contains(limit));
    };
    Some(reason.to_owned())
}

fn limits_for_task(model: &Model, task: &Task<'_>) -> Vec<String> {
    // A broken data store can explain the task's failure. A broken app cannot, because the failed task may be what
    // broke the app.
    let absent = model.workloads.iter().filter(|one| one.measurement.is_none() || (one.is_back_end && !works(one)));
    let skipped = Task::all(model).filter(|other| !other.is_real() && other.stage() < task.stage());
    let names = absent.map(|workload| workload.title.clone()).chain(skipped.map(|other| other.document.title()));
    placeholders(model, task.object).into_iter().chain(names.map(|name| format!("no real {name} runs"))).collect()
}

fn works(workload: &Workload) -> bool {
    matches!(workload.measurement, Some(Ok(_)))
}

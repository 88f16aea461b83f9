//! Checks that a container gets enough time to start, to answer a probe and to stop.

use squall_api::duration;
use squall_api::names::image::NameParts;
use squall_manifest_model::{PreStop, repository_name};

use super::{Concern, name_words};
use crate::failure::{Failure, Outcome};
use crate::profile::apps::View;
use crate::profile::calls::addresses;
use crate::profile::knowledge::KNOWLEDGE;
use crate::profile::settings::Setting;
use crate::profile::{data, ports, work};

/// How long a start may take if it converts data or loads a model.
const LONG_START_SECONDS: u64 = 240;
const DEFAULT_START_SECONDS: u64 = 30;
const DEFAULT_GRACE_SECONDS: u64 = 30;
/// The minimum timeout for a probe that starts a language runtime.
const RUNTIME_START_SECONDS: i32 = 5;
/// A timeout without a unit is probably in milliseconds if it exceeds this number.
const MAX_PLAIN_SECONDS: u64 = 4_000;

pub fn find(new: View<'_>, old: Option<View<'_>>) -> [Option<Failure>; 3] {
    if new.member.must_exit {
        return Default::default();
    }
    [long_start(new, old), slow_probe(new), long_shutdown(new).or_else(|| interrupted_worker(new))]
}

/// Returns how many seconds a container may take to start before a probe restarts it.
pub fn start_seconds(view: View<'_>) -> Option<u64> {
    let probe = view.container().startup_probe.as_ref().or(view.container().liveness_probe.as_ref())?;
    let [delay, period, failures] = [probe.initial_delay_seconds, probe.period_seconds, probe.failure_threshold]
        .map(|number| u64::from(number.unsigned_abs()));
    Some(delay.saturating_add(period.saturating_mul(failures)))
}

pub fn grace_seconds(view: View<'_>) -> u64 {
    view.app.pod().termination_grace_period_seconds.map_or(DEFAULT_GRACE_SECONDS, i64::unsigned_abs)
}

/// Finds a probe that may kill an app during a data migration. If the app runs the migration itself, its first start
/// after an upgrade can take much longer than usual.
fn long_start(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let container = new.container();
    let is_unstated = new.member.is_main && new.app.facts.starts_in.is_none();
    let allowed = start_seconds(new).filter(|seconds| is_unstated && *seconds < LONG_START_SECONDS)?;
    let is_new_release = old.is_some_and(|old| release_of(old) != release_of(new));
    let is_store = new.app.workload.is_some_and(|it| it.is_back_end);
    let has_database = new.settings().all.iter().any(|setting| {
        let mut words = setting.words.iter().map(String::as_str).chain(setting.value.split_once(':').map(|it| it.0));
        KNOWLEDGE.host_words.contains(setting.last_word()) && words.any(|word| KNOWLEDGE.database_words.contains(word))
    });
    let has_other_migration = || {
        let mut all =
            new.release.apps.iter().flat_map(|app| app.members.iter().map(move |member| View { app, member, ..new }));
        all.any(|it| super::jobs::is_migration(it))
    };
    // If several workloads have the same image and deadline, report only the first.
    let is_repetition = || {
        let earlier = new.release.apps.iter().take_while(|app| app.id != new.app.id).filter(|app| app.replicas > 0);
        earlier
            .map(|app| View { app, member: app.main(), ..new })
            .any(|it| it.container().image == container.image && start_seconds(it) == Some(allowed))
    };
    let work = match () {
        // Having a startup probe suggests that the app starts slowly, so the default deadline may be too short.
        () if container.startup_probe.is_some() && allowed == DEFAULT_START_SECONDS => "initialize",
        () if (is_store || container.startup_probe.is_some()) && !is_new_release => return None,
        () if work::migrates(new) => "run its migration",
        () if container.resources.limits.keys().any(|name| name.ends_with("/gpu")) => "load its model",
        () if has_database && !ports::probed(new).is_empty() && !has_other_migration() && !is_repetition() => {
            "migrate its database"
        }
        () if data::lasting_mounts(new).next().is_some() && !new.app.id.is("DaemonSet") => "load or migrate its data",
        () => return None,
    };
    let probe = if container.startup_probe.is_some() { "startup" } else { "liveness" };
    Concern {
        outcome: Outcome::StartsInTime,
        key: if is_new_release { "first start" } else { "start" },
        field: &format!("/{probe}Probe"),
        message: format!(
            "the {probe} probe kills {} if it needs more than {allowed} s to {work} at its start",
            new.app.id.name
        ),
        condition: "that takes so long, as it may at the first start of a release",
        hint: "Use a startup probe that allows five minutes or more, or state `startsIn` in squall.yaml.",
    }
    .about(new)
}

/// Returns the major and minor version in an image's tag, or `None` if the tag is only a build number.
fn release_of(view: View<'_>) -> Option<(&str, &str)> {
    let mut parts = NameParts::split(&view.container().image).tag?.split('.');
    parts.next().zip(parts.next()?.split('-').next())
}

fn slow_probe(view: View<'_>) -> Option<Failure> {
    let container = view.container();
    let probes = [
        ("livenessProbe", &container.liveness_probe),
        ("startupProbe", &container.startup_probe),
        ("readinessProbe", &container.readiness_probe),
    ];
    probes.into_iter().find_map(|(name, probe)| {
        let probe = probe.as_ref().filter(|probe| probe.timeout_seconds < RUNTIME_START_SECONDS)?;
        let words = probe.handler.exec.as_ref()?.command.iter().flat_map(|it| it.split_whitespace());
        // Skip the value of an option: `pg_isready -U airflow` does not run `airflow`. However, a program does follow
        // `sh -c`, `python -m` and `--`.
        let pairs = [""].into_iter().chain(words.clone()).zip(words);
        let commands = pairs.filter(|(before, _)| !before.starts_with('-') || before.ends_with(['c', 'm', '-']));
        let program =
            commands.map(|(_, word)| repository_name(word)).find(|word| KNOWLEDGE.slow_commands.contains(word))?;
        Concern {
            outcome: Outcome::PodsStart,
            key: "probe timeout",
            field: &format!("/{name}"),
            message: format!(
                "the {name} of container {} times out after {} s, but runs {program}, which starts slowly",
                container.name, probe.timeout_seconds
            ),
            condition: "the command takes longer, as it does on a busy node",
            hint: "Raise `timeoutSeconds` to 10 or more, or probe a port.",
        }
        .about(view)
    })
}

/// Finds an app whose configured shutdown time exceeds its grace period.
fn long_shutdown(view: View<'_>) -> Option<Failure> {
    let seconds = |setting: &Setting| {
        let name = setting.words.concat();
        let is_drain_time = KNOWLEDGE.shutdown_words.occurs_in(&name) && KNOWLEDGE.duration_words.occurs_in(&name);
        let value = Some(&setting.value).filter(|_| is_drain_time && !setting.is_secret())?;
        match value.parse::<u64>() {
            Ok(number) if number > MAX_PLAIN_SECONDS || setting.last_word() == "ms" || name.contains("milli") => {
                Some(number / 1_000)
            }
            Ok(number) => Some(number),
            Err(_) => Some(duration::parse(value).ok()?.as_secs()),
        }
    };
    let (needed, setting) =
        view.settings().all.iter().filter_map(|it| Some((seconds(it)?, it))).max_by_key(|it| it.0)?;
    let left = Some(grace_seconds(view).saturating_sub(PreStop::of(view.container()).sleeps().as_secs()))
        .filter(|left| *left < needed)?;
    Concern {
        outcome: Outcome::WorkFinishes,
        key: "shutdown",
        field: "",
        message: format!(
            "{} lets {} finish its work for {needed} s, but the grace period ends {left} s after the stop signal",
            setting.name, view.app.id.name
        ),
        condition: "the work takes that long",
        hint: "Make `terminationGracePeriodSeconds` longer than the `preStop` hook and this setting together.",
    }
    .about(view)
}

/// Finds a worker that may be killed during a task. There are two cases:
/// - The grace period is no longer than the default.
/// - The `preStop` hook asks the worker to stop, but does not wait for the tasks.
fn interrupted_worker(view: View<'_>) -> Option<Failure> {
    let (app, container, settings) = (view.app, view.container(), view.settings());
    let line = view.member.command_line();
    let mut words = [&app.id.name, &container.image, &line].into_iter().flat_map(|text| name_words(text));
    let has_source = !settings.unknown_sources.is_empty()
        || settings.all.iter().any(|it| it.is_secret() || !addresses(it, settings).is_empty());
    let is_worker =
        view.member.is_main && !app.id.is("DaemonSet") && words.any(|it| KNOWLEDGE.task_runners.contains(it));
    if !is_worker || !has_source || work::task(view).is_some() {
        return None;
    }
    let hook = container.lifecycle.as_ref().and_then(|it| it.pre_stop.as_ref()?.exec.as_ref());
    let script = hook.map(|exec| exec.command.join(" ")).unwrap_or_default();
    let has_users = app.workload.is_some_and(|it| it.entry.is_some())
        && !name_words(&app.id.name).any(|it| KNOWLEDGE.task_runners.contains(it));
    let (name, grace) = (&app.id.name, grace_seconds(view));
    let (message, condition, hint) = match () {
        () if has_users => return None,
        () if grace <= DEFAULT_GRACE_SECONDS => (
            format!("each rollout or eviction kills the running tasks of {name} after the grace period of {grace} s"),
            "a task can take longer",
            "Raise `terminationGracePeriodSeconds` above the longest task, or state `longestTask` in squall.yaml.",
        ),
        () if KNOWLEDGE.notifying_commands.occurs_in(&script) && !KNOWLEDGE.waiting_commands.occurs_in(&script) => (
            format!(
                "the preStop hook of {name} asks it to stop, but does not wait for its tasks, so SIGTERM follows at once"
            ),
            "the request returns at once, and SIGTERM ends the tasks",
            "Let the hook wait until the worker has no task left.",
        ),
        () => return None,
    };
    Concern { outcome: Outcome::WorkFinishes, key: "tasks", field: "", message, condition, hint }.about(view)
}

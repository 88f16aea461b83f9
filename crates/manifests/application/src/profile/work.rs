//! Decides whether a container ends, how long its tasks take, and how the pods of a workload depend on each other.

use std::time::Duration;

use squall_manifest_files::deploy_order::Phase;
use squall_manifest_model::knowledge::{COMMANDS, NAMES};
use squall_manifest_model::{PreStop, ReadyWhen, probes, repository_name, text};

use super::apps::{App, View};
use super::knowledge::{self, KNOWLEDGE};
use super::ports;
use crate::failure::{Event, Weight};
use crate::plan::{ComponentKind, Lifetime, Membership, Task};

/// The maximum number of simulated pods for a StatefulSet or a quorum.
pub const MAX_MEMBERS: usize = 7;
/// The longest simulated task of a worker or a Job. This is also the limit for `longestTask` in the user's settings.
const MAX_TASK: Duration = Duration::from_secs(30 * 60);
/// The task duration to assume if the user states none for a worker.
const ASSUMED_TASK: Duration = Duration::from_secs(1);

pub fn lifetime(new: View<'_>, old: Option<View<'_>>) -> Lifetime {
    if !new.member.must_exit {
        return Lifetime::Server;
    }
    let (container, line) = (new.container(), new.member.command_line());
    let may_be_stopped = !new.member.is_init && may_stop_others(new);
    let name = repository_name(&container.image);
    let executable = container.command.first().or(container.args.first()).filter(|word| !word.starts_with('-'));
    let is_own_program = executable.is_none_or(|it| {
        let program = repository_name(it).replace('_', "-");
        KNOWLEDGE.daemons.contains(&program) || (container.command.is_empty() && it.contains(':'))
    });
    match old.filter(|old| old.has_same_program(new) && old.member.command_line() == line) {
        _ if may_be_stopped => Lifetime::Once,
        Some(old) if !old.member.must_exit => Lifetime::Endless(Weight::IfNew),
        _ if KNOWLEDGE.script_endings.occurs_in(&line) => Lifetime::Once,
        _ if KNOWLEDGE.endless_scripts.occurs_in(&line) => Lifetime::Endless(Weight::IfNew),
        _ if KNOWLEDGE.daemons.contains(name) && is_own_program => Lifetime::Endless(Weight::IfNew),
        _ if !new.member.is_init && serves_siblings(new) => Lifetime::Endless(match probes(container).next() {
            Some(_) => Weight::IfNew,
            None => Weight::only_if("it keeps serving after the other containers have exited"),
        }),
        _ => Lifetime::Once,
    }
}

/// Returns whether another container in a Job's pod calls this container. The evidence is an address such as
/// `localhost:5432` in the caller's settings. The host and the port may also be two consecutive settings.
fn serves_siblings(view: View<'_>) -> bool {
    let ports = &ports::declared(view) | &ports::probed(view);
    let mut others = view.app.members.iter().filter(|other| !other.is_init && !std::ptr::eq(*other, view.member));
    others.any(|other| {
        let words = other.settings.all.iter().flat_map(|setting| setting.value.split([':', '/', '@']));
        words.clone().zip(words.skip(1)).any(|(host, port)| {
            ["localhost", "127.0.0.1"].contains(&host) && port.parse().is_ok_and(|port| ports.contains(&port))
        })
    })
}

/// Returns whether one container of the pod might stop another.
pub fn may_stop_others(view: View<'_>) -> bool {
    let mut settings = view.app.members.iter().flat_map(|member| &member.settings.all);
    view.app.pod().share_process_namespace == Some(true)
        || settings.any(|it| COMMANDS.proxy_stoppers.occurs_in(&format!("{} {} ", it.name, it.value)))
}

pub fn task(view: View<'_>) -> Option<Task> {
    let app = Some(view.app).filter(|_| view.member.is_main)?;
    let has_users = app.workload.is_some_and(|workload| workload.entry.is_some());
    let stated = app.facts.longest_task.or(app.facts.traffic.longest_request.filter(|_| !has_users));
    let limit = KNOWLEDGE.task_limits.iter().filter_map(|limit| limit.split_once(' ')).find_map(|(program, option)| {
        let setting = view.settings().all.iter().find(|setting| setting.name == option)?;
        let weight = Weight::OnlyIf(format!("tasks take as long as {} allows", setting.title()));
        view.member
            .command_line()
            .contains(program)
            .then_some((Duration::from_secs(setting.value.parse().ok()?), weight))
    });
    let is_behind_shell = app.workload.is_some_and(|it| it.chain.members().any(|it| it.is_main && it.is_behind_shell));
    let misses_signal = is_behind_shell && PreStop::of(view.container()) == PreStop::None;
    let is_worker = || view.member.command_line().split([' ', ':', '/']).any(|word| NAMES.workers.contains(word));
    let assumed = (misses_signal && !has_users && is_worker()).then_some((ASSUMED_TASK, Weight::IfNew));
    let (length, weight) = stated.map(|length| (length, Weight::Certain)).or(limit).or(assumed)?;
    // The worker may get SIGTERM after all, because some shells replace themselves with their last command.
    let weight = if misses_signal { Weight::only_if("the shell stays the first process") } else { weight };
    let grace = Duration::from_secs(app.pod().termination_grace_period_seconds.unwrap_or(30).unsigned_abs());
    Some(Task { length: length.min(MAX_TASK), grace, misses_signal, weight })
}

/// Returns whether a container runs a migration, as opposed to waiting for one.
pub fn migrates(view: View<'_>) -> bool {
    let is_job = view.app.kind == ComponentKind::Job && !view.member.is_init;
    let line = view.member.command_line();
    view.app.kind != ComponentKind::CronJob
        && !KNOWLEDGE.migration_checks.occurs_in(&line)
        && (KNOWLEDGE.migrations.occurs_in(&line) || (is_job && KNOWLEDGE.setup_jobs.occurs_in(&view.app.id.name)))
}

/// Returns `Some` if a container becomes ready only after its database migration. The weight says how certain this is.
///
/// If a Job sets up the database at the first installation, the app probably cannot serve until that Job has run.
pub fn awaits_migration(new: View<'_>, old: Option<View<'_>>) -> Option<Weight> {
    match new.app.facts.ready_when {
        _ if !new.member.is_main || new.member.must_exit => None,
        Some(stated) => (stated == ReadyWhen::Migrated).then_some(Weight::Certain),
        None => {
            let is_setup = |app: &App<'_>| {
                let document = new.release.model.document(app.object.document);
                app.kind == ComponentKind::Job
                    && app.main().container.image == new.container().image
                    && migrates(View { app, member: app.main(), ..new })
                    && new
                        .release
                        .model
                        .target
                        .tool
                        .installation_stage(document)
                        .is_some_and(|it| it.phase == Phase::After)
            };
            // If an init container has the app's own image and a wait command, it probably waits for the schema.
            let waits = new.app.members.iter().any(|it| {
                it.is_init && it.container.image == new.container().image && it.command_line().contains("wait")
            });
            ((old.is_none() || waits)
                && new.container().readiness_probe.is_some()
                && new.release.apps.iter().any(is_setup))
            .then(|| Weight::only_if("the app is not ready before that Job has run"))
        }
    }
}

pub fn membership(app: &App<'_>, old: Option<&App<'_>>) -> Option<Membership> {
    // A clustered database remembers its members. After a scale-down, it still needs a majority of the old members.
    let members = app.replicas.max(old.map_or(0, |old| old.replicas)).min(MAX_MEMBERS);
    let service = Some(text(&app.object.json, "/spec/serviceName").to_owned()).filter(|name| !name.is_empty());
    let container = app.main().container;
    let (gates_readiness, weight) = match app.facts.ready_when {
        _ if app.replicas == 0 || app.kind != ComponentKind::Workload => return None,
        Some(ReadyWhen::Leader) => return Some(Membership::Leader(Weight::Certain)),
        None if container.readiness_probe.is_some()
            && KNOWLEDGE.lock_variables.iter().all(|it| app.main().settings.variable(it).is_some()) =>
        {
            return Some(Membership::Leader(Weight::only_if("the app takes its lock before it is ready")));
        }
        Some(ReadyWhen::Started | ReadyWhen::Migrated) => return None,
        Some(ReadyWhen::Quorum) => (container.readiness_probe.is_some(), Weight::Certain),
        None => {
            let marks = knowledge::image(&container.image)?.quorum_probes.as_ref().filter(|_| service.is_some())?;
            let probe = serde_json::json!(container.readiness_probe).to_string();
            (marks.iter().any(|mark| probe.contains(mark)) && !probe.contains("serializable"), Weight::IfNew)
        }
    };
    let weight = if members > app.replicas {
        Weight::only_if("the members were not removed from the store first")
    } else {
        weight
    };
    let starts_alone = knowledge::image(&container.image).is_some_and(|known| known.starts_alone);
    let gated_from = gates_readiness.then_some(if starts_alone { Event::ColdStart } else { Event::Deploy });
    (members > 1).then_some(Membership::Quorum { members, gated_from, service, weight })
}

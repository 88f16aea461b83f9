//! Decides whether a container ends, how long its tasks take, and whether it runs a migration.

use std::time::Duration;

use super::model::{Lifetime, Task};
use super::ports;
use crate::behavior::ReadyWhen;
use crate::fact::Premise;
use crate::hooks::{PreStop, base_name};
use crate::knowledge::{NAMES, PROGRAMS};
use crate::known_images::repository_name;
use crate::probes::probes;
use crate::release::{App, ComponentKind, View};
use crate::script::has_phrase;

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
    let program = container.command.first().or(container.args.first()).filter(|word| !word.starts_with('-'));
    let daemon = new.image().filter(|known| {
        let is_own = |it: &String| {
            known.value.is_started_by(base_name(it)) || (container.command.is_empty() && it.contains(':'))
        };
        known.value.never_exits
            && program.is_none_or(is_own)
            && !has_phrase(&new.settings().line, &PROGRAMS.one_shot_options)
    });
    match old.filter(|old| old.has_same_program(new) && old.member.command_line() == line) {
        _ if may_be_stopped => Lifetime::Once,
        Some(old) if !old.member.must_exit => Lifetime::Endless(Premise::presumed()),
        _ if new.member.script.is_endless() => Lifetime::Endless(Premise::presumed()),
        _ if let Some(image) = &daemon => Lifetime::Endless(Premise::presumed().and(image)),
        _ if new.member.script.uses_shell && new.member.script.is_compound() => Lifetime::Once,
        _ if !new.member.is_init && serves_siblings(new) => Lifetime::Endless(match probes(container).next() {
            Some(_) => Premise::presumed(),
            None => Premise::only_if("it keeps serving after the other containers have exited"),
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
fn may_stop_others(view: View<'_>) -> bool {
    // Without a shared process namespace, only a request can stop another container.
    let mut values = view.app.members.iter().flat_map(|member| &member.settings.all).map(|setting| &setting.value);
    view.app.pod().share_process_namespace == Some(true)
        || values
            .any(|value| ["/quitquitquit", "/shutdown"].iter().any(|path| value.ends_with(path)) && value.contains(':'))
        || view.app.members.iter().any(|member| member.script.runs(&["linkerd-await", "scuttle"]))
}

pub fn task(view: View<'_>) -> Option<Task> {
    let app = Some(view.app).filter(|_| view.member.is_main)?;
    let words = || view.member.script.programs().filter(|it| !it.is_standard()).flat_map(|it| &it.words);
    let limit = PROGRAMS.task_limits.iter().filter_map(|limit| limit.split_once(' ')).find_map(|(program, option)| {
        let setting = view.settings().all.iter().find(|setting| setting.name == option)?;
        let premise = Premise::only_if(format!("tasks take as long as {} allows", setting.title()));
        words()
            .any(|word| base_name(word) == program)
            .then_some((Duration::from_secs(setting.value.parse().ok()?), premise))
    });

    let misses_signal = app.traits.is_behind_shell && PreStop::of(view.container()) == PreStop::None;
    let is_worker = || words().flat_map(|word| base_name(word).split(':')).any(|word| NAMES.workers.contains(word));
    let assumed =
        (misses_signal && !app.traits.has_users && is_worker()).then_some((ASSUMED_TASK, Premise::presumed()));
    let (length, premise) =
        app.traits.longest_task.map(|length| (length, Premise::stated((), "longestTask"))).or(limit).or(assumed)?;
    // The worker may get SIGTERM after all, because some shells replace themselves with their last command.
    let premise = if misses_signal { Premise::only_if("the shell stays the first process") } else { premise };
    let grace = Duration::from_secs(app.pod().termination_grace_period_seconds.unwrap_or(30).unsigned_abs());
    Some(Task { length: length.min(MAX_TASK), grace, misses_signal, premise })
}

/// Returns whether a container runs a migration, as opposed to waiting for one.
pub fn migrates(view: View<'_>) -> bool {
    let is_job = view.app.kind == ComponentKind::Job && !view.member.is_init;
    let is_awaited = |app: &App<'_>| {
        app.traits.ready_when == Some(ReadyWhen::Migrated) && app.main().container.image == view.container().image
    };
    let script = &view.member.script;
    view.app.kind != ComponentKind::CronJob
        && !PROGRAMS.entry_points.contains(repository_name(&view.container().image))
        && !script.has_phrase(&PROGRAMS.migration_checks)
        && (script.has_phrase(&PROGRAMS.migrations) || (is_job && view.release.apps.iter().any(is_awaited)))
}

//! Assembles the simulated program of a container.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_objects::hosts::Hosts;
use squall_sim_shell::shell::names_shell;

use super::model::{Handler, Program};
use super::{calls, data, needs, ports, work};
use crate::behavior::{ReadyWhen, Shutdown};
use crate::fact::Premise;
use crate::hooks::PreStop;
use crate::knowledge::PROGRAMS;
use crate::release::View;

const ASSUMED_START: Duration = Duration::from_secs(1);
/// How long a container is assumed to serve during a `preStop` hook or a shutdown of unknown length.
const ASSUMED_DELAY: Duration = Duration::from_secs(5);

/// Returns the program of a container. The argument `old` is that container in the old version of the manifests.
pub fn infer(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts) -> Program {
    let container = new.container();
    let (traits, script) = (&new.app.traits, &new.member.script);
    let local_ports = old.unwrap_or(new).siblings().flat_map(ports::expected).collect();
    let mut calls = calls::find(new, old, hosts, &local_ports);
    let mut unread = Vec::from_iter(new.settings().unread.iter().cloned());
    unread.extend((calls.len() > calls::MAX_CALLS).then(|| format!("it has more than {} addresses", calls::MAX_CALLS)));
    calls.truncate(calls::MAX_CALLS);
    Program {
        old_name: old.unwrap_or(new).container().name.clone(),
        name: container.name.clone(),
        image: container.image.clone(),
        site: new.member.site.clone(),
        lifetime: work::lifetime(new, old),
        is_main: new.member.is_main,
        is_proven: old.is_some_and(|old| old.has_same_program(new)),
        has_script: script.uses_shell
            || script.programs().any(|it| names_shell(it.name()) || it.name().ends_with(".sh")),
        starts_daemon: script.has_background || script.has_phrase(&PROGRAMS.background_commands),
        has_known_inputs: has_known_inputs(new),
        has_real_values: new.settings().all.iter().all(|it| it.is_known() && !it.is_secret())
            && new.settings().files.values().all(|it| !it.is("Secret")),
        ports: ports::listening(new, old),
        needs: needs::find(new, old, hosts),
        calls,
        unread,
        data: data::find(new, old),
        handlers: handlers(new, old),
        starts_in: traits.start_times.get(&container.name).copied().unwrap_or(ASSUMED_START),
        hook_time: match PreStop::of(container) {
            PreStop::Opaque { sleeps } => sleeps.max(ASSUMED_DELAY),
            hook @ (PreStop::None | PreStop::Sleep { .. } | PreStop::Brief { .. }) => hook.sleeps(),
        },
        stop_delay: match traits.shutdowns.get(&container.name) {
            Some(Shutdown::Delay | Shutdown::Drain | Shutdown::Ignore) => ASSUMED_DELAY,
            Some(Shutdown::Immediate | Shutdown::Finish | Shutdown::Linger) | None => Duration::ZERO,
        },
        task: work::task(new),
        migrates: work::migrates(new),
        awaits_migration: (new.member.is_main
            && !new.member.must_exit
            && traits.ready_when == Some(ReadyWhen::Migrated))
        .then(|| Premise::stated((), "readyWhen")),
    }
}

/// Returns whether the simulation has all variables and mounted files of a container. The simulation lacks the service
/// account token and any files that other programs write to a volume.
fn has_known_inputs(view: View<'_>) -> bool {
    let is_alone =
        view.app.members.iter().find(|member| member.is_init).is_some_and(|first| std::ptr::eq(first, view.member));
    let is_known = |name: &str| {
        let mut sources = view.app.pod().volumes.iter().filter(|it| it.name == name).map(|it| &it.volume_source);
        sources.any(|it| it.config_map.is_some() || it.secret.is_some() || (it.empty_dir.is_some() && is_alone))
    };
    view.settings().unknown_sources.is_empty()
        && view.container().volume_mounts.iter().all(|mount| is_known(&mount.name))
        && !view.settings().all.iter().any(|setting| setting.value.contains("/serviceaccount"))
}

fn handlers(new: View<'_>, old: Option<View<'_>>) -> BTreeMap<String, Handler> {
    let container = new.container();
    let probes = [
        ("startupProbe", &container.startup_probe),
        ("readinessProbe", &container.readiness_probe),
        ("livenessProbe", &container.liveness_probe),
    ];
    let probes = probes.into_iter().filter(|_| !new.member.must_exit);
    let probes = probes.filter_map(|(name, probe)| Some((name, ports::probe_handler(probe.as_deref()?, new, old)?)));
    let hooks = container.lifecycle.iter().flat_map(|all| [("postStart", &all.post_start), ("preStop", &all.pre_stop)]);
    let hooks =
        hooks.filter_map(|(name, hook)| Some((name, Handler::Run(hook.as_ref()?.exec.as_ref()?.command.clone()))));
    probes.chain(hooks).map(|(name, handler)| (name.to_owned(), handler)).collect()
}

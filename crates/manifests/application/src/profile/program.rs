//! Assembles the simulated program of a container.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_manifest_model::{PreStop, Shutdown};
use squall_objects::hosts::Hosts;
use squall_sim_shell::shell::names_shell;

use super::apps::View;
use super::knowledge::KNOWLEDGE;
use super::{calls, data, needs, ports, work};
use crate::plan::{Handler, Program};

const ASSUMED_START: Duration = Duration::from_secs(1);
/// How long a container is assumed to serve during a `preStop` hook or a shutdown of unknown length.
const ASSUMED_DELAY: Duration = Duration::from_secs(5);

/// Returns the program of a container. The argument `old` is that container in the old version of the manifests.
pub fn infer(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts) -> Program {
    let container = new.container();
    let profile = new.app.workload.and_then(|workload| workload.profile.container(&container.name));
    let local_ports = old.unwrap_or(new).siblings().flat_map(ports::expected).collect();
    Program {
        name: container.name.clone(),
        image: container.image.clone(),
        site: new.member.site.clone(),
        lifetime: work::lifetime(new, old),
        is_main: new.member.is_main,
        is_proven: old.is_some_and(|old| old.has_same_program(new)),
        has_script: container
            .command
            .iter()
            .chain(&container.args)
            .any(|word| names_shell(word) || word.ends_with(".sh")),
        starts_daemon: starts_daemon(new),
        has_known_inputs: has_known_inputs(new),
        has_real_values: new.settings().all.iter().all(|it| it.is_known() && !it.is_secret())
            && new.settings().files.values().all(|it| !it.is("Secret")),
        ports: ports::listening(new, old),
        needs: needs::find(new, old, hosts),
        calls: calls::find(new, old, hosts, &local_ports),
        data: data::find(new, old),
        handlers: handlers(new, old),
        starts_in: profile.and_then(|profile| profile.starts_in.value).unwrap_or(ASSUMED_START),
        hook_time: match PreStop::of(container) {
            PreStop::Opaque { sleeps } => sleeps.max(ASSUMED_DELAY),
            hook @ (PreStop::None | PreStop::Sleep { .. } | PreStop::Brief { .. }) => hook.sleeps(),
        },
        stop_delay: match profile.map(|profile| profile.shutdown.value) {
            Some(Shutdown::Delay | Shutdown::Drain | Shutdown::Ignore) => ASSUMED_DELAY,
            Some(Shutdown::Immediate | Shutdown::Finish | Shutdown::Linger) | None => Duration::ZERO,
        },
        task: work::task(new),
        migrates: work::migrates(new),
        awaits_migration: work::awaits_migration(new, old),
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
        && !view.member.command_line().contains("/serviceaccount")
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

/// Returns whether the command starts a background program, either directly or through a mounted script.
fn starts_daemon(view: View<'_>) -> bool {
    let line = view.member.command_line();
    let named = view.settings().files.iter().filter(|(path, _)| line.contains(*path));
    let mut scripts = named.filter_map(|(path, source)| {
        view.release.objects.get(source)?.content.data().get(path.rsplit('/').next()?)?.text()
    });
    KNOWLEDGE.background_commands.occurs_in(&line) || scripts.any(|it| KNOWLEDGE.background_commands.occurs_in(&it))
}

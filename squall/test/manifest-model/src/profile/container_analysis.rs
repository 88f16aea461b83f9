//! Finds the path of a request through each workload's containers (the [`Chain`]), and the facts about each container.

use std::collections::BTreeSet;

use squall_api::core::v1::{Container, LifecycleHandler};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_workload::fact::{Evidence, Fact, Setting};
use squall_workload::hooks::{MissingProgram, PreStop, base_name, malformed_sleep, standard_program};
use squall_workload::knowledge::{ProxyKind, proxies};
use squall_workload::known_images::{self, Tools, is_database_proxy};
use squall_workload::probes::{probe_port, probes};
use squall_workload::shell::names_shell;

use super::app::App;
use super::clues::Clues;
use super::container_roles::{self, Candidate, Hop};
use super::known_shutdown::{self, KnownShutdown};
use super::role::{self, Role, Singleton};
use super::state;
use super::summary::ContainerProfile;
use crate::chain::{Chain, Member, Position};
use crate::configuration::Configurations;
use crate::facts::{ContainerRole, Program, Shutdown};
use crate::links::Service;
use crate::manifests::Manifests;
use crate::mesh::{self, Mesh};

/// Returns the proxy that a service mesh injects into the pods of an app.
pub fn injected_proxy(manifests: &Manifests, app: &App, kubernetes_minor: Option<u32>) -> Option<Mesh> {
    let metadata = manifests.namespace(&app.object.namespace).map(|object| &object.content.metadata);
    let mesh = mesh::find(app, metadata, kubernetes_minor)?;
    // The CPU and memory of an injected mesh proxy are unknown, and invented values could violate a ResourceQuota or a
    // LimitRange. So the proxy is not simulated in a namespace that has either.
    let mut limits = manifests.objects_of("LimitRange").chain(manifests.objects_of("ResourceQuota"));
    Some(Mesh { is_simulated: can_forward(app) && limits.all(|it| it.namespace != app.object.namespace), ..mesh })
}

/// Whether the simulation forwards requests between the pod's containers.
///
/// Only simulated containers can forward. Forwarding reveals lost requests when one container starts or stops before
/// another. Those losses matter only if a second pod could have served the requests.
fn can_forward(workload: &App) -> bool {
    let has_program = workload.facts.process.is_some()
        || workload.running_containers().any(|container| Program::from_image(&container.image).is_some());
    matches!(role::role(workload).value, Role::Server | Role::Singleton(Singleton::LocalState))
        && workload.entry.as_ref().is_some_and(|entry| entry.container_port.is_some())
        && !state::is_data_store(workload).value
        && !has_program
        && !workload.runs_images
}

/// Returns the chain of an app, and the facts about each container in the chain.
pub fn chain(
    workload: &App,
    mesh: Option<Mesh>,
    services: &[Service],
    configurations: &mut Configurations<'_, Clues>,
) -> (Chain, Vec<ContainerProfile>) {
    let pod = workload.pod();
    let sidecars = pod.init_containers.iter().enumerate().filter(|(_, container)| is_sidecar(container));
    let positions: Vec<Position> = (0..pod.containers.len())
        .map(Position::Ordinary)
        .chain(sidecars.map(|(index, _)| Position::Sidecar(index)))
        .collect();
    let service_ports = workload.services.iter().flat_map(|index| &services[*index].spec.ports);
    let targeted: BTreeSet<i32> = service_ports.filter_map(|port| workload.resolve_port(&port.target_port)).collect();
    let candidates: Vec<Candidate<'_>> = (workload.running_containers())
        .map(|container| (container, workload.inspections.get(&container.name)))
        .map(|(container, image)| Candidate {
            container,
            clues: Clues::read(configurations, workload, image.map_or(container, |image| &image.effective)),
            exposed: image.map(|image| image.ports.as_slice()).unwrap_or_default(),
            stated: workload.facts.containers.get(&container.name).and_then(|facts| facts.role),
            is_targeted: container.ports.iter().any(|port| targeted.contains(&port.container_port)),
        })
        .collect();
    let port = workload.entry.as_ref().and_then(|entry| entry.container_port);
    let found = can_forward(workload).then(|| {
        let owner = port.and_then(|port| workload.owner_of_port(port)).unwrap_or_else(|| workload.container());
        let front = candidates.iter().position(|candidate| candidate.container.name == owner.name);
        container_roles::path(&candidates, front.unwrap_or(workload.main_container_index), port)
    });
    // Discard a path without the main container, because the checks roll out new versions of that container.
    let main = Hop { index: workload.main_container_index, role: ContainerRole::App, port };
    let hops = found.filter(|hops| hops.iter().any(|hop| hop.index == main.index)).unwrap_or_else(|| vec![main]);
    let member = |hop: &Hop| member(workload, &candidates[hop.index], positions[hop.index], hop);
    let others = (0..candidates.len()).filter(|index| hops.iter().all(|hop| hop.index != *index));
    let path: Vec<Member> = hops.iter().map(member).collect();
    let is_app_probed = path.iter().any(|member| member.role == ContainerRole::App && member.is_probed(workload));
    let front = hops.first().filter(|_| can_forward(workload)).map(|hop| &candidates[hop.index]);
    let doubtful = (others.clone().map(|index| &candidates[index]))
        .filter(|other| front.is_some_and(|front| container_roles::may_be_behind(front, other)));
    let others: Vec<Hop> =
        others.clone().map(|index| Hop { index, role: ContainerRole::Bystander, port: None }).collect();
    let chain = Chain {
        doubtful: doubtful.map(|other| other.container.name.clone()).collect(),
        bystanders: others.iter().map(member).collect(),
        mesh,
        is_guessed: hops.iter().skip(1).any(|hop| candidates[hop.index].stated.is_none()),
        is_probed_through_proxy: !is_app_probed
            && hops.iter().any(|hop| passes_probe_on(workload, &candidates[hop.index], hop)),
        path,
    };
    let profiles = (chain.members().zip(hops.iter().chain(&others)))
        .map(|(member, hop)| profile(workload, member, container_roles::role(&candidates, &hops, hop)))
        .collect();
    (chain, profiles)
}

fn profile(workload: &App, member: &Member, role: Fact<ContainerRole>) -> ContainerProfile {
    let setting = |key, value: &str| Setting {
        container: Some(member.name.clone()),
        ..Setting::new(workload.app_key(), key, value)
    };
    let starts_in = match (member.starts_in, workload.measured(&member.name)) {
        (Some(time), _) => Fact::stated(Some(time), "startsIn"),
        (None, Some(measured)) if measured.starts_in.is_some() => {
            Fact::new(measured.starts_in, Evidence::Measured, measured.describe_start().unwrap_or_default())
        }
        (None, _) => Fact::guessed(None, "each check assumes a time").settled_by(setting("startsIn", "DURATION")),
    };
    let shutdown = match &member.shutdown {
        Some(known) => Fact::new(known.behavior, known.evidence, &known.basis),
        None if member.outlasts_grace => Fact::new(Shutdown::Ignore, Evidence::Measured, "it runs until it is killed"),
        None => Fact::guessed(Shutdown::ASSUMED, "most servers finish their open requests"),
    };
    let programs = match workload.inspections.get(&member.name) {
        Some(image) => Some(Fact::of_image(
            if image.has_sleep { Tools::Shell } else { Tools::None },
            "the files of its image show it",
        )),
        None => tools(workload, member.container(workload)),
    };
    let programs = programs
        .map_or_else(|| Fact::guessed(None, "its image is not well known"), |fact| fact.implies(Some(fact.value)));
    let shell = setting("shell", if programs.value == Some(Tools::None) { "false" } else { "true" });
    ContainerProfile {
        name: member.name.clone(),
        role: role.settled_by(setting("role", member.role.name())),
        starts_in,
        shutdown: Fact { setting: Some(setting("onSigterm", shutdown.value.name())), ..shutdown },
        programs: programs.settled_by(shell),
    }
}

fn member(workload: &App, candidate: &Candidate<'_>, position: Position, hop: &Hop) -> Member {
    let container = candidate.container;
    let facts = &workload.facts;
    let own = facts.containers.get(&container.name).cloned().unwrap_or_default();
    let is_main = position == Position::Ordinary(workload.main_container_index);
    let is_app = hop.role == ContainerRole::App;
    let is_real = (is_main && facts.process.is_some()) || Program::from_image(&container.image).is_some();
    let image = workload.inspections.get(&container.name);
    let measured = workload.measured(&container.name);
    // A `preStop` hook that does more than sleep may stop the app by itself. The app's reaction to the stop signal then
    // says little about how it shuts down.
    let is_left_to_signal = matches!(PreStop::of(container), PreStop::None | PreStop::Sleep { .. });
    let of_app = KnownShutdown::stated(facts.on_sigterm, facts.shutdown_delay);
    let is_first_process = workload.pod().share_process_namespace != Some(true);
    let may_swallow_signal =
        is_first_process && (image.is_none() || is_left_to_signal) && !measured.is_some_and(|measured| measured.exits);
    let inferred = known_shutdown::infer(container, image, &candidate.clues, may_swallow_signal).filter(|_| !is_real);
    let unstated = match hop.role {
        ContainerRole::App => of_app.or(inferred),
        ContainerRole::Proxy if is_main => inferred.or(of_app),
        ContainerRole::Proxy | ContainerRole::Backend | ContainerRole::Bystander => inferred,
    };
    let tools = tools(workload, container).map(|fact| fact.value);
    let hook = container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref());
    let malformed = hook.and_then(malformed_sleep);
    let mut missing_programs = match image {
        Some(image) => image.missing_in_hooks.clone(),
        None => tools.map(|tools| missing_programs(container, tools)).unwrap_or_default(),
    };
    if malformed.is_some() {
        missing_programs.retain(|missing| missing.hook != "preStop");
        missing_programs.push(MissingProgram { hook: "preStop", program: "sleep".to_owned(), malformed });
    }
    let intended = malformed.and_then(|sleep| sleep.intended);
    let expected = KnownShutdown::stated(own.on_sigterm, own.shutdown_delay).or(unstated);
    let stated = expected.as_ref().filter(|known| known.evidence == Evidence::Stated).map(|known| known.behavior);
    // The measurement runs the program as PID 1, and PID 1 ignores any signal without a handler. With
    // `shareProcessNamespace`, the program is not PID 1 in the user's cluster, so trust the measurement only if the
    // program exited.
    let trusted = measured.filter(|measured| is_left_to_signal && (is_first_process || measured.exits));
    let shutdown = match image.zip(trusted) {
        Some((image, measured)) => measured.shutdown(&image.stop_signal, expected),
        None => expected,
    };
    let is_stated = stated.is_some() && measured.is_none();
    let entry_port = workload.entry.as_ref().and_then(|entry| entry.container_port);
    Member {
        name: container.name.clone(),
        position,
        is_main,
        role: hop.role,
        reachable_port: hop.port.filter(|port| Some(*port) == entry_port || is_reachable(candidate, *port)),
        is_database_proxy: is_database_proxy(container),
        overruled: stated.filter(|stated| shutdown.as_ref().is_some_and(|known| known.behavior != *stated)),
        shutdown,
        is_behind_shell: may_swallow_signal
            && !is_real
            && !is_stated
            && known_shutdown::is_behind_shell(container, image),
        outlasts_grace: trusted.is_some_and(|one| {
            let stop = one.runs_for.saturating_add(PreStop::of(container).sleeps());
            !one.runs_for.is_zero() && stop.as_secs() >= workload.grace_seconds().unsigned_abs()
        }),
        stop_signal: known_shutdown::stop_signal(image.map_or(container, |image| &image.effective)).map(str::to_owned),
        starts_in: own.starts_in.or(facts.starts_in.filter(|_| is_app)),
        has_shell: image.map(|image| image.has_sleep).or(tools.map(|tools| tools != Tools::None)),
        hook_program: hook.and_then(standard_program).filter(|_| malformed.is_none()).map(str::to_owned),
        hook: intended.map_or_else(|| PreStop::of(container), |time| PreStop::Sleep { time, argument: None }),
        missing_programs,
    }
}

/// Returns whether a container has a shell and `sleep`. If the command or a probe runs a shell, assume that the image
/// has that shell, whatever the image's name suggests.
fn tools(workload: &App, container: &Container) -> Option<Fact<Tools>> {
    if let Some(has_shell) = workload.facts.containers.get(&container.name).and_then(|facts| facts.shell) {
        return Some(Fact::stated(if has_shell { Tools::Shell } else { Tools::None }, "shell"));
    }
    let probed = probes(container).filter_map(|probe| probe.handler.exec.as_ref()?.command.first());
    let used: Vec<&str> = container.command.first().into_iter().chain(probed).map(|path| base_name(path)).collect();
    let of_image = known_images::tools(&container.image);
    let lacks_only_bash = of_image.as_ref().is_some_and(|fact| fact.value == Tools::WithoutBash);
    let shell = used.into_iter().find(|name| *name == "bash" || (!lacks_only_bash && names_shell(name)));
    shell.map(|shell| Fact::declared(Tools::Shell, format!("its command or a probe runs {shell}"))).or(of_image)
}

fn missing_programs(container: &Container, tools: Tools) -> Vec<MissingProgram> {
    let is_mounted = container.volume_mounts.iter().any(|mount| mount.mount_path.split('/').any(|part| part == "bin"));
    let missing = |hook: &'static str, handler: Option<&LifecycleHandler>| {
        let program = standard_program(handler?).filter(|_| !is_mounted)?;
        let is_missing = tools == Tools::None || (tools == Tools::WithoutBash && program == "bash");
        is_missing.then(|| MissingProgram { hook, program: program.to_owned(), malformed: None })
    };
    let hooks = container.lifecycle.iter().flat_map(|lifecycle| {
        [missing("postStart", lifecycle.post_start.as_ref()), missing("preStop", lifecycle.pre_stop.as_ref())]
    });
    hooks.flatten().collect()
}

/// Whether the kubelet can probe `port`. A server behind a proxy often listens only on localhost, where the kubelet
/// cannot reach it. Database proxies, gunicorn and uvicorn listen there by default.
fn is_reachable(candidate: &Candidate<'_>, port: i32) -> bool {
    let Candidate { container, clues, .. } = candidate;
    if is_database_proxy(container) {
        // A database proxy has a separate address for health checks and metrics, so a `0.0.0.0` elsewhere in its
        // settings says nothing about this port.
        let is_open = clues.has_wildcard_address || clues.wildcard_ports.contains(&port);
        return is_open && !clues.local_ports.contains(&port);
    }
    let is_local_by_default = known_shutdown::commanded_server(container).is_some();
    let is_declared = container.ports.iter().any(|declared| declared.container_port == port);
    let is_open = clues.has_wildcard_host || (is_declared && !is_local_by_default && !clues.has_loopback_host);
    is_open && !clues.local_ports.contains(&port)
}

/// Whether a proxy may forward its readiness probe to the app.
fn passes_probe_on(workload: &App, proxy: &Candidate<'_>, hop: &Hop) -> bool {
    let container = proxy.container;
    let checks_itself = proxies(ProxyKind::SelfChecking).any(|name| container.image.contains(name));
    let mut gates = container.readiness_probe.iter().chain(&container.startup_probe);
    hop.role == ContainerRole::Proxy
        && gates.any(|probe| {
            let handler = &probe.handler;
            let is_on_request_port = probe_port(probe).and_then(|port| workload.resolve_port(&port)) == hop.port;
            let is_local = handler.http_get.as_ref().is_some_and(|http| proxy.clues.local_paths.contains(&http.path));
            handler.exec.is_some()
                || (handler.tcp_socket.is_none() && is_on_request_port && !is_local && !checks_itself)
        })
}

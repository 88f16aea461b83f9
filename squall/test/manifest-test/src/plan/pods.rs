//! Builds the pod template that the test cluster runs in place of the user's template.
//!
//! Squall cannot know what a command or a script does in the user's image, so it assumes that the program works. That
//! is, the program listens wherever Services and probes point, and keeps running. Anything that only the user's cluster
//! provides is assumed to be available.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_api::core::v1::{
    Container, ContainerPort, ExecAction, Lifecycle, LifecycleHandler, PodSpec, PodTemplateSpec, Probe, ProbeHandler,
    TcpSocketAction,
};
use squall_api::intstr::IntOrString;
use squall_api::kinds::pod_spec::is_sidecar;
use squall_manifest_model::{
    ContainerRole, Member, Mesh, Model, PreStop, Program, Shutdown, Workload, exits_at_once, probe_port, probes,
};

use super::{images, placement, timing};
use crate::check::Check;

/// The pod annotation that holds the workload's name. Reports use the same name.
pub const WORKLOAD_ANNOTATION: &str = "squall.test/workload";
/// The first port assigned to containers that have no port.
const SPARE_PORT: i32 = 29_000;
/// If a container lists the same port number twice, the repeated entries get new numbers, starting at this one.
const REPEATED_PORT: i32 = 29_500;
/// If the user has not stated an app's start time, no probe may kill its container for at least this long.
const START_ALLOWANCE: Duration = Duration::from_secs(10);
/// The minimum time between a container's assumed start and the first probe that may kill it.
const START_MARGIN: Duration = Duration::from_secs(2);

/// Returns the template for the test cluster. The *main* container, which serves users and gets the new versions, comes
/// first.
pub fn template(model: &Model, workload: &Workload, check: Check) -> PodTemplateSpec {
    let mut template = workload.template.clone();
    template.metadata.annotations.insert(WORKLOAD_ANNOTATION.to_owned(), workload.title.clone());
    let pod = &mut template.spec;
    pod.containers.swap(0, workload.main_container_index);
    placement::adapt(model, workload, check, pod);
    let chain = &workload.chain;
    let failing_hooks: BTreeSet<&str> =
        chain.members().filter(|member| member.hook_fails()).map(|member| member.name.as_str()).collect();
    let ordinary = pod.containers.len();
    for (index, container) in pod.containers.iter_mut().chain(&mut pod.init_containers).enumerate() {
        let is_main = index == 0;
        if let Some(lifecycle) = container.lifecycle.as_mut().filter(|_| failing_hooks.contains(&*container.name)) {
            lifecycle.pre_stop = None;
        }
        if workload.runs_images {
            container.image_pull_policy = "IfNotPresent".to_owned();
        }
        if is_main {
            add_ports(container, &service_ports(model, workload));
        }
        if is_main && workload.is_real() {
            container.image = images::name(workload, images::CURRENT);
        } else if workload.running_image(&container.name).is_some() {
            container.image = images::for_real(workload, &container.name);
        } else if Program::from_image(&container.image).is_none() {
            let hop = chain.path.iter().position(|member| member.name == container.name);
            let runs_once = index >= ordinary && !is_sidecar(container);
            if !runs_once {
                // Only one container of a pod can listen on a port. If this container also declares a port of the main
                // container, drop that declaration.
                let is_taken = |port: &ContainerPort| port.name.is_empty() && workload.container().ports.contains(port);
                if !is_main && hop.is_none() {
                    container.ports.retain(|port| !is_taken(port));
                }
                declare_probed_ports(container, workload, index);
                simulate_probes(container, model, workload, start_allowance(workload, hop));
            }
            if let Some(hop) = hop.filter(|hop| *hop > 0) {
                receive_forwarded_requests(container, workload, hop);
            }
            container.lifecycle = hook_time(container, workload, hop, check).map(sleep_hook);
            let image = hop.map_or_else(|| images::SIDECAR.to_owned(), |hop| images::for_hop(workload, hop));
            let image = if is_main { images::name(workload, images::CURRENT) } else { image };
            simulate_program(container, Some(image).filter(|_| !runs_once));
        }
    }
    if let Some(mesh) = chain.simulated_mesh() {
        inject_proxy(pod, workload, mesh);
    }
    if !workload.is_real() {
        pod.security_context = None;
        pod.termination_grace_period_seconds = Some(workload.grace_seconds().min(timing::MAX_DELAY_SECONDS.into()));
    }
    remove_repeated_entries(pod, workload);
    if !model.has_real_containers() {
        remove_unread_inputs(pod);
    }
    template
}

/// Removes the API token and the literal variables, which no simulated container reads. A smaller pod is faster to
/// write. Variables that refer to other objects stay, because they can keep a pod from starting.
fn remove_unread_inputs(pod: &mut PodSpec) {
    pod.automount_service_account_token = Some(false);
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        if container.volume_mounts.iter().all(|mount| mount.sub_path_expr.is_empty()) {
            container.env.retain(|variable| variable.value_from.is_some());
        }
    }
}

/// Makes the keys of list entries unique. Helm and kubectl accept duplicate keys. The test cluster gets its objects by
/// server-side apply, which rejects duplicates.
fn remove_repeated_entries(pod: &mut PodSpec, workload: &Workload) {
    fn keep_last<T, K: Ord>(entries: &mut Vec<T>, key: impl Fn(&T) -> K) {
        let mut seen = BTreeSet::new();
        entries.reverse();
        entries.retain(|entry| seen.insert(key(entry)));
        entries.reverse();
    }
    let mut spare_ports = REPEATED_PORT..;
    keep_last(&mut pod.image_pull_secrets, |secret| secret.name.clone());
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        keep_last(&mut container.env, |variable| variable.name.clone());
        let mut seen = BTreeSet::new();
        let repeated =
            container.ports.iter_mut().filter(|port| !seen.insert((port.container_port, port.protocol.clone())));
        // Renumber a repeated entry instead of dropping it, because Services and probes may use its name. A simulated
        // server listens on any declared number.
        for (port, spare) in repeated.zip(&mut spare_ports).filter(|_| !workload.is_real()) {
            (port.container_port, port.host_port) = (spare, 0);
        }
    }
}

/// Prepares a container that gets its requests from another container of the pod.
///
/// A real proxy may forward its probe to this container, but a simulated proxy does not. To make up for that, the
/// container gets a readiness probe with the timing of the proxy's probe.
fn receive_forwarded_requests(container: &mut Container, workload: &Workload, hop: usize) {
    let port = i32::from(images::hop_port(hop));
    add_ports(container, &[port].into());
    let chain = &workload.chain;
    if chain.is_probed_through_proxy && chain.path[hop].role == ContainerRole::App {
        let mut proxies = chain.path[..hop].iter().map(|proxy| proxy.container(workload));
        let gate = proxies.find_map(|proxy| proxy.readiness_probe.as_deref().or(proxy.startup_probe.as_deref()));
        container.readiness_probe = gate.map(|gate| {
            let tcp_socket = Some(TcpSocketAction { port: IntOrString::int(port), host: String::new() });
            Box::new(Probe {
                handler: ProbeHandler { tcp_socket, ..ProbeHandler::default() },
                initial_delay_seconds: timing::capped_delay(workload, gate.initial_delay_seconds),
                period_seconds: timing::capped_delay(workload, gate.period_seconds),
                termination_grace_period_seconds: None,
                ..gate.clone()
            })
        });
    }
}

/// Adds the proxy of a service mesh. The proxy takes over the Service's target port. The container that listened there
/// gets another port.
fn inject_proxy(pod: &mut PodSpec, workload: &Workload, mesh: &Mesh) {
    let name = mesh.kind.container_name();
    pod.containers.retain(|container| container.name != name);
    let number = workload.entry.as_ref().and_then(|entry| entry.container_port);
    let inner_port = i32::from(images::hop_port(0));
    let front = workload.chain.path.first().map(|front| front.name.as_str());
    let mut ports = Vec::new();
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        let is_taken = |port: &mut ContainerPort| Some(port.container_port) == number && port.protocol == "TCP";
        ports.extend(container.ports.extract_if(.., is_taken));
        if Some(container.name.as_str()) == front {
            add_ports(container, &[inner_port].into());
        }
        let all = [&mut container.readiness_probe, &mut container.liveness_probe, &mut container.startup_probe];
        for handler in all.into_iter().filter_map(Option::as_deref_mut).map(|probe| &mut probe.handler) {
            let http = handler.http_get.iter_mut().map(|http| &mut http.port);
            let probed = http.chain(handler.tcp_socket.iter_mut().map(|tcp| &mut tcp.port));
            for port in probed.filter(|port| workload.resolve_port(port) == number) {
                *port = IntOrString::int(inner_port);
            }
        }
    }
    pod.containers.push(Container {
        name: name.to_owned(),
        image: images::for_mesh(workload),
        ports,
        lifecycle: Some(images::mesh_hook_time(workload, mesh)).filter(|time| !time.is_zero()).map(sleep_hook),
        ..Container::default()
    });
}

/// Returns how long the simulated `preStop` hook of a container sleeps. A hook of unknown duration is assumed to last
/// until the container gets no more requests. These requests may come from the load balancer or from another container.
fn hook_time(container: &Container, workload: &Workload, hop: Option<usize>, check: Check) -> Option<Duration> {
    let mut time = timing::hook_time(container)?;
    let Some(hop) = hop else { return Some(time) };
    let path = &workload.chain.path;
    if matches!(path[hop].hook, PreStop::Opaque { .. }) {
        let for_edge = check.uses_edge().then(|| workload.needed_hook());
        time = path[..hop].iter().map(Member::serves_for).chain(for_edge).fold(time, Duration::max);
    } else if path[hop].behavior() == Some(Shutdown::Immediate) {
        return Some(time);
    }
    Some(time.min(timing::MAX_DELAY) + images::hop_margin(hop))
}

fn sleep_hook(time: Duration) -> Box<Lifecycle> {
    let command = vec!["sleep".to_owned(), time.as_secs_f64().to_string()];
    let hook = LifecycleHandler { exec: Some(ExecAction { command }), ..LifecycleHandler::default() };
    Box::new(Lifecycle { pre_stop: Some(hook), ..Lifecycle::default() })
}

/// Returns the time during which no probe may kill a container. A start time that Squall assumed or measured may not
/// hold on the user's nodes, so it must not cause a restart.
fn start_allowance(workload: &Workload, hop: Option<usize>) -> Duration {
    match hop.map(|hop| &workload.chain.path[hop]) {
        Some(member) if member.starts_in.is_some() => Duration::ZERO,
        Some(member) => START_ALLOWANCE.max(images::start_time(workload, member, None) + START_MARGIN),
        None => START_ALLOWANCE,
    }
}

/// Returns the Services' target ports that no container declares or probes yet. A Service that selects the pod by
/// mistake is ignored, because the pod does not listen on that Service's port.
fn service_ports(model: &Model, workload: &Workload) -> BTreeSet<i32> {
    let services = workload.services.iter().map(|index| &model.services[*index]);
    let ports = services
        .flat_map(|service| service.spec.ports.iter().filter(move |port| !model.is_intruder(service, port, workload)));
    let numbers = ports.filter(|port| port.protocol == "TCP").filter_map(|port| port.target_port.as_int());
    numbers.filter(|number| workload.owner_of_port(*number).is_none()).collect()
}

fn add_ports(container: &mut Container, numbers: &BTreeSet<i32>) {
    let port = |number: &i32| ContainerPort {
        container_port: *number,
        protocol: "TCP".to_owned(),
        ..ContainerPort::default()
    };
    container.ports.extend(numbers.iter().map(port));
}

/// Adds a container's probed ports to its declared ports, because a simulated server listens on the declared ones.
fn declare_probed_ports(container: &mut Container, workload: &Workload, index: usize) {
    let is_tcp = |port: &&ContainerPort| port.protocol == "TCP";
    let declared: BTreeSet<i32> = container.ports.iter().filter(is_tcp).map(|port| port.container_port).collect();
    let is_own = |number: &i32| workload.owner_of_port(*number).is_some_and(|owner| owner.name == container.name);
    let probed = probes(container).filter_map(probe_port).filter_map(|port| port.as_int());
    // A port that is declared for UDP only may still be the target of a TCP Service.
    let udp = container.ports.iter().map(|port| port.container_port);
    let mut missing: BTreeSet<i32> =
        probed.chain(udp).filter(is_own).filter(|number| !declared.contains(number)).collect();
    if declared.is_empty() && missing.is_empty() {
        missing.insert(SPARE_PORT.saturating_add(i32::try_from(index).unwrap_or(0)));
    }
    add_ports(container, &missing);
}

/// Makes each probe succeed when the container listens. If a probe connects to another workload, it succeeds when that
/// workload listens.
fn simulate_probes(container: &mut Container, model: &Model, workload: &Workload, allowance: Duration) {
    let own_port =
        container.ports.iter().find(|port| port.protocol == "TCP").map_or(SPARE_PORT, |port| port.container_port);
    // Kubernetes ignores a liveness probe whose port name it cannot resolve.
    let is_declared = |name: &str| container.ports.iter().any(|port| port.name == name);
    if container
        .liveness_probe
        .as_deref()
        .and_then(probe_port)
        .is_some_and(|port| port.as_str().is_some_and(|name| !is_declared(name)))
    {
        container.liveness_probe = None;
    }
    if let Some(probe) = &mut container.readiness_probe {
        probe.initial_delay_seconds = timing::capped_delay(workload, probe.initial_delay_seconds);
        probe.period_seconds = timing::capped_delay(workload, probe.period_seconds);
    }
    // Delay the liveness and startup probes, so that they cannot kill the container before `allowance` has passed.
    let killers =
        [&mut container.liveness_probe, &mut container.startup_probe].into_iter().filter_map(Option::as_deref_mut);
    let allowance = i32::try_from(allowance.as_secs()).unwrap_or(i32::MAX);
    for probe in killers {
        let retries = probe.period_seconds.saturating_mul(probe.failure_threshold.saturating_sub(1));
        probe.initial_delay_seconds = probe.initial_delay_seconds.max(allowance.saturating_sub(retries));
    }
    let all = [&mut container.readiness_probe, &mut container.liveness_probe, &mut container.startup_probe];
    for probe in all.into_iter().filter_map(Option::as_deref_mut) {
        probe.handler = simulated_handler(probe, own_port, model, workload);
    }
}

fn simulated_handler(probe: &Probe, own_port: i32, model: &Model, workload: &Workload) -> ProbeHandler {
    let mut handler = ProbeHandler::default();
    if let Some(service) = model.probed_dependency(workload, probe) {
        let host = format!("{}.{}", service.object.name, service.object.namespace);
        let port = service.spec.ports.first().map_or(0, |port| port.port);
        handler.exec = Some(ExecAction { command: vec!["nc".to_owned(), "-z".to_owned(), host, port.to_string()] });
    } else if let Some(http) = &probe.handler.http_get {
        let mut http = http.clone();
        http.host.clear();
        http.http_headers.clear();
        "/".clone_into(&mut http.path);
        "HTTP".clone_into(&mut http.scheme);
        handler.http_get = Some(http);
    } else {
        let port = probe_port(probe).unwrap_or_else(|| IntOrString::int(own_port));
        handler.tcp_socket = Some(TcpSocketAction { port, host: String::new() });
    }
    handler
}

/// Replaces the program of a container with the simulated server `server_image`. If `server_image` is `None`, the
/// container exits successfully instead.
fn simulate_program(container: &mut Container, server_image: Option<String>) {
    container.security_context = None;
    // Only a privileged container may propagate its mounts to the node.
    container.volume_mounts.iter_mut().for_each(|mount| mount.mount_propagation = None);
    container.image_pull_policy.clear();
    if exits_at_once(container) {
        images::TASK.clone_into(&mut container.image);
        return;
    }
    container.command.clear();
    container.args.clear();
    container.stdin = false;
    container.tty = false;
    if server_image.is_none() {
        container.ports.clear();
    }
    container.image = server_image.unwrap_or_else(|| images::TASK.to_owned());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{edited, model};

    fn simulated(edit: [&str; 2]) -> PodSpec {
        let model = model(&edited(&[edit]));
        template(&model, &model.workloads[0], Check::Rollout).spec
    }

    #[test]
    fn init_container_runs_to_completion_unless_it_is_a_sidecar() {
        for (policy, image) in [("Always", images::SIDECAR), ("OnFailure", images::TASK), ("Never", images::TASK)] {
            let init =
                format!("initContainers: [{{name: init, image: a, restartPolicy: {policy}}}]\n      containers:");
            assert_eq!(simulated(["containers:", &init]).init_containers[0].image, image, "{policy}");
        }
    }

    #[test]
    fn tag_of_an_image_does_not_change_the_simulated_pod() {
        let usual = simulated(["shop/web:1", "shop/web:2"]);
        for tag in ["does-not-exist", "missing", "nonexistent", "not-found"] {
            assert_eq!(simulated(["shop/web:1", &format!("shop/web:{tag}")]), usual, "{tag}");
        }
    }
}

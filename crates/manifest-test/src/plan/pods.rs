//! Builds the pod template that the test cluster runs in place of the user's template.
//!
//! Squall cannot know what a command or a script does in the user's image, so it assumes that the program works. That
//! is, the program listens wherever Services and probes point, and keeps running. Anything that only the user's cluster
//! provides is assumed to be available.

use std::collections::BTreeSet;

use squall_api::core::v1::{
    Container, ContainerPort, EmptyDirVolumeSource, ExecAction, Lifecycle, LifecycleHandler, PodSpec, PodTemplateSpec,
    Probe, ProbeHandler, ResourceRequirements, TcpSocketAction, VolumeSource, WeightedPodAffinityTerm,
};
use squall_api::intstr::IntOrString;
use squall_api::quantity::{self, Milli};

use super::{ZONES, images, node_name, timing};
use crate::model::{HOSTNAME_LABEL, Model, Pin, Program, Workload, ZONE_LABEL, exits_at_once, probe_port, probes};

/// The pod annotation that holds the title of the pod's workload.
pub const WORKLOAD_ANNOTATION: &str = "squall.test/workload";
/// The first port assigned to containers that have no port.
const SPARE_PORT: i32 = 29_000;
/// The minimum time before a probe may kill a container, if the user has not stated how long the app takes to start.
const START_ALLOWANCE_SECONDS: i32 = 10;
/// Resource requests that exceed the largest cloud machines: 500 CPUs (often a typo for `500m`) and 32 TiB of memory.
const IMPOSSIBLE_REQUESTS: [(&str, Milli); 2] = [("cpu", Milli(500_000)), ("memory", Milli((32 << 40) * 1_000))];
/// The tags that conventionally denote a nonexistent image.
const MISSING_TAGS: [&str; 4] = [":does-not-exist", ":missing", ":nonexistent", ":not-found"];

/// Returns the template for the test cluster, with the main container first.
pub fn template(model: &Model, workload: &Workload) -> PodTemplateSpec {
    let mut template = workload.template.clone();
    template.metadata.annotations.insert(WORKLOAD_ANNOTATION.to_owned(), workload.title.clone());
    let pod = &mut template.spec;
    pod.containers.swap(0, workload.main_container_index);
    relax_scheduling(pod, workload);
    provide_volumes(pod, workload);
    let keeps_resources = model.quota_namespaces.contains(&workload.object.namespace)
        || model.objects_of("LimitRange").any(|range| range.namespace == workload.object.namespace)
        || has_impossible_request(workload);
    let host_network = std::mem::take(&mut pod.host_network);
    let ordinary = pod.containers.len();
    for (index, container) in pod.containers.iter_mut().chain(&mut pod.init_containers).enumerate() {
        reduce_resources(&mut container.resources, keeps_resources);
        container.volume_devices.clear();
        container.ports.iter_mut().filter(|_| host_network).for_each(|port| port.host_port = port.container_port);
        let is_main = index == 0;
        if is_main && workload.program().is_some() {
            container.image = images::name(workload, images::CURRENT);
            add_ports(container, &service_ports(model, workload));
        } else if Program::from_image(&container.image).is_none() {
            let runs_once = index >= ordinary && container.restart_policy.is_none();
            if !runs_once {
                if is_main {
                    add_ports(container, &service_ports(model, workload));
                }
                declare_probed_ports(container, workload, index);
                simulate_probes(container, model, workload);
            }
            let image = if is_main { images::name(workload, images::CURRENT) } else { images::SIDECAR.to_owned() };
            simulate_program(container, Some(image).filter(|_| !runs_once));
        }
    }
    if workload.program().is_none() {
        pod.security_context = None;
        pod.termination_grace_period_seconds = Some(workload.grace_seconds().min(timing::MAX_DELAY_SECONDS.into()));
    }
    template
}

/// Whether a container requests more than any node has.
#[must_use]
pub fn has_impossible_request(workload: &Workload) -> bool {
    workload.running_containers().any(|container| {
        IMPOSSIBLE_REQUESTS.iter().any(|(resource, limit)| {
            let amount =
                container.resources.requests.get(*resource).or_else(|| container.resources.limits.get(*resource));
            amount.and_then(quantity::parse).is_some_and(|amount| amount.0 >= limit.0)
        })
    })
}

/// Makes the pod schedulable on the test nodes. The test nodes stand in for whichever nodes the pod requires; only a
/// restriction to one node or one zone is kept.
fn relax_scheduling(pod: &mut PodSpec, workload: &Workload) {
    pod.node_selector = match workload.pin() {
        Some(Pin::Node) => [(HOSTNAME_LABEL.to_owned(), node_name(0))].into(),
        Some(Pin::Zone) => [(ZONE_LABEL.to_owned(), ZONES[0].to_owned())].into(),
        None => [].into(),
    };
    if let Some(affinity) = &mut pod.affinity {
        if let Some(nodes) = &mut affinity.node_affinity {
            nodes.required_during_scheduling_ignored_during_execution = None;
        }
        // Turn required pod affinity into a preference, because the pods that it refers to may not be deployed in this
        // cluster.
        if let Some(pods) = &mut affinity.pod_affinity {
            let required = std::mem::take(&mut pods.required_during_scheduling_ignored_during_execution);
            let preferred =
                required.into_iter().map(|term| WeightedPodAffinityTerm { weight: 100, pod_affinity_term: term });
            pods.preferred_during_scheduling_ignored_during_execution.extend(preferred);
        }
    }
    pod.topology_spread_constraints.iter_mut().for_each(|constraint| constraint.min_domains = None);
    *pod = PodSpec {
        node_name: String::new(),
        scheduler_name: String::new(),
        priority_class_name: String::new(),
        priority: None,
        preemption_policy: None,
        runtime_class_name: None,
        overhead: [].into(),
        os: None,
        host_users: None,
        readiness_gates: Vec::new(),
        scheduling_gates: Vec::new(),
        scheduling_group: None,
        resource_claims: Vec::new(),
        resources: None,
        ..std::mem::take(pod)
    };
}

/// Replaces storage with `emptyDir` volumes, which work on any node. Real programs keep their claims, so that their
/// data persists.
fn provide_volumes(pod: &mut PodSpec, workload: &Workload) {
    for volume in &mut pod.volumes {
        let source = &volume.volume_source;
        let is_available = source.config_map.is_some()
            || source.secret.is_some()
            || source.projected.is_some()
            || source.downward_api.is_some()
            || (workload.program().is_some()
                && (source.empty_dir.is_some() || source.persistent_volume_claim.is_some()));
        if !is_available {
            volume.volume_source = empty_directory();
        }
    }
}

/// Returns the source of an `emptyDir` volume.
pub fn empty_directory() -> VolumeSource {
    VolumeSource { empty_dir: Some(EmptyDirVolumeSource::default()), ..VolumeSource::default() }
}

/// Removes extended resources, such as GPUs. Unless `keeps_standard` is set, also removes all other requests and limits
/// except the memory limit.
fn reduce_resources(resources: &mut ResourceRequirements, keeps_standard: bool) {
    let is_standard = |name: &str| ["cpu", "memory", "ephemeral-storage"].contains(&name);
    resources.claims.clear();
    resources.limits.retain(|name, _| is_standard(name) && (keeps_standard || name == "memory"));
    resources.requests.retain(|name, _| is_standard(name) && keeps_standard);
    if !keeps_standard && resources.limits.contains_key("memory") {
        // Keep the limit, which is enforced for real programs. Set an explicit request of zero, because the request
        // would otherwise default to the limit.
        resources.requests.insert("memory".to_owned(), quantity::Quantity { string: "0".to_owned() });
    }
}

/// Returns the ports that Services point to and that no container declares or probes.
fn service_ports(model: &Model, workload: &Workload) -> BTreeSet<i32> {
    let ports = workload.services.iter().flat_map(|index| &model.services[*index].spec.ports);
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

/// Declares the ports that a container is probed on, since a simulated server listens on its declared ports.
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

/// Makes each probe succeed when the container listens. A probe that connects to a dependency succeeds when that
/// dependency listens.
fn simulate_probes(container: &mut Container, model: &Model, workload: &Workload) {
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
    // If the app's start time is only assumed, delay these probes so that they cannot kill the container while it
    // starts.
    let killers =
        [&mut container.liveness_probe, &mut container.startup_probe].into_iter().filter_map(Option::as_deref_mut);
    for probe in killers.filter(|_| workload.facts.starts_in.is_none()) {
        let retries = probe.period_seconds.saturating_mul(probe.failure_threshold.saturating_sub(1));
        probe.initial_delay_seconds = probe.initial_delay_seconds.max(START_ALLOWANCE_SECONDS.saturating_sub(retries));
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

/// Replaces the program of a container with the simulated server `server_image`. If that is `None`, the program becomes
/// a task that succeeds.
fn simulate_program(container: &mut Container, server_image: Option<String>) {
    container.lifecycle = timing::hook_time(container).map(|time| {
        let command = vec!["sleep".to_owned(), time.as_secs_f64().to_string()];
        let hook = LifecycleHandler { exec: Some(ExecAction { command }), ..LifecycleHandler::default() };
        Box::new(Lifecycle { pre_stop: Some(hook), ..Lifecycle::default() })
    });
    container.security_context = None;
    container.image_pull_policy.clear();
    if MISSING_TAGS.iter().any(|tag| container.image.ends_with(tag)) {
        return;
    }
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

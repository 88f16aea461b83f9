//! Finds the stage at which a pod is blocked.

use squall_api::Kind;
use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::kinds::{is_pod_active, is_pod_ready, is_pod_terminal, pod_condition};
use squall_collections::Order;

use super::time_limits::RETRY_SECONDS;
use super::workload::{Workload, container, uses_host_path};
use super::{
    attachment, claim, config, connection, crash, image, operator, output, probe, program, scheduling, task,
    termination, wait,
};
use crate::finding::Finding;
use crate::helm::HOOK;
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status::{self, container_statuses, is_node_ready, is_starting, urgency};
use crate::text::{format_duration, trimmed};

/// Diagnoses a pod for its own sake. Unlike in [`diagnose`], the pod may be healthy.
pub fn diagnose_alone(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let (snapshot, phase) = (workload.snapshot, &pod.status.phase);
    if is_pod_terminal(pod) && pod.metadata.deletion_timestamp.is_none() {
        let message = format!("has ended ({phase}): {}", pod.status.message);
        let finding = match phase.as_str() {
            "Failed" => task::failed_pod(workload, pod),
            _ => Finding::complete(Target::of(pod), message.trim_end_matches([':', ' '])),
        };
        return finding.citing(pod, format!("phase {phase}"));
    }
    if !is_pod_ready(pod) || !is_pod_active(pod) {
        return diagnose(workload, pod);
    }
    let must_end = pod.metadata.annotations.contains_key(HOOK);
    // A pod keeps its last status when its kubelet is gone.
    let is_stale = snapshot.node(&pod.spec.node_name).is_some_and(status::is_silent);
    let finding =
        if must_end || is_stale { diagnose(workload, pod) } else { Finding::complete(Target::of(pod), "is ready") };
    let since = pod_condition(pod, "Ready").map_or(snapshot.now, |ready| ready.last_transition_time.timestamp());
    finding.citing(pod, format!("ready for {}", format_duration(snapshot.now.duration_since(since))))
}

/// Diagnoses a pod that its workload waits for. The returned chain of causes ends at the pod.
pub fn diagnose(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let snapshot = workload.snapshot;
    if pod.metadata.deletion_timestamp.is_some() {
        return termination::of_pod(snapshot, pod).at(Reason::Terminating).citing(pod, "it has a deletionTimestamp");
    }
    if is_pod_terminal(pod) {
        let message = format!("has ended ({}), and is about to be replaced: {}", pod.status.phase, pod.status.message);
        return Finding::progressing(Reason::Failed, Target::of(pod), message.trim_end_matches([':', ' ']));
    }
    if pod.spec.node_name.is_empty() {
        let mut finding = scheduling::diagnose(workload, pod);
        finding.gate.get_or_insert(Reason::Scheduling);
        return finding.citing(pod, "no nodeName");
    }
    let finding = on_node(workload, pod);
    if is_pod_ready(pod) { finding } else { with_gate(snapshot, pod, finding) }
}

/// Names the gate of a scheduled, unready pod, and cites the part of its status that shows the gate.
pub fn with_gate(snapshot: &Snapshot, pod: &Pod, finding: Finding) -> Finding {
    let event = |reasons| snapshot.last_event(&pod.metadata, reasons);
    let mut initializing =
        pod.status.init_container_statuses.iter().filter(|it| runs_once(pod, &it.name) || it.started != Some(true));
    if let Some((name, running)) = initializing.find_map(|it| Some((&it.name, it.state.running.as_ref()?))) {
        let since = running.started_at.timestamp();
        return finding.at(Reason::Init).citing(pod, format!("init container {name} running since {since:.0}"));
    }
    if let Some((name, waiting)) = container_statuses(pod).find_map(|it| Some((&it.name, it.state.waiting.as_ref()?))) {
        let gate = match waiting.reason.as_str() {
            "ContainerCreating" if event(&["FailedMount", "FailedAttachVolume"]).is_some() => Reason::Volumes,
            reason => gate_of(reason),
        };
        return finding.at(gate).citing(pod, format!("container {name} waiting: {}", waiting.reason));
    }
    if pod.status.container_statuses.is_empty() && pod.status.phase == "Pending" {
        return finding.at(Reason::Unbegun).citing(pod, "no containerStatuses");
    }
    let is_gated = pod_condition(pod, "Ready").is_some_and(|ready| ready.reason == "ReadinessGatesNotReady");
    let finding = match event(&["Unhealthy"]) {
        _ if is_gated => finding.at(Reason::ReadinessGate),
        Some(event) => finding.at(Reason::Probe).citing(
            event,
            format!("event Unhealthy: {}", snapshot.quoter(pod).quote_event(&event.reason, &event.message)),
        ),
        None if event(&["NodeNotReady"]).is_some() => finding.at(Reason::Node),
        None => finding.at(Reason::Probe),
    };
    finding.citing(pod, "its condition Ready is False")
}

fn gate_of(waiting_reason: &str) -> Reason {
    match waiting_reason {
        "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName" => Reason::Image,
        "CrashLoopBackOff" => Reason::CrashLoop,
        "CreateContainerConfigError" => Reason::Config,
        _ if is_starting(waiting_reason) => Reason::Starting,
        _ => Reason::Container,
    }
}

fn on_node(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let snapshot = workload.snapshot;
    let node = Target::new(Kind::Node, "", &pod.spec.node_name);
    if snapshot.find(&node) == Some(None) {
        return Finding::missing(Reason::MissingNode, node)
            .so(Target::of(pod), "is bound to this node")
            .remedies(unpin(workload))
            .only_if(!workload.template.spec.node_name.is_empty());
    }
    if let Some(node) =
        snapshot.node(&pod.spec.node_name).filter(|node| !is_node_ready(node) && !reports_failure(workload, pod))
    {
        let finding = termination::stranded(snapshot, pod, node);
        return match unpin(workload) {
            Some(remedy) => Finding { remedies: vec![remedy], ..finding },
            None => finding,
        };
    }
    let unready = || container_statuses(pod).filter(|status| !status.ready && !has_initialized(pod, status));
    let own = task::unfinished_pod(workload, pod)
        .or_else(|| unready().find_map(|status| failing_container(workload, pod, status)))
        .or_else(|| Some(probe::post_start_hook(snapshot, pod)?.only_if(workload.has_waited(pod, RETRY_SECONDS))))
        .or_else(|| unready().find_map(|status| running_container(workload, pod, status)))
        .or_else(|| unready().next().is_none().then(|| readiness_gate(workload, pod)).flatten())
        .or_else(|| is_pod_ready(pod).then(|| Finding::progressing(Reason::Running, Target::of(pod), "is running")))
        .or_else(|| outdated_condition(workload, pod))
        .unwrap_or_else(|| starting(workload, pod));
    let own = if own.reason == Reason::StartError { program::with_concerns(workload, pod, own) } else { own };
    if matches!(own.reason, Reason::Setup | Reason::Container | Reason::StartError | Reason::OutOfMemory) {
        return own.because(crash::tiny_memory_limit(workload, pod));
    }
    connection::follow(workload, pod, own)
}

/// Returns whether the kubelet is alive and reports a failing container in `pod`. A failing pod, such as a network
/// plugin, may be the reason why its node is unready.
pub fn reports_failure(workload: &Workload<'_>, pod: &Pod) -> bool {
    let mut conditions =
        workload.snapshot.node(&pod.spec.node_name).into_iter().flat_map(|node| &node.status.conditions);
    let mut waiting = container_statuses(pod).filter_map(|status| status.state.waiting.as_ref());
    conditions.any(|condition| condition.r#type == "Ready" && condition.status != "Unknown")
        && waiting.any(|state| !is_starting(&state.reason))
}

/// Recognizes an outdated `Ready=False` condition. It was set during a node outage, and the kubelet has not reset it.
fn outdated_condition(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let statuses = &pod.status.container_statuses;
    let since = pod_condition(pod, "Ready")?.last_transition_time.timestamp();
    (!statuses.is_empty() && statuses.iter().all(|status| status.ready)).then(|| {
        Finding::stuck(
            Reason::Node,
            Target::of(pod),
            "has an outdated condition Ready=False: all its containers are ready",
        )
        .advise(format!("restart the kubelet of {}, which then reports the status again", pod.spec.node_name))
        .only_if(workload.has_elapsed(pod, since, RETRY_SECONDS))
        .external()
    })
}

/// Proposes to remove `nodeName` from the template. Returns `None` if the pods keep data on that node.
pub fn unpin(workload: &Workload<'_>) -> Option<Remedy> {
    let remedy =
        workload.edit("remove nodeName, so that the scheduler chooses a node", |spec| spec.node_name.clear())?;
    (!uses_host_path(workload)).then(|| remedy.but("the pods may run on any node"))
}

fn runs_once(pod: &Pod, name: &str) -> bool {
    pod.spec.init_containers.iter().any(|container| container.name == name && !is_sidecar(container))
}

fn has_initialized(pod: &Pod, status: &ContainerStatus) -> bool {
    let may_exit = runs_once(pod, &status.name) || matches!(pod.spec.restart_policy.as_str(), "Never" | "OnFailure");
    may_exit && status.state.terminated.as_ref().is_some_and(|end| end.exit_code == 0)
}

fn failing_container(workload: &Workload<'_>, pod: &Pod, status: &ContainerStatus) -> Option<Finding> {
    let container = container(&pod.spec, &status.name)?;
    let waiting = status.state.waiting.clone().unwrap_or_default();
    let (reason, message) = (&waiting.reason, trimmed(&waiting.message));
    match gate_of(reason) {
        Reason::Image => Some(image::diagnose(workload, pod, container, &waiting)),
        Reason::Config => Some(config::diagnose(workload, pod, container, message)),
        _ => crash::diagnose(workload, pod, container, status).or_else(|| {
            (!is_starting(reason)).then(|| {
                Finding::stuck(
                    Reason::Container,
                    Target::of(pod),
                    format!(
                        "cannot start its container {} ({reason}): {}",
                        status.name,
                        workload.snapshot.quoter(pod).quote_waiting(&waiting)
                    ),
                )
                .remedies(workload.rollback())
                .advise("remove the cause that the kubelet reports")
                .only_if(workload.has_waited(pod, RETRY_SECONDS))
                .external()
            })
        }),
    }
}

fn running_container(workload: &Workload<'_>, pod: &Pod, status: &ContainerStatus) -> Option<Finding> {
    let since = status.state.running.as_ref()?.started_at.timestamp();
    if !runs_once(pod, &status.name) {
        return Some(probe::unready(workload, pod, container(&pod.spec, &status.name)?, status));
    }
    let time = format_duration(workload.snapshot.now.duration_since(since));
    let log = status::log(workload.snapshot, pod, status);
    let finding = output::held_by_old_pod(workload, pod, log)
        .or_else(|| Some(output::known_cause(workload, pod, log)?.only_if(workload.has_waited(pod, RETRY_SECONDS))))
        .unwrap_or_else(|| {
            Finding::stuck(
                Reason::Init,
                Target::of(pod),
                format!("is waiting for its init container {}, which has been running for {time}", status.name),
            )
            .remedies(workload.rollback().map(|remedy| remedy.but("the init container is interrupted")))
            .advise("provide what the init container is waiting for")
            .only_if(workload.has_elapsed(pod, since, workload.allowed_seconds()))
        });
    Some(finding.with_log(log))
}

fn readiness_gate(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let mut gates = pod.spec.readiness_gates.iter().map(|gate| &gate.condition_type);
    let gate = gates.find(|gate| {
        pod.status.phase == "Running" && pod_condition(pod, gate).is_none_or(|condition| condition.status != "True")
    })?;
    let waiting = |detail: &str| {
        Finding::stuck(
            Reason::ReadinessGate,
            Target::of(pod),
            format!("is waiting for its readiness gate {gate}, {detail}"),
        )
    };
    let finding = match pod_condition(pod, gate) {
        Some(condition) => {
            waiting(&format!("which is {} ({}): {}", condition.status, condition.reason, trimmed(&condition.message)))
                .only_if(workload.has_waited(pod, workload.allowed_seconds()))
                .external()
        }
        None => {
            let remove = workload.edit("remove the readiness gate", |spec| {
                spec.readiness_gates.retain(|other| other.condition_type != *gate);
            });
            waiting("which no controller has set")
                .remedies(remove.map(|remedy| {
                    remedy
                        .but("pods count as ready without the gate's check, such as registration with a load balancer")
                }))
                .only_if(workload.has_waited(pod, RETRY_SECONDS))
        }
    };
    let finding = finding.remedies(workload.rollback()).advise("check the controller that sets this condition");
    Some(finding.because(operator::outage(workload.snapshot, workload.object, gate)))
}

/// Diagnoses a scheduled pod that has no running container.
fn starting(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let events = workload.snapshot.events(&pod.metadata);
    // Ignore the warnings from before an image pull. A kubelet pulls only after the volumes and the sandbox are set up.
    let current = events
        .iter()
        .take_while(|event| !matches!(event.reason.as_str(), "Pulling" | "Pulled" | "Created" | "Started"));
    // Squall's kubelet is an exception: it may pull before the volumes are attached. So keep the warning about a failed
    // attachment until a later attachment succeeds.
    let last_attachment =
        events.iter().find(|event| event.reason.ends_with("AttachVolume") || event.reason == "Started");
    let current = current.chain(last_attachment);
    let is_setup = |reason: &str| {
        matches!(
            reason,
            "FailedMount" | "FailedMapVolume" | "FailedAttachVolume" | "FailedCreatePodSandBox" | "NetworkNotReady"
        )
    };
    let mut warnings: Vec<&str> =
        current.filter(|event| is_setup(&event.reason)).map(|event| trimmed(&event.message)).collect();
    // Put this generic timeout message last. It keeps repeating, and would otherwise hide the warning with the cause.
    warnings.order_by_key(|message| message.starts_with("Unable to attach or mount volumes"));
    let known = |message: &&str| {
        config::missing_source(workload, pod, message).or_else(|| attachment::multi_attach(workload, pod, message))
    };
    if let Some(finding) = warnings.iter().find_map(known).or_else(|| claim::blocking(workload, pod)) {
        return finding;
    }
    let node = &pod.spec.node_name;
    let finding = match warnings.first() {
        Some(warning) => {
            Finding::stuck(Reason::Setup, Target::of(pod), format!("cannot be set up on {node}: {warning}"))
                .only_if(workload.has_waited(pod, RETRY_SECONDS))
        }
        None if workload.has_waited(pod, workload.allowed_seconds())
            && events.first().is_none_or(|event| event.reason != "Pulling") =>
        {
            if let Some(finding) = attachment::silent_conflict(workload, pod) {
                return finding;
            }
            Finding::stuck(
                Reason::Starting,
                Target::of(pod),
                format!("has not become ready on {node}, and its kubelet reports no error"),
            )
        }
        None => return Finding::progressing(Reason::Starting, Target::of(pod), format!("is starting on {node}")),
    };
    finding
        .remedies(workload.rollback())
        .advise(format!("check the kubelet of {node}, and its storage and network plugins"))
        .also(broken_agent(workload.snapshot, pod))
        .external()
}

/// Finds an unready DaemonSet pod on the same node as `pod`. Network and storage plugins run as such pods.
fn broken_agent(snapshot: &Snapshot, pod: &Pod) -> Option<Finding> {
    let is_agent = |pod: &Pod| pod.metadata.owner_references.iter().any(|owner| owner.kind == "DaemonSet");
    let neighbors = (!is_agent(pod)).then(|| snapshot.pods_on(&pod.spec.node_name))??;
    let broken = neighbors.into_iter().filter(|other| is_agent(other) && !is_pod_ready(other));
    wait::related(snapshot, &broken.max_by_key(|other| urgency(other))?.clone().into())
}

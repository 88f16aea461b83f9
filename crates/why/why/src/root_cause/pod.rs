//! Finds the stage at which a pod is blocked.

use squall_api::Kind;
use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::kinds::{is_pod_ready, is_pod_terminal, pod_condition};
use squall_collections::Order;

use super::finding::Finding;
use super::time_limits::RETRY_SECONDS;
use super::workload::{Workload, container, containers};
use super::{attachment, claim, config, connection, crash, image, job, probe, scheduling, termination};
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::{Log, Query, Response, Snapshot};
use crate::symptom::{container_statuses, is_node_ready};
use crate::text::{format_duration, trimmed};

/// Diagnoses a pod that is unready or is being deleted. The returned chain of causes ends at the pod.
pub fn diagnose(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let snapshot = workload.snapshot;
    if pod.metadata.deletion_timestamp.is_some() {
        return termination::of_pod(snapshot, pod);
    }
    if is_pod_terminal(pod) {
        let message = format!("has ended ({}), and is about to be replaced: {}", pod.status.phase, pod.status.message);
        return Finding::progressing(Reason::Failed, Target::of(pod), message.trim_end_matches([':', ' ']));
    }
    if pod.spec.node_name.is_empty() {
        return scheduling::diagnose(workload, pod);
    }
    let node = Target::new(Kind::Node, "", &pod.spec.node_name);
    if snapshot.find(&node) == Some(None) {
        return Finding::stuck(Reason::MissingNode, node, "does not exist")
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
    let own = job::unfinished_pod(workload, pod)
        .or_else(|| unready().find_map(|status| failing_container(workload, pod, status)))
        .or_else(|| Some(post_start_hook(snapshot, pod)?.only_if(workload.has_waited(pod, RETRY_SECONDS))))
        .or_else(|| unready().find_map(|status| running_container(workload, pod, status)))
        .or_else(|| unready().next().is_none().then(|| readiness_gate(workload, pod)).flatten())
        .or_else(|| is_pod_ready(pod).then(|| Finding::progressing(Reason::Running, Target::of(pod), "is running")))
        .or_else(|| outdated_condition(workload, pod))
        .unwrap_or_else(|| starting(workload, pod));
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

/// Recognizes a container whose postStart hook is still running. The kubelet reports the container as started only
/// after the hook returns.
pub fn post_start_hook(snapshot: &Snapshot, pod: &Pod) -> Option<Finding> {
    let mut hooked =
        containers(&pod.spec).filter(|it| it.lifecycle.as_ref().is_some_and(|all| all.post_start.is_some()));
    let name = hooked.find_map(|it| {
        let status = container_statuses(pod).find(|status| status.name == it.name && !status.ready)?;
        let has_started = || {
            snapshot.events(&pod.metadata).iter().any(|event| {
                event.reason == "Started" && event.involved_object.field_path.ends_with(&format!("{{{}}}", it.name))
            })
        };
        let is_held = match &status.state.waiting {
            Some(waiting) => is_starting(&waiting.reason) && has_started(),
            None => status.state.running.is_some() && status.started == Some(false) && it.startup_probe.is_none(),
        };
        is_held.then_some(&it.name)
    })?;
    let message = format!("is waiting for the postStart hook of its container {name}, which has not returned");
    let advice = "give the hook a time limit, and do not let it wait for a later container or for the pod's readiness";
    Some(Finding::stuck(Reason::Hook, Target::of(pod), message).advise(advice).external())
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

pub fn uses_host_path(workload: &Workload<'_>) -> bool {
    workload.template.spec.volumes.iter().any(|volume| volume.volume_source.host_path.is_some())
}

/// Returns the log of the first container that failed.
pub fn last_output<'a>(snapshot: &'a Snapshot, pod: &Pod) -> Option<&'a Log> {
    let has_failed = |status: &&ContainerStatus| status.state.terminated.as_ref().is_some_and(|end| end.exit_code != 0);
    log(snapshot, pod, container_statuses(pod).find(has_failed)?)
}

/// For a crashing container, returns the log of the last finished run. Otherwise returns the log of the current run.
pub fn log<'a>(snapshot: &'a Snapshot, pod: &Pod, status: &ContainerStatus) -> Option<&'a Log> {
    let is_previous = status.state.terminated.is_none() && crash::last_exit(snapshot, status).is_some();
    let query = Query::Log { pod: Target::of(pod), container: status.name.clone(), is_previous };
    if let Response::Log(log) = snapshot.lookup(query)? { Some(log) } else { None }
}

fn is_starting(waiting_reason: &str) -> bool {
    matches!(waiting_reason, "" | "ContainerCreating" | "PodInitializing")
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
    let message = trimmed(&waiting.message);
    match waiting.reason.as_str() {
        "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName" => {
            Some(image::diagnose(workload, pod, container, &waiting))
        }
        "CreateContainerConfigError" => Some(config::diagnose(workload, pod, container, message)),
        reason => crash::diagnose(workload, pod, container, status).or_else(|| {
            (!is_starting(reason)).then(|| {
                Finding::stuck(
                    Reason::Container,
                    Target::of(pod),
                    format!("cannot start its container {} ({reason}): {message}", status.name),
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
    let log = log(workload.snapshot, pod, status);
    let finding = crash::held_by_old_pod(workload, pod, log)
        .or_else(|| {
            Some(super::output::known_cause(workload, pod, log)?.only_if(workload.has_waited(pod, RETRY_SECONDS)))
        })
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
    Some(finding.because(super::operator::outage(workload.snapshot, workload.object, gate)))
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
    super::graph::related(snapshot, &broken.max_by_key(|other| crate::symptom::urgency(other))?.clone().into())
}

//! Diagnoses pods that do not finish terminating, and pods on dead nodes.

use serde_json::json;
use squall_api::core::v1::{Node, Pod};
use squall_api::{Kind, Object};

use super::node::{self, REBOOT_SECONDS};
use super::webhook_match::Write;
use super::{finalizer, probe, webhook};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status::{self, claims_of, container_statuses};
use crate::text::{format_duration, trimmed};

const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
const COLLECTED: &str = "is about to be removed by the garbage collector";
pub const ONLY_IF_OFF: &str = "first make sure that the machine is off, or else two copies of the pod may run";

/// Diagnoses a pod that is being deleted.
pub fn of_pod(snapshot: &Snapshot, pod: &Pod) -> Finding {
    let target = Target::of(pod);
    let finalizers = &pod.metadata.finalizers;
    let force =
        Remedy::new("delete the pod without waiting for its kubelet", [Action::ForceDelete { target: target.clone() }]);
    let force = remove_finalizers(&target, finalizers).into_iter().fold(force, Remedy::and);
    if let Some(node) = snapshot.node(&pod.spec.node_name).filter(|node| status::is_silent(node)) {
        let is_released = node.spec.taints.iter().any(|taint| taint.key == OUT_OF_SERVICE);
        if is_released && finalizers.is_empty() {
            return Finding::progressing(Reason::DeadNode, Target::of(node), "is out-of-service").so(target, COLLECTED);
        }
        let has_attachments = claims_of(pod).next().is_some() && !node.status.volumes_attached.is_empty();
        return node::dead_node(snapshot, &node.metadata.name)
            .so(target, "stays Terminating, because its kubelet cannot confirm that it stopped")
            .remedies(has_attachments.then(|| out_of_service(node)))
            .remedies([force.but(ONLY_IF_OFF)]);
    }
    let node = Target::new(Kind::Node, "", &pod.spec.node_name);
    if finalizers.is_empty() && snapshot.find(&node) == Some(None) {
        return Finding::progressing(Reason::MissingNode, node, "no longer exists").so(target, COLLECTED);
    }
    let remaining = pod.metadata.deletion_timestamp.unwrap_or_default().timestamp().duration_since(snapshot.now);
    let is_running = container_statuses(pod).any(|status| status.state.running.is_some());
    if !finalizers.is_empty() && (!is_running || remaining.is_negative()) {
        return held_by_finalizers(snapshot, pod).only_if(status::is_overdue(snapshot, pod));
    }
    if let Some(hook) = probe::post_start_hook(snapshot, pod) {
        return hook.so(target, "does not stop until this hook returns").only_if(status::is_overdue(snapshot, pod));
    }
    if remaining.is_positive() {
        let hook = describe_pre_stop(pod).unwrap_or_default();
        let finding = Finding::progressing(
            Reason::Terminating,
            target,
            format!("is stopping{hook}, and has {} of its grace period left", format_duration(remaining)),
        );
        let advice = "if the pod has no work to finish, delete it again with a shorter --grace-period; \
                      unfinished work is then lost";
        return if remaining.as_secs() > REBOOT_SECONDS { finding.last_resort(advice) } else { finding };
    }
    let event =
        snapshot.last_event(&pod.metadata, &["FailedKillPod"]).map(|event| format!(": {}", trimmed(&event.message)));
    let message = format!(
        "should have stopped {} ago, but the kubelet of {} has not confirmed it{}",
        format_duration(remaining),
        pod.spec.node_name,
        event.unwrap_or_default()
    );
    Finding::stuck(Reason::Terminating, target, message)
        .remedies([force])
        .advise("the log of the kubelet says which container or volume it cannot clean up")
        .because(webhook::blocking(snapshot, &pod.clone().into(), Write::Delete))
        .only_if(status::is_overdue(snapshot, pod))
        .external()
}

/// Names the preStop hook of a running container. Its command is left out, because it may contain a password.
fn describe_pre_stop(pod: &Pod) -> Option<String> {
    let has_exited = |name: &str| container_statuses(pod).any(|it| it.name == name && it.state.terminated.is_some());
    let mut running = pod.spec.containers.iter().filter(|it| !has_exited(&it.name));
    let container = running.find(|it| it.lifecycle.as_ref().is_some_and(|it| it.pre_stop.is_some()))?;
    Some(format!(" or running the preStop hook of container {}", container.name))
}

fn held_by_finalizers(snapshot: &Snapshot, pod: &Pod) -> Finding {
    let (object, finalizers) = (Object::from(pod.clone()), &pod.metadata.finalizers);
    let message = format!("stays Terminating because of its finalizers: {}", finalizers.join(", "));
    if let Some(cause) = finalizers.iter().find_map(|name| finalizer::blocked_controller(snapshot, &object, name)) {
        return cause.so(&object, message);
    }
    let controller = finalizer::describe_controller(snapshot, &object, finalizers.first().map_or("", String::as_str));
    Finding::stuck(Reason::Finalizers, &object, format!("{message}; {controller}"))
        .remedies(remove_finalizers(&Target::of(pod), finalizers))
        .advise("start the controller that handles these finalizers, if it is still installed")
}

/// Diagnoses a pod that has not been evicted from a dead node.
pub fn stranded(snapshot: &Snapshot, pod: &Pod, node: &Node) -> Finding {
    let target = Target::of(pod);
    let finding = node::dead_node(snapshot, &node.metadata.name).so(target.clone(), "is not ready on this node");
    let is_evicted_later = node.spec.taints.iter().filter(|taint| taint.effect == "NoExecute").any(|taint| {
        let mut tolerations =
            pod.spec.tolerations.iter().filter(|toleration| squall_api::kinds::covers(toleration, taint));
        tolerations.all(|toleration| toleration.toleration_seconds.is_some())
    });
    let replace =
        Remedy::new("delete the pod, so that it is replaced on another node", [Action::ForceDelete { target }])
            .but(ONLY_IF_OFF);
    match squall_api::meta::controller_of(&pod.metadata).map(|owner| owner.kind.as_str()) {
        _ if !status::is_silent(node) => finding,
        None | Some("DaemonSet" | "Node") => finding,
        Some(_) if claims_of(pod).next().is_some() && !node.status.volumes_attached.is_empty() => {
            finding.remedies([out_of_service(node)])
        }
        Some(kind) => finding.remedies([replace]).only_if(kind == "StatefulSet" || !is_evicted_later),
    }
}

/// Makes Kubernetes delete the pods of a dead node and detach its volumes.
pub fn out_of_service(node: &Node) -> Remedy {
    let taint = json!({"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"});
    let (path, value) =
        if node.spec.taints.is_empty() { ("/spec/taints", json!([taint])) } else { ("/spec/taints/-", taint) };
    let patch = Action::json_patch(Target::of(node), json!([{"op": "add", "path": path, "value": value}]));
    Remedy::new(format!("mark {} as out-of-service, which releases its pods and volumes", node.metadata.name), [patch])
        .but(ONLY_IF_OFF)
        .until("the node is repaired", Action::Untaint { target: Target::of(node), key: OUT_OF_SERVICE })
}

fn remove_finalizers(target: &Target, finalizers: &[String]) -> Option<Remedy> {
    let patch = Action::merge(target.clone(), json!({"metadata": {"finalizers": null}}));
    (!finalizers.is_empty()).then(|| Remedy::new("remove the pod's finalizers", [patch]))
}

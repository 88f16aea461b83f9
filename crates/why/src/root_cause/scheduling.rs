//! Diagnoses a pod that has no node.
//!
//! The scheduler's message gives only numbers of nodes, and no names. The `fit` module therefore evaluates the
//! scheduler's filters again, to name the node and the pod that are in the way. `scheduling_cause` selects and
//! describes the obstacle. `scheduling_edits` proposes changes of the template, and `scheduling_remedies` keeps the
//! changes that make the pods fit.

use std::collections::BTreeSet;

use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::{is_pod_terminal, pod_condition};
use squall_api::labels::Selector;
use squall_api::node_affinity;
use squall_scheduling::pod_affinity::{affinity_terms, anti_affinity_terms};
use squall_scheduling::spread::hard_constraints;

use super::fit::{self, Cluster, Fit, Obstacle};
use super::time_limits::RETRY_SECONDS;
use super::workload::Workload;
use super::{attachment, claim, operator, scheduling_cause, scheduling_remedies, volume};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::event_time;
use crate::text::{mentions, trimmed};

const DEFAULT_SCHEDULER: &str = "default-scheduler";
/// A scheduler or a node autoscaler reacts to a new pod within this time.
const REACTION_SECONDS: i64 = 60;
/// The default `--max-node-provision-time` of the Cluster Autoscaler.
const PROVISIONING_SECONDS: i64 = 900;
/// If more nodes than this would suit the pod apart from their resources, only the first one has its pods read.
const MAX_NODES_TO_READ: usize = 8;

/// Diagnoses a pod that has no node.
pub fn diagnose(workload: &Workload<'_>, pod: &Pod) -> Finding {
    if let Some(finding) = gated(workload, pod).or_else(|| claim::blocking(workload, pod)) {
        return finding;
    }
    let Some(condition) = pod_condition(pod, "PodScheduled").filter(|condition| !condition.message.is_empty()) else {
        return unseen(workload, pod);
    };
    let message = without_preemption(trimmed(&condition.message));
    if let Some(finding) =
        expected_node(workload, pod).or_else(|| attachment::single_pod_volume(workload, pod, message))
    {
        return finding;
    }
    let nodes = workload.snapshot.nodes();
    let may_scale_up = nodes.as_ref().is_none_or(|nodes| nodes.iter().any(|node| is_in_cloud(node)))
        && !workload.has_waited(pod, REACTION_SECONDS)
        && workload.snapshot.last_event(&pod.metadata, &["NotTriggerScaleUp"]).is_none();
    let effect = format!("fits on no node: {message}");
    let is_computed = nodes.is_some();
    let computed = nodes.and_then(|nodes| {
        let cluster = read_cluster(workload, pod, nodes, message);
        let fit = Fit::new(&cluster, pod, |_| true);
        let finding = scheduling_cause::find(workload, &fit)?.so(Target::of(pod), &effect);
        // The obstacle may be a pod that is stuck terminating. The remedies for that pod come first, because they are
        // less invasive than changing this workload.
        Some(finding.remedies(scheduling_remedies::that_fit(workload, &fit)))
    });
    let finding = computed.unwrap_or_else(|| {
        // If a node seems to fit, the scheduler's message may just be out of date.
        scheduling_remedies::by_message(workload, message, Finding::stuck(Reason::Scheduling, Target::of(pod), &effect))
            .only_if(!is_computed || workload.has_waited(pod, REACTION_SECONDS))
    });
    finding.only_if(!may_scale_up && !workload.is_freeing_room())
}

fn gated(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let gates: Vec<&str> = pod.spec.scheduling_gates.iter().map(|gate| gate.name.as_str()).collect();
    gates.first()?;
    let remove = workload.edit("remove the scheduling gates", |spec| spec.scheduling_gates.clear());
    let finding = Finding::stuck(
        Reason::SchedulingGates,
        Target::of(pod),
        format!("is held by its scheduling gates: {}", gates.join(", ")),
    )
    .remedies(remove.map(|remedy| remedy.but("the pods no longer wait for the controller of these gates")))
    .advise("check the controller that removes these gates")
    .because(operator::outage(workload.snapshot, workload.object, gates.first()?));
    Some(finding.at(Reason::SchedulingGates).only_if(workload.has_waited(pod, RETRY_SECONDS)))
}

/// Diagnoses a pod that no scheduler has considered yet.
fn unseen(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let name = &pod.spec.scheduler_name;
    let switch =
        workload.edit("use the default scheduler", |spec| DEFAULT_SCHEDULER.clone_into(&mut spec.scheduler_name));
    Finding::stuck(Reason::Scheduler, Target::of(pod), format!("has not been considered by its scheduler, {name}"))
        .remedies(switch.map(|remedy| remedy.but(format!("the placement rules of {name} no longer apply"))))
        .advise(format!("if this lasts, check that {name} is running"))
        .only_if(workload.has_waited(pod, REACTION_SECONDS))
}

/// Recognizes a pod for which preemption or an autoscaler is making room.
fn expected_node(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let nominated = &pod.status.nominated_node_name;
    if !nominated.is_empty() && !workload.has_waited(pod, workload.allowed_seconds()) {
        return Some(Finding::progressing(
            Reason::Preemption,
            Target::of(pod),
            format!("is waiting for pods of lower priority to leave {nominated}"),
        ));
    }
    let event = workload
        .snapshot
        .last_event(&pod.metadata, &["TriggeredScaleUp", "Nominated", "NotTriggerScaleUp", "FailedScaleUp"])?;
    let is_adding = matches!(event.reason.as_str(), "TriggeredScaleUp" | "Nominated");
    (is_adding && workload.snapshot.seconds_since(event_time(event)) < PROVISIONING_SECONDS).then(|| {
        Finding::progressing(
            Reason::Autoscaler,
            Target::of(pod),
            format!("is waiting for a new node: {}", trimmed(&event.message)),
        )
        .external()
    })
}

fn is_in_cloud(node: &Node) -> bool {
    node.spec.provider_id.split_once("://").is_some_and(|(provider, _)| !matches!(provider, "kind" | "k3s" | "squall"))
}

/// Reads the objects that determine where `pod` fits. They include the pods selected by its affinity and spread rules.
///
/// The other pods on a node are read only if they may be in the way, that is, if the scheduler's `message` mentions
/// resources, host ports or the anti-affinity of existing pods.
fn read_cluster<'a>(workload: &Workload<'a>, pod: &'a Pod, nodes: Vec<&'a Node>, message: &str) -> Cluster<'a> {
    let snapshot = workload.snapshot;
    let pinned = node_affinity::pinned_to(&pod.spec);
    let is_scarce = |resource: &&str| {
        ["Insufficient", "Too many"].iter().any(|word| message.contains(&format!("{word} {resource}")))
    };
    let named = nodes.into_iter().map(|node| (node.metadata.name.as_str(), node));
    let mut cluster = Cluster {
        nodes: named.filter(|(name, _)| pinned.is_none_or(|pinned| pinned == *name)).collect(),
        pods: workload.pods().chain(selected_pods(workload, pod)).collect(),
        volumes: volume::volume_affinities(snapshot, pod),
        scarce: fit::requests(&pod.spec).into_keys().filter(is_scarce).collect(),
        unread_nodes: BTreeSet::new(),
    };
    let retain_scheduled = |pods: &mut Vec<&'a Pod>| {
        let mut seen = BTreeSet::new();
        pods.retain(|other| {
            !is_pod_terminal(other) && other.metadata.uid != pod.metadata.uid && seen.insert(other.metadata.uid.clone())
        });
    };
    retain_scheduled(&mut cluster.pods);
    if cluster.scarce.is_empty() && !mentions(message, &["free ports", "existing pods anti-affinity"]) {
        return cluster;
    }
    let fit = Fit::new(&cluster, pod, |_| true);
    let is_candidate =
        |node| fit.obstacles(node).iter().all(|obstacle| matches!(obstacle, Obstacle::Full(_) | Obstacle::TooSmall(_)));
    let candidates: Vec<&'a str> =
        cluster.nodes.iter().filter(|(_, node)| is_candidate(node)).map(|(name, _)| *name).collect();
    for (index, name) in candidates.iter().enumerate() {
        match (index == 0 || candidates.len() <= MAX_NODES_TO_READ).then(|| snapshot.pods_on(name)).flatten() {
            Some(pods) => cluster.pods.extend(pods),
            None => cluster.unread_nodes.extend([*name]),
        }
    }
    retain_scheduled(&mut cluster.pods);
    cluster
}

/// Returns the pods that a pod's affinity, anti-affinity and spread constraints select.
fn selected_pods<'a>(workload: &Workload<'a>, pod: &Pod) -> Vec<&'a Pod> {
    let own = pod.metadata.namespace.as_str();
    let mut selections: Vec<_> = hard_constraints(&pod.spec).map(|spread| (own, &spread.label_selector)).collect();
    for term in affinity_terms(&pod.spec).iter().chain(anti_affinity_terms(&pod.spec)) {
        let namespaces = term.namespaces.iter().map(String::as_str).chain([own]);
        selections.extend(
            namespaces
                .chain(term.namespace_selector.as_ref().map(|_| ""))
                .map(|namespace| (namespace, &term.label_selector)),
        );
    }
    let found = selections.into_iter().filter_map(|(namespace, selector)| {
        workload.snapshot.pods(namespace, &Selector::from_label_selector(selector.as_ref())?.to_string(), "")
    });
    found.flatten().collect()
}

/// Removes the part about preemption from a scheduler message.
fn without_preemption(message: &str) -> &str {
    let ends = [". no new claims to deallocate", ". preemption: ", ", preemption: "];
    let end = ends.into_iter().filter_map(|end| message.find(end)).min();
    end.and_then(|end| message.get(..end)).unwrap_or(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preemption_details_are_removed_from_scheduler_message() {
        for rest in [
            "",
            " preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod",
            " no new claims to deallocate, preemption: 0/3 nodes are available: 3 Preemption is not helpful",
        ] {
            let message = format!("0/3 nodes are available: 3 Insufficient cpu.{rest}");
            assert_eq!(without_preemption(trimmed(&message)), "0/3 nodes are available: 3 Insufficient cpu");
        }
    }
}

//! Diagnoses a stuck drain. The node waits for its pods, and a budget or a webhook can block the eviction of a pod.
//!
//! Kubernetes does not record a drain. A node counts as being drained if it is cordoned or marked for removal.

use serde_json::json;
use squall_api::core::v1::{Node, Pod, Taint};
use squall_api::kinds::{covers, is_pod_ready, is_pod_terminal};
use squall_api::labels::Selector;
use squall_api::limits::Limits;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Kind, Object, disruption, meta};

use super::operator::operator_of;
use super::time_limits::RECENT_SECONDS;
use super::wait::{self, MAX_FOLLOWED};
use super::webhook;
use super::webhook_match::Write;
use super::workload::top_workload;
use super::{attachment, node, reference};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::status::{claims_of, is_draining, is_node_ready, is_stateless};
use crate::text::counted;

const UNCORDON: &str = "if no drain is intended, uncordon the node";
/// The annotations that keep an autoscaler from removing a node. They are set on the node or on one of its pods.
const AUTOSCALER_HOLDS: [(&str, &str); 4] = [
    ("cluster-autoscaler.kubernetes.io/safe-to-evict", "false"),
    ("cluster-autoscaler.kubernetes.io/scale-down-disabled", "true"),
    ("karpenter.sh/do-not-disrupt", "true"),
    ("karpenter.sh/do-not-evict", "true"),
];

/// Diagnoses a node.
pub fn diagnose(snapshot: &Snapshot, node: &Node) -> Finding {
    let own = node::state(snapshot, node);
    Finding { gate: own.gate, evidence: own.evidence.clone(), ..with_pods(snapshot, node, own) }
}

/// Follows a node to its pods. `own` is the state of the node itself.
fn with_pods(snapshot: &Snapshot, node: &Node, own: Finding) -> Finding {
    let Some(cause) = blocker(snapshot, node) else {
        return if own.reason == Reason::Cordoned { unblocked(snapshot, node, own) } else { own };
    };
    if !is_draining(node) {
        let links: Vec<String> = cause.chain.iter().chain(&cause.other_causes).map(ToString::to_string).collect();
        return own.advise(format!("a drain or a scale-down of this node would wait: {}", links.join("; ")));
    }
    let cause = cause.so(Target::of(node), "cannot be drained until then");
    match is_node_ready(node) {
        true => cause.last_resort(UNCORDON),
        false => wait::worst([cause.clone(), own]).unwrap_or(cause),
    }
}

/// Describes a cordoned node whose pods could all be evicted.
fn unblocked(snapshot: &Snapshot, node: &Node, own: Finding) -> Finding {
    let pods = snapshot.pods_on(&node.metadata.name).unwrap_or_default();
    let own = own.also(reference::last_warning(snapshot, &node.clone().into()));
    if !snapshot.unread().is_empty() {
        return own;
    }
    // The node may have been emptied for a restart, so offer no command to uncordon it. Only mention that option.
    let own = Finding { remedies: Vec::new(), ..own }.last_resort(UNCORDON);
    if let Some(cause) = pods.iter().all(|pod| stays(pod)).then(|| departed(snapshot, node)).flatten() {
        return cause
            .so(Target::of(node), "has no pod left to evict, but its drain may still wait for that")
            .external();
    }
    if pods.is_empty() {
        return own.advise("the node is drained; if a drain still hangs, start it again");
    }
    let (daemons, others): (Vec<&Pod>, Vec<&Pod>) = pods.into_iter().partition(|pod| stays(pod));
    let holders = daemons.iter().filter(|pod| claims_of(pod).next().is_some());
    let holders = holders.map(|pod| {
        Finding::held(Reason::VolumeInUse, Target::of(*pod), "is not evicted, so its volumes stay attached")
    });
    let message = format!(
        "has nothing that blocks a drain: {} can be evicted now, and {} of DaemonSets or the kubelet may stay",
        counted(others.len(), "pod"),
        counted(daemons.len(), "pod")
    );

    own.so(Target::of(node), message)
        .also(holders)
        .advise("if a drain hangs, its client is stuck or gone: start the drain again, with --ignore-daemonsets")
}

/// Finds a pod that may hold up the drain although it is not on `node`. The pod is either unscheduled, or was recreated
/// by its StatefulSet under its old name.
fn departed(snapshot: &Snapshot, node: &Node) -> Option<Finding> {
    let cordon =
        node.spec.taints.iter().find_map(|taint| taint.time_added).map(|time| snapshot.seconds_since(time.timestamp()));
    let budgets = snapshot.all("poddisruptionbudgets", "").into_iter().filter_map(typed::<PodDisruptionBudget>);
    let exhausted = budgets.filter(|it| it.status.disruptions_allowed == 0);
    let namesake = snapshot.at_most(MAX_FOLLOWED, "exhausted budgets", exhausted).find_map(|budget| {
        let selector = Selector::from_label_selector(budget.spec.selector.as_ref())?.to_string();
        let pods = snapshot.selected(Kind::Pod, &budget.metadata.namespace, &selector, "")?.iter();
        let members = pods.filter(|it| meta::controller_of(it.meta()).is_some_and(|owner| owner.kind == "StatefulSet"));
        let pod = members
            .min_by_key(|it| snapshot.age(it))
            .filter(|it| snapshot.age(it) <= cordon.unwrap_or(RECENT_SECONDS))?;
        let message = format!(
            "was recently recreated under its old name, and is not on this node; a drain that began earlier keeps \
             evicting that name, which {} refuses",
            Target::of(&budget)
        );
        Some(Finding::held(Reason::Eviction, pod, message).advise("stop the drain, and start it again"))
    });
    let unscheduled = snapshot.selected(Kind::Pod, "", "", "spec.nodeName=").unwrap_or_default().iter();
    let mut unscheduled =
        snapshot.at_most(MAX_FOLLOWED, "unscheduled pods", unscheduled).filter_map(|pod| wait::related(snapshot, pod));
    let homeless =
        unscheduled.find(|found| found.chain.iter().any(|link| link.target == Target::of(node))).map(|found| {
            Finding { remedies: Vec::new(), ..found }
                .advise("add a node that can take this pod, or finish the maintenance")
        });
    wait::worst(homeless.into_iter().chain(namesake))
}

/// Returns whether a drain leaves a pod on its node.
fn stays(pod: &Pod) -> bool {
    meta::controller_of(&pod.metadata).is_some_and(|owner| matches!(&*owner.kind, "DaemonSet" | "Node"))
}

/// Finds what keeps a node from being emptied.
pub fn blocker(snapshot: &Snapshot, node: &Node) -> Option<Finding> {
    let name = &node.metadata.name;
    let (daemons, pods): (Vec<&Pod>, Vec<&Pod>) = snapshot.pods_on(name)?.into_iter().partition(|pod| stays(pod));
    let objects: Vec<Object> = pods.iter().map(|pod| (*pod).clone().into()).collect();
    let each = || pods.iter().zip(&objects);
    // Ignore an operator's pods while other pods are stopping. A storage operator, for example, may block the eviction
    // of its pods only until their clients have stopped.
    let has_stopping_pods =
        objects.iter().any(|it| it.meta().deletion_timestamp.is_some() && operator_of(it).is_none());
    let evictions = each()
        .filter(|(_, object)| !has_stopping_pods || operator_of(object).is_none())
        .filter_map(|(pod, object)| eviction(snapshot, pod, object));
    let refusals = each()
        .filter_map(|(pod, object)| refusal(snapshot, pod, object))
        .chain(daemons.iter().filter_map(|pod| orphaned_daemon(snapshot, pod)));
    let mut cause =
        wait::worst(evictions.chain(refusals).chain(autoscaler_hold(&node.clone().into()))).or_else(|| {
            let is_unused = pods.is_empty() && daemons.iter().all(|pod| claims_of(pod).next().is_none());
            is_unused.then(|| attachment::leftover(snapshot, "/spec/nodeName", name))?
        })?;
    let uncordon = Action::Uncordon { target: Target::of(node) };
    cause.remedies.retain(|remedy| !remedy.actions.contains(&uncordon));
    if cause.reason == Reason::Cordoned && cause.chain.first().is_some_and(|root| root.target == Target::of(node)) {
        cause.reason = Reason::Deadlock;
        let cordoned = snapshot.nodes().into_iter().flatten().filter(|it| it.spec.unschedulable).count();
        cause = cause.advise(match cordoned {
            0 | 1 => {
                "this is a deadlock: the pod fits only on the drained node, so add a node that can take it".to_owned()
            }
            _ => format!("this is a deadlock: {cordoned} nodes are cordoned, so add a node, or drain one at a time"),
        });
    }
    Some(cause)
}

/// Finds why the apiserver rejects the eviction of a pod, or why the evicted pod stays.
fn eviction(snapshot: &Snapshot, pod: &Pod, object: &Object) -> Option<Finding> {
    if pod.metadata.deletion_timestamp.is_some() {
        return wait::blocker(snapshot, object);
    }
    let cause = webhook::blocking(snapshot, object, Write::Evict).or_else(|| by_budgets(snapshot, pod, object))?;
    Some(cause.so(object, format!("(in namespace {}) cannot be evicted", pod.metadata.namespace)))
}

fn by_budgets(snapshot: &Snapshot, pod: &Pod, object: &Object) -> Option<Finding> {
    if is_pod_terminal(pod) || pod.status.phase == "Pending" {
        return None;
    }
    let all = snapshot.list(Kind::PodDisruptionBudget, &pod.metadata.namespace)?.into_iter().filter_map(typed);
    let budgets: Vec<PodDisruptionBudget> = all.filter(|budget| disruption::is_for(budget, pod)).collect();
    let (budget, others) = budgets.split_first()?;
    if let Some(other) = others.first() {
        let message = format!(
            "selects the same pod as {}, and Kubernetes evicts no pod that has more than one budget",
            Target::of(other)
        );
        let finding = Finding::stuck(Reason::Budget, Target::of(budget), message);
        return Some(
            finding.remedies(surge(snapshot, pod, object)).advise("change the budgets so that each pod has one"),
        );
    }
    disruption::evict(budget, pod, snapshot.now).err()?;
    let mut cause = wait::blocker(snapshot, &budget.clone().into())?;
    if !is_pod_ready(pod) {
        let patch = Action::merge(Target::of(budget), json!({"spec": {"unhealthyPodEvictionPolicy": "AlwaysAllow"}}));
        let allow = Remedy::new("let the budget release unready pods (unhealthyPodEvictionPolicy)", [patch]);
        // A simulation can reproduce the refused eviction, whatever made the pod unready.
        cause.is_reproducible = true;
        cause.remedies.insert(0, allow.but("an unready pod is evicted even if it was about to recover"));
    } else if cause.reason == Reason::Budget {
        cause.remedies.splice(..0, surge(snapshot, pod, object));
    }
    Some(cause)
}

/// Proposes a restart of the pod's Deployment, which moves the pod without an eviction. This requires a rolling update
/// with `maxUnavailable` 0.
fn surge(snapshot: &Snapshot, pod: &Pod, object: &Object) -> Option<Remedy> {
    let workload @ Object::Deployment(deployment) = top_workload(snapshot, object) else { return None };
    let surges = deployment.spec.strategy.r#type != "Recreate" && Limits::of(deployment).max_unavailable == 0;
    let annotations = json!({"kubectl.kubernetes.io/restartedAt": format!("{:.0}", snapshot.now)});
    let restart = Action::merge(workload, json!({"spec": {"template": {"metadata": {"annotations": annotations}}}}));
    let has_other_node = snapshot.nodes()?.into_iter().any(|node| is_node_ready(node) && !is_draining(node));
    (surges && has_other_node && is_stateless(pod) && deployment.metadata.owner_references.is_empty()).then(|| {
        Remedy::new(
            format!("restart {}, which moves its pods without an eviction", deployment.metadata.name),
            [restart],
        )
        .but("another node needs room for the new pod, and the next drain is blocked again")
    })
}

/// Finds why a drain might fail to remove a pod.
fn refusal(snapshot: &Snapshot, pod: &Pod, object: &Object) -> Option<Finding> {
    if is_pod_terminal(pod) || pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    if let Some(finding) = autoscaler_hold(object).or_else(|| webhook::judging(snapshot, object, Write::Evict)) {
        return Some(finding);
    }
    let held = |text: &str| {
        Finding::held(Reason::Eviction, object, format!("(in namespace {}) {text}", pod.metadata.namespace))
    };
    if meta::controller_of(&pod.metadata).is_none() {
        let finding = held("has no controller, so a drain refuses to evict it");
        return Some(finding.last_resort("move the pod yourself, or drain with --force; nothing recreates the pod"));
    }
    let cordon =
        Taint { key: "node.kubernetes.io/unschedulable".into(), effect: "NoSchedule".into(), ..Taint::default() };
    if pod.spec.tolerations.iter().any(|toleration| covers(toleration, &cordon)) {
        let finding = held("tolerates the taint of a cordoned node, so its replacement can return to this node");
        return Some(finding.advise("narrow the tolerations in the pod's template"));
    }
    if top_workload(snapshot, object).to_json()["spec"]["template"]["spec"]["nodeName"] == pod.spec.node_name {
        let finding = held("has nodeName in its template, so its replacement returns to this node");
        return Some(finding.advise("remove nodeName from the pod's template"));
    }
    let volume = pod.spec.volumes.iter().find(|volume| volume.volume_source.empty_dir.is_some())?;
    let finding = held(&format!("has the emptyDir volume {}, so by default a drain refuses to evict it", volume.name));
    Some(finding.last_resort("drain with --delete-emptydir-data; the data in such volumes is lost"))
}

fn orphaned_daemon(snapshot: &Snapshot, pod: &Pod) -> Option<Finding> {
    let owner = meta::controller_of(&pod.metadata)?;
    let set = Target::new(Kind::of_manifest(&owner.api_version, &owner.kind)?, &pod.metadata.namespace, &owner.name);
    (snapshot.find(&set) == Some(None)).then(|| {
        Finding::held(Reason::Eviction, Target::of(pod), format!("belongs to the missing {set}, so a drain refuses it"))
            .last_resort("delete the pod if it is no longer needed; nothing recreates it")
    })
}

fn autoscaler_hold(object: &Object) -> Option<Finding> {
    let annotations = &object.meta().annotations;
    let (key, value) =
        AUTOSCALER_HOLDS.into_iter().find(|(key, value)| annotations.get(*key).is_some_and(|it| it == value))?;
    let message = format!("has the annotation {key}={value}, so an autoscaler does not remove the node");
    let advice = "wait until the work ends, or remove the annotation; the work is then interrupted";
    Some(Finding::held(Reason::Eviction, object, message).last_resort(advice))
}

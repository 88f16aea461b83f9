//! Rules about rollouts that find no place for a new pod, because of a volume, a host port, anti-affinity or full
//! nodes.

use serde_json::json;
use squall_lab::scenario::WorkloadKind;
use squall_referee::evidence::{Blocker, Obstacle};

use super::{Case, POD};
use crate::change::Change;
use crate::check::Check;
use crate::finding::{Finding, Severity, Symptom};
use crate::model::{Disk, Exclusion, Hang, Pin, SurgeConflict, VolumeKind, Workload};
use crate::rule::Rule;

/// The minor version of Kubernetes from which `matchLabelKeys` in affinity terms is on by default.
const MATCH_LABEL_KEYS_SINCE: u32 = 31;
const MAX_UNAVAILABLE: &str = "/spec/strategy/rollingUpdate/maxUnavailable";
const ONE_POD_FEWER: &str = "the workload runs with one pod fewer during a rollout, and after a broken one";

/// Reports pods that need the same ReadWriteOnce volume at the same time.
pub fn shared_disk(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let hang = workload.hang().filter(|hang| matches!(hang, Hang::DiskInUse | Hang::SeveralPodsOnDisk));
    let Some((hang, disk)) = hang.zip(workload.contended_disk()) else { return possibly_shared_disk(case) };
    let blocker = if disk.is_for_one_pod { Blocker::Unschedulable } else { Blocker::VolumeInUse };
    let stall = stall(case, Check::Rollout).filter(|obstacle| obstacle.blocker == Some(blocker));
    let claim = describe(disk);
    let limit =
        if disk.is_for_one_pod { "only one pod can use it" } else { "only one node can attach it (Multi-Attach)" };
    let checks = Vec::from_iter(stall.map(|_| Check::Rollout));
    let finding = if hang == Hang::DiskInUse {
        let message = format!(
            "the rollout is stuck: RollingUpdate keeps the old pod until the new one is ready, but the new pod waits \
             for the volume of {claim}, and {limit}"
        );
        recreate(case, case.finding(Rule::SharedDisk, "/spec/strategy", message, checks))
    } else {
        let pointer =
            if workload.kind == WorkloadKind::DaemonSet { "/spec/template/spec/volumes" } else { "/spec/replicas" };
        let message = format!("some pods never start: all of them need the volume of {claim}, and {limit}");
        let text = "Run one pod with the strategy Recreate, which costs an outage in each rollout. Or use a \
                    ReadWriteMany volume, or a StatefulSet with a claim for each pod.";
        case.finding(Rule::SharedDisk, pointer, message, checks).caused_by("replicas").with_decision(text, Vec::new())
    };
    let may_be_one_node = !disk.is_for_one_pod && may_select_one_node(workload);
    let assumption = match (may_be_one_node, disk.is_assumed && !disk.is_for_one_pod) {
        (true, _) => Some("its nodeSelector matches several nodes; otherwise set `cluster.nodes` in squall.yaml"),
        (false, true) => Some(
            "the volume attaches to one node, as in a cloud; otherwise set `cluster.storageClasses` in squall.yaml",
        ),
        (false, false) => None,
    };
    Some(Finding { assumption, ..finding }.advice_if(stall.is_none() || may_be_one_node))
}

/// Reports the uses of a ReadWriteOnce claim by two pods that the test cluster does not show.
fn possibly_shared_disk(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let mut disks = workload.placement.disks.iter().filter(|disk| !disk.is_template);
    let other_user = workload.contended_disk().and_then(|disk| Some((disk, disk.other_user.as_ref()?)));
    if let Some((disk, other)) = other_user {
        let mut others = case.model.workloads.iter().filter(|one| one.title == *other);
        // A workload that follows this one, or is pinned, is meant to share its node.
        if disk.is_for_one_pod || !others.any(Workload::stays_on_one_node) {
            let message = format!("{other} also uses {}, and only one of the two may be able to start", describe(disk));
            let text = "Use a ReadWriteMany volume, or keep both workloads on one node with required pod affinity.";
            let finding = case.finding(Rule::SharedDisk, "/spec/template/spec/volumes", message, Vec::new());
            return Some(finding.caused_by("other-workload").advice_if(true).with_decision(text, Vec::new()));
        }
    }
    let overlaps = workload.kind == WorkloadKind::Deployment && workload.needs_surge() && !workload.stays_on_one_node();
    let disk = disks.find(|disk| overlaps && (disk.kind != VolumeKind::Shared || disk.is_assumed))?;
    let effect = match disk.kind {
        VolumeKind::Local => "both pods use the volume at once",
        _ => "on another node it may be unable to attach the volume, and on the same node both pods use it",
    };
    let message = format!("a rollout starts the new pod while the old one holds {}: {effect}", describe(disk));
    Some(recreate(case, case.finding(Rule::SharedDisk, "/spec/strategy", message, Vec::new()).advice_if(true)))
}

fn describe(disk: &Disk) -> String {
    format!("the {} claim {}", if disk.is_for_one_pod { "ReadWriteOncePod" } else { "ReadWriteOnce" }, disk.claim)
}

/// Whether the pods select a label of the user's own, which is a common way to keep a volume's pods on one node.
fn may_select_one_node(workload: &Workload) -> bool {
    let names_many = |key: &str| ["kubernetes.io/", "pool", "group", "karpenter"].iter().any(|word| key.contains(word));
    workload.placement.nodes.is_none() && workload.pod().node_selector.keys().any(|key| !names_many(key))
}

fn recreate(case: &Case<'_>, finding: Finding) -> Finding {
    let text = "Use the strategy Recreate, or keep RollingUpdate with `maxUnavailable: 1`. Both stop the old pod \
                first, so each rollout costs an outage until the new pod is ready. A ReadWriteMany volume avoids that.";
    finding.with_decision(text, vec![case.set("/spec/strategy", json!({"type": "Recreate"}))])
}

/// Reports a rollout whose new pod needs a host port that an old pod holds on each node.
pub fn host_port(case: &Case<'_>) -> Option<Finding> {
    let Some(SurgeConflict::HostPort(port)) = case.workload.surge_conflict() else { return None };
    let pod = case.workload.pod();
    let pointer = match pod.host_network {
        true => format!("{POD}/hostNetwork"),
        false => {
            let mut containers = pod.containers.iter().enumerate();
            let found = containers.find_map(|(container, spec)| {
                let index = spec.ports.iter().position(|declared| declared.host_port == port)?;
                Some(format!("{POD}/containers/{container}/ports/{index}/hostPort"))
            });
            found.unwrap_or_else(|| format!("{POD}/initContainers"))
        }
    };
    let conflict = Conflict {
        rule: Rule::HostPort,
        pointer,
        reason: format!("an old pod holds the host port {port}"),
        alternative: "Without the host port, the old and the new pod can share a node.",
    };
    conflict.finding(case)
}

/// Reports a rollout whose new pod may not run beside the old pod in any node or zone.
pub fn anti_affinity(case: &Case<'_>) -> Option<Finding> {
    let Some(SurgeConflict::AntiAffinity(index)) = case.workload.surge_conflict() else { return None };
    let can_match_versions = case.workload.template_hash_label() == Some("pod-template-hash")
        && case.workload.host_port().is_none()
        && case.has_kubernetes(MATCH_LABEL_KEYS_SINCE);
    let conflict = Conflict {
        rule: Rule::AntiAffinity,
        pointer: format!("{POD}/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution/{index}"),
        reason: "required anti-affinity keeps it away from the old pod".to_owned(),
        alternative: match can_match_versions {
            true => {
                "If an old and a new pod may run side by side, add `matchLabelKeys: [pod-template-hash]` to the term \
                 instead. The rollout that adds it still needs room, because old pods keep their term."
            }
            false => "Preferred anti-affinity lets the old and the new pod run side by side.",
        },
    };
    conflict.finding(case)
}

/// Whether [`host_port`] or [`anti_affinity`] may propose `maxUnavailable: 1`.
pub fn may_allow_unavailable_pod(workload: &Workload) -> bool {
    workload.kind == WorkloadKind::Deployment
        && workload.replicas > 1
        && workload.needs_surge()
        && workload.surge_conflict().is_some()
}

/// Why a new pod cannot run beside an old one.
struct Conflict {
    rule: Rule,
    /// The field that causes the conflict.
    pointer: String,
    reason: String,
    /// A way out that keeps all pods available.
    alternative: &'static str,
}

impl Conflict {
    fn finding(self, case: &Case<'_>) -> Option<Finding> {
        let workload = case.workload;
        let checks = match workload.hang() {
            Some(Hang::NoSpareDomain) => stuck_checks(case, &[Check::Rollout])?,
            None if workload.needs_surge() && !case.model.cluster.is_stated() => stuck_checks(case, &[Check::NoRoom])?,
            _ => return None,
        };
        let is_certain = workload.hang().is_some();
        let domain = if workload.exclusion() == Some(Exclusion::Zone) { "zone" } else { "node" };
        let eligible =
            format!("{} eligible {domain}{}", workload.replicas, if workload.replicas == 1 { "" } else { "s" });
        let reason = &self.reason;
        let message = match workload.restriction() {
            _ if workload.kind == WorkloadKind::DaemonSet => {
                format!("the rollout is stuck: maxSurge starts the new pod on the same node, where {reason}")
            }
            _ if !is_certain => format!(
                "if the cluster has only {eligible}, the rollout is stuck: the new pod fits in no {domain}, \
                 because {reason}"
            ),
            Some(Pin::Node) => format!("the rollout is stuck: the new pod must run on the same node, where {reason}"),
            Some(Pin::Zone) | None => {
                format!("the rollout is stuck: the new pod has only {eligible}, and in each {reason}")
            }
        };
        let finding = case.finding(self.rule, &self.pointer, message, checks).advice_if(!is_certain);
        // Two pods of a data store may both be needed for a quorum.
        if may_allow_unavailable_pod(workload) && !workload.is_back_end {
            return Some(finding.with_fix(vec![case.set(MAX_UNAVAILABLE, 1)], Symptom::Stall, Some(ONE_POD_FEWER)));
        }
        let (text, changes) = remove_old_pod_first(case);
        Some(finding.with_decision(format!("{text} {}", self.alternative), changes))
    }
}

/// Reports a rollout that cannot start because the nodes have no room for a surge pod.
pub fn surge_room(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let placement = &workload.placement;
    if placement.is_conclusive && case.behavior.start_failure.is_some() {
        // The rule `never-works` reports this.
        return None;
    }
    let amounts: Vec<String> =
        placement.requests.formatted().map(|(name, amount)| format!("{amount} {name}")).collect();
    let requests = amounts.join(" and ");
    let pointer = case.in_container("/resources");
    // The workload was tested with fewer pods, and they did fit.
    let is_oversized = |capacity: &i32| *capacity < workload.replicas && !case.behavior.observations.is_empty();
    if let Some(capacity) = placement.capacity.filter(is_oversized) {
        let message = format!("the nodes hold only {capacity} of its {} pods, at {requests} each", workload.replicas);
        let text = "Add nodes, or lower the requests or the replicas. If an autoscaler adds nodes, set \
                    `cluster.autoscaled` in squall.yaml.";
        let finding = case.finding(Rule::SurgeRoom, &pointer, message, Vec::new()).caused_by("replicas");
        return Some(finding.with_decision(text, Vec::new()));
    }
    if !case.model.cluster.is_stated() {
        let checks = stuck_checks(case, &[Check::NoRoom]).filter(|_| workload.surge_conflict().is_none())?;
        let message = "a rollout stalls while no node has room for one more pod; keep that much free";
        return Some(Finding { severity: Severity::Note, ..case.finding(Rule::SurgeRoom, "", message, checks) });
    }
    let is_cause =
        placement.is_full && workload.needs_surge() && matches!(workload.hang(), None | Some(Hang::NoCapacity));
    let checks = stuck_checks(case, &[Check::Rollout, Check::NoRoom]).filter(|_| is_cause)?;
    let nodes =
        if workload.kind == WorkloadKind::DaemonSet { "some nodes do not have" } else { "no eligible node has" };
    let message = format!("the rollout is stuck: it needs an additional pod, and {nodes} {requests} free");
    let may_preempt = !workload.pod().priority_class_name.is_empty();
    let assumption = may_preempt.then_some("its priority does not let it evict other pods");
    let (text, changes) = remove_old_pod_first(case);
    let text =
        format!("{text} Or free that much room. If an autoscaler adds nodes, set `cluster.autoscaled` in squall.yaml.");
    let finding = Finding { assumption, ..case.finding(Rule::SurgeRoom, &pointer, message, checks) };
    Some(finding.advice_if(may_preempt).with_decision(text, changes))
}

/// Describes the strategy that needs no surge pod, and its cost.
fn remove_old_pod_first(case: &Case<'_>) -> (&'static str, Vec<Change>) {
    if case.workload.kind == WorkloadKind::DaemonSet {
        let text =
            "`maxSurge: 0` with `maxUnavailable: 1` stops the old pod first, so each node is without one for a while.";
        let limits = json!({"maxSurge": 0, "maxUnavailable": 1});
        return (text, vec![case.set("/spec/updateStrategy/rollingUpdate", limits)]);
    }
    let text = match case.workload.replicas {
        1 => "`maxUnavailable: 1` stops the old pod first, so each rollout costs an outage until the new pod is ready.",
        _ => "`maxUnavailable: 1` stops an old pod first, so the workload runs with one pod fewer during a rollout.",
    };
    (text, vec![case.set(MAX_UNAVAILABLE, 1)])
}

fn stall<'a>(case: &Case<'a>, check: Check) -> Option<&'a Obstacle> {
    case.behavior.observations.get(&check)?.stall.as_ref()
}

/// Returns those of `checks` in which the rollout stalled, unless the reason was not a lack of room.
fn stuck_checks(case: &Case<'_>, checks: &[Check]) -> Option<Vec<Check>> {
    let lacks_room = |obstacle: &Obstacle| obstacle.blocker.is_none_or(|blocker| blocker == Blocker::Unschedulable);
    let stuck: Vec<Check> =
        checks.iter().copied().filter(|check| stall(case, *check).is_some_and(lacks_room)).collect();
    (!stuck.is_empty()).then_some(stuck)
}

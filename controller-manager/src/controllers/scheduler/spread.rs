//! Topology spread constraints, which distribute matching pods evenly across topology domains.

use std::collections::BTreeMap;

use squall_api::core::v1::{Pod, TopologySpreadConstraint};
use squall_api::labels::Selector;

use super::affinity::node_is_required;
use super::fit::repels;
use super::room::Room;

/// Returns why a `DoNotSchedule` constraint excludes the node, in Kubernetes' wording, or `None` if none does.
pub fn obstacle(pod: &Pod, room: &Room<'_>, rooms: &[Room<'_>]) -> Option<&'static str> {
    let hard = alike(pod, "DoNotSchedule");
    for constraint in &hard {
        let Some(domain) = room.label(&constraint.topology_key) else {
            return Some("node(s) didn't match pod topology spread constraints (missing required label)");
        };
        let counts = counts(constraint, &hard, pod, rooms);
        let too_few = constraint.min_domains.is_some_and(|least| counts.len() < usize::try_from(least).unwrap_or(0));
        let least = if too_few { 0 } else { counts.values().min().copied().unwrap_or(0) };
        let itself = i64::from(means(constraint, pod, pod));
        let here = counts.get(domain).copied().unwrap_or(0);
        if here.saturating_add(itself).saturating_sub(least) > i64::from(constraint.max_skew) {
            return Some("node(s) didn't match pod topology spread constraints");
        }
    }
    None
}

/// Returns how crowded the node's topology domains are according to the pod's `ScheduleAnyway` constraints. Lower is
/// better. As in Kubernetes, a pod without constraints is spread from its siblings by host and by zone.
pub fn crowd(pod: &Pod, room: &Room<'_>, rooms: &[Room<'_>]) -> f64 {
    let soft = alike(pod, "ScheduleAnyway");
    if pod.spec.topology_spread_constraints.is_empty() {
        return f64_of(room.siblings(pod)) * weight(rooms.len()) + zone_crowd(pod, room, rooms);
    }
    let crowds = soft.iter().filter_map(|constraint| {
        let counts = counts(constraint, &soft, pod, rooms);
        let here = counts.get(room.label(&constraint.topology_key)?).copied().unwrap_or(0);
        Some(f64_of(here) * weight(counts.len()))
    });
    crowds.sum()
}

fn zone_crowd(pod: &Pod, room: &Room<'_>, rooms: &[Room<'_>]) -> f64 {
    const ZONE: &str = "topology.kubernetes.io/zone";
    let Some(zone) = room.label(ZONE) else { return 0.0 };
    let zones: std::collections::BTreeSet<&str> = rooms.iter().filter_map(|room| room.label(ZONE)).collect();
    let here = rooms.iter().filter(|room| room.label(ZONE) == Some(zone)).map(|room| room.siblings(pod)).sum();
    f64_of(here) * weight(zones.len())
}

/// Returns the weight of a constraint. As in Kubernetes, it grows with the number of domains, because each domain then
/// has fewer pods.
#[expect(clippy::cast_precision_loss, reason = "there are fewer nodes than 2^52")]
fn weight(domains: usize) -> f64 {
    (domains as f64 + 2.0).ln()
}

#[expect(clippy::cast_precision_loss, reason = "there are fewer pods than 2^52")]
fn f64_of(count: i64) -> f64 {
    count as f64
}

/// Returns the pod's constraints with the given `whenUnsatisfiable` value.
fn alike<'p>(pod: &'p Pod, when_unsatisfiable: &str) -> Vec<&'p TopologySpreadConstraint> {
    let all = pod.spec.topology_spread_constraints.iter();
    all.filter(|constraint| constraint.when_unsatisfiable == when_unsatisfiable).collect()
}

/// Counts the pods that a constraint selects in each topology domain that the pod can use. A node counts only if it has
/// the topology keys of `all_constraints`.
fn counts<'a>(
    constraint: &TopologySpreadConstraint,
    beside: &[&TopologySpreadConstraint],
    pod: &Pod,
    rooms: &[Room<'a>],
) -> BTreeMap<&'a str, i64> {
    let mut counts: BTreeMap<&str, i64> = BTreeMap::new();
    for room in rooms {
        let Some(domain) = room.label(&constraint.topology_key) else { continue };
        // As in Kubernetes, skip nodes that the pod's node affinity excludes, unless `nodeAffinityPolicy` is `Ignore`.
        // Skip nodes with untolerated taints only if `nodeTaintsPolicy` is `Honor`.
        let is_chosen =
            constraint.node_affinity_policy.as_deref() == Some("Ignore") || node_is_required(pod, room.node);
        let is_open = constraint.node_taints_policy.as_deref() != Some("Honor") || !repels(room.node, pod);
        if !is_chosen || !is_open || beside.iter().any(|other| room.label(&other.topology_key).is_none()) {
            continue;
        }
        let here = room.pods.iter().filter(|there| {
            there.metadata.deletion_timestamp.is_none()
                && there.metadata.namespace == pod.metadata.namespace
                && means(constraint, pod, there)
        });
        let count = counts.entry(domain).or_default();
        *count = count.saturating_add(i64::try_from(here.count()).unwrap_or(i64::MAX));
    }
    counts
}

fn means(constraint: &TopologySpreadConstraint, pod: &Pod, there: &Pod) -> bool {
    let same =
        |key: &String| pod.metadata.labels.get(key).is_none_or(|value| there.metadata.labels.get(key) == Some(value));
    Selector::from_label_selector(constraint.label_selector.as_ref())
        .is_some_and(|selector| selector.matches(&there.metadata.labels))
        && constraint.match_label_keys.iter().all(same)
}

//! Topology spread constraints, which distribute matching pods evenly across topology domains.

use std::collections::BTreeMap;

use squall_api::core::v1::{Pod, TopologySpreadConstraint};
use squall_api::labels::Selector;

use super::affinity::matches_required_node_affinity;
use super::node_info::NodeInfo;
use super::rejection::Rejection;
use super::taints::has_untolerated_taint;

/// Returns why a `DoNotSchedule` constraint excludes the node, in Kubernetes' wording, or `None` if none does.
pub fn violation(pod: &Pod, node_info: &NodeInfo<'_>, node_infos: &[NodeInfo<'_>]) -> Option<Rejection> {
    let hard = constraints_with(pod, "DoNotSchedule");
    for constraint in &hard {
        let Some(domain) = node_info.label(&constraint.topology_key) else {
            return Some(Rejection::unresolvable(
                "node(s) didn't match pod topology spread constraints (missing required label)",
            ));
        };
        let counts = counts(constraint, &hard, pod, node_infos);
        let too_few = constraint.min_domains.is_some_and(|min| counts.len() < usize::try_from(min).unwrap_or(0));
        let min = if too_few { 0 } else { counts.values().min().copied().unwrap_or(0) };
        let self_match = i64::from(selects(constraint, pod, pod));
        let in_domain = counts.get(domain).copied().unwrap_or(0);
        if in_domain.saturating_add(self_match).saturating_sub(min) > i64::from(constraint.max_skew) {
            return Some(Rejection::resolvable("node(s) didn't match pod topology spread constraints"));
        }
    }
    None
}

/// Returns how crowded the node's topology domains are according to the pod's `ScheduleAnyway` constraints. Lower is
/// better. As in Kubernetes, a pod without constraints prefers hosts and zones that have few pods of the same
/// controller.
pub fn score(pod: &Pod, node_info: &NodeInfo<'_>, node_infos: &[NodeInfo<'_>]) -> f64 {
    let soft = constraints_with(pod, "ScheduleAnyway");
    if pod.spec.topology_spread_constraints.is_empty() {
        return f64_of(node_info.siblings(pod)) * weight(node_infos.len()) + zone_score(pod, node_info, node_infos);
    }
    let scores = soft.iter().filter_map(|constraint| {
        let counts = counts(constraint, &soft, pod, node_infos);
        let in_domain = counts.get(node_info.label(&constraint.topology_key)?).copied().unwrap_or(0);
        Some(f64_of(in_domain) * weight(counts.len()))
    });
    scores.sum()
}

fn zone_score(pod: &Pod, node_info: &NodeInfo<'_>, node_infos: &[NodeInfo<'_>]) -> f64 {
    const ZONE: &str = "topology.kubernetes.io/zone";
    let Some(zone) = node_info.label(ZONE) else { return 0.0 };
    let zones: std::collections::BTreeSet<&str> =
        node_infos.iter().filter_map(|node_info| node_info.label(ZONE)).collect();
    let in_domain = node_infos
        .iter()
        .filter(|node_info| node_info.label(ZONE) == Some(zone))
        .map(|node_info| node_info.siblings(pod))
        .sum();
    f64_of(in_domain) * weight(zones.len())
}

/// Returns the weight of a constraint. As in Kubernetes, the weight grows with the number of domains. This compensates
/// for each domain having fewer pods.
#[expect(clippy::cast_precision_loss, reason = "there are fewer nodes than 2^52")]
fn weight(domains: usize) -> f64 {
    (domains as f64 + 2.0).ln()
}

#[expect(clippy::cast_precision_loss, reason = "there are fewer pods than 2^52")]
fn f64_of(count: i64) -> f64 {
    count as f64
}

/// Returns the pod's constraints with the given `whenUnsatisfiable` value.
fn constraints_with<'p>(pod: &'p Pod, when_unsatisfiable: &str) -> Vec<&'p TopologySpreadConstraint> {
    let all = pod.spec.topology_spread_constraints.iter();
    all.filter(|constraint| constraint.when_unsatisfiable == when_unsatisfiable).collect()
}

/// Counts the pods that a constraint selects in each topology domain that the pod can use. A node counts only if it has
/// the topology keys of `all_constraints`.
fn counts<'a>(
    constraint: &TopologySpreadConstraint,
    all_constraints: &[&TopologySpreadConstraint],
    pod: &Pod,
    node_infos: &[NodeInfo<'a>],
) -> BTreeMap<&'a str, i64> {
    let mut counts: BTreeMap<&str, i64> = BTreeMap::new();
    for node_info in node_infos {
        let Some(domain) = node_info.label(&constraint.topology_key) else { continue };
        // As in Kubernetes, skip nodes that the pod's node affinity excludes, unless `nodeAffinityPolicy` is `Ignore`.
        // Skip nodes with untolerated taints only if `nodeTaintsPolicy` is `Honor`.
        let matches_affinity = constraint.node_affinity_policy.as_deref() == Some("Ignore")
            || matches_required_node_affinity(pod, node_info.node);
        let tolerates_taints =
            constraint.node_taints_policy.as_deref() != Some("Honor") || !has_untolerated_taint(node_info.node, pod);
        if !matches_affinity
            || !tolerates_taints
            || all_constraints.iter().any(|other| node_info.label(&other.topology_key).is_none())
        {
            continue;
        }
        let in_domain = node_info.pods.iter().filter(|candidate| {
            candidate.metadata.deletion_timestamp.is_none()
                && candidate.metadata.namespace == pod.metadata.namespace
                && selects(constraint, pod, candidate)
        });
        let count = counts.entry(domain).or_default();
        *count = count.saturating_add(i64::try_from(in_domain.count()).unwrap_or(i64::MAX));
    }
    counts
}

fn selects(constraint: &TopologySpreadConstraint, pod: &Pod, candidate: &Pod) -> bool {
    let same = |key: &String| {
        pod.metadata.labels.get(key).is_none_or(|value| candidate.metadata.labels.get(key) == Some(value))
    };
    Selector::from_label_selector(constraint.label_selector.as_ref())
        .is_some_and(|selector| selector.matches(&candidate.metadata.labels))
        && constraint.match_label_keys.iter().all(same)
}

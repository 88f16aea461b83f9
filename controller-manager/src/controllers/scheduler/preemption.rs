//! Preemption: evicts lower-priority pods so that a pending pod fits (Kubernetes: `DefaultPreemption`).

use std::cmp::Reverse;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::core::v1::{Pod, PodCondition};
use squall_api::disruption::is_for;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::{pod_condition, set_pod_condition};
use squall_api::labels::Selector;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_collections::Order;

use super::fit::{Filter, num_feasible_nodes_to_find};
use super::node_info::NodeInfo;
use super::pod_info::PodInfo;
use super::storage::Storage;
use crate::runtime::Action;

const DISRUPTION_TARGET: &str = "DisruptionTarget";
const REASON: &str = "PreemptionByScheduler";

/// The pods to evict from one node.
pub struct Victims<'a> {
    /// The index of the node.
    pub node_index: usize,
    /// The victims, most important first.
    pub pods: Vec<&'a Pod>,
    /// How many of the evictions violate a PodDisruptionBudget.
    violations: usize,
}

/// Returns the priority of a pod.
pub fn priority(pod: &Pod) -> i32 {
    pod.spec.priority.unwrap_or(0)
}

/// Returns whether a pod may preempt other pods now. A pod that has already evicted victims waits for them to
/// terminate, unless its nominated node is no longer suitable.
pub fn may_preempt(pod: &Pod, node_infos: &[NodeInfo<'_>], candidates: &[usize]) -> bool {
    let is_terminating_victim = |other: &&Pod| {
        let is_target = pod_condition(other, DISRUPTION_TARGET)
            .is_some_and(|target| target.status == "True" && target.reason == REASON);
        other.metadata.deletion_timestamp.is_some() && is_target && priority(other) < priority(pod)
    };
    let is_nominated = |node_info: &&NodeInfo<'_>| node_info.name() == pod.status.nominated_node_name;
    let nominated = candidates.iter().filter_map(|index| node_infos.get(*index)).find(is_nominated);
    let waits_for_victims = nominated.is_some_and(|node_info| node_info.pods.iter().any(is_terminating_victim));
    pod.spec.preemption_policy.as_deref() != Some("Never") && !waits_for_victims
}

/// Returns the cheapest set of victims that lets the pod fit, or `None` if preemption helps on no node.
pub fn select_victims<'a>(
    node_infos: &mut [NodeInfo<'a>],
    candidates: &[usize],
    pod_info: &PodInfo<'a>,
    storage: &Storage,
    budgets: &[Arc<PodDisruptionBudget>],
) -> Option<Victims<'a>> {
    let mut found: Vec<Victims<'a>> = Vec::new();
    for index in candidates {
        if found.len() >= num_feasible_nodes_to_find(node_infos.len()) {
            break;
        }
        found.extend(select_victims_on_node(node_infos, *index, pod_info, storage, budgets));
    }
    found.into_iter().min_by_key(cost)
}

/// Returns the sort key of a set of victims. As in Kubernetes, the criteria are PodDisruptionBudget violations, the
/// highest priority, the sum of priorities, the number of pods, and how long the highest-priority pod has run.
fn cost(victims: &Victims<'_>) -> (usize, i32, i64, usize, Reverse<(i64, i32)>) {
    let highest = victims.pods.iter().map(|pod| priority(pod)).max().unwrap_or(i32::MIN);
    // Shift all priorities so that none is negative. Otherwise, evicting more pods with negative priority would lower
    // the sum and look cheaper.
    let above_zero = |pod: &&Pod| i64::from(priority(pod)).saturating_add(i64::from(i32::MAX)).saturating_add(1);
    let sum = victims.pods.iter().map(above_zero).fold(0, i64::saturating_add);
    let oldest = victims.pods.iter().filter(|pod| priority(pod) == highest).map(|pod| start_time(pod)).min();
    (victims.violations, highest, sum, victims.pods.len(), Reverse(oldest.unwrap_or_default()))
}

/// Returns a pod's start time. A pod that has not started counts as the youngest.
fn start_time(pod: &Pod) -> (i64, i32) {
    pod.status.start_time.as_ref().map_or((i64::MAX, 0), |time| (time.seconds, time.nanos))
}

/// Returns the fewest and least important pods that must be evicted from a node.
fn select_victims_on_node<'a>(
    node_infos: &mut [NodeInfo<'a>],
    index: usize,
    pod_info: &PodInfo<'a>,
    storage: &Storage,
    budgets: &[Arc<PodDisruptionBudget>],
) -> Option<Victims<'a>> {
    let is_lower = |pod: &&Pod| priority(pod) < priority(pod_info.pod);
    let (mut lower, mut remaining): (Vec<&Pod>, Vec<&Pod>) =
        node_infos.get(index)?.pods.iter().copied().partition(is_lower);
    if lower.is_empty() || !fits_with(node_infos, index, &remaining, pod_info, storage) {
        return None;
    }
    lower.order_by_key(|pod| (Reverse(priority(pod)), start_time(pod)));
    let (protected, unprotected) = split_by_budget(&lower, budgets);
    let mut pods = Vec::new();
    let mut violations = 0_usize;
    // Spare as many pods as possible: first the pods that a PodDisruptionBudget protects, then the rest, each in order
    // of importance.
    for (pod, is_protected) in
        protected.into_iter().map(|pod| (pod, true)).chain(unprotected.into_iter().map(|pod| (pod, false)))
    {
        remaining.push(pod);
        if !fits_with(node_infos, index, &remaining, pod_info, storage) {
            remaining.pop();
            pods.push(pod);
            violations = violations.saturating_add(usize::from(is_protected));
        }
    }
    pods.order_by_key(|pod| (Reverse(priority(pod)), start_time(pod)));
    (!pods.is_empty()).then_some(Victims { node_index: index, pods, violations })
}

/// Returns whether the pod would fit on a node that had only `pods`.
fn fits_with<'a>(
    node_infos: &mut [NodeInfo<'a>],
    index: usize,
    pods: &[&'a Pod],
    pod_info: &PodInfo<'a>,
    storage: &Storage,
) -> bool {
    let Some(node_info) = node_infos.get_mut(index) else { return false };
    let mut reduced = NodeInfo::new(node_info.node);
    pods.iter().for_each(|pod| reduced.add_pod(&PodInfo::new(pod)));
    let full = std::mem::replace(node_info, reduced);
    let others: &[NodeInfo<'a>] = node_infos;
    let fits =
        others.get(index).is_some_and(|node_info| Filter::new(others, pod_info, storage).check(node_info).is_none());
    if let Some(node_info) = node_infos.get_mut(index) {
        *node_info = full;
    }
    fits
}

/// Splits pods into those whose eviction would violate a PodDisruptionBudget and the rest.
fn split_by_budget<'a>(pods: &[&'a Pod], budgets: &[Arc<PodDisruptionBudget>]) -> (Vec<&'a Pod>, Vec<&'a Pod>) {
    let mut allowed: Vec<i32> = budgets.iter().map(|budget| budget.status.disruptions_allowed).collect();
    pods.iter().copied().partition(|pod| {
        let mut is_protected = false;
        for (_, allowed) in budgets.iter().zip(&mut allowed).filter(|(budget, _)| covers(budget, pod)) {
            *allowed = allowed.saturating_sub(1);
            is_protected |= *allowed < 0;
        }
        is_protected
    })
}

/// Returns whether evicting the pod counts against the budget. As in Kubernetes' scheduler, an empty selector selects
/// no pods.
fn covers(budget: &PodDisruptionBudget, pod: &Pod) -> bool {
    let selects =
        Selector::from_label_selector(budget.spec.selector.as_ref()).is_some_and(|selector| !selector.is_everything());
    selects && is_for(budget, pod) && !budget.status.disrupted_pods.contains_key(&pod.metadata.name)
}

/// Returns the action that evicts `victim` in favor of `preemptor`.
pub fn evict(victim: &Pod, preemptor: &Pod, node: &str, now: Timestamp) -> Action {
    let mut marked = victim.clone();
    let condition = PodCondition {
        r#type: DISRUPTION_TARGET.to_owned(),
        status: "True".to_owned(),
        reason: REASON.to_owned(),
        message: format!("{}: preempting to accommodate a higher priority pod", preemptor.spec.scheduler_name),
        ..PodCondition::default()
    };
    set_pod_condition(&mut marked, condition, now);
    let meta = &victim.metadata;
    let delete = Action::Delete {
        kind: Kind::Pod,
        namespace: meta.namespace.clone(),
        name: meta.name.clone(),
        uid: meta.uid.clone(),
        propagation: "Background",
    };
    let done = EventRecord {
        object: ObjectId::of(victim),
        event_type: EventType::Normal,
        reason: "Preempted",
        message: format!("Preempted by pod {} on node {node}", preemptor.metadata.uid),
    };
    let steps = vec![Action::UpdateStatus(Box::new(marked.into())), delete];
    Action::WithEvent { action: Box::new(Action::Sequential(steps)), done, failed: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::scheduler::tests::{merge, node, plain_nodes, pod};
    use crate::controllers::scheduler::{Observed, plan};
    use serde_json::{Value, json};
    use squall_api::core::v1::Node;

    /// Builds a pod that requests `cpu` of a node's four CPUs.
    fn sized(name: &str, node: &str, cpu: &str, priority: i32, overrides: Value) -> Arc<Pod> {
        let containers = json!([{"name": "a", "image": "x", "resources": {"requests": {"cpu": cpu}}}]);
        let mut json = json!({"metadata": {"uid": name, "labels": {"app": name}},
            "spec": {"nodeName": node, "priority": priority, "containers": containers}});
        merge(&mut json, overrides);
        pod(name, json)
    }

    fn plain_pod(name: &str, node: &str, cpu: &str, priority: i32) -> Arc<Pod> {
        sized(name, node, cpu, priority, json!({}))
    }

    /// Builds a pod that is terminating because it was preempted.
    fn preempted_pod(name: &str, node: &str) -> Arc<Pod> {
        let condition = json!([{"type": DISRUPTION_TARGET, "status": "True", "reason": REASON}]);
        let overrides =
            json!({"metadata": {"deletionTimestamp": "2020-01-01T00:00:00Z"}, "status": {"conditions": condition}});
        sized(name, node, "4", 0, overrides)
    }

    /// Returns the evicted pods, the nominated node written to the waiting pod's status, and the number of bound pods.
    fn outcome(
        nodes: Vec<Arc<Node>>,
        pods: Vec<Arc<Pod>>,
        budgets: Vec<Value>,
    ) -> (Vec<String>, Option<String>, usize) {
        let (scheduled, waiting) = pods.into_iter().partition(|pod| !pod.spec.node_name.is_empty());
        let budgets = budgets.into_iter().map(|budget| Arc::new(serde_json::from_value(budget).unwrap())).collect();
        let observed = Observed { nodes, scheduled, waiting, budgets, ..Observed::default() };
        let mut evicted = Vec::new();
        let mut nominated = None;
        let mut bound = 0;
        for action in plan(observed, Timestamp::UNIX_EPOCH).actions {
            match action {
                Action::UpdateStatus(pod) => {
                    let pod = Pod::try_from(*pod).unwrap();
                    nominated = nominated.or(Some(pod.status.nominated_node_name));
                }
                Action::Concurrent(actions) => {
                    for action in actions {
                        let Action::WithEvent { action, done, .. } = action else { unreachable!("{action:?}") };
                        match action.as_ref() {
                            Action::Bind { .. } => bound += 1,
                            _ => evicted.push(done.object.name),
                        }
                    }
                }
                _ => {}
            }
        }
        (evicted, nominated, bound)
    }

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn fewest_and_least_important_pods_are_evicted() {
        let pods = || {
            vec![
                plain_pod("a-1", "a", "2", 5),
                plain_pod("a-2", "a", "2", 1),
                plain_pod("b-1", "b", "2", 5),
                plain_pod("b-2", "b", "2", 3),
            ]
        };
        for (cpu, priority, evicted, nominated) in [
            ("2", 9, &["a-2"][..], "a"),
            ("4", 9, &["a-1", "a-2"], "a"),
            ("2", 2, &["a-2"], "a"),
            ("4", 5, &[], ""),
            ("2", 1, &[], ""),
            ("9", 9, &[], ""),
        ] {
            let mut pods = pods();
            pods.push(plain_pod("new", "", cpu, priority));
            let expected = (names(evicted), Some(nominated.to_owned()), 0);
            assert_eq!(outcome(plain_nodes(&["a", "b"]), pods, Vec::new()), expected, "{cpu} {priority}");
        }
    }

    #[test]
    fn preemption_policy_never_evicts_nothing() {
        let new = sized("new", "", "4", 9, json!({"spec": {"preemptionPolicy": "Never"}}));
        let found = outcome(plain_nodes(&["a"]), vec![plain_pod("old", "a", "4", 0), new], Vec::new());
        assert_eq!(found, (Vec::new(), Some(String::new()), 0));
    }

    #[test]
    fn preemption_avoids_budget_violation_if_possible() {
        let budget = |name: &str| json!({"metadata": {"name": name, "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": name}}}});
        let pods = || vec![plain_pod("one", "a", "4", 0), plain_pod("two", "b", "4", 0), plain_pod("new", "", "4", 9)];
        for (budgets, evicted) in [(vec!["one"], "two"), (vec!["two"], "one"), (vec!["one", "two"], "one")] {
            let budgets = budgets.into_iter().map(budget).collect();
            assert_eq!(outcome(plain_nodes(&["a", "b"]), pods(), budgets).0, [evicted]);
        }
    }

    #[test]
    fn terminating_victim_is_not_evicted_again() {
        let pods = vec![preempted_pod("old", "a"), plain_pod("new", "", "4", 9)];
        assert_eq!(outcome(plain_nodes(&["a"]), pods, Vec::new()), (Vec::new(), Some("a".to_owned()), 0));
    }

    /// Kubernetes issue 54501: other pods took the capacity that a preemptor was waiting for.
    #[test]
    fn nominated_node_is_reserved_for_preemptor() {
        let new = sized("new", "", "4", 9, json!({"status": {"nominatedNodeName": "a"}}));
        let pods = vec![preempted_pod("old", "a"), new.clone(), plain_pod("other", "", "1", 0)];
        assert_eq!(outcome(plain_nodes(&["a"]), pods, Vec::new()), (Vec::new(), Some("a".to_owned()), 0));
        let pods = vec![new, plain_pod("other", "", "1", 0)];
        assert_eq!(outcome(plain_nodes(&["a"]), pods, Vec::new()).2, 1, "only the high-priority pod is bound");
    }

    /// Kubernetes issue 92600: a pod kept waiting for a nominated node that could no longer run it.
    #[test]
    fn unsuitable_nominated_node_is_replaced() {
        let tainted = node("a", json!({"spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}}));
        let new = sized("new", "", "4", 9, json!({"status": {"nominatedNodeName": "a"}}));
        let pods = vec![preempted_pod("old", "a"), plain_pod("other", "b", "4", 0), new];
        let found = outcome(vec![tainted, node("b", json!({}))], pods, Vec::new());
        assert_eq!(found, (names(&["other"]), Some("b".to_owned()), 0));
    }
}

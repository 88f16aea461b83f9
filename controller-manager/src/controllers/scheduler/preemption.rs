//! Preemption: evicts lower-priority pods so that a pending pod fits (Kubernetes: `DefaultPreemption`).

use std::cmp::Reverse;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::core::v1::{Pod, PodCondition};
use squall_api::disruption::is_for;
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::kinds::{pod_condition, set_pod_condition};
use squall_api::labels::Selector;
use squall_api::policy::v1::PodDisruptionBudget;

use super::fit::{Filter, enough};
use super::needs::Needs;
use super::room::Room;
use super::storage::Storage;
use crate::runtime::Action;

const TARGET: &str = "DisruptionTarget";
const REASON: &str = "PreemptionByScheduler";

/// The pods to evict from one node.
pub struct Victims<'a> {
    /// The index of the node.
    pub place: usize,
    /// The victims, most important first.
    pub pods: Vec<&'a Pod>,
    /// How many of the evictions violate a PodDisruptionBudget.
    violations: usize,
}

/// Returns the priority of a pod.
pub fn priority(pod: &Pod) -> i32 {
    pod.spec.priority.unwrap_or(0)
}

/// Returns whether a pod may preempt other pods now. A pod that has already preempted waits for its victims to
/// terminate, unless its nominated node is no longer suitable.
pub fn may_preempt(pod: &Pod, rooms: &[Room<'_>], contended: &[usize]) -> bool {
    let is_going = |other: &&Pod| {
        let is_target =
            pod_condition(other, TARGET).is_some_and(|target| target.status == "True" && target.reason == REASON);
        other.metadata.deletion_timestamp.is_some() && is_target && priority(other) < priority(pod)
    };
    let is_nominated = |room: &&Room<'_>| room.name() == pod.status.nominated_node_name;
    let nominated = contended.iter().filter_map(|place| rooms.get(*place)).find(is_nominated);
    let is_awaiting = nominated.is_some_and(|room| room.pods.iter().any(is_going));
    pod.spec.preemption_policy.as_deref() != Some("Never") && !is_awaiting
}

/// Returns the cheapest set of victims that lets the pod fit, or `None` if preemption helps on no node.
pub fn victims<'a>(
    rooms: &mut [Room<'a>],
    contended: &[usize],
    needs: &Needs<'a>,
    storage: &Storage,
    budgets: &[Arc<PodDisruptionBudget>],
) -> Option<Victims<'a>> {
    let mut found: Vec<Victims<'a>> = Vec::new();
    for place in contended {
        if found.len() >= enough(rooms.len()) {
            break;
        }
        found.extend(on_node(rooms, *place, needs, storage, budgets));
    }
    found.into_iter().min_by_key(cost)
}

/// Returns the sort key of a set of victims. As in Kubernetes, the criteria are PodDisruptionBudget violations, the
/// highest priority, the sum of priorities, the number of pods, and how long the highest-priority pod has run.
fn cost(victims: &Victims<'_>) -> (usize, i32, i64, usize, Reverse<(i64, i32)>) {
    let highest = victims.pods.iter().map(|pod| priority(pod)).max().unwrap_or(i32::MIN);
    // Make all priorities positive, so that fewer pods with negative priority cost less than more pods.
    let above_zero = |pod: &&Pod| i64::from(priority(pod)).saturating_add(i64::from(i32::MAX)).saturating_add(1);
    let sum = victims.pods.iter().map(above_zero).fold(0, i64::saturating_add);
    let oldest = victims.pods.iter().filter(|pod| priority(pod) == highest).map(|pod| started(pod)).min();
    (victims.violations, highest, sum, victims.pods.len(), Reverse(oldest.unwrap_or_default()))
}

/// Returns a pod's start time. A pod that has not started counts as the youngest.
fn started(pod: &Pod) -> (i64, i32) {
    pod.status.start_time.as_ref().map_or((i64::MAX, 0), |time| (time.seconds, time.nanos))
}

/// Returns the fewest and least important pods that must be evicted from a node.
fn on_node<'a>(
    rooms: &mut [Room<'a>],
    place: usize,
    needs: &Needs<'a>,
    storage: &Storage,
    budgets: &[Arc<PodDisruptionBudget>],
) -> Option<Victims<'a>> {
    let is_lower = |pod: &&Pod| priority(pod) < priority(needs.pod);
    let (mut lower, mut staying): (Vec<&Pod>, Vec<&Pod>) = rooms.get(place)?.pods.iter().copied().partition(is_lower);
    if lower.is_empty() || !fits_beside(rooms, place, &staying, needs, storage) {
        return None;
    }
    lower.sort_by_key(|pod| (Reverse(priority(pod)), started(pod)));
    let (kept, free) = split(&lower, budgets);
    let (mut pods, mut violations) = (Vec::new(), 0_usize);
    // Spare as many pods as possible: first the pods that a PodDisruptionBudget protects, then the rest, each in order
    // of importance.
    for (pod, is_kept) in kept.into_iter().map(|pod| (pod, true)).chain(free.into_iter().map(|pod| (pod, false))) {
        staying.push(pod);
        if !fits_beside(rooms, place, &staying, needs, storage) {
            staying.pop();
            pods.push(pod);
            violations = violations.saturating_add(usize::from(is_kept));
        }
    }
    pods.sort_by_key(|pod| (Reverse(priority(pod)), started(pod)));
    (!pods.is_empty()).then_some(Victims { place, pods, violations })
}

/// Returns whether the pod would fit on a node that had only `pods`.
fn fits_beside<'a>(
    rooms: &mut [Room<'a>],
    place: usize,
    pods: &[&'a Pod],
    needs: &Needs<'a>,
    storage: &Storage,
) -> bool {
    let Some(room) = rooms.get_mut(place) else { return false };
    let mut thinned = Room::of(room.node);
    pods.iter().for_each(|pod| thinned.take(&Needs::of(pod)));
    let full = std::mem::replace(room, thinned);
    let others: &[Room<'a>] = rooms;
    let fits = others.get(place).is_some_and(|room| Filter::of(others, needs, storage).obstacle(room).is_none());
    if let Some(room) = rooms.get_mut(place) {
        *room = full;
    }
    fits
}

/// Splits pods into those whose eviction would violate a PodDisruptionBudget and the rest.
fn split<'a>(pods: &[&'a Pod], budgets: &[Arc<PodDisruptionBudget>]) -> (Vec<&'a Pod>, Vec<&'a Pod>) {
    let mut left: Vec<i32> = budgets.iter().map(|budget| budget.status.disruptions_allowed).collect();
    pods.iter().copied().partition(|pod| {
        let mut is_kept = false;
        for (_, left) in budgets.iter().zip(&mut left).filter(|(budget, _)| covers(budget, pod)) {
            *left = left.saturating_sub(1);
            is_kept |= *left < 0;
        }
        is_kept
    })
}

/// Returns whether evicting the pod counts against the budget. As in Kubernetes' scheduler, an empty selector selects
/// no pods.
fn covers(budget: &PodDisruptionBudget, pod: &Pod) -> bool {
    let selects = Selector::from_label_selector(budget.spec.selector.as_ref()).is_some_and(|it| !it.is_everything());
    selects && is_for(budget, pod) && !budget.status.disrupted_pods.contains_key(&pod.metadata.name)
}

/// Returns the action that evicts `victim` in favor of `preemptor`.
pub fn end(victim: &Pod, preemptor: &Pod, node: &str, now: Timestamp) -> Action {
    let mut marked = victim.clone();
    let condition = PodCondition {
        r#type: TARGET.to_owned(),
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
    let done = Happening {
        object: ObjectId::of(victim),
        event_type: EventType::Normal,
        reason: "Preempted",
        message: format!("Preempted by pod {} on node {node}", preemptor.metadata.uid),
    };
    let steps = vec![Action::UpdateStatus(Box::new(marked.into())), delete];
    Action::WithEvent { action: Box::new(Action::InOrder(steps)), done, failed: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::scheduler::tests::{merge, node, plain, pod};
    use crate::controllers::scheduler::{Observed, plan};
    use serde_json::{Value, json};
    use squall_api::core::v1::Node;

    /// Builds a pod that requests `cpu` of a node's four CPUs.
    fn sized(name: &str, node: &str, cpu: &str, priority: i32, more: Value) -> Arc<Pod> {
        let containers = json!([{"name": "a", "image": "x", "resources": {"requests": {"cpu": cpu}}}]);
        let mut json = json!({"metadata": {"uid": name, "labels": {"app": name}},
            "spec": {"nodeName": node, "priority": priority, "containers": containers}});
        merge(&mut json, more);
        pod(name, json)
    }

    fn plain_one(name: &str, node: &str, cpu: &str, priority: i32) -> Arc<Pod> {
        sized(name, node, cpu, priority, json!({}))
    }

    /// Builds a pod that is terminating because it was preempted.
    fn ending(name: &str, node: &str) -> Arc<Pod> {
        let condition = json!([{"type": TARGET, "status": "True", "reason": REASON}]);
        let more =
            json!({"metadata": {"deletionTimestamp": "2020-01-01T00:00:00Z"}, "status": {"conditions": condition}});
        sized(name, node, "4", 0, more)
    }

    /// Returns the evicted pods, the nominated node written to the waiting pod's status, and the number of bound pods.
    fn outcome(
        nodes: Vec<Arc<Node>>,
        pods: Vec<Arc<Pod>>,
        budgets: Vec<Value>,
    ) -> (Vec<String>, Option<String>, usize) {
        let (placed, waiting) = pods.into_iter().partition(|pod| !pod.spec.node_name.is_empty());
        let budgets = budgets.into_iter().map(|budget| Arc::new(serde_json::from_value(budget).unwrap())).collect();
        let observed = Observed { nodes, placed, waiting, budgets, ..Observed::default() };
        let (mut ended, mut kept, mut bound) = (Vec::new(), None, 0);
        for action in plan(observed, Timestamp::UNIX_EPOCH).actions {
            match action {
                Action::UpdateStatus(pod) => {
                    let pod = Pod::try_from(*pod).unwrap();
                    kept = kept.or(Some(pod.status.nominated_node_name));
                }
                Action::AtOnce(actions) => {
                    for action in actions {
                        let Action::WithEvent { action, done, .. } = action else { unreachable!("{action:?}") };
                        match action.as_ref() {
                            Action::Bind { .. } => bound += 1,
                            _ => ended.push(done.object.name),
                        }
                    }
                }
                _ => {}
            }
        }
        (ended, kept, bound)
    }

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn the_least_important_pods_end_and_no_more_than_needed() {
        let pods = || {
            vec![
                plain_one("a-1", "a", "2", 5),
                plain_one("a-2", "a", "2", 1),
                plain_one("b-1", "b", "2", 5),
                plain_one("b-2", "b", "2", 3),
            ]
        };
        for (cpu, priority, ended, kept) in [
            ("2", 9, &["a-2"][..], "a"),
            ("4", 9, &["a-1", "a-2"], "a"),
            ("2", 2, &["a-2"], "a"),
            ("4", 5, &[], ""),
            ("2", 1, &[], ""),
            ("9", 9, &[], ""),
        ] {
            let mut pods = pods();
            pods.push(plain_one("new", "", cpu, priority));
            let expected = (names(ended), Some(kept.to_owned()), 0);
            assert_eq!(outcome(plain(&["a", "b"]), pods, Vec::new()), expected, "{cpu} {priority}");
        }
    }

    #[test]
    fn a_pod_that_is_not_to_end_others_waits() {
        let new = sized("new", "", "4", 9, json!({"spec": {"preemptionPolicy": "Never"}}));
        let found = outcome(plain(&["a"]), vec![plain_one("old", "a", "4", 0), new], Vec::new());
        assert_eq!(found, (Vec::new(), Some(String::new()), 0));
    }

    #[test]
    fn a_budget_is_kept_where_there_is_another_way() {
        let budget = |name: &str| json!({"metadata": {"name": name, "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": name}}}});
        let pods = || vec![plain_one("one", "a", "4", 0), plain_one("two", "b", "4", 0), plain_one("new", "", "4", 9)];
        for (budgets, ended) in [(vec!["one"], "two"), (vec!["two"], "one"), (vec!["one", "two"], "one")] {
            let budgets = budgets.into_iter().map(budget).collect();
            assert_eq!(outcome(plain(&["a", "b"]), pods(), budgets).0, [ended]);
        }
    }

    #[test]
    fn a_pod_that_ends_already_is_not_ended_again() {
        let pods = vec![ending("old", "a"), plain_one("new", "", "4", 9)];
        assert_eq!(outcome(plain(&["a"]), pods, Vec::new()), (Vec::new(), Some("a".to_owned()), 0));
    }

    /// Kubernetes issue 54501: other pods took the capacity that a preemptor was waiting for.
    #[test]
    fn nobody_takes_the_place_that_is_made_for_a_pod() {
        let new = sized("new", "", "4", 9, json!({"status": {"nominatedNodeName": "a"}}));
        let pods = vec![ending("old", "a"), new.clone(), plain_one("other", "", "1", 0)];
        assert_eq!(outcome(plain(&["a"]), pods, Vec::new()), (Vec::new(), Some("a".to_owned()), 0));
        let pods = vec![new, plain_one("other", "", "1", 0)];
        assert_eq!(outcome(plain(&["a"]), pods, Vec::new()).2, 1, "only the high-priority pod is bound");
    }

    /// Kubernetes issue 92600: a pod kept waiting for a nominated node that could no longer run it.
    #[test]
    fn a_node_that_can_no_longer_take_the_pod_is_given_up() {
        let tainted = node("a", json!({"spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}}));
        let new = sized("new", "", "4", 9, json!({"status": {"nominatedNodeName": "a"}}));
        let pods = vec![ending("old", "a"), plain_one("other", "b", "4", 0), new];
        let found = outcome(vec![tainted, node("b", json!({}))], pods, Vec::new());
        assert_eq!(found, (names(&["other"]), Some("b".to_owned()), 0));
    }
}

//! The node lifecycle controller. When a node stops sending heartbeats, its conditions become `Unknown`, its pods are
//! marked not ready, and the pods are evicted once their tolerations expire.
//!
//! `health` tracks heartbeats and zone health, `taints` sets taints, and `eviction` deletes pods.

mod eviction;
mod health;
mod taints;

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Node, NodeCondition, Pod};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::is_pod_ready;
use squall_api::metav1::v1::Time;
use squall_server::Timing;

use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};
use health::{Disruption, HealthMonitor, ZoneSummary};

const NODE_STATUS_UNKNOWN_MESSAGE: &str = "Kubelet stopped posting node status.";

/// Monitors node heartbeats, using the controller's own clock.
pub struct NodeLifecycleController {
    timing: Timing,
    health: Mutex<HealthMonitor>,
}

/// The observed state of a node.
pub struct Observed {
    node: Arc<Node>,
    pods: Vec<Arc<Pod>>,
    /// Whether the node is seen for the first time.
    is_new: bool,
    /// Time since the node's last heartbeat was observed.
    heartbeat_age: Duration,
    /// How much of the node's zone or the cluster is unhealthy.
    disruption: Disruption,
    /// Whether the node needs a `NoExecute` taint and its zone's rate limit allows adding it now.
    may_evict: bool,
}

impl NodeLifecycleController {
    /// Creates a controller that has not observed any heartbeat.
    pub fn new(timing: Timing) -> Self {
        Self { timing, health: Mutex::default() }
    }
}

impl Controller for NodeLifecycleController {
    type Observed = Observed;
    const NAME: &'static str = "node-controller";

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let node = match change.kind {
            CachedKind::Node => change.new.as_ref(),
            _ => None,
        };
        node.map(|meta| Key::new("", &meta.name)).into_iter().collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.nodes.all().iter().map(|node| Key::new("", &node.metadata.name)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let node = caches.nodes.get("", &key.name)?;
        let mut health = self.health.lock();
        let is_new = health.is_new(&key.name);
        let heartbeat_age = |health: &mut HealthMonitor, node: &Node| {
            let lease = caches.leases.get("kube-node-lease", &node.metadata.name);
            health.heartbeat_age(&node.metadata.name, &heartbeat(node, lease.as_deref()))
        };
        let age = heartbeat_age(&mut health, &node);
        // For the zone summary, a node counts as unhealthy after half of the grace period. Heartbeats are not
        // synchronized, so in a common outage one node exceeds the grace period before the others do. The others must
        // already count as unhealthy by then. A node whose `Ready` condition is `False` or `Unknown` also counts as
        // unhealthy, because it may have been marked before the controller started.
        let unhealthy_after = self.timing.node_grace.checked_div(2).unwrap_or_default();
        let summary = health.summary(caches.nodes.len(), |health| {
            let nodes = caches.nodes.all();
            health.retain_nodes(&nodes.iter().map(|node| node.metadata.name.as_str()).collect());
            let mut is_healthy = |node: &Node| {
                heartbeat_age(health, node) <= unhealthy_after && matches!(ready_status(node), "" | "True")
            };
            ZoneSummary::of(nodes.iter().map(|node| (node.as_ref(), is_healthy(node))))
        });
        let disruption = summary.disruption(&node);
        let needs_taint = taints::needs_eviction_taint(&node);
        let may_evict = needs_taint && health.try_start_eviction(&node, disruption, &self.timing);
        Some(Observed { pods: caches.pods.group(&key.name), is_new, heartbeat_age: age, disruption, may_evict, node })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan(&observed, &self.timing, now)
    }
}

fn ready_condition(node: &Node) -> Option<&NodeCondition> {
    node.status.conditions.iter().find(|condition| condition.r#type == "Ready")
}

fn ready_status(node: &Node) -> &str {
    ready_condition(node).map_or("", |condition| &condition.status)
}

/// Returns a value that changes with each heartbeat of a node. As in Kubernetes, a status report counts as a heartbeat,
/// so a returning node recovers even before it renews its Lease.
fn heartbeat(node: &Node, lease: Option<&Lease>) -> String {
    let renewed = lease.map_or("", |lease| &lease.metadata.resource_version);
    let reported = ready_condition(node).map(|condition| condition.last_heartbeat_time.timestamp());
    format!("{renewed} {reported:?}")
}

fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let mut plan = Plan { requeue_after: Some(timing.node_monitor), ..Plan::default() };
    let node = observed.node.as_ref();
    let name = &node.metadata.name;
    if observed.is_new {
        let message = format!("Node {name} event: Registered Node {name} in Controller");
        plan.actions.push(record(node, "RegisteredNode", message));
    }
    if observed.heartbeat_age > timing.node_grace && !matches!(ready_status(node), "" | "Unknown") {
        plan.actions.push(mark_unknown(node, now));
        plan.actions.push(record(node, "NodeNotReady", format!("Node {name} status is now: NodeNotReady")));
        return plan;
    }
    let desired = taints::desired(node, observed.may_evict, observed.disruption, now);
    if desired != node.spec.taints {
        let mut changed = node.clone();
        changed.spec.taints = desired;
        plan.actions.extend(eviction::cancellation_events(node, &changed, &observed.pods));
        plan.actions.push(Action::Update(Box::new(changed.into())));
        return plan;
    }
    // As in Kubernetes, the pods stay ready if the kubelet itself reports that its node is not ready.
    if ready_status(node) == "Unknown" {
        let ready = observed.pods.iter().filter(|pod| is_pod_ready(pod));
        plan.actions.extend(ready.flat_map(|pod| mark_not_ready(pod, now)));
    }
    eviction::evict(node, &observed.pods, timing, now, &mut plan);
    plan
}

fn record(node: &Node, reason: &'static str, message: String) -> Action {
    Action::Record(EventRecord { object: ObjectId::of(node), event_type: EventType::Normal, reason, message })
}

/// Sets all conditions of the node to Unknown.
fn mark_unknown(node: &Node, now: Timestamp) -> Action {
    let mut changed = node.clone();
    for condition in &mut changed.status.conditions {
        *condition = NodeCondition {
            status: "Unknown".to_owned(),
            reason: "NodeStatusUnknown".to_owned(),
            message: NODE_STATUS_UNKNOWN_MESSAGE.to_owned(),
            last_transition_time: Time::from_timestamp(now),
            ..condition.clone()
        };
    }
    Action::UpdateStatus(Box::new(changed.into()))
}

fn mark_not_ready(pod: &Arc<Pod>, now: Timestamp) -> [Action; 2] {
    let mut changed = pod.as_ref().clone();
    for condition in changed.status.conditions.iter_mut().filter(|condition| condition.r#type == "Ready") {
        "False".clone_into(&mut condition.status);
        condition.last_transition_time = Time::from_timestamp(now);
    }
    let event = EventRecord {
        object: ObjectId::of(pod.as_ref()),
        event_type: EventType::Warning,
        reason: "NodeNotReady",
        message: "Node is not ready".to_owned(),
    };
    [Action::UpdateStatus(Box::new(changed.into())), Action::Record(event)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::Resource;
    use squall_api::core::v1::{PodCondition, Taint, Toleration};
    use squall_server::Timing;

    fn observed(ready: &str, heartbeat_age: u64) -> Observed {
        let mut node = Node::default();
        let condition =
            NodeCondition { r#type: "Ready".to_owned(), status: ready.to_owned(), ..NodeCondition::default() };
        node.status.conditions.push(condition);
        let mut pod = Pod::default();
        pod.prepare_create();
        Observed {
            node: Arc::new(node),
            pods: vec![Arc::new(pod)],
            is_new: false,
            heartbeat_age: Duration::from_secs(heartbeat_age),
            disruption: Disruption::Normal,
            may_evict: true,
        }
    }

    #[test]
    fn lease_renewal_and_status_report_are_heartbeats_but_marking_is_not() {
        let node = observed("True", 0).node.as_ref().clone();
        let renewed = |version: &str| {
            let mut lease = Lease::default();
            version.clone_into(&mut lease.metadata.resource_version);
            lease
        };
        let first = heartbeat(&node, Some(&renewed("7")));
        assert_ne!(first, heartbeat(&node, Some(&renewed("8"))));
        let mut reported = node.clone();
        reported.status.conditions[0].last_heartbeat_time = Time::from_timestamp(Timestamp::from_second(9).unwrap());
        assert_ne!(first, heartbeat(&reported, Some(&renewed("7"))));
        match mark_unknown(&node, Timestamp::from_second(99).unwrap()) {
            Action::UpdateStatus(object) => {
                let marked = Node::try_from(object.as_ref().clone()).unwrap();
                assert_eq!(first, heartbeat(&marked, Some(&renewed("7"))));
            }
            other => unreachable!("{other:?}"),
        }
    }

    fn at(observed: &Observed, second: i64) -> Plan {
        plan(observed, &Timing::KUBERNETES, Timestamp::from_second(second).unwrap())
    }

    fn updated(plan: Plan) -> Node {
        match plan.actions.last() {
            Some(Action::Update(object)) => Node::try_from(object.as_ref().clone()).unwrap(),
            other => unreachable!("{other:?}"),
        }
    }

    #[test]
    fn silent_node_is_marked_tainted_and_evicted() {
        assert!(at(&observed("True", 49), 100).actions.is_empty());
        assert!(matches!(&at(&observed("True", 51), 100).actions[..], [Action::UpdateStatus(_), Action::Record(_)]));
        let mut silent = observed("Unknown", 99);
        silent.node = Arc::new(updated(at(&silent, 100)));
        assert!(at(&silent, 399).actions.is_empty(), "tolerated for 300 s");
        assert!(matches!(at(&silent, 400).actions.last(), Some(Action::Delete { .. })));
    }

    #[test]
    fn manual_taint_toleration_starts_when_first_observed() {
        let mut tainted = observed("True", 0);
        let manual = Taint { key: "maint".to_owned(), effect: "NoExecute".to_owned(), ..Taint::default() };
        Arc::get_mut(&mut tainted.node).unwrap().spec.taints.push(manual);
        let mut pod = Pod::default();
        pod.spec.tolerations.push(Toleration {
            operator: "Exists".to_owned(),
            toleration_seconds: Some(30),
            ..Toleration::default()
        });
        tainted.pods = vec![Arc::new(pod.clone())];
        // The time of the first observation is stored in the taint, so the deadline also survives a controller restart.
        tainted.node = Arc::new(updated(at(&tainted, 100)));
        assert!(at(&tainted, 129).actions.is_empty());
        assert!(matches!(at(&tainted, 130).actions.last(), Some(Action::Delete { .. })));
        // A pod that arrives after the taint gets its full toleration time.
        pod.metadata.creation_timestamp = Time { seconds: 120, nanos: 0 };
        tainted.pods = vec![Arc::new(pod)];
        assert!(at(&tainted, 149).actions.is_empty());
        assert!(matches!(at(&tainted, 150).actions.last(), Some(Action::Delete { .. })));
    }

    #[test]
    fn rate_limited_node_gets_only_no_schedule_taint() {
        let mut silent = observed("Unknown", 99);
        silent.may_evict = false;
        let node = updated(at(&silent, 100));
        let effects: Vec<&str> = node.spec.taints.iter().map(|taint| taint.effect.as_str()).collect();
        assert_eq!(effects, ["NoSchedule"]);
        silent.node = Arc::new(node);
        assert!(at(&silent, 999).actions.is_empty());
        silent.may_evict = true;
        assert_eq!(updated(at(&silent, 1_000)).spec.taints.len(), 2);
    }

    #[test]
    fn full_disruption_evicts_nothing_but_marks_pods_not_ready() {
        let mut silent = observed("Unknown", 99);
        silent.node = Arc::new(updated(at(&silent, 100)));
        let ready = PodCondition { r#type: "Ready".to_owned(), status: "True".to_owned(), ..PodCondition::default() };
        Arc::get_mut(&mut silent.pods[0]).unwrap().status.conditions.push(ready);
        assert!(matches!(&at(&silent, 101).actions[..], [Action::UpdateStatus(_), Action::Record(_)]));
        silent.disruption = Disruption::Full;
        silent.node = Arc::new(updated(at(&silent, 102)));
        assert!(silent.node.spec.taints.iter().all(|taint| taint.effect != "NoExecute"));
        assert!(matches!(&at(&silent, 9_999).actions[..], [Action::UpdateStatus(_), Action::Record(_)]));
        // Taints set by users still cause evictions.
        let manual = Taint { key: "maint".to_owned(), effect: "NoExecute".to_owned(), ..Taint::default() };
        Arc::get_mut(&mut silent.node).unwrap().spec.taints.push(manual);
        silent.node = Arc::new(updated(at(&silent, 9_999)));
        assert!(matches!(at(&silent, 9_999).actions.last(), Some(Action::Delete { .. })));
    }

    #[test]
    fn recovered_node_loses_its_taints() {
        let mut recovered = observed("True", 0);
        let effect = "NoExecute".to_owned();
        let taint = Taint { key: taints::UNREACHABLE.to_owned(), effect, ..Taint::default() };
        Arc::get_mut(&mut recovered.node).unwrap().spec.taints.push(taint);
        let plan = at(&recovered, 1);
        assert!(
            matches!(&plan.actions[0], Action::Record(event) if event.message.starts_with("Cancelling deletion of Pod"))
        );
        assert!(updated(plan).spec.taints.is_empty());
    }

    #[test]
    fn cordoned_node_gets_unschedulable_taint() {
        let mut cordoned = observed("True", 0);
        Arc::get_mut(&mut cordoned.node).unwrap().spec.unschedulable = true;
        let node = updated(at(&cordoned, 1));
        assert_eq!(node.spec.taints[0].key, "node.kubernetes.io/unschedulable");
        cordoned.node = Arc::new(Node {
            spec: squall_api::core::v1::NodeSpec { unschedulable: false, ..node.spec.clone() },
            ..node
        });
        assert!(updated(at(&cordoned, 2)).spec.taints.is_empty());
    }

    #[test]
    fn new_node_gets_registered_event() {
        let mut new = observed("True", 0);
        new.is_new = true;
        assert!(matches!(&at(&new, 1).actions[..], [Action::Record(event)] if event.reason == "RegisteredNode"));
    }
}

//! The scheduler, which binds each unscheduled pod to the best node that can run it.
//!
//! `node_info` tracks a node and its pods, `load` keeps their sums between rounds, and `pod_info` holds a pod's
//! requirements. `fit` chooses the node, using
//! `affinity` (node and inter-pod affinity), `spread` (topology spread constraints) and `storage` (volumes). The rules
//! of the filters are in [`squall_scheduling`].
//! A pod that fits on no node may evict lower-priority pods (`preemption`).

mod affinity;
mod fit;
mod load;
mod node_info;
mod pod_info;
mod preemption;
mod rejection;
mod round;
mod score;
mod score_scale;
mod spread;
mod storage;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::spec_during_resize;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_collections::Order;

use super::persistent_volume::{cached, pods};
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};
use load::{LoadTracker, Loads};
use node_info::NodeInfo;
use pod_info::PodInfo;
use preemption::priority;
use round::Round;
use storage::Storage;

/// The minimum batch size. The batch size is the maximum number of pods that one scheduling round binds.
const MIN_BATCH_SIZE: usize = 256;
/// Each round counts all scheduled pods, and a larger batch amortizes that cost. Up to this size, a round may bind as many
/// pods as it has counted.
const LARGE_BATCH_SIZE: usize = 2_048;
/// In a very large cluster, the batch size is the number of scheduled pods divided by this value.
const SCHEDULED_PODS_PER_BATCH_SLOT: usize = 16;
/// Minimum time between two rounds, per scheduled pod. Each round counts all scheduled pods, so 10,000 pods add 20 ms.
const COOLDOWN_PER_POD: Duration = Duration::from_micros(2);
/// Minimum time between two rounds, per node.
const COOLDOWN_PER_NODE: Duration = Duration::from_micros(20);
/// Delay before an unschedulable pod is retried, unless the cluster changes sooner.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Assigns pods to nodes.
#[derive(Default)]
pub struct Scheduler {
    loads: LoadTracker,
}

/// All nodes, the scheduled pods, and the pods waiting to be scheduled.
#[derive(Default)]
pub struct Observed {
    nodes: Vec<Arc<Node>>,
    loads: Loads,
    /// The scheduled pods that `loads` does not cover.
    scheduled: Vec<Arc<Pod>>,
    waiting: Vec<Arc<Pod>>,
    /// The storage for the claims of the waiting pods.
    storage: Storage,
    budgets: Vec<Arc<PodDisruptionBudget>>,
    /// Whether the storage caches have not synced yet. Pods with claims are skipped until they have.
    storage_unsynced: bool,
}

/// Returns the scheduler's only work queue key. One reconciliation (a round) handles all waiting pods.
fn singleton_key() -> Key {
    Key::new("", "pods")
}

impl Controller for Scheduler {
    type Observed = Observed;
    const NAME: &'static str = "default-scheduler";

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let is_relevant = match change.kind {
            CachedKind::Pod | CachedKind::Node => true,
            CachedKind::Untyped(kind) => cached::kinds().contains(&kind),
            _ => false,
        };
        if is_relevant { vec![singleton_key()] } else { Vec::new() }
    }

    fn all_keys(&self, _: &Caches) -> Vec<Key> {
        vec![singleton_key()]
    }

    fn observe(&self, caches: &Caches, _: &Key, _: Option<&str>) -> Option<Observed> {
        let mut waiting = caches.pods.group("");
        waiting.retain(|pod| is_waiting(pod));
        if waiting.is_empty() {
            self.loads.expire();
            return None;
        }
        // The caches are still loading just after a leader change. Pods without claims are scheduled anyway, because
        // they do not depend on the storage caches.
        let storage_unsynced = !Storage::is_synced(caches);
        waiting.retain(|pod| !storage_unsynced || pods::claims(pod).next().is_none());
        let nodes = caches.nodes.all();
        let (loads, mut scheduled) = self.loads.observe(&nodes, &caches.pods);
        let namespaces = caches.namespaces.all();
        waiting.iter_mut().chain(&mut scheduled).for_each(|pod| affinity::resolve_namespaces(pod, &namespaces));
        let budgets = caches.disruption_budgets.all();
        Some(Observed {
            nodes,
            loads,
            scheduled,
            storage: Storage::of(&waiting, caches),
            waiting,
            budgets,
            storage_unsynced,
        })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan(observed, now)
    }
}

fn is_waiting(pod: &Pod) -> bool {
    pod.spec.scheduler_name == Scheduler::NAME
        && pod.spec.scheduling_gates.is_empty()
        && pod.metadata.deletion_timestamp.is_none()
        && !is_pod_terminal(pod)
}

fn plan(observed: Observed, now: Timestamp) -> Plan {
    let Observed { nodes, loads, mut scheduled, mut waiting, storage, budgets, storage_unsynced } = observed;
    for pod in &mut scheduled {
        if let Some(spec) = spec_during_resize(pod) {
            Arc::make_mut(pod).spec = spec;
        }
    }
    let count = loads.values().map(|load| load.pods.len()).fold(scheduled.len(), usize::saturating_add);
    let load_of = |node: &Node| loads.get(&node.metadata.name).map(Arc::as_ref);
    let mut node_infos: Vec<NodeInfo> = nodes.iter().map(|node| NodeInfo::with_load(node, load_of(node))).collect();
    let node_indexes: HashMap<&str, usize> =
        nodes.iter().enumerate().map(|(index, node)| (node.metadata.name.as_str(), index)).collect();
    for pod in &scheduled {
        if let Some(index) = node_indexes.get(pod.spec.node_name.as_str()) {
            node_infos[*index].add_pod(&PodInfo::new(pod));
        }
    }
    // As in Kubernetes, schedule by priority, then by creation time.
    waiting.order_by_key(|pod| {
        let created = pod.metadata.creation_timestamp;
        (i64::from(priority(pod)).saturating_neg(), created.seconds, created.nanos, pod.metadata.name.clone())
    });
    let cooldown_for = |each: Duration, count: usize| each.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
    let cooldown = cooldown_for(COOLDOWN_PER_POD, count).saturating_add(cooldown_for(COOLDOWN_PER_NODE, nodes.len()));
    let mut plan = Plan { cooldown, requeue_after: storage_unsynced.then_some(RETRY_INTERVAL), ..Plan::default() };
    let batch = count.clamp(MIN_BATCH_SIZE, LARGE_BATCH_SIZE).max(count / SCHEDULED_PODS_PER_BATCH_SLOT);
    let priorities =
        loads.values().filter_map(|load| load.lowest_priority).chain(scheduled.iter().map(|pod| priority(pod)));
    let mut round = Round::new(node_infos, storage, &budgets, priorities.min());
    for pod in &waiting {
        // Only bound pods count towards the batch, so that unschedulable pods do not block other pods.
        if round.bindings.len() >= batch {
            plan.requeue(Duration::ZERO);
            break;
        }
        round.schedule(pod, count.saturating_add(round.bindings.len()), now);
    }
    if round.has_unschedulable {
        plan.requeue(RETRY_INTERVAL);
    }
    plan.actions = round.reports;
    // The status updates come first, so a preempting pod's nominated node is stored before its victims are evicted. A
    // restarted scheduler then waits for those victims instead of evicting more pods.
    let batches = [round.evictions, round.bindings].into_iter().filter(|actions| !actions.is_empty());
    plan.actions.extend(batches.map(Action::Concurrent));
    plan
}

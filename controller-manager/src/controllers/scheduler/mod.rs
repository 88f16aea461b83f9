//! The scheduler, which binds each unscheduled pod to the best node that can run it.
//!
//! `node_info` tracks a node and its pods, and `pod_info` holds a pod's requirements. `fit` chooses the node, using
//! `affinity` (node and inter-pod affinity), `spread` (topology spread constraints) and `storage` (volumes). A pod that
//! fits on no node may evict lower-priority pods (`preemption`).

mod affinity;
mod fit;
mod needs;
mod preemption;
mod room;
mod round;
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
use squall_api::policy::v1::PodDisruptionBudget;

use super::persistent_volume::{cached, pods};
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};
use needs::Needs;
use preemption::priority;
use room::Room;
use round::Round;
use storage::Storage;

/// The minimum batch size, which limits how many pods one round binds. Each placement accounts for the previous
/// placements in the round.
const BATCH: usize = 256;
/// The batch size grows by one for this many scheduled pods, to amortize the cost of counting all scheduled pods in
/// each round.
const PLACED_FOR_ONE: usize = 16;
/// Minimum time between two rounds, per scheduled pod. Each round counts all scheduled pods, so 10,000 pods add 20 ms.
const REST_FOR_A_POD: Duration = Duration::from_micros(2);
/// Minimum time between two rounds, per node.
const REST_FOR_A_NODE: Duration = Duration::from_micros(20);
/// Delay before an unschedulable pod is retried, unless the cluster changes sooner.
const RETRY: Duration = Duration::from_secs(1);

/// Assigns pods to nodes.
pub struct Scheduler;

/// All nodes, the scheduled pods, and the pods waiting to be scheduled.
#[derive(Default)]
pub struct Observed {
    nodes: Vec<Arc<Node>>,
    placed: Vec<Arc<Pod>>,
    waiting: Vec<Arc<Pod>>,
    /// The storage for the claims of the waiting pods.
    storage: Storage,
    budgets: Vec<Arc<PodDisruptionBudget>>,
    /// Whether the storage caches have not synced yet. Pods with claims are skipped until they have.
    is_early: bool,
}

/// Returns the only key: all pods are scheduled together.
fn everything() -> Key {
    Key::new("", "pods")
}

impl Controller for Scheduler {
    type Observed = Observed;
    const NAME: &'static str = "default-scheduler";

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let concerns = match change.kind {
            CachedKind::Pod | CachedKind::Node => true,
            CachedKind::Untyped(kind) => cached::kinds().contains(&kind),
            _ => false,
        };
        if concerns { vec![everything()] } else { Vec::new() }
    }

    fn all_keys(&self, _: &Caches) -> Vec<Key> {
        vec![everything()]
    }

    fn observe(&self, caches: &Caches, _: &Key, _: Option<&str>) -> Option<Observed> {
        let mut waiting = caches.pods.group("");
        waiting.retain(|pod| is_waiting(pod));
        if waiting.is_empty() {
            return None;
        }
        // After a leader change, pods without claims do not need to wait for the storage caches.
        let is_early = !Storage::is_known(caches);
        waiting.retain(|pod| !is_early || pods::claims(pod).next().is_none());
        let mut placed = caches.pods.all();
        placed.retain(|pod| !pod.spec.node_name.is_empty() && !is_pod_terminal(pod));
        let namespaces = caches.namespaces.all();
        waiting.iter_mut().chain(&mut placed).for_each(|pod| affinity::name_namespaces(pod, &namespaces));
        let (nodes, budgets) = (caches.nodes.all(), caches.disruption_budgets.all());
        Some(Observed { nodes, placed, storage: Storage::of(&waiting, caches), waiting, budgets, is_early })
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
    let Observed { nodes, placed, mut waiting, storage, budgets, is_early } = observed;
    let mut rooms: Vec<Room> = nodes.iter().map(|node| Room::of(node)).collect();
    let places: HashMap<&str, usize> =
        nodes.iter().enumerate().map(|(place, node)| (node.metadata.name.as_str(), place)).collect();
    for pod in &placed {
        if let Some(place) = places.get(pod.spec.node_name.as_str()) {
            rooms[*place].take(&Needs::of(pod));
        }
    }
    // As in Kubernetes, schedule by priority, then by creation time.
    waiting.sort_by_key(|pod| {
        let created = pod.metadata.creation_timestamp;
        (i64::from(priority(pod)).saturating_neg(), created.seconds, created.nanos, pod.metadata.name.clone())
    });
    let rest_for = |each: Duration, count: usize| each.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
    let rest = rest_for(REST_FOR_A_POD, placed.len()).saturating_add(rest_for(REST_FOR_A_NODE, nodes.len()));
    let mut plan = Plan { rest, wake_after: is_early.then_some(RETRY), ..Plan::default() };
    let batch = BATCH.max(placed.len() / PLACED_FOR_ONE);
    let mut round = Round::new(rooms, storage, &budgets, placed.iter().map(|pod| priority(pod)).min());
    for pod in &waiting {
        // Only bound pods count towards the batch, so that unschedulable pods do not block other pods.
        if round.bindings.len() >= batch {
            plan.wake(Duration::ZERO);
            break;
        }
        round.place(pod, placed.len().saturating_add(round.bindings.len()), now);
    }
    if round.has_unfit {
        plan.wake(RETRY);
    }
    plan.actions = round.reports;
    // Write a preemptor's nomination before evicting its victims, so that a restarted scheduler does not evict more
    // pods.
    let together = [round.evictions, round.bindings].into_iter().filter(|actions| !actions.is_empty());
    plan.actions.extend(together.map(Action::AtOnce));
    plan
}

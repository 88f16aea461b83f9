//! Sums up the pods of each node, and keeps the sums between rounds. A round then reads only the pods of the nodes that
//! have changed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::spec_during_resize;
use squall_client::Cache;
use squall_platform::time::Instant;

use super::pod_info::PodInfo;
use super::preemption::priority;

/// How long the sums are kept after a round. They keep replaced versions of pods in memory.
const RETENTION: Duration = Duration::from_secs(1);

/// What the pods of a node add up to. Amounts are in milli-units.
#[derive(Default)]
pub struct Load {
    /// The pods that have not terminated, sorted by namespace and name.
    pub pods: Vec<Arc<Pod>>,
    pub requested: BTreeMap<String, i128>,
    pub scoring_requests: [i128; 2],
    /// The number of pods that are not terminating, by the UID of their controller.
    pub owners: BTreeMap<String, i64>,
    pub lowest_priority: Option<i32>,
}

/// The loads of nodes, by name.
pub type Loads = BTreeMap<String, Arc<Load>>;

/// The time of the last round, and the sums of its nodes, by name.
#[derive(Default)]
pub struct LoadTracker(Mutex<Option<(Instant, BTreeMap<String, Summed>)>>);

/// The pods of a node, and their load if they have one.
type Summed = (Vec<Arc<Pod>>, Option<Arc<Load>>);

impl LoadTracker {
    /// Returns the loads, and the scheduled pods that none of them covers. Terminated pods are left out.
    pub fn observe(&self, nodes: &[Arc<Node>], cache: &Cache<Pod>) -> (Loads, Vec<Arc<Pod>>) {
        let mut before = self.0.lock().take().map(|(_, known)| known).unwrap_or_default();
        let mut known = BTreeMap::new();
        let (mut loads, mut others) = (Loads::new(), Vec::new());
        let mut unseen = cache.len().saturating_sub(cache.group("").len());
        for name in nodes.iter().map(|node| &node.metadata.name) {
            let pods = cache.group(name);
            unseen = unseen.saturating_sub(pods.len());
            let is_same = |(old, _): &Summed| old.iter().map(Arc::as_ptr).eq(pods.iter().map(Arc::as_ptr));
            let load =
                before.remove(name).filter(is_same).map_or_else(|| Load::of(&pods).map(Arc::new), |(_, load)| load);
            match &load {
                Some(load) => drop(loads.insert(name.clone(), load.clone())),
                None => others.extend(pods.iter().cloned()),
            }
            known.insert(name.clone(), (pods, load));
        }
        if unseen > 0 {
            let is_on_deleted_node =
                |pod: &Arc<Pod>| !pod.spec.node_name.is_empty() && !known.contains_key(&pod.spec.node_name);
            others.extend(cache.all().into_iter().filter(is_on_deleted_node));
        }
        others.retain(|pod| !is_pod_terminal(pod));
        *self.0.lock() = Some((Instant::now(), known));
        (loads, others)
    }

    /// Drops the sums if no round has needed them for a while.
    pub fn expire(&self) {
        self.0.lock().take_if(|(last_round, _)| last_round.elapsed() > RETENTION);
    }
}

impl Load {
    /// Returns `None` if a pod matters for more than its requests, or is being resized.
    fn of(pods: &[Arc<Pod>]) -> Option<Self> {
        let mut load = Self::default();
        for pod in pods.iter().filter(|pod| !is_pod_terminal(pod)) {
            let pod_info = PodInfo::new(pod);
            let affinity = pod.spec.affinity.as_ref();
            let has_terms = affinity.is_some_and(|it| it.pod_affinity.is_some() || it.pod_anti_affinity.is_some());
            if has_terms || !pod_info.ports.is_empty() || spec_during_resize(pod).is_some() {
                return None;
            }
            for (resource, amount) in &pod_info.requests {
                let requested = load.requested.entry((*resource).to_owned()).or_default();
                *requested = requested.saturating_add(amount.0);
            }
            load.scoring_requests =
                [0, 1].map(|index| load.scoring_requests[index].saturating_add(pod_info.scoring_requests[index]));
            let siblings = load.owners.entry(pod_info.owner.to_owned()).or_default();
            *siblings = siblings.saturating_add(pod.metadata.deletion_timestamp.is_none().into());
            load.pods.push(pod.clone());
        }
        load.lowest_priority = load.pods.iter().map(|pod| priority(pod)).min();
        Some(load)
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use serde_json::json;

    use super::super::{Observed, plan};
    use super::*;

    fn random_pod(random: &mut fastrand::Rng, name: &str, node: &str) -> Pod {
        let ports = Vec::from_iter((random.u8(..12) == 0).then(|| json!({"containerPort": 80, "hostPort": 80})));
        let requests = json!({"cpu": format!("{}m", random.u16(..900))});
        let owner = json!({"kind": "ReplicaSet", "uid": random.choice(["x", "y"]), "controller": true});
        let containers = [json!({"ports": ports, "resources": {"requests": requests}})];
        let pod = json!({
            "metadata": {"name": name, "uid": name, "ownerReferences": [owner]},
            "spec": {"nodeName": node, "priority": random.u8(..3), "containers": containers},
            "status": {"phase": random.choice(["Running", "Running", "Failed"])},
        });
        serde_json::from_value(pod).unwrap()
    }

    #[test]
    fn plans_agree_with_counting_every_pod() {
        let allocatable = json!({"cpu": "2", "memory": "8Gi", "pods": "7"});
        let node = |name| json!({"metadata": {"name": name}, "status": {"allocatable": allocatable}});
        let nodes = Vec::from(["a", "b", "c"].map(|name| Arc::new(serde_json::from_value(node(name)).unwrap())));
        let (cache, tracker) = (Cache::grouped(|pod: &Pod| &pod.spec.node_name), LoadTracker::default());
        let random = &mut fastrand::Rng::with_seed(1);
        for step in 0..300 {
            let (name, node) = (random.u8(..25).to_string(), random.choice(["", "a", "b", "c", "deleted"]).unwrap());
            cache.insert_for_test(random_pod(random, &name, node), 1);
            let waiting = Vec::from(["p", "q"].map(|name| Arc::new(random_pod(random, name, ""))));
            let planned = |(loads, scheduled)| {
                let observed = Observed {
                    nodes: nodes.clone(),
                    loads,
                    scheduled,
                    waiting: waiting.clone(),
                    ..Observed::default()
                };
                format!("{:?}", plan(observed, Timestamp::UNIX_EPOCH))
            };
            let mut all = cache.all();
            all.retain(|pod| !pod.spec.node_name.is_empty() && !is_pod_terminal(pod));
            assert_eq!(planned(tracker.observe(&nodes, &cache)), planned((Loads::new(), all)), "step {step}");
        }
    }
}

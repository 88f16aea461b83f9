//! The CPU and memory that a node has allocated to its pods, which decide whether a resize fits. Performs no I/O.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::pod_requests;
use squall_api::quantity::Milli;

use super::capacity;
use crate::lifecycle::Shortage;

/// The allocated requests of a node's pods, by pod UID.
#[derive(Debug, Default)]
pub struct Allocations(BTreeMap<String, Requests>);

#[derive(Debug, Clone, Copy, Default)]
struct Requests {
    cpu_millis: i128,
    memory_bytes: i128,
}

impl Requests {
    const fn new(cpu: Milli, memory: Milli) -> Self {
        Self { cpu_millis: cpu.0, memory_bytes: memory.0 / 1_000 }
    }

    fn of(pod: &Pod) -> Self {
        let totals = pod_requests(&pod.spec, &[]);
        let [cpu, memory] = ["cpu", "memory"].map(|name| totals.get(name).copied().unwrap_or_default());
        Self::new(cpu, memory)
    }
}

impl Allocations {
    /// Allocates the requests of a pod that the node does not know yet, whether or not they fit.
    pub fn add(&mut self, pod: &Pod) {
        if !is_pod_terminal(pod) {
            self.0.entry(pod.metadata.uid.clone()).or_insert_with(|| Requests::of(pod));
        }
    }

    /// Replaces the allocation of a pod with the requests of `desired`, if they fit. A request can always shrink.
    pub fn resize(&mut self, desired: &Pod) -> Result<(), Shortage> {
        let uid = &desired.metadata.uid;
        let requests = Requests::of(desired);
        let shortages = [
            self.shortage(uid, &requests, "cpu", |requests| requests.cpu_millis),
            self.shortage(uid, &requests, "memory", |requests| requests.memory_bytes),
        ];
        if let Some(worst) = shortages.into_iter().flatten().min_by_key(|one| matches!(one, Shortage::Deferred(_))) {
            return Err(worst);
        }
        self.0.insert(uid.clone(), requests);
        Ok(())
    }

    fn shortage(&self, uid: &str, requests: &Requests, name: &str, amount: fn(&Requests) -> i128) -> Option<Shortage> {
        let (cpu, memory) = capacity::cpu_and_memory();
        let capacity = amount(&Requests::new(cpu, memory));
        let requested = amount(requests);
        let own = self.0.get(uid).map_or(0, amount);
        let used = self.0.values().map(amount).fold(0, i128::saturating_add).saturating_sub(own);
        if requested <= own || used.saturating_add(requested) <= capacity {
            return None;
        }
        Some(if requested > capacity {
            Shortage::Infeasible(format!(
                "Node didn't have enough capacity: {name}, requested: {requested}, capacity: {capacity}"
            ))
        } else {
            Shortage::Deferred(format!(
                "Node didn't have enough resource: {name}, requested: {requested}, used: {used}, capacity: {capacity}"
            ))
        })
    }

    /// Frees the resources of a pod.
    pub fn release(&mut self, uid: &str) {
        self.0.remove(uid);
    }

    /// Frees the resources of all pods but those with the given UIDs.
    pub fn retain(&mut self, uids: &BTreeSet<&str>) {
        self.0.retain(|uid, _| uids.contains(uid.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn pod(uid: &str, cpu: &str, memory: &str) -> Pod {
        let container = json!({"resources": {"requests": {"cpu": cpu, "memory": memory}}});
        from_value(json!({"metadata": {"uid": uid}, "spec": {"containers": [container]}})).unwrap()
    }

    #[test]
    fn resize_fits_into_what_other_pods_leave() {
        let mut node = Allocations::default();
        node.add(&pod("a", "20", "1Gi"));
        node.add(&pod("b", "20", "1Gi"));
        assert_eq!(node.resize(&pod("a", "15", "2Gi")), Ok(()), "a request shrinks even on an overfull node");
        let message = "Node didn't have enough resource: cpu, requested: 32000, used: 20000, capacity: 32000";
        assert_eq!(node.resize(&pod("a", "32", "1Gi")), Err(Shortage::Deferred(message.to_owned())));
        assert!(matches!(node.resize(&pod("a", "32", "1Ti")), Err(Shortage::Infeasible(_))));
        node.release("b");
        assert_eq!(node.resize(&pod("a", "32", "1Gi")), Ok(()));
    }
}

//! Faults that target a single node of the multi-node kubelet: killing its kubelet or runtime, and partitioning it from
//! everything else. All other faults affect the whole process.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use squall_server::faults::{
    Fault, FaultRegistry, InForce, LinkFault, NodeFault, NodePart, Passage, PodFault, PodFaultStatus, Receipt, Target,
    What, process,
};

use super::host::Host;

/// The error for a partial partition. Such a partition is possible only if the node runs in its own processes.
const PARTIAL_PARTITION_ERROR: &str = "nodes that share a process can only be partitioned from everything, \
    in both directions and without a reset; for other link faults, create the cluster with --processes";

/// Injects faults into the nodes of this process.
pub struct Faults {
    hosts: Arc<BTreeMap<String, Arc<Host>>>,
    active: Mutex<BTreeMap<String, Entry>>,
    process: Arc<FaultRegistry>,
}

/// An active fault.
struct Entry {
    fault: Fault,
    effect: Effect,
}

/// The effect of a fault on one node.
enum Effect {
    /// The kubelet or the runtime was killed.
    Killed(Arc<Host>, NodePart),
    /// The node is partitioned. The number is how many operations the node's network link had delayed before the
    /// partition. Subtracting it gives the number of operations that this partition has delayed.
    Partitioned(Arc<Host>, u64),
}

impl Effect {
    fn heal(&self) {
        match self {
            Self::Killed(host, NodePart::Kubelet) => host.start_kubelet(),
            Self::Killed(host, NodePart::Runtime) => host.start_runtime(),
            Self::Partitioned(host, _) => host.link().heal(),
        }
    }

    fn receipt(&self) -> Receipt {
        match self {
            Self::Killed(..) => Receipt { count: 1, text: "killed".to_owned() },
            Self::Partitioned(host, before) => {
                let count = host.link().held().saturating_sub(*before);
                Receipt { count, text: format!("{count} requests and connections were held") }
            }
        }
    }
}

/// Returns the index of the node that a link fault fully partitions, or `None` for any other link fault.
fn partitioned_node(link: &LinkFault) -> Option<&str> {
    let endpoint = match (link.from.as_str(), link.to.as_str()) {
        (endpoint, "") | ("", endpoint) => endpoint,
        _ => return None,
    };
    let is_full = link.passage() == Passage::Held && !link.one_way && link.delay_ms == 0 && link.jitter_ms == 0;
    endpoint.strip_prefix("kubelet-").filter(|_| is_full && link.bytes_per_second == 0)
}

impl Faults {
    /// Creates the fault injector for the given nodes.
    pub fn new(hosts: Arc<BTreeMap<String, Arc<Host>>>) -> Self {
        Self { hosts, active: Mutex::default(), process: process() }
    }

    fn active(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.active.lock()
    }

    fn host(&self, name: &str) -> Result<Arc<Host>, String> {
        self.hosts.get(name).cloned().ok_or_else(|| format!("{name} does not run in this process"))
    }

    /// Applies a fault to one node.
    fn apply(&self, what: &What) -> Result<Effect, String> {
        match what {
            What::Node(fault) => {
                let NodeFault { node, .. } = fault;
                let host = self.host(node)?;
                match fault.part() {
                    NodePart::Kubelet => host.kill_kubelet(),
                    NodePart::Runtime => host.kill_runtime(),
                }
                Ok(Effect::Killed(host, fault.part()))
            }
            What::Link(link) => {
                let host = self.host(&format!("node-{}", partitioned_node(link).ok_or(PARTIAL_PARTITION_ERROR)?))?;
                let held = host.link().held();
                host.link().cut();
                Ok(Effect::Partitioned(host, held))
            }
            What::Disk(_) | What::Clock(_) | What::Watch(_) => Err("this fault cannot target a single node".to_owned()),
        }
    }
}

impl Target for Faults {
    fn inject(&self, fault: Fault) -> Result<(), String> {
        let Some(what @ (What::Node(_) | What::Link(_))) = &fault.what else { return self.process.inject(fault) };
        let effect = self.apply(what)?;
        if let Some(replaced) = self.active().insert(fault.name.clone(), Entry { fault, effect }) {
            replaced.effect.heal();
        }
        Ok(())
    }

    fn heal(&self, name: &str) -> Option<Receipt> {
        let Some(entry) = self.active().remove(name) else { return self.process.heal(name) };
        let receipt = entry.effect.receipt();
        entry.effect.heal();
        Some(receipt)
    }

    fn list(&self) -> Vec<InForce> {
        let node_faults = self.active();
        let node_faults = node_faults
            .values()
            .map(|entry| InForce { fault: Some(entry.fault.clone()), receipt: Some(entry.effect.receipt()) });
        node_faults.chain(self.process.list()).collect()
    }

    fn inject_pod_fault(&self, name: &str, fault: PodFault) -> Result<(), String> {
        self.process.inject_pod_fault(name, fault)
    }

    fn list_pod_faults(&self) -> Vec<PodFaultStatus> {
        self.process.list_pod_faults()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_full_partition_is_supported() {
        let held = |from: &str, to: &str| LinkFault {
            from: from.to_owned(),
            to: to.to_owned(),
            passage: Passage::Held.into(),
            ..LinkFault::default()
        };
        assert_eq!(partitioned_node(&held("kubelet-7", "")), Some("7"));
        assert_eq!(partitioned_node(&held("", "kubelet-7")), Some("7"));
        for other in [
            held("kubelet-7", "apiserver-0"),
            held("apiserver-0", ""),
            held("", ""),
            LinkFault { one_way: true, ..held("kubelet-7", "") },
            LinkFault { delay_ms: 5, ..held("kubelet-7", "") },
            LinkFault { passage: Passage::Reset.into(), ..held("kubelet-7", "") },
        ] {
            assert_eq!(partitioned_node(&other), None, "{other:?}");
        }
    }
}

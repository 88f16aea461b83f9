//! Faults that target a single node: killing its kubelet or runtime, and partitioning it from everything else. All
//! other faults affect the whole process.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use squall_process::faults::{
    Board, Fault, InForce, LinkFault, NodeFault, NodePart, Passage, Receipt, Target, What, process,
};

use super::host::Host;

/// The error for a partial partition, which requires separate processes for the node.
const WHOLE: &str = "nodes that share a process can only be partitioned from everything, in both directions and without a reset; for other link faults, create the cluster with --processes --links";

/// Injects faults into the nodes of this process.
pub struct Faults {
    hosts: Arc<BTreeMap<String, Arc<Host>>>,
    in_force: Mutex<BTreeMap<String, Entry>>,
    process: Arc<Board>,
}

/// An active fault.
struct Entry {
    fault: Fault,
    deed: Deed,
}

/// The effect of a fault on one node.
enum Deed {
    /// The kubelet or the runtime was killed.
    Ended(Arc<Host>, NodePart),
    /// The node is partitioned. The number is the link's count of held operations when the partition began.
    Cut(Arc<Host>, u64),
}

impl Deed {
    fn heal(&self) {
        match self {
            Self::Ended(host, NodePart::Kubelet) => host.start_kubelet(),
            Self::Ended(host, NodePart::Runtime) => host.start_runtime(),
            Self::Cut(host, _) => host.line().mend(),
        }
    }

    fn receipt(&self) -> Receipt {
        match self {
            Self::Ended(..) => Receipt { count: 1, text: "killed".to_owned() },
            Self::Cut(host, before) => {
                let count = host.line().held().saturating_sub(*before);
                Receipt { count, text: format!("{count} requests and connections were held") }
            }
        }
    }
}

/// Returns the index of the node that a link fault fully partitions, or `None` for any other link fault.
fn cut_off(link: &LinkFault) -> Option<&str> {
    let end = match (link.from.as_str(), link.to.as_str()) {
        (end, "") | ("", end) => end,
        _ => return None,
    };
    let is_whole = link.passage() == Passage::Held && !link.one_way && link.delay_ms == 0 && link.jitter_ms == 0;
    end.strip_prefix("kubelet-").filter(|_| is_whole && link.bytes_per_second == 0)
}

impl Faults {
    /// Creates the fault target for the given nodes.
    pub fn new(hosts: Arc<BTreeMap<String, Arc<Host>>>) -> Self {
        Self { hosts, in_force: Mutex::default(), process: process() }
    }

    fn in_force(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.in_force.lock()
    }

    fn host(&self, name: &str) -> Result<Arc<Host>, String> {
        self.hosts.get(name).cloned().ok_or_else(|| format!("{name} does not run in this process"))
    }

    /// Applies a fault to one node.
    fn strike(&self, what: &What) -> Result<Deed, String> {
        match what {
            What::Node(fault) => {
                let NodeFault { node, .. } = fault;
                let host = self.host(node)?;
                match fault.part() {
                    NodePart::Kubelet => host.end_kubelet(),
                    NodePart::Runtime => host.end_runtime(),
                }
                Ok(Deed::Ended(host, fault.part()))
            }
            What::Link(link) => {
                let host = self.host(&format!("node-{}", cut_off(link).ok_or(WHOLE)?))?;
                let held = host.line().held();
                host.line().cut();
                Ok(Deed::Cut(host, held))
            }
            What::Disk(_) | What::Clock(_) | What::Watch(_) => Err("this fault cannot target a single node".to_owned()),
        }
    }
}

impl Target for Faults {
    fn inject(&self, fault: Fault) -> Result<(), String> {
        let Some(what @ (What::Node(_) | What::Link(_))) = &fault.what else { return self.process.inject(fault) };
        let deed = self.strike(what)?;
        if let Some(replaced) = self.in_force().insert(fault.name.clone(), Entry { fault, deed }) {
            replaced.deed.heal();
        }
        Ok(())
    }

    fn heal(&self, name: &str) -> Option<Receipt> {
        let Some(entry) = self.in_force().remove(name) else { return self.process.heal(name) };
        let receipt = entry.deed.receipt();
        entry.deed.heal();
        Some(receipt)
    }

    fn list(&self) -> Vec<InForce> {
        let of_nodes = self.in_force();
        let of_nodes = of_nodes
            .values()
            .map(|entry| InForce { fault: Some(entry.fault.clone()), receipt: Some(entry.deed.receipt()) });
        of_nodes.chain(self.process.list()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_cut_off_wholly_or_not_at_all() {
        let held = |from: &str, to: &str| LinkFault {
            from: from.to_owned(),
            to: to.to_owned(),
            passage: Passage::Held.into(),
            ..LinkFault::default()
        };
        assert_eq!(cut_off(&held("kubelet-7", "")), Some("7"));
        assert_eq!(cut_off(&held("", "kubelet-7")), Some("7"));
        for other in [
            held("kubelet-7", "apiserver-0"),
            held("apiserver-0", ""),
            held("", ""),
            LinkFault { one_way: true, ..held("kubelet-7", "") },
            LinkFault { delay_ms: 5, ..held("kubelet-7", "") },
            LinkFault { passage: Passage::Reset.into(), ..held("kubelet-7", "") },
        ] {
            assert_eq!(cut_off(&other), None, "{other:?}");
        }
    }
}

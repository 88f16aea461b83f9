//! Copies a node's zone and region labels to its pods (Kubernetes: the `PodTopologyLabels` admission plugin), so that
//! containers can find their zone.

use std::collections::BTreeMap;

use squall_api::{Error, Kind};

use super::{Registry, decode_stored};
use crate::keys;

const TOPOLOGY_LABELS: [&str; 2] = ["topology.kubernetes.io/zone", "topology.kubernetes.io/region"];

impl Registry {
    /// Adds the topology labels of a node to `labels`. Does nothing if the node does not exist.
    pub(super) fn add_topology_labels(&self, node: &str, labels: &mut BTreeMap<String, String>) -> Result<(), Error> {
        let state = self.member().view().state();
        let Some(entry) = state.get(&keys::object(Kind::Node, "", node)) else { return Ok(()) };
        let node = decode_stored(Kind::Node, entry)?;
        let present = TOPOLOGY_LABELS.iter().filter_map(|label| node.meta().labels.get_key_value(*label));
        labels.extend(present.map(|(name, value)| (name.clone(), value.clone())));
        Ok(())
    }
}

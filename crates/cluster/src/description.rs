//! The description of a cluster, stored in its directory.

use std::path::Path;

use anyhow::ensure;
use serde::{Deserialize, Serialize};
use squall_server::flags::Recovery;

use crate::addresses::{MAX_MULTI_NODES, Network};
use crate::files::{read_json, write_json};
use crate::member::MemberName;
use crate::options::Options;

const FORMAT_VERSION: u32 = 2;
/// The file with the description.
pub const DESCRIPTION: &str = "cluster.json";

/// The description of a cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Description {
    format_version: u32,
    /// Tells the cluster from others that have had its directory. A simulated cluster has none, and neither has one that
    /// an earlier release created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    pub network: Network,
    /// The current options.
    pub options: Options,
    /// How the members recover from faults.
    #[serde(default = "Recovery::of_unmarked_cluster")]
    pub recovery: Recovery,
    /// The number of API servers that founded the Raft group. They are numbered from 0.
    pub founders: usize,
    /// Whether the Raft group has been running. Until then, the founders may create the group. Afterwards, an API
    /// server that has lost its data must not start again.
    pub founded: bool,
    /// The numbers of the current apiservers. Numbers are never reused.
    pub apiservers: Vec<usize>,
    /// The number of the next apiserver.
    pub next_apiserver: usize,
    /// The numbers of the nodes that were removed. They are not reused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_nodes: Vec<usize>,
    /// The apiserver, or the kubelet of the node, that a command is adding or removing. If the command is killed, the
    /// next one removes that member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_transit: Option<MemberName>,
    /// Whether the API servers also listen on one shared address, which their certificates include. A cluster created
    /// by an earlier release gets this address only when it is started with no API server running.
    #[serde(default)]
    pub shared_address: bool,
    /// Whether the cluster belongs to a simulation. Anyone who knows the seed can then compute its keys.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Version {
    format_version: u32,
}

impl Description {
    /// Describes a new cluster.
    pub fn new(network: Network, options: Options) -> Self {
        let founders = options.apiservers;
        let simulated = squall_platform::is_simulated();
        let apiservers = (0..founders).collect();
        Self {
            format_version: FORMAT_VERSION,
            id: (!simulated).then(|| format!("{}-{}", squall_platform::time::now(), std::process::id())),
            network,
            options,
            recovery: Recovery::default(),
            founders,
            founded: false,
            apiservers,
            next_apiserver: founders,
            removed_nodes: Vec::new(),
            in_transit: None,
            shared_address: !simulated,
            simulated,
        }
    }

    /// Reads the description from a cluster directory.
    pub fn read(dir: &Path) -> anyhow::Result<Self> {
        // Check the version first, because other versions may have a different structure.
        let path = dir.join(DESCRIPTION);
        let Version { format_version } = read_json(&path)?;
        ensure!(
            format_version == FORMAT_VERSION,
            "{} has format version {format_version}, but this binary reads version {FORMAT_VERSION}; remove the \
             directory or use the release that created it",
            dir.display(),
        );
        let description: Self = read_json(&path)?;
        let counts = [description.options.nodes, description.options.controller_managers, description.founders];
        ensure!(
            counts.iter().all(|count| *count <= MAX_MULTI_NODES),
            "{} is damaged: it has too many members",
            path.display()
        );
        Ok(description)
    }

    /// Writes the description to a cluster directory.
    pub fn write(&self, dir: &Path) -> anyhow::Result<()> {
        write_json(&dir.join(DESCRIPTION), self)
    }

    /// Changes the list of apiservers.
    pub fn set_apiservers(&mut self, change: impl FnOnce(&mut Vec<usize>)) {
        change(&mut self.apiservers);
        self.options.apiservers = self.apiservers.len();
        let last = self.apiservers.iter().max().map_or(0, |last| last + 1);
        self.next_apiserver = self.next_apiserver.max(last);
    }

    /// Returns the number that the next new node gets.
    pub fn next_node(&self) -> usize {
        self.options.nodes + self.removed_nodes.len()
    }

    /// Returns the numbers of the nodes.
    pub fn nodes(&self) -> Vec<usize> {
        (0..self.next_node()).filter(|index| !self.removed_nodes.contains(index)).collect()
    }
}

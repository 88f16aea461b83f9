//! The options that a cluster is created with.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use squall_server::flags::{Part, ProcessImages, TimingProfile};

/// The members of a cluster, and how they run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Options {
    /// Number of apiservers, 1 to 9.
    pub apiservers: usize,
    /// Number of controller-managers, 1 to 9.
    pub controller_managers: usize,
    /// The number of nodes: 0 to 192, or up to 8,000 if they share a process.
    pub nodes: usize,
    /// Whether all nodes share one process, the multi-node kubelet.
    #[serde(default)]
    pub crowd: bool,
    /// The timing profile.
    pub timing: TimingProfile,
    /// An image catalog to use in addition to the built-in images.
    pub images: Option<PathBuf>,
    /// Whether pulls fail for images that are not in a catalog.
    #[serde(default)]
    pub strict_images: bool,
    /// How the programs of process images are confined.
    #[serde(default)]
    pub process_images: ProcessImages,
    /// The base directory of relative program paths, or `None` for the working directory when the cluster is created.
    #[serde(default)]
    pub program_folder: Option<PathBuf>,
    /// Whether members reach each other over links that can be broken.
    #[serde(default)]
    pub links: bool,
    /// Whether Services try another pod when one refuses a connection.
    #[serde(default)]
    pub retry_backends: bool,
    /// Whether nodes apply endpoint removals with the maximum delay of kube-proxy.
    #[serde(default)]
    pub late_services: bool,
    /// Whether nodes record each Service connection that a pod did not respond to.
    #[serde(default)]
    pub losses: bool,
    /// Whether API servers keep a journal of every change and its author.
    #[serde(default = "yes")]
    pub journal: bool,
    /// Whether the cluster replays a journal and rejects all writes.
    #[serde(default)]
    pub read_only: bool,
    /// The parts that external programs replace.
    #[serde(default)]
    pub without: Vec<Part>,
    /// The test suite that the cluster is dedicated to, if any.
    #[serde(default)]
    pub suite: Option<Suite>,
    /// The safeguard that the members disable, to test whether its absence is detected.
    #[serde(default)]
    pub mutant: Option<String>,
}

/// The settings for a test suite that brings its own certificates and may need little more than an API server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Suite {
    /// The address at which the suite expects the apiserver.
    pub listen: SocketAddr,
    /// The Service address range, or `None` for the cluster's own range, which is the only one that nodes can serve.
    pub services: Option<String>,
    /// The controllers that run; `None` for all.
    pub controllers: Option<Vec<String>>,
}

impl Suite {
    /// The directory with the suite's certificates, relative to the cluster directory. It contains `server.crt`,
    /// `server.key` and the client CA, `ca.crt`.
    pub const CERTIFICATES: &str = "pki/suite";
}

/// The number of nodes at which they share a process by default.
const MULTI_NODE_THRESHOLD: usize = 16;

impl Options {
    /// Sets the number of nodes. 16 or more nodes share a process, unless the cluster has links.
    #[must_use]
    pub fn with_nodes(self, nodes: usize) -> Self {
        Self { nodes, crowd: nodes >= MULTI_NODE_THRESHOLD && !self.links, ..self }
    }
}

/// Enables journals for clusters created before journals existed.
fn yes() -> bool {
    true
}

/// Three API servers, two controller managers and three nodes, with `fast` timing and without links.
impl Default for Options {
    fn default() -> Self {
        Self {
            apiservers: 3,
            controller_managers: 2,
            nodes: 3,
            crowd: false,
            timing: TimingProfile::Fast,
            images: None,
            strict_images: false,
            process_images: ProcessImages::Auto,
            program_folder: None,
            links: false,
            retry_backends: false,
            late_services: false,
            losses: false,
            journal: true,
            read_only: false,
            without: Vec::new(),
            suite: None,
            mutant: None,
        }
    }
}

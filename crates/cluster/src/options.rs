//! The options that a cluster is created with.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use squall_server::flags::{Part, ProcessImages, TimingProfile};

/// The processes (members) of a cluster, and how they run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Options {
    /// Number of apiservers, 1 to 9.
    pub apiservers: usize,
    /// Number of controller-managers, 1 to 9.
    pub controller_managers: usize,
    /// The number of nodes: 0 to 192, or up to 8,000 if they share a process.
    pub nodes: usize,
    /// Whether all nodes share one process, the multi-node kubelet ([`Role::Crowd`](crate::Role::Crowd)).
    #[serde(default)]
    pub crowd: bool,
    /// The timing profile.
    pub timing: TimingProfile,
    /// An image catalog to use in addition to the built-in images.
    pub images: Option<PathBuf>,
    /// Whether pulls fail for images that are not in a catalog.
    #[serde(default)]
    pub strict_images: bool,
    /// How the real programs of `process:` images are confined.
    #[serde(default)]
    pub process_images: ProcessImages,
    /// The base directory of relative program paths. `None` means the working directory at the time when the cluster is
    /// created.
    #[serde(default)]
    pub program_folder: Option<PathBuf>,
    /// Whether the cluster's connections pass through a proxy, so that faults can delay or break them.
    #[serde(default)]
    pub links: bool,
    /// Whether Services try another pod when one refuses a connection.
    #[serde(default)]
    pub retry_backends: bool,
    /// Whether nodes apply endpoint removals with the maximum delay of kube-proxy.
    #[serde(default)]
    pub late_services: bool,
    /// Whether nodes record the output of real programs in one file, so that a report can explain lost requests.
    #[serde(default)]
    pub losses: bool,
    /// Whether API servers keep a journal, which records every change to an object and who made it.
    #[serde(default = "yes")]
    pub journal: bool,
    /// Whether the cluster replays a journal and rejects all writes.
    #[serde(default)]
    pub read_only: bool,
    /// The parts of the control plane, such as the scheduler, that are left out because external programs replace them.
    #[serde(default)]
    pub without: Vec<Part>,
    /// The settings for an external test suite, if the cluster is dedicated to one.
    #[serde(default)]
    pub suite: Option<Suite>,
    /// The name of a safeguard that the members deliberately disable, to test whether the resulting failures are
    /// detected.
    #[serde(default)]
    pub mutant: Option<String>,
}

/// The settings for an external test suite, such as one that uses controller-runtime's envtest. Such a suite brings its
/// own certificates and may need little more than an API server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Suite {
    /// The address at which the suite expects the apiserver.
    pub listen: SocketAddr,
    /// The Service address range, or `None` for the cluster's own range. Nodes can serve Services only in the cluster's
    /// own range.
    pub services: Option<String>,
    /// The controllers that run; `None` for all.
    pub controllers: Option<Vec<String>>,
}

impl Suite {
    /// The directory with the suite's certificates, relative to the cluster directory. It contains `server.crt`,
    /// `server.key` and the client CA, `ca.crt`.
    pub const CERTIFICATES: &str = "pki/suite";
}

/// By default, the nodes share one process if there are at least this many.
const MULTI_NODE_THRESHOLD: usize = 16;

impl Options {
    /// Sets the number of nodes. 16 or more nodes share a process, unless the cluster has links.
    #[must_use]
    pub fn with_nodes(self, nodes: usize) -> Self {
        Self { nodes, crowd: nodes >= MULTI_NODE_THRESHOLD && !self.links, ..self }
    }
}

/// The default of `journal`, for cluster descriptions that were written before journals existed.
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

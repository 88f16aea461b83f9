//! The options that a cluster is created with.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use squall_process::flags::{Part, ProcessImages, TimingProfile};

/// The members of a cluster, and how they run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Options {
    /// Number of apiservers, 1 to 9.
    pub apiservers: usize,
    /// Number of controller-managers, 1 to 9.
    pub controller_managers: usize,
    /// Number of nodes, 0 to 192, or to 8,000 if they share a process.
    pub nodes: usize,
    /// Whether all nodes share one process.
    #[serde(default)]
    pub crowd: bool,
    /// The set of timing constants.
    pub timing: TimingProfile,
    /// Image catalogue to use in addition to the built-in images.
    pub images: Option<PathBuf>,
    /// Whether an image that no catalogue has cannot be pulled.
    #[serde(default)]
    pub strict_images: bool,
    /// How the programs of process images run.
    #[serde(default)]
    pub process_images: ProcessImages,
    /// The folder that their relative paths begin in; `None` for the one in which the cluster is created.
    #[serde(default)]
    pub program_folder: Option<PathBuf>,
    /// Whether members reach each other over links that can be broken.
    #[serde(default)]
    pub links: bool,
    /// Whether services try another pod when one refuses a connection.
    #[serde(default)]
    pub retry_backends: bool,
    /// Whether its nodes act on changed endpoints as late as kube-proxy may.
    #[serde(default)]
    pub late_services: bool,
    /// Whether its nodes note each connection to a service that its pod did not answer.
    #[serde(default)]
    pub losses: bool,
    /// Whether its apiservers keep a journal: every change with its author.
    #[serde(default = "yes")]
    pub journal: bool,
    /// Whether the data is that of a journal, which nothing may change.
    #[serde(default)]
    pub read_only: bool,
    /// The parts that programs of others replace.
    #[serde(default)]
    pub without: Vec<Part>,
    /// The test suite that the cluster is for, if it is for one alone.
    #[serde(default)]
    pub suite: Option<Suite>,
    /// The protection that the members leave out, to test whether that is noticed.
    #[serde(default)]
    pub mutant: Option<String>,
}

/// A cluster for a test suite that brings its own certificates, and may want little more than an apiserver.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Suite {
    /// The address at which the suite expects the apiserver.
    pub listen: SocketAddr,
    /// The address range of its services; `None` for the cluster's own, which alone nodes can serve.
    pub services: Option<String>,
    /// The controllers that run; `None` for all.
    pub controllers: Option<Vec<String>>,
}

impl Suite {
    /// The folder with its certificates in the cluster's: `server.crt`, `server.key` and the CA of its clients, `ca.crt`.
    pub const CERTIFICATES: &str = "pki/suite";
}

/// Number of nodes from which on they share a process, unless the user wants otherwise.
const CROWD: usize = 16;

impl Options {
    /// Sets the number of nodes. Many share a process; with links, each has processes of its own.
    #[must_use]
    pub fn with_nodes(self, nodes: usize) -> Self {
        Self { nodes, crowd: nodes >= CROWD && !self.links, ..self }
    }
}

/// Clusters from before there were journals get them.
fn yes() -> bool {
    true
}

/// The usual cluster: three apiservers, two controller-managers and three nodes, `fast`, and nothing to break it with.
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

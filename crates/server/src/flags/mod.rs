//! The command-line flags of every server.
//!
//! Each server parses its flags into a struct with clap. The launcher, which starts the servers of a cluster, builds
//! the same struct and calls `to_args`. A misspelled flag is therefore a compile error. This module also defines the
//! server output that the launcher parses.
//!
//! Each `to_args` destructures its struct, so a new flag cannot be forgotten. A round-trip test covers each struct.

mod apiserver;
mod arg_list;
mod client;
mod containers;
mod controller_manager;
mod fault;
mod founder;
mod kubelet;
mod link_proxy;
mod node_range;
mod part;
mod process;
mod recovery;
mod restore;
mod runtime;
mod service_proxy;
mod summary;
mod timing;
mod tls;

pub use apiserver::ApiserverFlags;
pub use arg_list::{ArgList, long};
pub use client::{ClientAccess, ClientFlags, IsolateFlags, SandboxFlags};
pub use containers::{ContainerFlags, ProcessImages};
pub use controller_manager::{ControllerManagerFlags, LEASE};
pub use fault::FaultFlags;
pub use founder::Founder;
pub use ipnet::Ipv4Net;
pub use kubelet::{KubeletFlags, NODE, NODES};
pub use link_proxy::LinkProxyFlags;
pub use node_range::NodeRange;
pub use part::Part;
pub use process::ProcessFlags;
pub use recovery::Recovery;
pub use restore::RestoreFlags;
pub use runtime::{RuntimeFlags, SOCKET};
pub use service_proxy::ServiceProxyFlags;
pub use summary::SnapshotSummary;
pub use timing::TimingProfile;
pub use tls::TlsFlags;

/// The flag that carries the name of a member, which is one process of a cluster.
pub const NAME: &str = "name";

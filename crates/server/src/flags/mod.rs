//! The command-line flags of every server.
//!
//! A server parses its flags struct with clap. A launcher builds the same struct and calls `to_args`, so a misspelled
//! flag is a compile error. Server output that a launcher parses is also defined here.
//!
//! Each `to_args` destructures its struct, so a new flag cannot be forgotten. A round-trip test covers each struct.

mod apiserver;
mod arg_list;
mod cidr;
mod containers;
mod controller_manager;
mod fault;
mod founder;
mod kubelet;
mod link_proxy;
mod node_range;
mod part;
mod process;
mod restore;
mod runtime;
mod summary;
mod timing;
mod tls;

pub use apiserver::ApiserverFlags;
pub use arg_list::{ArgList, long};
pub use cidr::Cidr;
pub use containers::{ContainerFlags, ProcessImages};
pub use controller_manager::{ControllerManagerFlags, LEASE};
pub use fault::FaultFlags;
pub use founder::Founder;
pub use kubelet::{KubeletFlags, NODE, NODES};
pub use link_proxy::LinkProxyFlags;
pub use node_range::NodeRange;
pub use part::Part;
pub use process::ProcessFlags;
pub use restore::RestoreFlags;
pub use runtime::{RuntimeFlags, SOCKET};
pub use summary::SnapshotSummary;
pub use timing::TimingProfile;
pub use tls::TlsFlags;

/// The flag that carries a member's name.
pub const NAME: &str = "name";

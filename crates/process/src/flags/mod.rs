//! The flags of every server. A server parses its struct with clap; a launcher builds the same struct and calls
//! `to_args`. So a flag that a launcher misspells does not compile.
//!
//! The output that a launcher reads stands here too, as a struct.
//!
//! `to_args` takes its struct apart, so that it cannot forget a new flag. A test reads each command line back.

mod apiserver;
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
mod words;

pub use apiserver::ApiserverFlags;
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
pub use words::{Words, long};

/// The flag with a member's own name.
pub const NAME: &str = "name";

//! Manages a local cluster, which consists of real processes and a directory. No other crate starts or stops these
//! processes.
//!
//! `cluster_dir` handles the cluster's description and files, `signals` finds and signals the member processes,
//! `launcher` starts them, and `cluster` combines the three. `multi_node` controls nodes that share one process. The
//! servers' command-line flags are structs that they share with this crate.

mod addresses;
mod certificates;
mod clients;
mod cluster;
mod command;
mod creation;
mod crowd;
mod description;
mod faults;
mod files;
mod folder;
mod found;
mod guard;
pub mod hosts;
mod launcher;
pub mod leaders;
pub mod link_proxy;
mod links;
mod lock;
mod member;
mod options;
mod pki;
mod process;
mod programs;
mod ready;
mod reservation;
mod scaling;
mod signals;
mod snapshots;
mod standing;
mod usage;

pub use clients::{Account, ClientCommand, ClientProcess, Guest};
pub use cluster::Cluster;
pub use command::LOSSES;
pub use creation::check_images;
pub use crowd::member_of;
pub use files::write_private;
pub use found::{end_all_in, end_orphans_of};
pub use links::{CLIENTS, End, Proxy};
pub use member::{CROWD, MemberName, Role};
pub use options::{Options, Suite};
pub use pki::{Authority, Subject};
pub use process::Lifetime;
pub use process::{ProcessState, ended};
pub use programs::{Programs, own_name};
pub use ready::{Failed, wait_until_ready, wait_until_usable};
pub use snapshots::snapshot_summary;
pub use squall_process::flags::{Part, ProcessImages, SnapshotSummary, TimingProfile};
pub use standing::Standing;
pub use usage::{ThreadTime, Usage};

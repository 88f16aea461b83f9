//! Manages a local cluster, which consists of real processes and a directory. Each process, such as an API server or a
//! kubelet, is called a member. No other crate starts or stops these processes.
//!
//! `cluster_dir` handles the cluster's description and files. `signals` finds and signals the member processes, and
//! `launcher` starts them. `backend` chooses between them and a simulation, and `cluster` is the interface to both.
//! `multi_node` controls nodes that share one process. The servers' command-line flags are defined as structs, which
//! both the servers and this crate use.
//!
//! On a thread that runs a simulation, the members are simulated processes. The keys of such a cluster follow from the
//! seed, so its directory cannot be opened outside a simulation.
//!
//! # Example
//!
//! Start a cluster, wait until it is ready, and delete it. The binaries `apiserver`, `controller-manager` and
//! `kubelet-sim` must be in the directory of the calling program or in its parent; see [`Programs::find`].
//!
//! ```no_run
//! use std::path::Path;
//! use std::time::Duration;
//!
//! use squall_cluster::{Cluster, Lifetime, Options, wait_until_ready};
//!
//! # async fn example() -> anyhow::Result<()> {
//! let options = Options::default().with_nodes(2);
//! let mut cluster = Cluster::create(Path::new("my-cluster"), options, Lifetime::Attached)?;
//! cluster.start_all()?;
//!
//! let client = cluster.client()?;
//! wait_until_ready(&mut cluster, &client, Duration::from_secs(30)).await?;
//!
//! cluster.delete()?;
//! # Ok(())
//! # }
//! ```

#![warn(missing_docs)]

mod addresses;
mod backend;
mod by_hand;
mod certificates;
mod clients;
mod cluster;
mod cluster_dir;
mod command;
mod confined;
mod creation;
mod description;
mod discovery;
mod faults;
mod files;
mod foreground;
mod guard;
pub mod hosts;
mod launcher;
pub mod leaders;
mod link_faults;
pub mod link_proxy;
mod links;
mod lock;
mod member;
mod member_report;
mod multi_node;
mod nodes;
mod options;
mod pki;
mod process;
mod program_environment;
mod programs;
mod ready;
mod reservation;
mod scaling;
mod signals;
mod snapshots;
mod usage;

#[doc(hidden)]
pub use by_hand::write_certificates;
pub use clients::{Account, ClientCommand, ClientProcess, Guest};
#[doc(hidden)]
pub use clients::{RUN_KUBECONFIG, isolation_hint};
pub use cluster::{Cluster, Failed};
pub use command::LOSSES;
pub use creation::{PodFiles, REAL_IMAGES_CATALOG, check_images, delete_remains, has_remains};
pub use discovery::{stop_all_in, stop_orphans_of};
pub use files::write_private;
pub use links::{CLIENTS, End, Proxy};
pub use member::{MULTI_NODE, MemberName, Role};
pub use member_report::MemberReport;
pub use multi_node::member_of;
pub use options::{Options, Suite};
pub use pki::{Authority, Subject};
pub use process::Lifetime;
#[doc(hidden)]
pub use process::ProcessId;
pub use process::{ProcessState, ended};
#[doc(hidden)]
pub use program_environment::refuse_other_clusters;
pub use programs::{Programs, own_name, simulator_command};
#[doc(hidden)]
pub use ready::NotReady;
pub use ready::{wait_until_ready, wait_until_usable};
#[doc(hidden)]
pub use reservation::{Created, remove_unused_records};
pub use snapshots::snapshot_summary;
pub use squall_server::flags::{Part, ProcessImages, Recovery, SandboxFlags, SnapshotSummary, TimingProfile};
pub use usage::{ThreadTime, Usage};

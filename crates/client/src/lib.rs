//! A client for Squall clusters. It finds a cluster, connects to any of its apiservers, fails over when one is down,
//! and watches without gaps.
//!
//! - [`Kubeconfig`] locates a cluster, and [`files`] reads user-supplied files with a size limit.
//! - [`Client`] sends requests for a [`ResourceRef`], retries them, and reports them to an [`Observer`]. It also
//!   manages Raft members, checks permissions, issues service account tokens and evicts pods.
//! - [`Api`] gives typed access to one kind. [`Watch`] and [`Cache`] follow a collection.
//! - [`Journal`] reads every change of the cluster.
//! - [`events`] records events, [`Elector`] elects a leader, and [`wait_for`] waits for a condition.
//!
//! # Example
//!
//! List pods in the cluster that `squall cluster up` started in the current directory:
//!
//! ```no_run
//! use std::path::Path;
//!
//! use squall_api::core::v1::Pod;
//! use squall_client::{Api, Client, Kubeconfig};
//!
//! # async fn example() -> Result<(), squall_client::Error> {
//! let kubeconfig = Kubeconfig::read(Path::new(".squall/kubeconfig"))?;
//! let client = Client::new(&kubeconfig.current()?)?;
//!
//! let pods: Api<Pod> = Api::new(client, "default");
//! for pod in pods.list("app=web", "").await? {
//!     println!("{}", pod.metadata.name);
//! }
//! # Ok(())
//! # }
//! ```

#![warn(missing_docs)]
// This crate reads untrusted numbers, so unchecked arithmetic is allowed only in tests.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod access;
mod account;
mod admin;
mod api;
mod apiserver_discovery;
mod bearer;
mod cache;
mod call;
mod client;
mod correlate;
mod election;
mod endpoints;
mod error;
pub mod events;
mod eviction;
mod exchange;
mod failover;
pub mod files;
mod journal;
mod kubeconfig;
mod requests;
mod resource;
mod retry;
mod status;
mod stub;
mod trace;
mod transport;
mod wait;
mod watch;
mod watch_backoff;
mod write_batch;

pub use access::{Identity, Review};
pub use api::{Api, DeleteParams, manifest};
pub use cache::{Cache, Change, Selects};
pub use client::{Client, Gate, RequestGate};
pub use election::{Elector, ElectorConfig, IdleRenewal, Term};
pub use endpoints::{Connect, over_tls};
pub use error::Error;
pub use exchange::{Exchange, Observer, RequestBody};
pub use journal::Journal;
pub use kubeconfig::{ClusterEntry, DIR, ExecPlugin, ExternalCluster, Kubeconfig, Trust, nearest_dir};
pub use requests::Reply;
pub use resource::ResourceRef;
pub use squall_api::error::Reason;
pub use squall_proto::squall::admin::v1::{StateAt, StatusReply as MemberStatus};
pub use squall_proto::squall::api::v1::manifest::Encoding;
pub use squall_proto::squall::api::v1::{DeleteRequest, Fence, LogsReply, LogsRequest, Manifest, WriteOptions};
pub use squall_proto::squall::journal::v1::Shown;
pub use status::api_error;
pub use wait::{TimedOut, WAIT_TIMEOUT, wait_for};
pub use watch::{Event, Selection, Watch};

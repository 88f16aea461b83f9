//! A read-only client for Kubernetes clusters other than Squall's. It can connect to any cluster that kubectl can.
//!
//! - `config` merges kubeconfig files and flags into a [`Target`]: one cluster and one user.
//! - `login` gets that user's credentials.
//! - `connector` opens connections, using the `proxy` and `tls` modules.
//! - `transport` sends GET requests through a `kube` client, with timeouts, retries and renewed credentials.
//! - `bridge` translates Squall's gRPC calls into GET requests, so that commands use a normal
//!   [`squall_client::Client`].
//!
//! Start with [`Kubeconfigs`], and then [`Connection`].
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod bridge;
mod config;
mod connection;
mod connector;
mod login;
mod proxy;
mod tls;
mod transport;

pub use bridge::{Secrets, Warnings};
pub use config::{Kubeconfigs, Overrides, ServiceAccount, Target};
pub use connection::Connection;
pub use transport::is_connection_error;

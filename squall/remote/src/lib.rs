//! A read-only client for Kubernetes clusters other than Squall's. It can connect to any cluster that kubectl can.
//!
//! - `login` gets the credentials of a kubeconfig's user.
//! - `connector` opens connections, using the `proxy` and `tls` modules.
//! - `transport` sends GET requests, with timeouts, retries and renewed credentials.
//! - `bridge` translates Squall's gRPC calls into GET requests, so that commands use a normal
//!   [`squall_client::Client`].
//!
//! Start with [`connect`].
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod bridge;
mod connection;
mod connector;
mod login;
mod proxy;
mod tls;
mod transport;

pub use connection::connect;

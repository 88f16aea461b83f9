//! A simulated kubelet and its runtime.
//!
//! A node is two processes: the `agent` is the kubelet, which manages the pods bound to its node and reports on them;
//! the `runtime` runs the containers and the service data plane. They communicate over a Unix socket, so that a kubelet
//! can die while its pods keep serving.
//!
//! A runtime that runs real programs has a third process, their `keeper`.
//!
//! A `crowd` is many nodes in one process: the same kubelets and runtimes, with one connection for all of them.

// This crate reads numbers from outside. Tests may count on their own.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod agent;
pub mod catalogue;
pub mod crowd;
mod environment;
mod keeper;
pub mod lifecycle;
mod line;
pub mod program;
pub mod runtime;
mod service_links;
mod volumes;

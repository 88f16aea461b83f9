//! The infrastructure shared by every long-running process of a cluster: process startup, flags, tracing, signals, TLS
//! and caller identity, connections to nodes, limited file reads, batching, timing, and fault injection.

// This crate does arithmetic on untrusted numbers. Tests are exempt from the lint.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod announcement;
pub mod batch;
mod coalescing;
pub mod direct;
pub mod faults;
pub mod files;
pub mod flags;
mod gateway;
pub mod grpc;
#[cfg(target_os = "linux")]
mod huge_pages;
pub mod identity;
pub mod lean;
pub mod links;
mod listener;
pub mod logging;
mod panics;
pub mod ports;
mod process;
pub mod recovery;
mod shared_listener;
mod simulation;
mod timing;
pub mod tls;
pub mod traces;
pub mod transport;
mod trust;

pub use gateway::{Gateway, confirm_connected, destination};
pub use panics::{Guarded, guarded};
pub use process::{Work, first_of, raise_file_limit, raise_soft_file_limit, run};
pub use shared_listener::accept_shared;
pub use simulation::{prepare_simulation, simulate};
pub use timing::{Timing, until_next_tick};

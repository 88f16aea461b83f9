//! The infrastructure shared by every long-running process of a cluster: process startup, flags, tracing, signals, TLS
//! and caller identity, connections to nodes, batching, timing, the journal, and fault injection.

// This crate does arithmetic on untrusted numbers. Tests are exempt from the lint.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod batch;
pub mod carried;
pub mod faults;
pub mod flags;
mod gateway;
pub mod identity;
pub mod journal;
mod pages;
mod panics;
mod process;
mod shared_listener;
mod timing;
pub mod tls;
pub mod traces;
mod trust;

pub use gateway::{Gateway, destination, say_connected};
pub use panics::{Guarded, guarded};
pub use process::{Work, ask_for_files, first_of, run};
pub use shared_listener::accepted_with_others;
pub use timing::{Timing, until_beat};

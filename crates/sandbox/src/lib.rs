//! Runs real programs in Linux namespaces or under Landlock, without root. The crate knows nothing about Kubernetes and
//! depends on no other Squall crate.
//!
//! `linux` has the sandbox. A portable build, such as that for macOS, has `portable` instead. Simulated containers use
//! the other modules too, so every build has them.

// This crate does arithmetic on untrusted input, so overflow must be handled.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod limits;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;
mod system;
mod transport;

pub use limits::{Resources, limit_files, write_limits};
#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::*;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub use portable::*;
pub use system::{DEVICES, SYSTEM_DIRECTORIES, system_files};
pub use transport::Transport;

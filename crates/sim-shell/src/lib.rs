//! The shell, commands and file system of simulated containers.
//!
//! Manifests are full of small scripts: probes, hooks, and init containers that wait for a Service. This crate runs
//! them without starting a process. [`shell`] interprets a script, and [`tools`] implements commands such as `sleep`
//! and `wget`. [`files`] is the container's file system, which includes its [`volumes`].
//!
//! Not every command is simulated. The result of any other command is assumed, which usually means that it succeeds
//! without output. Every [`value`] records whether it was simulated or only assumed.
//!
//! The container runtime provides an [`environment::Environment`], which includes the [`network`] and the image. The
//! runtime also connects a command's [`input`] and its output ([`outlet`]) through [`streams`].

// This crate does arithmetic on untrusted input, so overflow must be handled.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod environment;
#[cfg(test)]
mod fakes;
pub mod files;
pub mod hosted;
pub mod input;
pub mod network;
pub mod outlet;
pub mod shell;
pub mod streams;
pub mod tools;
pub mod value;
mod variables;
pub mod volumes;

//! Reads manifests that need no rendering, and groups them into the targets that are deployed together.

mod classify;
mod file;
mod group;
mod links;
mod targets;
mod unit;

pub use file::standard_input;
pub use targets::{Manifests, read, read_together};

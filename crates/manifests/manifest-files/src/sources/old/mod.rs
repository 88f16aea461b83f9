//! Finds the old version of each [target](crate::target), for a test of a change.
//!
//! The modules work in this order:
//!
//! 1. `tree` locates the old files. For a git revision, `dependencies` adds the subcharts that git ignores.
//! 2. `rendering` renders both versions, except where `fingerprint` shows identical input.
//! 3. `ownership` finds the objects that Flux or Argo CD would delete although they are still in the manifests.
//! 4. `pairing` gives each new target its old version, and `pairs` renders the upgrade.
//! 5. `comparison` keeps the targets that changed.
//!
//! `changed_files` records how the test covers each changed file. `running` takes the old version from a cluster
//! instead.

mod changed_files;
mod comparison;
mod dependencies;
mod fingerprint;
mod lasting_errors;
mod moves;
mod ownership;
mod pairing;
mod pairs;
mod removals;
mod rendering;
pub mod running;
mod tree;

#[cfg(test)]
mod tests;

pub use comparison::{OldVersion, compare};
pub use tree::OldTree;

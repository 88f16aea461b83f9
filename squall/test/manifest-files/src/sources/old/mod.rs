//! Finds the old version of each [target](crate::target), for a test of a change.
//!
//! The modules work in this order:
//!
//! 1. `tree` locates the old files. For a git revision, `dependencies` adds the subcharts that git ignores.
//! 2. `rendering` renders both versions, but of the unchanged targets only those that `interest` selects.
//! 3. `ownership` finds the objects that Flux or Argo CD would delete although they are still in the manifests.
//! 4. `pairing` gives each new target its old version, and `pairs` renders the upgrade.
//! 5. `comparison` keeps the targets that changed.
//!
//! `changed_files` records how the test covers each changed file. `unknown` accounts for the parts that cannot be
//! rendered, and `gaps` decides which of them are old. `objections` finds the mistakes that only the files show.

mod changed_files;
mod comparison;
mod dependencies;
mod gaps;
mod interest;
mod lasting_errors;
mod moves;
mod objections;
mod ownership;
mod pairing;
mod pairs;
mod removals;
mod rendering;
mod tree;
mod unknown;

#[cfg(test)]
mod tests;

pub use comparison::{OldVersion, compare};
pub use tree::OldTree;

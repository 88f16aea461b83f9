//! Turns verified fixes, which change rendered objects, into edits of the files that the user maintains.
//!
//! `plain` edits manifests in place, `overlay` adds patches to a kustomization, and `chart` looks for Helm values. Each
//! of them is a `Translator`. `rendering` checks that the edited input renders the verified objects. `selection`
//! decides which fixes are safe to apply together. `sharing` finds the fixes that can be made in a common base, such as
//! the base of several overlays. `patch` prints the change for `git apply`.

mod selection;
mod sharing;
mod translator;

mod chart;
mod overlay;
mod plain;

mod edits;
mod merge;
mod patch;
mod rendering;

#[cfg(test)]
mod tests;

pub use edits::{Delivery, Edits};

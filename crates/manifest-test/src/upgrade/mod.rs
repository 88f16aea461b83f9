//! Compares two versions of a target. Everything here is pure.
//!
//! - `release` indexes the objects of one version, and `needs` lists what their pods refer to.
//! - `tool` knows when a deploy tool applies and deletes an object.
//! - `transition` is the step from one version to the other, and `difference` finds the changed fields.
//! - `admission` decides which updates a cluster rejects.
//! - `scope` pairs the workloads, and chooses those to test.
//! - `rules` derives the findings that only an upgrade shows, and `existing` marks those that the old version has too.

mod admission;
mod difference;
pub mod existing;
mod needs;
mod release;
pub mod rules;
mod scope;
mod tool;
mod transition;

pub use release::{Item, Release};
pub use scope::{attach, attach_like};
pub use tool::Stage;
pub use transition::{Fate, Transition};

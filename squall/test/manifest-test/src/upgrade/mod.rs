//! Compares two versions of a target (a chart, an overlay or a group of manifests). Nothing here has side effects.
//!
//! - `release` indexes the objects of one version, and `needs` lists what their pods refer to.
//! - `transition` is the step from one version to the other, and `difference` finds the changed fields.
//! - `deploy` performs the steps of the deploy tool. `apply` merges a manifest into a live object, and `admission`
//!   decides whether a cluster accepts the result.
//! - `scope` pairs the workloads, and chooses those to test.

pub mod admission;
mod apply;
pub mod deploy;
pub mod difference;
pub mod needs;
pub mod policies;
pub mod release;
mod scope;
pub mod transition;

pub use release::{Item, Release, is_restarted_otherwise};
pub use scope::{attach, attach_like, model_of};
pub use transition::{Fate, Transition};

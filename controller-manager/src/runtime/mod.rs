//! The runtime that all controllers share: the caches, the work queue, and the executor that performs the controllers'
//! plans.
//!
//! A key identifies an object to reconcile. For each key, a controller observes the caches and returns a plan, without
//! side effects. The runtime never reconciles a key before the caches contain the controller's last write for that key.

mod action;
mod aggregated;
mod cached_kind;
mod caches;
mod controller;
mod custom_resources;
mod executor;
mod graph;
pub mod ownership;
mod queue;
mod untyped;

pub use action::{Action, Plan, Scaling};
pub use cached_kind::CachedKind;
pub use caches::{Caches, ObjectChange};
pub use controller::{Controller, Handle, start, start_for_pods};
pub use custom_resources::served_kinds;
pub use graph::{Lookup, ObjectRef};
pub use queue::Key;
pub use untyped::Untyped;

//! Server-side apply: field ownership and the merge of applied configurations. It operates on JSON and does no I/O. The
//! Kubernetes equivalent is structured-merge-diff.
//!
//! - `fields` defines a set of fields.
//! - `form` determines whether a value is owned as a whole or in parts.
//! - `walk` finds the fields of a document and the differences between two documents.
//! - `merge` merges a configuration into a document, and removes fields.
//! - `order` determines the order of items in a merged list.
//! - `owners` tracks the owners of fields, and `entries` stores them in `managedFields`.
//! - `scope` limits ownership to the fields that a subresource writes.
//! - `last_applied` handles the migration from client-side apply.

mod conflict;
mod entries;
mod fields;
mod form;
mod last_applied;
mod merge;
mod order;
mod owners;
mod scope;
#[cfg(test)]
mod suite;
mod walk;

pub use conflict::{Conflict, OnConflict};
pub use entries::{Manager, Operation};
pub use owners::{applied, updated};
pub use walk::ambiguities;

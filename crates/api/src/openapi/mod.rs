//! Generates the OpenAPI documents from the message schemas and the list of kinds. `kubectl explain` displays them, and
//! clients read them before a dry run. This module does no I/O.

mod custom;
mod definitions;
mod operations;
mod required;
mod swagger;
mod v2;
mod v3;

pub use custom::{Custom, document as custom};
pub use swagger::document as swagger;
pub use v2::document as v2;
pub use v3::{document as v3, groups as v3_groups};

/// The title of the documents.
const TITLE: &str = "Squall";
/// The version of Kubernetes that the API follows.
const VERSION: &str = "v1.36.0";

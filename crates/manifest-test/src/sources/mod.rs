//! Finds the manifests at the paths that the user names, and divides them into targets: sets of objects that are
//! deployed together.
//!
//! The `walk` module lists charts, kustomizations and other files. `helm` renders the charts, `kustomize` builds the
//! kustomizations, and `plain` reads and groups the other files. Nothing here validates an object or changes a file.

mod request;

mod discovery;
mod walk;

mod helm;
mod kustomize;
mod plain;

mod background;
mod download;
mod entry;
mod ignores;
mod paths;
mod placeholders;
mod program;
mod template;
mod workload;

#[cfg(test)]
mod tests;

pub use discovery::discover;
pub use request::{Discovery, HelmOptions, Request};

//! Finds the manifests at the paths that the user names, and divides them into targets: sets of objects that are
//! deployed together.
//!
//! The `walk` module lists charts, kustomizations and other files. `helm` renders the charts, `kustomize` builds the
//! kustomizations, `generator` runs helmfile and commands, and `plain` reads and groups the other files. `gitops` reads
//! the objects of Flux and Argo CD, from which `rounds` and `adoption` build the tree of `owners`. `undeployed` drops what
//! is outside that tree, and `prerequisites` finds the owners that cannot sync.
//! `surroundings` shares objects, such as a NetworkPolicy, between the targets of an environment.
//! `old` finds the version that a change replaces, and `running` takes it from a cluster. All external programs are
//! started through `tool`. Nothing here validates an object or changes a user's file.

mod request;

mod adoption;
mod discovery;
mod fingerprint;
mod inventory;
mod job;
mod markers;
pub mod migration;
mod old;
mod owners;
mod prerequisites;
mod rounds;
pub mod running;
mod surroundings;
mod undeployed;
mod version;
mod walk;

mod generator;
mod gitops;
mod helm;
mod kustomize;
mod plain;

mod appearance;
mod background;
mod contents;
mod download;
mod entry;
pub(crate) mod git;
mod identity;
mod ignores;
mod paths;
mod patterns;
mod placeholders;
mod references;
mod rendered;
mod separators;
mod template;
mod tool;
mod users;
mod workload;
mod workspace;

#[cfg(test)]
pub(crate) mod tests;

pub use discovery::{Deployed, Environments, boundary, discover, environments, learn_sources};
pub use generator::NOT_ALLOWED;
pub use git::Git;
pub use helm::{ChartParts, check_values_source};
pub use kustomize::OverlayFiles;
pub use old::{OldTree, OldVersion, compare};
pub use paths::shorten;
pub use placeholders::parse_with_placeholders;
pub use plain::standard_input;
pub use request::{Command, Discovery, HelmOptions, Request, Role, SharedSettings};
pub use users::overlays_by_file;
pub use walk::check_source;
pub use workspace::Workspace;

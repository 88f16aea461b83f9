//! Reads the Flux and Argo CD objects that deploy other manifests.
//!
//! A *release* is a Flux `HelmRelease`, or an Argo CD `Application` with a chart. The modules are:
//!
//! - `flux` and `argo` read what a release installs, and `scope` resolves its references.
//! - `rendering` turns a release into a [target](crate::target): a set of objects that are tested together.
//! - `synced` reads the objects that apply a directory, and `build` renders the directory with their settings.
//! - `tools` infers the deploy tool of the directories that `build` does not render.
//! - `application_set` generates `Application` objects.
//! - `owner` says which objects Flux and Argo CD delete.
//! - `reach` says where an owner reads and deploys, and `refusals` and `project` find what the tools reject.

mod release;

mod application_set;
mod argo;
mod build;
mod extract;
mod flux;
mod owner;
mod project;
mod reach;
mod refusals;
mod rendering;
mod scope;
mod synced;
mod templating;
mod tools;

#[cfg(test)]
mod tests;

pub use application_set::expand;
pub use argo::is_override_file;
pub use build::{Build, Content};
pub use extract::releases;
pub use flux::installed_as;
pub use owner::OwnerKind;
pub use project::denials;
pub use reach::{destination, open_references, own_sources, possible_directories};
pub use refusals::of_owner as refusal;
pub use release::{ChartSource, Release, Values, release_name, skipped};
pub use rendering::render;
pub use scope::{Catalog, Roots, Scope};
pub use synced::{is_sync, synced_directories};
pub use tools::{UntestedSync, infer_tools};

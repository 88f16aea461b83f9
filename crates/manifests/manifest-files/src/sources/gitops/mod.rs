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

mod release;

mod application_set;
mod argo;
mod build;
mod extract;
mod flux;
mod owner;
mod rendering;
mod scope;
mod synced;
mod templating;
mod tools;

#[cfg(test)]
mod tests;

pub use application_set::{expand, is_application_set};
pub use argo::is_override_file;
pub use build::Build;
pub use extract::{MARKERS, lacks_values, read_releases, take_releases};
pub use flux::installed_as;
pub use owner::OwnerKind;
pub use release::{ChartSource, Release, Values, release_name, skipped};
pub use rendering::render;
pub use synced::{Synced, is_sync, synced_directories};
pub use tools::{UntestedSync, infer_tools};

//! Reads the objects with which Flux and Argo CD deploy other manifests.
//!
//! A *release* is a Flux `HelmRelease`, or an Argo CD `Application` with a chart. `flux` and `argo` read what a release
//! installs, with the help of `scope`, and `rendering` turns it into a target. `tools` reads the objects that sync a
//! directory.

mod release;

mod argo;
mod extract;
mod flux;
mod rendering;
mod scope;
mod tools;

#[cfg(test)]
mod tests;

pub use extract::{MARKERS, lacks_values, take_releases};
pub use release::{ChartSource, Release, Values, release_name};
pub use rendering::render;
pub use tools::{UntestedSync, infer_tools, is_sync};

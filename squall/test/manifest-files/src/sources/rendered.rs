//! The result of rendering a chart or a kustomization.

use crate::target::{Skipped, Target};

/// What became of a chart or a kustomization.
#[derive(Clone)]
pub enum Rendered {
    /// It was rendered, or failed because of an error in its files.
    Target(Box<Target>),
    /// It is a helmfile with these releases. The name of each target is the title of its release.
    Releases(Vec<Target>),
    /// It cannot be rendered in this environment, and is reported as not tested.
    Skipped(Skipped),
    /// The program that renders it is not installed.
    NotInstalled(Skipped),
    /// It is not meant to be deployed.
    Nothing,
}

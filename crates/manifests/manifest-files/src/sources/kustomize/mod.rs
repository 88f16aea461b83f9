//! Chooses the kustomizations to test, and builds them with `kustomize build` or `kubectl kustomize`.

mod again;
mod build;
mod copy;
mod file;
mod origin;
mod select;

pub use again::OverlayFiles;
pub use build::build;
pub use file::{FILE_NAMES, bases_of, file_in, inputs_of};
pub use select::{Overlay, select};

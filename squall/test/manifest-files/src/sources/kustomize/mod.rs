//! Chooses the kustomizations to test, and builds them with `kustomize build` or `kubectl kustomize`.

mod again;
mod build;
mod charts;
mod copy;
mod file;
mod ksops;
mod origin;
mod partial;
mod patches;
mod remote;
mod select;
mod staging;

pub use again::OverlayFiles;
pub use build::build;
pub use file::{FILE_NAMES, bases_of, file_in, inputs_of};
pub use remote::Remote;
pub use select::{Overlay, Overlays, select};
pub use staging::LOAD_OPTION;

//! Obtains the real images that the user asks for. Without such a request, nothing here touches the network or the
//! image cache.
//!
//! `settings` says which images are wanted, and `loading` gets them.

pub(crate) mod blame;
mod loading;
mod settings;

pub use loading::{ImageRequest, LoadedImages, ProgressView, UsedImages};
pub use settings::{ImageSource, RealImages};

//! Gets container images from archives, a local Docker or Podman, and registries, and unpacks them into a cache.
//!
//! Start with [`Store`], which returns an [`Image`]. Every function blocks. This crate knows nothing about Kubernetes,
//! and never runs a program from an image.
//!
//! ```text
//! store -> archive, engine, registry   read the manifest, the configuration and the layers
//!       -> cache                       locks, names and atomic updates
//!            -> unpack                 flattens the layers into one directory
//!       <- image                       the configuration, and lookups inside that directory
//! ```

// This crate does arithmetic on numbers from untrusted input, so overflow must be handled explicitly.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod archive;
mod cache;
mod compression;
mod config;
mod digest;
mod engine;
mod error;
mod image;
mod lock;
mod manifest;
mod metadata;
mod name;
mod paths;
mod progress;
mod registry;
mod selection;
mod settings;
mod store;
mod tar_reader;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod unpack;
mod users;

pub use cache::{Pruned, Source, Summary};
pub use config::{Config, Port};
pub use error::{Error, ErrorKind, Result};
pub use image::{DEFAULT_PATH, Image};
pub use metadata::{Capabilities, FileMetadata};
pub use progress::{Progress, ProgressCallback, format_bytes};
pub use selection::Selection;
pub use store::{Loaded, PullPolicy, Pulled, Store};
pub use users::User;

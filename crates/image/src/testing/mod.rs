//! Builds images and serves them from a mock registry, for the tests of this crate and of its users.

#![expect(clippy::unwrap_used, reason = "a panic fails the calling test")]

mod builder;
mod layer;
mod script;
mod server;

pub use builder::{Blobs, ImageBuilder, store};
pub use layer::{Layer, gzip};
pub use script::write_script;
pub use server::{MockServer, Reply, Request};

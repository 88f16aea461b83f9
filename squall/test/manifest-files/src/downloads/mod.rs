//! Gets remote charts and kustomize resources through a cache.
//!
//! A test downloads what it needs, unless it is offline. A *fetch* is a separate run that only fills the cache. For a
//! pull request, the fetch may be restricted to the *sources* (repositories) that the base revision names.

mod cache;
mod failure;
mod session;

pub use session::{Download, Downloads, Item, MAX_DOWNLOAD_BYTES};

pub use session::NOT_CACHED;

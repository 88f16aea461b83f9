//! Tests pods that run the real container images of `tests/images`.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

mod benchmark;
mod containers;
mod host;
mod node_features;
mod servers;

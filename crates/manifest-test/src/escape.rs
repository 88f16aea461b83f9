//! Escapes text from manifests for terminals, CI logs and shells.

pub use squall_objects::escape::*;

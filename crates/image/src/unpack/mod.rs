//! Flattens the layers of an image into one directory, by the rules of the OCI image specification.
//!
//! `layer` reads, bounds and verifies a layer. `tree` applies its entries to the directory. `attributes` remembers what
//! cannot be stored on disk, and records it after the last layer.

mod attributes;
mod layer;
#[cfg(test)]
mod tests;
mod tree;

pub use layer::Unpacker;

//! Which fields of the workload, pod, Service and volume kinds take effect in Squall.
//!
//! `table` classifies every field. `warning` tells a client about the ignored fields of an object. The tests check the
//! table against the schema, and generate the compatibility page from it.

mod table;
#[cfg(test)]
mod tests;
mod warning;

pub use warning::warning;

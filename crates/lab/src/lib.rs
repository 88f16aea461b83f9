//! The crash lab: injects faults into clusters and records the results.
//!
//! - [`scenario`] defines what users do, which [`faults`] occur when, and what is expected.
//! - [`runner`] runs a scenario on its own cluster. The referee judges the run, and [`report`] formats the result.
//! - [`random`] generates scenarios. [`demo`] is a rollout under load in which both leaders are killed.
//! - [`soak`] tests the store for any length of time.
//! - [`tap`] injects faults into individual requests, and [`objects`] watches objects of every kind.
//! - [`help`] formats the examples in command help.

pub mod demo;
pub mod faults;
pub mod help;
pub mod objects;
pub mod random;
pub mod report;
pub mod runner;
pub mod scenario;
#[cfg(test)]
mod schemas;
pub mod soak;
pub mod tap;

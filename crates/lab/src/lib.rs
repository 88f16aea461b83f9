//! The crash lab: injects faults into clusters and records the results.
//!
//! - [`scenario`] defines what users do, which [`faults`] occur when, and what is expected.
//! - [`runner`] runs a scenario on a new cluster. The referee (the `squall-referee` crate) checks the recorded run, and
//!   [`report`] formats the result.
//! - [`simulator`] is the child process that runs a scenario on a virtual clock. [`wire`] encodes what it sends back.
//! - [`random`] generates scenarios, and [`series`] stores the results of many runs.
//! - [`demo`] is a rollout under load, during which the Raft leader and the controller leader are killed.
//! - [`soak`] is a long-running test of the store under faults.
//! - [`tap`] intercepts individual API requests to inject faults into them.
//! - [`objects`] watches objects of every kind, and makes those of different runs comparable.
//! - [`argo`] has the definitions and steps for Argo Rollouts.
//! - [`help`] formats the examples in command help.

pub mod argo;
pub mod demo;
pub mod faults;
pub mod help;
pub mod host;
pub mod objects;
pub mod random;
pub mod report;
pub mod runner;
pub mod scenario;
#[cfg(test)]
mod schemas;
pub mod series;
pub mod simulator;
pub mod soak;
pub mod tap;
pub mod wire;

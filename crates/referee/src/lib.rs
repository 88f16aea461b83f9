//! The referee: checks a recorded test run, and decides whether the cluster behaved correctly. It uses no network,
//! clock or processes, and depends only on the `api` crate.
//!
//! - [`history`] holds every change to the store.
//! - [`invariants`] are the rules that every write must satisfy, and [`judge`] applies them to a history.
//! - [`evidence`] is everything else that was observed during the run.
//! - [`verdict`] combines all of these into an outcome.

pub mod evidence;
pub mod history;
pub mod invariants;
pub mod judge;
pub mod verdict;

//! Verifies the fixes that [`squall_why`] proposes, by trying them in a simulated copy of the cluster.
//!
//! A *candidate* is a proposed fix. A *trial* is one simulation, which runs the commands of one candidate. The
//! *baseline* is a trial without commands. The baseline should get stuck in the same way as the real cluster. The
//! *subjects* are the objects that a trial waits for. A fix passes only if their rollouts complete, and
//! [`squall_why::effect_on_requests`] finds no failing request in their final state.
//!
//! 1. `copy` reads the objects that matter, and reduces them. It is the only module that accesses the real cluster.
//! 2. `search` runs the baseline, and then one trial after another, until a candidate works.
//! 3. `trial` starts a child process for each trial, and `simulation` is the code that runs in it.
//! 4. `judge` decides what the outcome of a trial proves.
//! 5. `report` is the result, which `text` formats.

// This crate reads untrusted numbers, so unchecked arithmetic is allowed only in tests.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod candidate;
mod copy;
#[cfg(test)]
mod fixtures;
mod judge;
mod objects;
mod operation;
mod report;
mod search;
mod simulation;
mod text;
mod trial;

pub use candidate::CommandLine;
pub use report::{InjectedFault, Report};
pub use search::{Attempt, skip_verification, verify};
pub use simulation::trial_job;
pub use trial::TRIAL_ARGUMENT;

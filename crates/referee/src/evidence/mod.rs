//! The observations of a scenario other than its history: arms, requests, faults and their receipts, leaders, and
//! checker results.
//!
//! All times are relative to the start of the recording.

mod arm;
mod checkers;
mod cpu;
mod faults;
mod leaders;
mod requests;

pub use arm::{ArmRecord, Basis, Blocker, ExpectationResult, Floor, LoadRecord, Obstacle, Problem, StepRecord};
pub use checkers::CheckerResults;
pub use cpu::CpuSample;
pub use faults::{FaultRecord, Harm, Receipt};
pub use leaders::{Lane, LeaderRole};
pub use requests::{CauseKind, FailedRequest, FailureMode, Requests, TimedRequest};

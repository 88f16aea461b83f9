//! Everything that was observed during a scenario, apart from the history of the store. This includes the steps of each
//! arm (one of the scenario's concurrent step lists), client requests, faults and their effects, leaders, and the
//! results of consistency checks.
//!
//! All times are relative to the start of the recording.

mod arm;
mod checkers;
mod cpu;
mod faults;
mod leaders;
mod requests;

pub use arm::{
    ArmRecord, Blocker, DecidedBy, ExpectationResult, Floor, LoadRecord, Obstacle, Problem, Routing, StepRecord,
};
pub use checkers::CheckerResults;
pub use cpu::CpuSample;
pub use faults::{FaultRecord, Harm, Receipt};
pub use leaders::{LeaderRole, LeaderTerm};
pub use requests::{CauseKind, FailedRequest, FailureMode, Requests, TimedRequest};

//! Measures how real containers start and stop. It records what clients see, and leaves the conclusions to its caller.
//!
//! - `trace` defines what to measure, and the results.
//! - `session` deploys a scenario, and deletes pods while it watches them.
//! - `pods` reads the state of those pods.
//! - `held` keeps requests and connections open across a stop signal.
//! - `jobs` finds the Jobs that failed meanwhile.

mod held;
mod jobs;
mod pods;
mod session;
mod trace;

pub use session::measure;
pub use trace::{
    ContainerTrace, Endpoint, Exit, FailedJob, Failure, HeldConnections, Measurements, OpenRequest, PodTrace, Subject,
};

//! Runs a scenario: starts a cluster, records what happens in it, and runs the scenario's arms. An *arm* is a list of
//! steps, and all arms run concurrently.
//!
//! - `run` drives a run from start to finish. `state` holds the state that all arms share, including their `barriers`.
//! - `arm` runs the steps of one arm. It uses `arm_state` to check conditions, `drain` to drain nodes, and `faults` to
//!   inject faults.
//! - `command_exit` checks how a command exited, and `expectation` checks what an arm expects at its end.
//! - `destination` finds the Service to which generated requests are sent, through an `ingress` if necessary.
//! - `lanes` records who the leaders are over time.
//! - `cpu` measures CPU contention.
//! - `losses` finds the pods that failed requests.
//! - `view` provides live snapshots of the run.
//! - `blocked` detects a rollout that cannot finish, and `diagnosis` explains why a condition does not hold.
//! - `zombies` checks for removed pods that still accept connections.
//! - `record` defines the result of a run.

mod arm;
mod arm_state;
mod barriers;
mod blocked;
mod command_exit;
mod cpu;
mod destination;
mod diagnosis;
mod drain;
mod expectation;
mod faults;
mod ingress;
mod lanes;
mod losses;
mod record;
mod run;
mod state;
mod view;
mod zombies;

pub use losses::{ProgramLine, ProgramLog};
pub use record::{Note, NoteKind, Record};
pub use run::{RunOptions, run};
pub use state::Observer;
pub use view::{VersionPods, View};

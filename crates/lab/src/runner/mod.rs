//! Runs a scenario: starts a cluster with its observers, and runs the arms in parallel.
//!
//! - `run` drives a run from start to finish. `state` holds the state that all arms share, including their `barriers`.
//! - `arm` runs the steps of one arm, using `arm_state` for conditions, `drain` for drains, and `faults` for faults.
//! - `command_exit` checks how a command exited.
//! - `destination` finds the target of a load, through an `ingress` if necessary.
//! - `lanes` records the leaders, `cpu` measures CPU contention, and `losses` finds the pods that failed requests.
//! - `view` provides live snapshots of the run.
//! - `blocked` detects a rollout that cannot finish, and `diagnosis` explains why a condition does not hold.
//! - `zombies` checks for removed pods that still serve.
//! - `record` is the result.

mod arm;
mod arm_state;
mod barriers;
mod blocked;
mod command_exit;
mod cpu;
mod destination;
mod diagnosis;
mod drain;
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

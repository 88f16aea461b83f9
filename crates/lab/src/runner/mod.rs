//! Runs a scenario: starts a cluster, records what happens in it, and runs the scenario's arms. An *arm* is a list of
//! steps, and all arms run concurrently.
//!
//! - `run` drives a run from start to finish, and `arms` its arms. `state` holds the state that all arms share, including their `barriers`.
//! - `options` configures a run. `simulation` hands a run to the simulator, with the messages of `protocol`.
//!   `branching` lets several simulations share their beginnings.
//! - `arm` runs the steps of one arm. It uses `arm_state` to check conditions, `drain` to drain nodes, and `faults` to
//!   inject faults.
//! - `application` hands a whole application to the [`driver`] that knows its programs.
//! - `writes` lists the writes of an arm, or stops at one so that a fault can strike there. `nodes` adds and removes nodes.
//! - [`by_hand`] judges a cluster that no scenario has run on.
//! - `wakeups` decides when a condition must be checked again.
//! - `launcher` starts the commands of an arm, and `command_exit` checks how they exited.
//! - `client` runs several steps as one client, and `workspace` holds the files of its programs. `overlap` starts a
//!   second client beside it.
//! - `expectation` checks what an arm expects at its end.
//! - `load` starts and stops the requests of an arm. `destination` finds their Service, through an `ingress` if
//!   necessary, and `edges` runs the ingress controllers and load balancers that they pass.
//! - `leaders` records who the leaders are over time.
//! - `cpu` measures CPU contention, and `capacity` decides how many runs may go on at once.
//! - `backends` knows the pods that get requests, and `program_logs` what their programs have printed.
//! - `view` provides live snapshots of the run, and [`timeline`] its pod counts over time.
//! - `blocked` detects a rollout that cannot finish, and `failed_start` a real program that cannot start.
//! - `promotion` ends the pauses of an Argo Rollout.
//! - `diagnosis` explains why a condition does not hold.
//! - `zombies` checks for removed pods that still accept connections.
//! - [`measurement`] deploys a scenario, and measures how its real containers start and stop.
//! - `record` defines the result of a run, and `differences` names where Kubernetes would behave differently.

mod application;
mod arm;
mod arm_state;
mod arms;
mod backends;
mod barriers;
mod blind_spots;
mod blocked;
mod branching;
pub mod by_hand;
mod capacity;
mod client;
mod command_exit;
mod cpu;
mod destination;
mod diagnosis;
mod differences;
mod drain;
pub mod driver;
mod edges;
mod expectation;
mod failed_start;
mod faults;
mod ingress;
mod launcher;
mod leaders;
mod load;
pub mod measurement;
mod nodes;
mod options;
mod outside_client;
mod overlap;
mod program_logs;
mod promotion;
pub(crate) mod protocol;
mod record;
mod run;
mod simulation;
mod state;
mod stuck;
pub mod timeline;
mod view;
mod wakeups;
mod workspace;
mod writes;
mod zombies;

pub use branching::{Checkpoints, Stage};
pub use capacity::{Capacity, Slot};
pub use client::{Attempt, ClientFailure, ClientRecord};
pub use cpu::Starved;
pub use options::{Backend, ClientOptions, FAST_TIMING_DIVISOR, RunOptions};
pub use outside_client::OutsideClient;
pub use overlap::Overlapped;
pub use program_logs::{ProgramLine, ProgramLog};
pub use record::{Note, NoteKind, Record};
pub use run::run;
pub(crate) use run::{CLUSTER_DIRECTORY, StartedRun};
pub use state::Observer;
pub use view::{VersionPods, View, version_of};
pub use workspace::copy_directory;
pub(crate) use workspace::{WORKSPACES, copy_except};
pub(crate) use writes::stop_at;
pub use writes::{ADMINS, Write, Writer};

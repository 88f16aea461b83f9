//! Simulates the workloads and Jobs of one chart, overlay or group of manifests together, as an *application*. It
//! checks that pods start, requests succeed, data survives and work finishes.
//!
//! ```text
//! model -> Versions -> planning -> Plan -> simulation -> failures -> cause
//! ```
//!
//! - [`Versions`] holds the [workload model](squall_workload) of the old and the new manifests.
//! - [`signs`] finds the failures that need no simulation.
//! - `planning` turns both versions into a [`Plan`], the input of the simulation. `plan` defines its types.
//! - `simulation` is a step of a scenario. It deploys the plan to the lab's cluster, and returns each [`Failure`].
//! - [`cause`] splits a change into parts, and finds a minimal set of parts that still causes a failure.
//!
//! Everything except `simulation` is pure. The caller runs the scenario, and reports the failures.

pub mod cause;
mod failure;
mod graph;
mod plan;
mod planning;
pub mod signs;
mod simulation;

pub use failure::{Event, Failure, Gap, Outcome};
pub use graph::{Connection, Peer};
pub use plan::{NODES, Plan};
pub use planning::cilium::enforces_cilium_policies;
pub use planning::{Neighbors, Versions};
pub use simulation::{DRIVER, Observation};

//! Simulates the workloads and Jobs of one chart, overlay or group of manifests together, as an *application*. It
//! checks that pods start, requests succeed, data survives and work finishes.
//!
//! ```text
//! model -> profile -> planning -> Plan -> simulation -> failures -> cause
//! ```
//!
//! - `profile` infers what the program in each container does. It assumes that the old version works.
//! - `planning` turns both versions into a [`Plan`], the input of the simulation. `plan` defines its types.
//! - `simulation` runs inside the simulator. It deploys the plan to a cluster, and returns each [`Failure`].
//! - [`cause`] splits a change into parts, and finds a minimal set of parts that still causes a failure.
//!
//! Everything except `simulation` is pure. The caller starts the simulator, and reports the failures.

pub mod cause;
mod failure;
mod graph;
mod plan;
mod planning;
mod profile;
mod simulation;
mod timeline;

pub use failure::{Event, Failure, Outcome, Site, Weight};
pub use graph::{Connection, Peer};
pub use plan::{Lifetime, Plan, Resource};
pub use planning::{Neighbors, Surroundings};
pub use profile::apps::Release;
pub use profile::cilium::enforces_cilium_policies;
pub use profile::concerns::find as find_concerns;
pub use profile::program::infer as infer_program;
pub use simulation::{JOB_ARGUMENT, Response, simulate};
pub use timeline::{Lane, LaneState, Timeline};

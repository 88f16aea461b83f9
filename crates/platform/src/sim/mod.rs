//! A simulation: many processes on one thread, with a virtual clock and an in-memory network.
//!
//! All processes share one tokio runtime, whose clock is paused. Whenever no task can run, the clock jumps to the next
//! timer. Computation takes no virtual time.
//!
//! - `world` starts a simulation, and has its clock.
//! - `process` starts and signals simulated processes. `owned` ties each task to its process.
//! - `network` has the listeners and connections.

pub(crate) mod network;
mod owned;
mod process;
#[cfg(test)]
mod tests;
mod world;

pub(crate) use owned::Owned;
pub use process::{Command, Exit, Main, Process, State, current};
#[cfg(any(test, feature = "simulation"))]
pub use world::run;
pub use world::{Programs, START, allow_bridges, is_bridged, is_seeded, is_simulated};
pub(crate) use world::{catch_up_date, now};

//! The tasks, clocks and sockets of a cluster's components. They come from the operating system, unless the calling
//! thread runs a simulation. The same component code therefore runs on both backends.
//!
//! - [`task`], [`time`] and [`net`] mirror the modules of tokio that have these names.
//! - [`process`] has the state that belongs to one process: statics, arguments, working directory and output.
//! - [`sim`] runs many simulated processes on one thread, with a virtual clock and an in-memory network.
//! - [`bridge`] connects a real program to that network, and meanwhile ties the virtual clock to the real one.
//! - [`linux`] says whether this build can run real clusters and sandboxes.
//!
//! `components.clippy.toml` forbids the functions that this crate replaces, because a call to one of them would escape
//! a simulation.

pub mod bridge;
pub mod linux;
pub mod net;
pub mod process;
pub mod sim;
pub mod task;
pub mod time;

pub use sim::{is_seeded, is_simulated};

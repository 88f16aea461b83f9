//! The code that runs inside the simulator, beside a real apiserver, controller-manager and kubelets.
//!
//! - `run` takes the application under test through a series of events, such as a deploy and a drain.
//! - `cluster` writes objects and follows pods, `deploy` imitates a tool such as Helm, and `disruptions` replaces pods.
//! - `verdicts` checks the application after an event.
//! - `process` simulates the program in each container, and `world` holds the state that all programs share.
//! - `network` opens a program's connections, `script` runs its commands, `kubectl` sends its requests to the
//!   apiserver, and `storage` reads and writes its files.

#![expect(clippy::result_large_err, reason = "an obstacle costs far less than the simulated call that meets it")]

mod cluster;
mod deploy;
mod disruptions;
mod kubectl;
mod network;
mod process;
mod run;
mod script;
mod storage;

mod verdicts;
mod world;

pub use run::{DRIVER, Observation};

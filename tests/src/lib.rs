//! The harness of the black-box tests. Each test starts its own cluster, and runs `ctl` the way a user does.

mod binaries;
pub mod browser;
mod ctl;
pub mod hosts;
pub mod images;
pub mod kubectl;
mod lab;
pub mod manifests;
pub mod markdown;
pub mod modules;
pub mod mutants;
pub mod own_network;
pub mod page;
pub mod processes;
pub mod raw;
mod requirements;
mod rest;
pub mod runs;
pub mod transcript;
pub mod walkthrough;
mod webhook;

pub use ctl::{Ctl, Output};
pub use lab::Lab;
pub use processes::{Scratch, running_members};
pub use requirements::{require, require_for, require_namespaces, require_some};
pub use rest::Rest;
pub use squall_checkers::traffic::{Tally, Traffic};
pub use squall_client::wait_for;
pub use webhook::Webhook;

/// Turns a boolean into a condition for [`wait_for`]. The error is the observed state, which is shown on timeout.
pub fn holds<T>(condition: bool, observed: T) -> Result<(), T> {
    if condition { Ok(()) } else { Err(observed) }
}

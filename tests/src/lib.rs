//! Shared code of the black-box tests: a cluster for each test, and `ctl` as a user runs it.

pub mod browser;
mod ctl;
pub mod hosts;
pub mod kubectl;
mod lab;
pub mod manifests;
pub mod modules;
pub mod page;
pub mod processes;
pub mod raw;
mod rest;
pub mod transcript;
mod webhook;

pub use ctl::{Ctl, Output};
pub use lab::Lab;
pub use processes::{Scratch, running};
pub use rest::Rest;
pub use squall_checkers::traffic::{Tally, Traffic};
pub use squall_client::wait_for;
pub use webhook::Webhook;

/// A condition for [`wait_for`]: the error shows the state that was seen instead.
pub fn holds<T>(condition: bool, seen: T) -> Result<(), T> {
    if condition { Ok(()) } else { Err(seen) }
}

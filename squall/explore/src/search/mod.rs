//! Drives an exploration. It records the baseline runs, which have no faults, and runs the fault plans in parallel. It
//! then shrinks each failing plan to the fewest steps that reproduce the failure.
//!
//! Start at [`driver`]. It adapts the project with [`startup`], performs runs with [`attempts`], and passes each
//! [`failure`] to [`confirmation`] and [`findings`]. [`template`] performs only the baseline runs, to write a new
//! `explore.yaml`.

mod attempts;
mod confirmation;
mod driver;
mod failure;
mod findings;
mod options;
mod startup;
mod template;

pub use driver::explore;
pub use options::{Options, Progress, ProgressCallback, ReproduceCommand};
pub use template::describe;

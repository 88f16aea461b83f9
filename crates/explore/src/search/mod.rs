//! Drives an exploration: records the baseline runs, runs the fault plans in parallel, and shrinks the plans that fail.
//!
//! Start at [`driver`]. It performs runs with [`attempts`], and passes each [`failure`] to [`findings`]. [`template`]
//! performs only the baseline runs, to write a new `explore.yaml`.

mod attempts;
mod driver;
mod failure;
mod findings;
mod options;
mod shard;
mod template;

pub use driver::explore;
pub use options::{Options, Progress, ProgressCallback, ReproduceCommand};
pub use shard::Shard;
pub use template::describe;

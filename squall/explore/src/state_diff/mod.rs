//! Compares the objects of a run with those of the baseline runs, which have no faults. This module does no I/O.
//!
//! [`squall_lab::objects`] and [`generated_keys`] remove what differs between any two runs: generated names, UIDs,
//! timestamps, addresses and invented map keys. What still differs among the baseline runs is *noise*. [`judge`]
//! decides for one phase what a run's objects prove despite the noise, and [`expected`] ties these parts together.

mod difference;
mod expected;
mod generated_keys;
mod judge;
#[cfg(test)]
mod tests;

pub use difference::Difference;
pub use expected::{RETAINED_KINDS, StateDiff};

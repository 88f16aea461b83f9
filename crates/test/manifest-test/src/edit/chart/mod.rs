//! Applies fixes to a chart by editing its values. Templates are never edited.
//!
//! The module `values` runs these steps:
//!
//! 1. `catalog` lists the values that the chart has, and `settings` reads the `--set` flags.
//! 2. For each field that a fix changes, `ranking` orders the values that may control the field.
//! 3. `candidates` proposes what to set those values to.
//! 4. `search` renders the chart with each candidate, until the output matches the verified fix.
//! 5. `destination` finds the file to write the values to.

mod values;

mod candidates;
mod catalog;
mod destination;
mod ranking;
mod search;
mod settings;
#[cfg(test)]
mod tests;

pub use values::Chart;

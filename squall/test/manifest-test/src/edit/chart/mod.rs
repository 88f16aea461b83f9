//! Applies fixes to a chart by editing the chart's values. Templates are never edited.
//!
//! The module `values` runs these steps:
//!
//! 1. `catalog` lists the values that the chart has, and `settings` reads the `--set` flags.
//! 2. `ranking` finds the values that may control each changed field, best first.
//! 3. `candidates` proposes new contents for those values.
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

//! A *sweep* repeats an update with each fault at each of its writes. Every repetition is an ordinary scenario of the
//! crash lab, so this crate only plans scenarios and reads their records.
//!
//! - [`subject`] makes the scenario to sweep, and [`update`] splits one of its arms into a setup and an update.
//! - [`row`] has the faults, and [`step`] the writes at which they strike.
//! - [`plan`] enumerates the cells, each of which is one run. [`cell`] judges such a run.
//! - [`map`] collects the results, which [`text`] and [`html`] draw.

pub mod cell;
pub mod html;
pub mod map;
pub mod plan;
pub mod row;
pub mod step;
pub mod subject;
pub mod text;
pub mod update;

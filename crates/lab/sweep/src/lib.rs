//! A *sweep* repeats an update with each fault at each of its writes. Every repetition is an ordinary scenario of the
//! crash lab, so this crate only plans scenarios and reads their records.
//!
//! - [`subject`] makes the scenario to sweep, and [`update`] splits one of its arms into a setup and an update.
//!   [`services`] chooses where requests go.
//! - [`row`] has the faults, and [`step`] the writes at which they strike. [`race`] orders those of a program.
//! - [`plan`] enumerates the cells, each of which is one run. [`cell`] judges such a run, and [`goal`] compares its
//!   objects with those of a run without faults. [`secrets`] masks what it reports.
//! - [`map`] collects the results, and [`mark`] classifies them. `summary` describes them, and [`text`] and [`html`] draw
//!   them.

pub mod cell;
pub mod goal;
pub mod html;
pub mod map;
pub mod mark;
pub mod plan;
pub mod race;
pub mod row;
pub mod secrets;
pub mod services;
pub mod step;
pub mod subject;
mod summary;
pub mod text;
pub mod update;

//! A *sweep* repeats an update with each fault at each of its writes. Every repetition is an ordinary scenario of the
//! crash lab, so this crate plans scenarios, has the lab run them, and reads their records.
//!
//! - [`subject`] makes the scenario to sweep, and [`update`] splits one of its arms into a setup and an update.
//!   `inputs` copies the files that it reads, and `services` chooses where requests go.
//! - [`row`] has the faults, and [`step`] the writes at which they strike. `race` orders those of a program.
//! - [`sweeper`] runs the scenarios: first those of `reference`, which have no faults, and then the cells that [`plan`]
//!   enumerates and [`fill`] selects.
//! - [`cell`] is the result of such a run, and `story` judges its client. `goal` compares its objects with those without
//!   faults, after `names` has matched them, and `difference` says how they differ. [`secrets`] masks what is reported.
//! - [`cause`] names why a second run has not helped, and [`remedy`] tries the script that cures a pending Helm release.
//! - [`map`] collects the results, and [`mark`] classifies them. `summary` counts them, `problem` groups them by cause, and
//!   [`text`], [`markdown`] and [`html`] draw them.

pub mod cause;
pub mod cell;
mod difference;
pub mod fill;
mod goal;
pub mod html;
mod inputs;
pub mod map;
pub mod mark;
pub mod markdown;
mod names;
pub mod plan;
mod problem;
mod race;
mod reference;
pub mod remedy;
pub mod row;
pub mod secrets;
mod services;
pub mod step;
mod story;
pub mod subject;
mod summary;
pub mod sweeper;
pub mod text;
pub mod update;

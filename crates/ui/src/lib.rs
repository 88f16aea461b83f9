//! The web UI and the terminal view, which show a cluster at any revision.
//!
//! These modules hold the state:
//! - `timeline` stores the changes from the journal, which is the apiserver's record of every write.
//! - `marks` picks out the notable changes, and `view` is the state at one revision.
//! - `environment` holds what the store does not know, such as processes and faults. `present` publishes it.
//! - `member_poller`, `stalled`, `update_clients` and `commands` keep the environment current.
//! - `history` has its past, with the faults of `fault_history`.
//! - `load` sends requests to a Service, and `recorded_load` has those of an earlier run.
//!
//! These modules render the state:
//! - `page` produces the HTML, and `language` translates its texts.
//! - `status_line` describes one workload, and `summary` describes one change.
//! - `abbreviation` shortens long names and versions.
//! - `terminal` draws the same state in a terminal.
//!
//! These modules serve the browser:
//! - `server` has the routes, and `auth` decides who has access.
//! - `viewer` computes the updates for each browser.
//! - `recording` exports the timeline as one file.
//! - `form` parses user actions, and `actions` performs them.
//! - `lesson` provides guided tutorials.

mod abbreviation;
mod actions;
mod auth;
mod commands;
mod environment;
mod fault_history;
mod form;
mod history;
mod language;
mod lesson;
mod load;
mod marks;
mod member_poller;
mod page;
mod present;
mod recorded_load;
mod recording;
mod server;
mod stalled;
mod status_line;
pub mod summary;
pub mod terminal;
mod timeline;
mod update_clients;
pub mod view;
mod viewer;
mod web;

pub use environment::Environment;
pub use recorded_load::RecordedLoad;
pub use timeline::Timeline;
pub use web::Ui;

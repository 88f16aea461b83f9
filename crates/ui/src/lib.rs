//! The web UI and the terminal view, which show a cluster at any revision.
//!
//! - State: `timeline` stores the changes from the journal, with their `marks`, and `view` is the state at one
//!   revision. `environment` holds what the store does not know, such as processes and faults, and `history` records it
//!   over time. `member_poller` and `stalled` keep it current. `load` sends requests to a Service.
//! - Rendering: `page` turns the state into HTML in a `language`, with a `status_line` for each workload. `summary`
//!   describes one change. `terminal` draws the same state in a terminal.
//! - Serving: `server` has the routes, `auth` decides who has access, `viewer` computes the updates for each browser,
//!   and `recording` exports the timeline as one file.
//! - Interaction: `form` parses user actions, `actions` performs them, and `lesson` provides guided tutorials.

mod actions;
mod auth;
mod environment;
mod form;
mod history;
mod language;
mod lesson;
mod load;
mod marks;
mod member_poller;
mod page;
mod recording;
mod server;
mod stalled;
mod status_line;
pub mod summary;
pub mod terminal;
mod timeline;
pub mod view;
mod viewer;
mod web;

pub use environment::Environment;
pub use timeline::Timeline;
pub use web::Ui;

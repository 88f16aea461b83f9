//! Reports of scenario runs.
//!
//! - [`text`] formats a run for a terminal.
//! - [`html`] formats runs as one file. It has a `chart` for each arm, which is one of a scenario's concurrent step
//!   lists.
//! - [`junit`] formats runs for CI systems, and [`markdown`] escapes text for a pull request.
//! - [`Summary`] is the stored result of one run. The HTML and JUnit reports combine many summaries.
//! - [`updates`] compares `rolling-update` with a Deployment.

mod chart;
pub mod html;
pub mod junit;
pub mod markdown;
mod summary;
pub mod text;
pub mod updates;

pub use summary::Summary;

//! Renders a chart as an installation would, with `helm template`.

mod again;
mod command;
mod copy;
mod failure;
mod hooks;
mod next;
mod origin;
mod output;
mod parts;
mod pull;
mod release;
mod render;
mod schema;
mod volatile;

pub use again::ChartRenderer;
pub use command::{check_values_files, check_values_source};
pub use copy::CHART_FILE;
pub use failure::violates_schema;
pub use parts::ChartParts;
pub use pull::RemoteChart;
pub use render::{is_archive, is_chart, render};
pub use volatile::{REVISION, renumber_jobs, stabilize};

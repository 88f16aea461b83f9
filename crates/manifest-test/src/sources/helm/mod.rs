//! Renders a chart as an installation would, with `helm template`.

mod command;
mod failure;
mod hooks;
mod origin;
mod release;
mod render;

pub use command::check_values_files;
pub use render::{CHART_FILE, is_archive, is_chart, render};

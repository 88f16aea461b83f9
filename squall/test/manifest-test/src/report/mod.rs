//! The result of a test. The `build` module composes all text once, into a [`Report`]. Each output format only lays out
//! that text.

mod account;
mod brief;
mod build;
mod call_graph;
mod change;
mod container_data;
mod containers;
mod data;
mod effects;
mod expressions;
mod files;
mod fixed;
mod html;
mod impact;
mod junit;
mod markdown;
mod object_diff;
mod omission;
mod page;
pub(crate) mod patch;
mod pod_chart;
mod problem;
#[cfg(test)]
mod problem_tests;
mod redaction;
mod replay;
mod repository_files;
mod review;
#[cfg(test)]
mod review_tests;
mod row;
mod sarif;
mod skipped;
mod source;
mod summary;
#[cfg(test)]
mod tests;
mod text;
mod workload;

pub use brief::{brief, next_step};
pub use container_data::{ContainerMode, ContainerReport, RealRunReport};
pub use data::{
    ChangeReport, Coverage, DecisionReport, EditReport, FileReport, FileStatus, FindingReport, FindingStatus,
    FixReport, Report, SkippedReport, TargetReport, Verdict, WorkloadReport,
};
pub(crate) use expressions::Expressions;
pub use fixed::fixed_manifests;
pub use html::html;
pub use junit::junit;
pub use markdown::markdown;
pub use page::Terminal;
pub use replay::Replay;
pub use row::{ClientRow, Row};
pub use sarif::sarif;
pub use skipped::describe_skipped;
pub use squall_objects::escape::visible;
pub use text::text;

pub use crate::verdict::{Entry, State};

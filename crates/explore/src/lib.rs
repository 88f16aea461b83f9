//! Tests a controller by crashing it at each write and by making each of its watch caches stale. The controller can be
//! any program that takes a kubeconfig. It runs unmodified, with no proxy between it and the apiserver.
//!
//! - `project` defines the controller and the user actions. `manifests` builds a project from a directory of manifests.
//! - `run` runs a project on its own cluster and records a `trace`. `program` starts and kills the controller.
//! - `baseline` holds the runs without faults. Each fault `plan` is derived from them.
//! - `state_diff` compares the settled states of a run with the baseline, and `rules` checks the other properties.
//! - `search` runs all plans and shrinks those that fail. `report` formats the findings.

mod baseline;
mod manifests;
mod plan;
mod program;
mod project;
mod report;
mod rules;
mod run;
mod search;
mod state_diff;
mod trace;

pub use manifests::{Document, MANIFEST_DIRS, ManifestSource};
pub use plan::Plan;
pub use project::Project;
pub use report::{Finding, Outcome, PlanResult, Report};
pub use search::{Options, Progress, ProgressCallback, Shard, describe, explore};

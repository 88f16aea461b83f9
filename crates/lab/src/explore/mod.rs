//! Tries each write of a controller as a crash point, and each of its views as stale. The controller is any program that takes
//! a kubeconfig; it is not changed, and nothing stands between it and the apiserver.
//!
//! A `subject` is the program and what users do; `manifests` makes one of the files beside it. A `run` plays that on a cluster of
//! its own, where `program` starts and kills it, and leaves a `trace`. Some runs without faults are the `reference`: each `plan`
//! follows from them, and `likeness` compares how a run with a fault ends. The `rules` judge the rest. `search` plays all plans
//! and shrinks those that fail, and `report` tells of them.

mod likeness;
mod manifests;
mod plan;
mod program;
mod reference;
mod report;
mod rules;
mod run;
mod search;
mod subject;
mod trace;

pub use manifests::{Choice, Document, PLACES};
pub use plan::Plan;
pub use report::{Finding, Outcome, Report, Tried};
pub use search::{Hearer, News, Options, Shard, describe, explore};
pub use subject::Subject;

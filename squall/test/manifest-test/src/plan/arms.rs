//! Records which steps of a scenario belong to which workload and check.
//!
//! A scenario consists of *arms*: lists of steps that run in parallel.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use squall_lab::scenario::Arm;

use super::clients::ClientArm;

/// The parts of a plan that depend on whether the check deploys one version of the manifests, or two as `upgrade` does.
#[derive(Default)]
pub struct Parts {
    pub arms: Vec<Arm>,
    pub namespace_arms: usize,
    pub workloads: Vec<WorkloadArm>,
    pub clients: Vec<ClientArm>,
    pub files: BTreeMap<String, String>,
    pub images: Vec<Map<String, Value>>,
    pub real_secrets: BTreeSet<String>,
}

/// The arm that sends requests to a workload and rolls it out.
#[derive(Debug, Clone, serde::Serialize)]
pub struct WorkloadArm {
    /// The index of the workload.
    pub workload: usize,
    /// The index of the arm in the scenario.
    pub arm: usize,
    /// The steps of the check; `None` if it does not apply to the workload.
    pub window: Option<Window>,
    /// The number of steps before the check.
    pub setup_steps: usize,
    /// Whether the workload has at most one pod, except during a rollout.
    pub has_one_pod: bool,
}

/// The range of steps in a [`WorkloadArm`] that belongs to the check. `start` and `end` are step indexes.
#[derive(Debug, Clone, Copy, serde::Serialize)]
pub struct Window {
    /// The step at which the arms wait for each other. The check starts after it.
    pub start: usize,
    /// The last step, after the workload has recovered.
    pub end: usize,
}

//! Runs a trial (the simulation of a fix) in a child process, and defines the messages between the two processes.

use std::path::PathBuf;

use anyhow::Context;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::Object;
use squall_why::{FinalState, Target};
use tempfile::TempDir;

use crate::candidate::{Candidate, Finding};
use crate::copy::ClusterCopy;
use crate::operation::Operation;

/// The argument that makes the child process run [`trial_job`](crate::trial_job).
pub const TRIAL_ARGUMENT: &str = "trial";
/// Every trial has the same seed, so that its result is reproducible.
const SEED: u64 = 1;

/// What to simulate.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Request {
    /// The file with the objects that were copied from the real cluster.
    pub objects: PathBuf,
    /// An empty directory for the simulated cluster.
    pub dir: PathBuf,
    /// The time at which the objects were copied.
    pub unix_seconds: i64,
    /// The object that the user asked about. For a Helm release, this is the release's blocked object.
    pub diagnosed: Target,
    pub operation: Operation,
    /// The objects whose rollout must complete.
    pub subjects: Vec<Target>,
    pub knows_secrets: bool,
    /// The fix to try, or `None` for the *baseline*, which is the trial without a fix.
    pub candidate: Option<Candidate>,
}

/// How far the rollout got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Progress {
    #[default]
    Stuck,
    /// A DaemonSet is up to date, except on nodes that are not ready.
    CompleteOnReadyNodes,
    Complete,
}

/// How a fix affected the pods and volumes in the simulation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cost {
    /// The number of ready pods before the fix. Terminating pods do not count as ready.
    pub ready_before: usize,
    /// The lowest number of ready pods at any moment.
    pub fewest_ready: usize,
    /// The number of ready pods at the end.
    pub ready_after: usize,
    /// Whether pods of other workloads were deleted or preempted.
    pub disrupts_other_pods: bool,
    /// The number of PersistentVolumes that were deleted.
    pub deleted_volumes: usize,
}

/// What happened in a trial.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// The diagnosis at the end of the trial. A trial without a fix is diagnosed earlier, as soon as the controllers
    /// have seen the copied objects.
    pub finding: Finding,
    pub progress: Progress,
    pub cost: Cost,
    /// How many pods of the [subjects](Request::subjects) started.
    pub started_pods: usize,
    /// The error message of a command that failed.
    pub command_error: Option<String>,
    /// If a simulated pod did not start because it resembles a broken real pod, the name of that real pod.
    pub fails_like: Option<String>,
    /// What the simulation took for granted, as clauses like `the image web:2 starts`.
    pub assumptions: Vec<String>,
    /// The final state of the subjects and of the objects that the commands named.
    pub objects: Vec<Value>,
    /// The subjects with their pods at the end.
    pub ends: Vec<FinalState>,
}

/// Runs trials on one copy of a cluster. Dropping the simulator removes the files of the trials.
pub struct Simulator {
    dir: TempDir,
    baseline: Request,
}

impl Simulator {
    pub fn new(copy: &ClusterCopy, diagnosed: Target) -> anyhow::Result<Self> {
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let dir = tempfile::Builder::new().prefix("squall-why-").permissions(private).tempdir();
        let dir = dir.context("creating a temporary directory")?;
        let objects = dir.path().join("objects.json");
        let json: Value = copy.objects.values().map(Object::to_json).collect();
        std::fs::write(&objects, serde_json::to_vec(&json)?)
            .with_context(|| format!("writing {}", objects.display()))?;
        let baseline = Request {
            objects,
            dir: PathBuf::new(),
            unix_seconds: squall_platform::time::now().as_second(),
            diagnosed,
            subjects: copy.subjects.clone(),
            operation: copy.operation,
            knows_secrets: copy.knows_secrets,
            candidate: None,
        };
        Ok(Self { dir, baseline })
    }

    /// Runs one trial. Dropping the future kills the child process.
    pub async fn run(&self, candidate: Option<&Candidate>) -> anyhow::Result<Outcome> {
        let dir = tempfile::tempdir_in(&self.dir).context("creating a temporary directory")?;
        let request = Request { dir: dir.path().to_owned(), candidate: candidate.cloned(), ..self.baseline.clone() };
        let output = squall_lab::simulator::run_job(TRIAL_ARGUMENT, SEED, &serde_json::to_vec(&request)?).await?;
        let result: Result<Outcome, String> =
            serde_json::from_slice(&output).context("reading the result of the simulation")?;
        result.map_err(anyhow::Error::msg).context("the simulation failed")
    }
}

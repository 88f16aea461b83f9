//! Scenarios: what is done to a cluster, which faults occur when, and what is expected. A scenario is data, not a
//! program. It consists of [`Arm`]s, which are lists of steps that run concurrently.
//!
//! - `read` parses a scenario from YAML, `check` validates it, and `write` prints it.
//! - `form` deserializes steps, [`command_line`] splits command lines, and `matrix` expands repeated arms.
//! - `step`, `client_steps`, `fault_step` and `node_steps` define the steps. `load` defines the client requests, and `request_limits`
//!   what is expected of them.
//! - `condition` defines what steps wait for. `workload` adds the conditions on rollouts, Jobs and
//!   PersistentVolumeClaims. `observation` holds what conditions can observe, and `count` parses expected counts.
//! - `argo_rollout` is the condition on an Argo Rollout.
//! - `prospect` determines whether a condition can still become true, and `inputs` what it reads.
//! - `real_programs` finds the programs that keep a scenario from being simulated.
//! - [`built_in`] holds the built-in scenarios.

mod argo_rollout;
pub mod built_in;
mod check;
mod client_steps;
pub mod command_line;
mod condition;
mod count;
mod duration_text;
mod expression;
mod fault_step;
mod field_names;
mod form;
mod inputs;
mod load;
mod matrix;
mod node_steps;
mod observation;
mod prospect;
mod read;
mod real_programs;
mod request_limits;
mod step;
mod workload;
mod write;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use squall_checkers::clients::ReadClients;
use squall_cluster::{Recovery, Role};
use squall_referee::evidence::Floor;

use crate::faults::{Fault, Victim};
pub use argo_rollout::{ArgoRolloutCondition, ArgoState};
pub use client_steps::{Client, Overlap, Program};
pub use condition::Condition;
pub use count::Count;
pub use expression::{Expression, ObjectsCondition};
pub use fault_step::{FaultStep, Healing, Trigger};
pub use load::{Load, Port};
pub use node_steps::{AddNodes, Drain, RemoveNode};
pub use observation::Observation;
pub use prospect::Prospect;
#[cfg(test)]
pub(crate) use read::ScenarioFile;
pub use real_programs::real_pod;
pub use squall_checkers::load::{Connections, Protocol, Status};
pub use step::{
    Application, Apply, Await, Barrier, Ctl, Exit, Expectation, Heal, Objects, Recording, Resume, Run, Sleep,
    StartLoad, StartRecording, Step,
};
pub use workload::{JobCondition, JobState, Rollout, WorkloadKind};

/// The node name that makes a drain evict the pods of all nodes at once, as when a node pool is replaced.
pub const ALL_NODES: &str = "all";

/// A scenario, read from a file or generated at random.
#[derive(Debug, Clone)]
pub struct Scenario {
    /// The name on the command line, such as `client-interrupted`.
    pub name: String,
    /// A one-sentence summary.
    pub title: String,
    /// What the scenario demonstrates and why that matters.
    pub explain: String,
    /// The configuration of the scenario's cluster.
    pub cluster: ClusterConfig,
    /// The time limit for all arms.
    pub limit: Duration,
    /// How long the cluster may take to recover after all faults are healed.
    pub settle: Duration,
    /// The mutant under which the scenario must fail. A mutant disables one protection in Squall.
    pub mutant: Option<String>,
    /// The arms, which run in parallel.
    pub arms: Vec<Arm>,
    /// Whether faults are allowed to have no effect, as in a random scenario.
    pub faults_may_miss: bool,
    /// Simulated images in addition to the built-in images.
    pub images: Option<Images>,
    /// The directory that contains the files used by the scenario's commands.
    pub dir: PathBuf,
}

/// Simulated images.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Images {
    /// A file, relative to the scenario's directory.
    File(PathBuf),
    /// An inline list of images, in the same format as in a file.
    Inline(Vec<serde_json::Map<String, Value>>),
}

/// The configuration of a scenario's cluster.
#[derive(Debug, Clone, Serialize, Deserialize, PartialEq, Eq, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ClusterConfig {
    /// The number of apiservers.
    pub apiservers: usize,
    /// The number of controller-managers.
    pub controller_managers: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// Whether cluster processes communicate through a proxy. Without it, link faults need real processes.
    pub links: bool,
    /// Whether Services try another pod when a connection is refused. Kubernetes does not.
    pub retry_backends: bool,
    /// Whether nodes apply endpoint changes late, as kube-proxy may. The delay is up to one second, scaled by the
    /// timing profile.
    pub late_services: bool,
    /// How the members recover from faults: as in `kubernetes`, or with the sturdier mechanisms of `squall`.
    #[serde(skip_serializing_if = "Recovery::is_default")]
    #[schemars(schema_with = "recovery_schema")]
    pub recovery: Recovery,
    /// Whether a simulation leaves out work that no pod and no request depends on, such as Events of the type `Normal`.
    /// The requests of an arm without expectations then end with its last step.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lean: bool,
    /// The number of clients that write, read and watch ConfigMaps and check every response. 0 disables the checks.
    pub checkers: usize,
    /// The number of clients that only read, in addition to the checkers.
    pub readers: usize,
    /// The number of clients that only watch, in addition to the checkers.
    pub watchers: usize,
}

fn recovery_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"enum": [Recovery::Kubernetes, Recovery::Squall]})
}

impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            apiservers: 3,
            controller_managers: 2,
            nodes: 3,
            links: true,
            retry_backends: false,
            late_services: false,
            recovery: Recovery::default(),
            lean: false,
            checkers: 0,
            readers: 2,
            watchers: 2,
        }
    }
}

/// A sequence of steps that runs in parallel with the other arms of its scenario. By default, each arm has its own
/// namespace.
#[derive(Debug, Clone)]
pub struct Arm {
    /// The name of the arm.
    pub name: String,
    /// A namespace shared with other arms. If `None`, the arm uses a namespace with its own name.
    pub namespace: Option<String>,
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// The conditions that must hold at the end.
    pub expect: Vec<Expectation>,
    /// Whether failed client requests are expected in this arm and do not degrade the verdict.
    pub clients_may_fail: bool,
    /// Whether the arm may end with a stuck rollout without degrading the verdict.
    pub rollouts_may_be_stuck: bool,
    /// The minimum numbers of ready pods that workloads must keep.
    pub never_fewer: Vec<Floor>,
}

impl Arm {
    /// Returns the namespace of the arm's objects.
    #[must_use]
    pub fn namespace(&self) -> &str {
        self.namespace.as_deref().unwrap_or(&self.name)
    }

    /// Returns the steps, including those of clients.
    pub fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().flat_map(Step::flattened)
    }

    /// Returns the commands whose exit the arm waits for. Their exit is not a failure.
    #[must_use]
    pub fn commands_expected_to_exit(&self) -> BTreeSet<String> {
        self.conditions().flat_map(Condition::commands_expected_to_exit).collect()
    }

    /// Returns the conditions of the arm's steps and expectations.
    pub fn conditions(&self) -> impl Iterator<Item = &Condition> {
        self.all_steps().flat_map(Step::conditions).chain(self.expect.iter().map(|expected| &expected.condition))
    }
}

impl ClusterConfig {
    /// Returns the numbers of read-only and watch-only clients.
    #[must_use]
    pub fn read_clients(&self) -> ReadClients {
        ReadClients { readers: self.readers, watchers: self.watchers }
    }
}

impl Scenario {
    /// Returns the scenario with only this arm, or `None` if there is no such arm.
    #[must_use]
    pub fn with_only_arm(&self, arm: &str) -> Option<Self> {
        let arms: Vec<Arm> = self.arms.iter().filter(|candidate| candidate.name == arm).cloned().collect();
        (!arms.is_empty()).then(|| Self { arms, ..self.clone() })
    }

    /// Returns the path of the scenario's image catalog. Inline images are first written to a file in `dir`.
    ///
    /// # Errors
    /// Returns an error if the file cannot be written.
    pub fn catalog(&self, dir: &Path) -> anyhow::Result<Option<PathBuf>> {
        match &self.images {
            None => Ok(None),
            Some(Images::File(path)) => Ok(Some(self.dir.join(path))),
            Some(Images::Inline(images)) => {
                let path = dir.join("images.json");
                let text = serde_json::to_vec(&json!({"images": images})).context("writing the images")?;
                // Overwriting the file of an earlier stage would make ext4 write it to the disk at once. If the removal
                // fails, the write either replaces the content or reports the cause.
                std::fs::remove_file(&path).ok();
                std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
                Ok(Some(path))
            }
        }
    }

    /// Returns why the scenario needs separate processes, or `None` if it can be simulated.
    #[must_use]
    pub fn needs_processes(&self) -> Option<String> {
        let lacks_proxy = !self.cluster.links && self.faults().any(|(_, step)| step.fault.needs_links());
        real_programs::find(self).or_else(|| lacks_proxy.then(|| "it breaks links without the link proxy".to_owned()))
    }

    /// Like [`Self::needs_processes`], for a scenario with the link proxy in a simulation that the programs of its clients
    /// can join.
    #[must_use]
    pub fn needs_processes_beside_clients(&self) -> Option<String> {
        real_programs::find_beside_clients(self)
    }

    /// Returns the scenario for a cluster without the link proxy, in which the members apply link faults themselves.
    pub fn without_link_proxy(mut self) -> Result<Self, String> {
        self.cluster.links = false;
        self.check_link_ends().map(|()| self)
    }

    /// Fails if a fault needs the link proxy to tell clients apart, and there is none.
    fn check_link_ends(&self) -> Result<(), String> {
        let needs_proxy =
            |fault: &Fault| fault.command().is_some() || (fault.is_on_client_link() && self.arms.len() > 1);
        let mut faults =
            self.faults().map(|(_, step)| &step.fault).filter(|fault| !self.cluster.links && fault.needs_links());
        match faults.find(|fault| needs_proxy(fault)) {
            Some(fault) => {
                Err(format!("without the link proxy, \"{fault}\" would affect every client; select one arm"))
            }
            None => Ok(()),
        }
    }

    /// Returns whether a simulation depends on TLS and HTTP/2. A killed process breaks its direct calls just as it breaks
    /// its connections, and the apiserver itself drops a response.
    #[must_use]
    pub fn needs_real_connections(&self) -> bool {
        let config = &self.cluster;
        // With only direct calls, the single apiserver of a lean cluster keeps no log, and so must not be killed.
        let may_kill = |victim: &Victim| !config.lean || config.apiservers > 1 || !victim.has_role(Role::Apiserver);
        let is_simple = |fault: &Fault| match fault {
            Fault::Kill(_) => {
                !fault.is_on_pods() && fault.victims().into_iter().all(|it| may_kill(it) && it.lone_runtime().is_none())
            }
            Fault::Terminate(_) | Fault::Cancel(_) => fault.is_on_client(),
            other => matches!(other, Fault::LoseResponse(_)),
        };
        config.links || config.checkers > 0 || !self.faults().all(|(_, step)| is_simple(&step.fault))
    }

    /// Returns whether a step adds or removes nodes.
    #[must_use]
    pub fn changes_nodes(&self) -> bool {
        self.arms.iter().flat_map(Arm::all_steps).any(|step| matches!(step, Step::AddNodes(_) | Step::RemoveNode(_)))
    }

    /// Returns every fault with the name of its arm.
    pub fn faults(&self) -> impl Iterator<Item = (&str, &FaultStep)> {
        let steps = self.arms.iter().flat_map(|arm| arm.steps.iter().map(|step| (arm.name.as_str(), step)));
        steps.filter_map(|(arm, step)| Some((arm, step.fault()?)))
    }
}

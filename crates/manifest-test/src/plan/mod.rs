//! Turns a model and a check into a [`Scenario`] for the crash lab, which runs it on a test cluster. A scenario
//! consists of arms: lists of steps that run in parallel.
//!
//! The user's objects are adapted before they are deployed:
//!
//! - `pods` replaces each container with a simulated one.
//! - `placement` removes what only the user's cluster can provide, and `nodes` describes the test cluster.
//! - `network` adapts Services, routes and NetworkPolicies.
//! - `size` shrinks large workloads.
//! - `argo` rebuilds the strategy of an Argo Rollout.
//! - `objects` chooses what to deploy.
//! - `references` adds the objects that the manifests expect to exist.
//! - `secrets` replaces the values of Secrets.
//! - `assumptions` lists these changes for the report.
//!
//! In addition, `images` describes the versions of each app, `timing` derives timeouts, `steps` defines the steps of
//! each check from the constructors in `step`, and `clients` defines the requests. `upgrade` and `upgrade_objects` plan
//! the checks that deploy two versions, and `measurement` plans the run that measures real images.

mod argo;
mod assumptions;
mod clients;
mod images;
mod measurement;
mod network;
mod nodes;
mod objects;
mod placement;
mod pods;
mod references;
mod secrets;
mod size;
mod step;
mod steps;
#[cfg(test)]
mod tests;
mod timing;
mod upgrade;
mod upgrade_objects;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

pub use argo::shortens_pauses;
pub use assumptions::{assumptions, limits_for_real_containers};
pub use clients::{ClientArm, ClientKind};
pub use measurement::MeasurementPlan;
pub use placement::has_impossible_request;
pub use pods::WORKLOAD_ANNOTATION;
use serde_json::{Map, Value};
pub use size::tested_replicas;
use squall_lab::runner::Backend;
use squall_lab::scenario::{Arm, ClusterConfig, Images, Scenario};
use squall_manifest_model::{Model, Shutdown, Workload};
pub use steps::BROKEN_VERSION_SECONDS;
pub use timing::skipped_toleration;

use crate::check::Check;
use crate::upgrade::Transition;

/// The maximum number of observed workloads on one cluster. Their dependencies do not count.
const BATCH_SIZE: usize = 12;
/// The timeout of a whole scenario. Each step has its own timeout, so this is only a safety net.
const SCENARIO_TIMEOUT: Duration = Duration::from_secs(12 * 60 * 60);
/// How long the cluster may take to recover after the check.
const SETTLE_TIME: Duration = Duration::from_secs(15);
/// The requests per second to each workload. Nodes drop an endpoint one second late, so a pod that exits too early
/// loses several requests.
const RATE: u32 = 10;
/// The rate in the checks that are not routine, whose failures last many seconds, and for a target with more than
/// [`FEW_WORKLOADS`] workloads. The `rollout` check always has the full rate, so that it cannot miss such a pod.
const REDUCED_RATE: u32 = 4;
const FEW_WORKLOADS: usize = 3;
/// The total rate for a target with real programs, whose races may last only a fraction of a second.
const PROGRAM_RATE: u32 = 100;

/// Workloads of one target that share a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    /// The indexes of the workloads that are observed.
    pub observed: BTreeSet<usize>,
    /// The indexes of all deployed workloads. These are the observed workloads and the workloads that affect them.
    pub deployed: BTreeSet<usize>,
}

/// How the cluster of a run differs from the usual one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Variant {
    /// The default cluster.
    #[default]
    Usual,
    /// A refused connection is retried at another pod, as some ingress controllers would do.
    Retries,
    /// The cluster has an additional tainted node, like a control-plane node.
    TaintedNode,
    /// The apps whose shutdown is unknown behave like this, instead of [`Shutdown::ASSUMED`].
    Shutdown(Shutdown),
}

/// The kind of cluster that runs a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Setup {
    /// How the cluster differs from the usual one.
    pub variant: Variant,
    /// Whether the cluster is simulated.
    pub backend: Backend,
}

impl Default for Setup {
    fn default() -> Self {
        Self { variant: Variant::Usual, backend: Backend::Simulation }
    }
}

/// A scenario, its files, and the meaning of its steps.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The scenario. Its directory is not set.
    pub scenario: Scenario,
    /// The check that the scenario runs.
    pub check: Check,
    /// The kind of cluster.
    pub setup: Setup,
    /// Whether real images run.
    pub runs_images: bool,
    /// The number of requests per second to each observed workload that states no rate.
    pub rate: u32,
    /// The files that the scenario's commands use, by name.
    pub files: BTreeMap<String, String>,
    /// The Secrets whose real values are in the files, as `NAMESPACE/NAME`. Real containers can read them.
    pub real_secrets: BTreeSet<String>,
    /// The arms of the observed workloads.
    pub workloads: Vec<WorkloadArm>,
    /// The arms of the additional clients.
    pub clients: Vec<ClientArm>,
    /// The number of leading arms in the scenario that belong to namespaces. These arms deploy the objects and inject
    /// the faults.
    pub namespace_arms: usize,
}

/// The parts of a [`Plan`] that depend on whether it deploys one version or two.
struct Parts {
    arms: Vec<Arm>,
    namespace_arms: usize,
    workloads: Vec<WorkloadArm>,
    clients: Vec<ClientArm>,
    files: BTreeMap<String, String>,
    images: Vec<Map<String, Value>>,
    real_secrets: BTreeSet<String>,
}

/// The arm that sends requests to a workload and rolls it out.
#[derive(Debug, Clone)]
pub struct WorkloadArm {
    /// The index of the workload.
    pub workload: usize,
    /// The index of the arm in the scenario.
    pub arm: usize,
    /// The steps of the check; `None` if it does not apply to the workload.
    pub window: Option<Window>,
    /// The number of steps before the check.
    pub setup_steps: usize,
}

/// The range of steps in a [`WorkloadArm`] that belongs to the check. `start` and `end` are step indexes.
#[derive(Debug, Clone, Copy)]
pub struct Window {
    /// The barrier step after which the check starts.
    pub start: usize,
    /// The last step, after the workload has recovered.
    pub end: usize,
}

/// Splits the workloads of a model into batches. A model with real programs is not split, because a real program may
/// need any other workload.
#[must_use]
pub fn batches(model: &Model) -> Vec<Batch> {
    let indexes: Vec<usize> = (0..model.workloads.len()).collect();
    let size = if model.has_real_containers() { indexes.len().max(1) } else { BATCH_SIZE };
    indexes.chunks(size).map(|observed| Batch::of(model, observed.iter().copied().collect())).collect()
}

impl Batch {
    /// Returns the batch that observes the given workloads. Workloads that share a budget, a Service or a quota with
    /// them are deployed too.
    #[must_use]
    pub fn of(model: &Model, observed: BTreeSet<usize>) -> Self {
        let related = observed.iter().map(|index| &model.workloads[*index]).flat_map(|workload| {
            let covered = workload.budgets.iter().flat_map(|budget| &model.budgets[*budget].workloads);
            let services = workload.entry.iter().flat_map(|entry| &model.services[entry.service].workloads);
            let namespace = &workload.object.namespace;
            let with_quota = if model.quota_namespaces.contains(namespace) { model.workloads.len() } else { 0 };
            let same_quota =
                (0..with_quota).filter(move |index| model.workloads[*index].object.namespace == *namespace);
            workload.dependencies.iter().chain(covered).chain(services).copied().chain(same_quota).take(BATCH_SIZE)
        });
        let deployed = match model.has_real_containers() {
            false => observed.iter().copied().chain(related).collect(),
            true => (0..model.workloads.len()).collect(),
        };
        Self { observed, deployed }
    }

    /// Returns the checks that apply to at least one observed workload.
    #[must_use]
    pub fn applicable(&self, model: &Model, checks: &[Check]) -> Vec<Check> {
        let applies = |check: &Check| self.observed.iter().any(|index| check.applies(model, &model.workloads[*index]));
        checks.iter().copied().filter(applies).collect()
    }

    fn workloads<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = &'a Workload> + Clone {
        self.deployed.iter().map(|index| &model.workloads[*index])
    }
}

impl Plan {
    /// Plans to deploy a batch and to run a check on it.
    #[must_use]
    pub fn new(model: &Model, batch: &Batch, check: Check, setup: Setup) -> Self {
        let rate = rate(model, check);
        let transition = check.has_two_versions().then(|| Transition::of(model)).flatten();
        let Parts { arms, namespace_arms, workloads, clients, files, images, real_secrets } = match transition {
            Some(transition) => upgrade::parts(&transition, batch, check, setup, rate),
            None => Parts::of_one_version(model, batch, check, setup, rate),
        };
        let single = ClusterConfig { apiservers: 1, controller_managers: 1, ..ClusterConfig::default() };
        let control_plane = if check == Check::Failover { ClusterConfig::default() } else { single };
        let scenario = Scenario {
            name: check.name().to_owned(),
            title: check.title().to_owned(),
            explain: check.description().to_owned(),
            cluster: ClusterConfig {
                links: false,
                nodes: nodes::count(model, setup),
                late_services: true,
                retry_backends: setup.variant == Variant::Retries,
                ..control_plane
            },
            limit: SCENARIO_TIMEOUT,
            settle: SETTLE_TIME,
            mutant: None,
            arms,
            faults_may_miss: false,
            images: Some(Images::Inline(images)),
            dir: PathBuf::new(),
        };
        Self {
            scenario,
            check,
            setup,
            runs_images: model.runs_images(),
            rate,
            files,
            real_secrets,
            workloads,
            clients,
            namespace_arms,
        }
    }
}

impl Parts {
    fn of_one_version(model: &Model, batch: &Batch, check: Check, setup: Setup, rate: u32) -> Self {
        let deployment = objects::ClusterManifests::new(model, batch, check, setup.backend);
        let script = steps::Script { model, batch, check, setup, rate, deployment: &deployment };
        let mut arms: Vec<Arm> = script.namespace_arms();
        let namespace_arms = arms.len();
        let mut workloads = Vec::new();
        for index in &batch.deployed {
            let (arm, workload_arm) = script.workload_arm(*index, arms.len());
            workloads.extend(batch.observed.contains(index).then_some(workload_arm));
            arms.push(arm);
        }
        let mut clients = Vec::new();
        for (arm, client_arm) in clients::arms(model, batch, check, arms.len()) {
            arms.push(arm);
            clients.push(client_arm);
        }
        let assumed = match setup.variant {
            Variant::Shutdown(shutdown) => shutdown,
            Variant::Usual | Variant::Retries | Variant::TaintedNode => Shutdown::ASSUMED,
        };
        let images = images::catalog(model, batch, check, assumed);
        let objects::ClusterManifests { files, real_secrets, .. } = deployment;
        Self { arms, namespace_arms, workloads, clients, files, images, real_secrets }
    }
}

/// Returns the requests per second to each workload. No fix changes the rate, so runs with fixes are comparable.
fn rate(model: &Model, check: Check) -> u32 {
    let workloads = model.workloads.len();
    if !model.programs.is_empty() {
        (PROGRAM_RATE / u32::try_from(workloads.max(1)).unwrap_or(u32::MAX)).max(RATE)
    } else if (workloads <= FEW_WORKLOADS && check.is_routine()) || check == Check::Rollout || check.has_two_versions()
    {
        RATE
    } else {
        REDUCED_RATE
    }
}

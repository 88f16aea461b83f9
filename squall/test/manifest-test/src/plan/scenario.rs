//! Assembles the scenario that runs one check on one [`Batch`] of workloads.
//!
//! A scenario consists of *arms*: lists of steps that run in parallel.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use squall_lab::runner::Backend;
use squall_lab::scenario::{Application, Arm, ClusterConfig, Images, Scenario, Step};
use squall_manifest_model::{Model, Shutdown};

use super::arms::{Parts, WorkloadArm};
use super::batch::Batch;
use super::clients::{self, ClientArm};
use super::objects::ClusterManifests;
use super::rates::rate;
use super::setup::{Setup, Variant};
use super::{images, nodes, steps, upgrade};
use crate::check::Check;
use crate::upgrade::Transition;

/// The timeout of a whole scenario. Each step has its own timeout, so this is only a safety net.
const SCENARIO_TIMEOUT: Duration = Duration::from_secs(12 * 60 * 60);
/// How long the cluster may take to recover after the check.
const SETTLE_TIME: Duration = Duration::from_secs(15);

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
    /// The default number of requests per second to each workload under test. `traffic.rate` overrides it.
    pub rate: u32,
    /// The files that the scenario's commands use, by name.
    pub files: BTreeMap<String, String>,
    /// The names (`NAMESPACE/NAME`) of the Secrets whose real values are in `files`. Real containers can read them.
    pub real_secrets: BTreeSet<String>,
    /// For each workload under test, the arm that sends it requests and rolls it out.
    pub workloads: Vec<WorkloadArm>,
    /// The arms that send further requests, besides those of `workloads`.
    pub clients: Vec<ClientArm>,
    /// The number of arms that deploy the objects and inject the faults. There is one for each namespace, and they come
    /// first in the scenario.
    pub namespace_arms: usize,
}

impl Plan {
    /// Plans to deploy a batch and to run a check on it.
    #[must_use]
    pub fn new(model: &Model, batch: &Batch, check: Check, setup: Setup) -> Self {
        let rate = rate(model, check);
        let transition = check.has_two_versions().then(|| Transition::of(model)).flatten();
        let parts = match transition {
            Some(transition) => upgrade::parts(&transition, batch, check, setup, rate),
            None => {
                let deployment = ClusterManifests::new(model, batch, check, setup.backend);
                Parts::with_manifests(model, batch, check, setup, rate, deployment)
            }
        };
        Self {
            rate,
            runs_images: model.runs_images(),
            ..Self::assemble(parts, check, setup, nodes::count(model, setup))
        }
    }

    /// Plans to run all workloads and Jobs of a target together.
    ///
    /// # Errors
    /// If the application cannot be encoded.
    pub fn of_application(application: &squall_application::Plan) -> anyhow::Result<Self> {
        let file = "application.json".to_owned();
        let arm = Arm {
            name: Check::Application.to_string(),
            namespace: Some("default".to_owned()),
            steps: vec![Step::Application(Application { file: file.clone() })],
            expect: Vec::new(),
            clients_may_fail: false,
            rollouts_may_be_stuck: true,
            never_fewer: Vec::new(),
        };
        let parts =
            Parts { arms: vec![arm], files: [(file, serde_json::to_string(application)?)].into(), ..Parts::default() };
        Ok(Self::assemble(parts, Check::Application, Setup::default(), squall_application::NODES))
    }

    fn assemble(parts: Parts, check: Check, setup: Setup, nodes: usize) -> Self {
        let Parts { arms, namespace_arms, workloads, clients, files, images, real_secrets } = parts;
        let single = ClusterConfig { apiservers: 1, controller_managers: 1, ..ClusterConfig::default() };
        let control_plane = if check == Check::Failover { ClusterConfig::default() } else { single };
        let scenario = Scenario {
            name: check.name().to_owned(),
            title: check.title().to_owned(),
            explain: check.description().to_owned(),
            cluster: ClusterConfig {
                links: false,
                nodes,
                late_services: true,
                lean: setup.backend == Backend::Simulation,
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
            runs_images: false,
            rate: 0,
            files,
            real_secrets,
            workloads,
            clients,
            namespace_arms,
        }
    }
}

impl Parts {
    /// Returns the parts of the plan for a check that deploys only one version.
    pub(super) fn with_manifests(
        model: &Model,
        batch: &Batch,
        check: Check,
        setup: Setup,
        rate: u32,
        deployment: ClusterManifests,
    ) -> Self {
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
        let ClusterManifests { files, real_secrets, .. } = deployment;
        Self { arms, namespace_arms, workloads, clients, files, images, real_secrets }
    }
}

//! Measures how fast a Deployment is created and rolled out: pods per second, CPU time by role, and writes per pod.
//! Also measures how long a rollout stalls when the leading controller-manager is killed.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Instant;

use serde::Serialize;
use squall_api::apps::v1::ReplicaSet;
use squall_api::{Kind, Object};
use squall_client::{Api, wait_for};
use squall_cluster::leaders;

use crate::bench_cluster::{BenchCluster, completed_revision, watch_until};

const NAME: &str = "bench";

/// The results of the rollout benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The number of pods.
    pub pods: i32,
    /// The number of nodes.
    pub nodes: usize,
    /// The two phases. `create` lasts until all pods are available. `roll` lasts from the image change until all new
    /// pods are available.
    pub phases: Vec<Phase>,
    /// How long a rollout stalled after the leading controller-manager was killed, in seconds.
    pub resumed_seconds: f64,
    /// The memory of all processes at the end, in MiB.
    pub resident_mib: f64,
}

/// One measured phase.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Phase {
    /// The operation that was measured.
    #[serde(rename = "name")]
    pub operation: Operation,
    /// The duration in seconds.
    pub seconds: f64,
    /// The number of pods that became available per second.
    pub pods_per_second: f64,
    /// The number of store revisions per pod.
    pub writes_per_pod: f64,
    /// The CPU time of all processes of each role, in seconds.
    pub cpu_seconds: BTreeMap<String, f64>,
}

/// An operation on the Deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Operation {
    /// Creates the Deployment.
    Create,
    /// Rolls out a new image.
    Roll,
}

impl Operation {
    /// Returns the name in JSON output and baselines.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Roll => "roll",
        }
    }

    /// Returns the name that is displayed.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Create => "Create",
            Self::Roll => "Roll out",
        }
    }
}

/// Runs the benchmark in an empty directory. `on_progress` receives each completed phase.
pub async fn run(
    dir: &Path,
    options: &squall_cluster::Options,
    pods: i32,
    mut on_progress: impl FnMut(&Phase),
) -> anyhow::Result<Report> {
    let mut bench = Bench { bench_cluster: BenchCluster::start(dir, options).await?, pods };
    let mut phases = Vec::new();
    for operation in [Operation::Create, Operation::Roll] {
        let phase = bench.phase(operation).await?;
        on_progress(&phase);
        phases.push(phase);
    }
    let resumed_seconds = bench.kill_midway().await?;
    let resident_mib = bench.bench_cluster.memory().values().sum();
    bench.bench_cluster.cluster.down()?;
    Ok(Report { pods, nodes: options.nodes, phases, resumed_seconds, resident_mib })
}

/// Measures only the creation phase, in an empty directory.
pub async fn measure_creation(dir: &Path, options: &squall_cluster::Options, pods: i32) -> anyhow::Result<Phase> {
    let mut bench = Bench { bench_cluster: BenchCluster::start(dir, options).await?, pods };
    let phase = bench.phase(Operation::Create).await?;
    bench.bench_cluster.cluster.down()?;
    Ok(phase)
}

struct Bench {
    bench_cluster: BenchCluster,
    pods: i32,
}

impl Bench {
    async fn phase(&self, operation: Operation) -> anyhow::Result<Phase> {
        let before = self.bench_cluster.cpu();
        let watch = self.bench_cluster.watch(Kind::Deployment);
        let start = Instant::now();
        let from = match operation {
            Operation::Create => self.bench_cluster.create(NAME, self.pods).await?,
            Operation::Roll => self.bench_cluster.set_image(NAME, "bench:v2").await?,
        };
        let to = watch_until(watch, |object| match object {
            Object::Deployment(deployment) => completed_revision(deployment, self.pods, from),
            _ => None,
        })
        .await?;
        let seconds = start.elapsed().as_secs_f64();
        let pods = f64::from(self.pods);
        Ok(Phase {
            operation,
            seconds,
            pods_per_second: pods / seconds,
            writes_per_pod: f64::from(i32::try_from(to - from)?) / pods,
            cpu_seconds: self.bench_cluster.cpu_since(&before),
        })
    }

    /// Kills the leading controller-manager halfway through a rollout. Returns the time in seconds until its successor
    /// continues the rollout.
    async fn kill_midway(&mut self) -> anyhow::Result<f64> {
        let (leader, _) =
            wait_for("an elected controller-manager", || leaders::elected(&self.bench_cluster.client)).await?;
        let half = self.pods / 2;
        let watch = self.bench_cluster.watch(Kind::ReplicaSet);
        let update_revision = self.bench_cluster.set_image(NAME, "bench:v3").await?;
        watch_until(watch, |object| new_replica_count(object).filter(|size| *size >= half)).await?;
        let watch = self.bench_cluster.watch(Kind::ReplicaSet);
        let start = Instant::now();
        self.bench_cluster.cluster.kill(leader)?;
        // Requests that the old leader sent before the kill may still complete. Count only writes after the new leader
        // has acquired the Lease.
        let lease: Api<squall_api::coordination::v1::Lease> =
            Api::new(self.bench_cluster.client.clone(), "kube-system");
        let takeover_revision = wait_for("another controller-manager to be elected", || async {
            let lease = lease.get("kube-controller-manager").await.map_err(|error| error.to_string())?;
            let holder = lease.spec.holder_identity.clone().unwrap_or_default();
            match holder == leader.to_string() {
                true => Err(format!("{holder} holds the Lease")),
                false => lease.metadata.resource_version.parse::<u64>().map_err(|error| error.to_string()),
            }
        })
        .await?;
        watch_until(watch, |object| {
            let version: u64 = object.meta().resource_version.parse().unwrap_or(0);
            (version > takeover_revision && new_replica_count(object).is_some()).then_some(())
        })
        .await?;
        let seconds = start.elapsed().as_secs_f64();
        watch_until(self.bench_cluster.watch(Kind::Deployment), |object| match object {
            Object::Deployment(deployment) => completed_revision(deployment, self.pods, update_revision),
            _ => None,
        })
        .await?;
        Ok(seconds)
    }
}

/// Returns the replica count if `object` is the ReplicaSet for `bench:v3`.
fn new_replica_count(object: &Object) -> Option<i32> {
    let Object::ReplicaSet(set) = object else { return None };
    let has_new_image = |set: &ReplicaSet| set.spec.template.spec.containers.iter().any(|c| c.image == "bench:v3");
    has_new_image(set).then(|| set.spec.replicas.unwrap_or(1))
}

//! Measures a large cluster. While a background client writes continuously, the benchmark does the following:
//!
//! 1. It fills the cluster with pods.
//! 2. It rolls out one Deployment.
//! 3. It drains a node.
//! 4. It kills the Raft leader and the leading controller-manager during a rollout.
//! 5. It starts standalone pods one by one.
//!
//! The results are compared with the Kubernetes scalability objectives: 99% of writes take less than a second, and 99%
//! of pods start within five seconds, excluding the image pull.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context;
use futures_util::future::try_join_all;
use serde::Serialize;
use serde_json::json;
use squall_api::core::v1::{ConfigMap, Container, Node, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::{Kind, Object};
use squall_client::{Api, DeleteRequest, ResourceRef, wait_for};
use squall_cluster::{Options, leaders};

use crate::bench_cluster::{BenchCluster, completed_revision, watch_until};
use crate::load::{Recorder, Stats};

/// The number of pods in each Deployment.
const PODS_PER_DEPLOYMENT: i32 = 1_000;
/// The name of the Deployment that is rolled out.
const ROLLED_DEPLOYMENT: &str = "rolled";
/// The name of the ConfigMap that the background client writes.
const WRITTEN_CONFIG_MAP: &str = "written";
/// The interval between writes of the background client.
const WRITE_INTERVAL: Duration = Duration::from_millis(50);
/// The number of standalone pods that are started one by one.
const STANDALONE_PODS: usize = 100;
const POD_START_INTERVAL: Duration = Duration::from_millis(100);
/// The delay before retrying an eviction that a `PodDisruptionBudget` blocks.
const EVICTION_RETRY_DELAY: Duration = Duration::from_millis(500);
/// The Kubernetes objectives for write latency and pod startup latency, in milliseconds.
const WRITE_OBJECTIVE_MS: f64 = 1_000.0;
const POD_START_OBJECTIVE_MS: f64 = 5_000.0;

/// The results of the scale benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The number of pods.
    pub pods: i32,
    /// The number of nodes.
    pub nodes: usize,
    /// The steps: `start`, `fill`, `roll`, `drain` and `leaders`.
    pub phases: Vec<Phase>,
    /// The latencies of the background client's writes.
    pub writes: Stats,
    /// The startup latencies of standalone pods, from the request until the pod was observed running.
    pub starts: Stats,
    /// The memory of all processes of each role at the end, in MiB.
    pub resident_mib: BTreeMap<String, f64>,
    /// The memory of all processes after all pods were created and before any process was killed, in MiB.
    pub filled_mib: f64,
}

/// One measured step.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Phase {
    /// The step that was measured.
    #[serde(rename = "name")]
    pub step: Step,
    /// The duration in seconds.
    pub seconds: f64,
    /// The CPU time of all processes of each role, in seconds.
    pub cpu_seconds: BTreeMap<String, f64>,
}

/// The progress of a run, for display.
#[derive(Debug, Clone)]
pub struct Progress {
    /// The current step.
    pub step: Step,
    /// The number of completed units of work.
    pub done: i32,
    /// The total number of units of work.
    pub total: i32,
}

/// A step of the benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Step {
    /// Starts the cluster and waits for its nodes.
    Start,
    /// Creates all pods.
    Fill,
    /// Rolls out one Deployment.
    Roll,
    /// Drains one node.
    Drain,
    /// Kills the Raft leader and the leading controller-manager during a rollout.
    Leaders,
    /// Starts standalone pods one by one.
    Starts,
}

/// A Kubernetes service level objective (SLO), and the measured value.
#[derive(Debug, Clone, Copy)]
pub struct Objective {
    /// The name that identifies the objective in saved baselines.
    pub key: &'static str,
    /// The name that is displayed.
    pub label: &'static str,
    /// The measured 99th percentile, in milliseconds.
    pub measured_ms: f64,
    /// The limit, in milliseconds.
    pub limit_ms: f64,
}

impl Step {
    /// Returns the name in JSON output and baselines.
    #[must_use]
    pub fn key(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Returns the name that is displayed.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Start => "Start all nodes",
            Self::Fill => "Start all pods",
            Self::Roll => "Rollout",
            Self::Drain => "Node drain",
            Self::Leaders => "Rollout with failover",
            Self::Starts => "Start single pods",
        }
    }
}

impl Objective {
    /// Returns whether the measured value is within the limit.
    #[must_use]
    pub fn is_met(&self) -> bool {
        self.measured_ms <= self.limit_ms
    }
}

impl Report {
    /// Returns the objectives for write latency and pod startup.
    #[must_use]
    pub fn objectives(&self) -> [Objective; 2] {
        [
            Objective {
                key: "write",
                label: "p99 write latency",
                measured_ms: self.writes.p99_ms,
                limit_ms: WRITE_OBJECTIVE_MS,
            },
            Objective {
                key: "pod start",
                label: "p99 pod startup",
                measured_ms: self.starts.p99_ms,
                limit_ms: POD_START_OBJECTIVE_MS,
            },
        ]
    }

    /// Returns whether all objectives are met and no write failed.
    #[must_use]
    pub fn meets_objectives(&self) -> bool {
        self.objectives().iter().all(Objective::is_met) && self.writes.errors == 0
    }
}

/// Runs the benchmark in an empty directory. `report` receives progress updates.
pub async fn run(dir: &Path, options: &Options, pods: i32, report: impl Fn(&Progress)) -> anyhow::Result<Report> {
    report(&Progress { step: Step::Start, done: 0, total: 1 });
    let start = Instant::now();
    let bench_cluster = BenchCluster::start(dir, options).await?;
    let first = Phase {
        step: Step::Start,
        seconds: start.elapsed().as_secs_f64(),
        cpu_seconds: bench_cluster.cpu_since(&BTreeMap::new()),
    };
    let writes = RefCell::new(Recorder::new()?);
    let started = Instant::now();
    let client = bench_cluster.client.clone();
    let writer = async {
        let maps: Api<ConfigMap> = Api::new(client, "default");
        let mut map = ConfigMap::default();
        WRITTEN_CONFIG_MAP.clone_into(&mut map.metadata.name);
        maps.create(map).await?;
        let mut ticks = tokio::time::interval(WRITE_INTERVAL);
        for number in 0_u64.. {
            ticks.tick().await;
            let start = Instant::now();
            let written = maps.patch(WRITTEN_CONFIG_MAP, &json!({"data": {"number": number.to_string()}})).await;
            writes.borrow_mut().record(written.map(drop).map_err(Into::into), start.elapsed());
        }
        anyhow::Ok(())
    };
    let mut scale = Scale { bench_cluster, pods, phases: vec![first], filled_mib: 0.0, progress: report };
    let steps = tokio::select! {
        steps = scale.steps() => steps,
        ended = writer => ended.and(Err(anyhow::anyhow!("the background client stopped writing"))),
    };
    let starts = steps?;
    let results = Report {
        pods,
        nodes: options.nodes,
        phases: scale.phases,
        writes: writes.into_inner().stats(started.elapsed().as_secs_f64()),
        starts,
        filled_mib: scale.filled_mib,
        resident_mib: scale.bench_cluster.memory(),
    };
    scale.bench_cluster.cluster.down()?;
    Ok(results)
}

struct Scale<T> {
    bench_cluster: BenchCluster,
    pods: i32,
    phases: Vec<Phase>,
    filled_mib: f64,
    progress: T,
}

impl<T: Fn(&Progress)> Scale<T> {
    /// Runs all steps. Returns the startup latencies of the standalone pods.
    async fn steps(&mut self) -> anyhow::Result<Stats> {
        let rolled_pods = self.pods.min(PODS_PER_DEPLOYMENT);
        self.phase(Step::Fill, async |scale| scale.fill().await).await?;
        self.filled_mib = self.bench_cluster.memory().values().sum();
        self.phase(Step::Roll, async |scale| {
            let from = scale.bench_cluster.set_image(ROLLED_DEPLOYMENT, "bench:v2").await?;
            scale.wait_for_rollout(Step::Roll, rolled_pods, from).await
        })
        .await?;
        self.phase(Step::Drain, async |scale| scale.drain("node-0").await).await?;
        self.phase(Step::Leaders, async |scale| {
            let from = scale.bench_cluster.set_image(ROLLED_DEPLOYMENT, "bench:v3").await?;
            let client = scale.bench_cluster.client.clone();
            let (store, _) = wait_for("a Raft leader", || leaders::raft_leader(&client)).await?;
            let (controllers, _) = wait_for("an elected controller-manager", || leaders::elected(&client)).await?;
            scale.bench_cluster.cluster.kill_all(&[store, controllers])?;
            scale.wait_for_rollout(Step::Leaders, rolled_pods, from).await
        })
        .await?;
        self.starts().await
    }

    async fn phase(
        &mut self,
        step: Step,
        work: impl AsyncFnOnce(&mut Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let before = self.bench_cluster.cpu();
        let start = Instant::now();
        work(self).await.with_context(|| format!("step {:?}", step.label()))?;
        let seconds = start.elapsed().as_secs_f64();
        let cpu_seconds = self.bench_cluster.cpu_since(&before);
        self.phases.push(Phase { step, seconds, cpu_seconds });
        Ok(())
    }

    fn report(&self, step: Step, done: i32, total: i32) {
        (self.progress)(&Progress { step, done, total });
    }

    /// Creates all Deployments at once, and waits until all their pods are available.
    async fn fill(&mut self) -> anyhow::Result<()> {
        let watch = self.bench_cluster.watch(Kind::Deployment);
        let mut remaining = self.pods;
        for number in 0.. {
            let pods = remaining.min(PODS_PER_DEPLOYMENT);
            if pods == 0 {
                break;
            }
            let name = if number == 0 { ROLLED_DEPLOYMENT.to_owned() } else { format!("fill-{number}") };
            self.bench_cluster.create(&name, pods).await?;
            remaining -= pods;
        }
        let mut available: BTreeMap<String, i32> = BTreeMap::new();
        watch_until(watch, |object| {
            if let Object::Deployment(deployment) = object {
                available.insert(deployment.metadata.name.clone(), deployment.status.available_replicas);
            }
            let done = available.values().sum();
            self.report(Step::Fill, done, self.pods);
            (done >= self.pods).then_some(())
        })
        .await
    }

    /// Waits until the rollout of the Deployment is complete.
    async fn wait_for_rollout(&self, step: Step, pods: i32, from: u64) -> anyhow::Result<()> {
        let watch = self.bench_cluster.watch(Kind::Deployment);
        watch_until(watch, |object| match object {
            Object::Deployment(deployment) if deployment.metadata.name == ROLLED_DEPLOYMENT => {
                self.report(step, deployment.status.updated_replicas, pods);
                completed_revision(deployment, pods, from).map(drop)
            }
            _ => None,
        })
        .await
    }

    /// Evicts all pods of a node and waits until their replacements are ready.
    async fn drain(&self, name: &str) -> anyhow::Result<()> {
        let client = &self.bench_cluster.client;
        let nodes: Api<Node> = Api::new(client.clone(), "");
        nodes.patch(name, &json!({"spec": {"unschedulable": true}})).await?;
        let pods: Api<Pod> = Api::new(client.clone(), "default");
        let pods = pods.list("", &format!("spec.nodeName={name}")).await?;
        let total = i32::try_from(pods.len())?;
        self.report(Step::Drain, 0, total);
        let evictions = pods.iter().map(async |pod| {
            client
                .evict_when_allowed(
                    &ResourceRef::object(Kind::Pod, "default", &pod.metadata.name),
                    EVICTION_RETRY_DELAY,
                )
                .await
        });
        try_join_all(evictions).await?;
        self.report(Step::Drain, total, total);
        // Count the ready pods on other nodes, including the replacements of the evicted pods.
        let watch = self.bench_cluster.watch(Kind::Pod);
        let mut elsewhere = BTreeSet::new();
        watch_until(watch, |object| {
            let Object::Pod(pod) = object else { return None };
            if pod.spec.node_name != name && is_pod_active(pod) && is_pod_ready(pod) {
                elsewhere.insert(pod.metadata.name.clone());
            } else {
                elsewhere.remove(&pod.metadata.name);
            }
            usize::try_from(self.pods).is_ok_and(|pods| elsewhere.len() >= pods).then_some(())
        })
        .await
    }

    /// Starts standalone pods one by one and measures the time until each is running.
    async fn starts(&self) -> anyhow::Result<Stats> {
        let started = Instant::now();
        let mut counts = Recorder::new()?;
        let requested_at: RefCell<BTreeMap<String, Instant>> = RefCell::default();
        let watch = self.bench_cluster.watch(Kind::Pod);
        let creating = async {
            let pods: Api<Pod> = Api::new(self.bench_cluster.client.clone(), "default");
            let mut ticks = tokio::time::interval(POD_START_INTERVAL);
            for number in 0..STANDALONE_PODS {
                ticks.tick().await;
                let name = format!("start-{number}");
                requested_at.borrow_mut().insert(name.clone(), Instant::now());
                pods.create(standalone_pod(&name)).await?;
            }
            anyhow::Ok(())
        };
        let mut done = 0;
        let running = watch_until(watch, |object| {
            if let Object::Pod(pod) = object
                && pod.status.phase == "Running"
                && let Some(at) = requested_at.borrow_mut().remove(&pod.metadata.name)
            {
                counts.record(Ok(()), at.elapsed());
                done += 1;
                self.report(Step::Starts, done, i32::try_from(STANDALONE_PODS).unwrap_or(i32::MAX));
            }
            (usize::try_from(done).is_ok_and(|done| done == STANDALONE_PODS)).then_some(())
        });
        tokio::try_join!(creating, running)?;
        // Delete the standalone pods, so that the cluster again has the number of pods that the report states.
        for number in 0..STANDALONE_PODS {
            let pod = ResourceRef::object(Kind::Pod, "default", &format!("start-{number}"));
            self.bench_cluster.client.delete(&pod, DeleteRequest::default()).await?;
        }
        Ok(counts.stats(started.elapsed().as_secs_f64()))
    }
}

/// Returns a pod without a controller.
fn standalone_pod(name: &str) -> Pod {
    let mut pod = Pod::default();
    name.clone_into(&mut pod.metadata.name);
    let container = Container { name: "bench".to_owned(), image: "bench:v1".to_owned(), ..Container::default() };
    pod.spec.containers.push(container);
    pod
}

//! Compares the cost of pods across workload kinds. In one cluster, each kind creates the same number of pods in turn,
//! for several rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

use clap::ValueEnum;
use serde::Serialize;
use serde_json::{Value, json};
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::Job;
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object};
use squall_client::{DeleteRequest, ResourceRef, manifest};
use squall_cluster::Options;

use crate::bench_cluster::{BenchCluster, watch_until};
use crate::load::median;

/// The number of times that each kind is measured.
const ROUNDS: usize = 3;
const NAME: &str = "bench";

/// A kind of object that creates pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
#[value(rename_all = "lower")]
pub enum Workload {
    /// The baseline for the other kinds.
    Deployment,
    /// A StatefulSet with parallel pod management.
    StatefulSet,
    /// A DaemonSet: one pod on each node.
    DaemonSet,
    /// A Job that runs all its pods at once.
    Job,
}

/// The results of the workload comparison.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The number of pods.
    pub pods: i32,
    /// The number of nodes.
    pub nodes: usize,
    /// The cost of each kind, starting with Deployment.
    pub workloads: Vec<Cost>,
}

/// The cost of creating the pods of a workload until all are ready. Each value is the median of several rounds.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cost {
    /// The kind of the workload.
    pub workload: Workload,
    /// The duration in seconds.
    pub seconds: f64,
    /// The duration relative to a Deployment.
    pub time_ratio: f64,
    /// The CPU time of all processes of each role, in seconds.
    pub cpu_seconds: BTreeMap<String, f64>,
    /// The CPU time of all processes relative to a Deployment.
    pub cpu_ratio: f64,
    /// The number of store revisions per pod.
    pub writes_per_pod: f64,
}

/// The cost of creating a workload once.
struct Sample {
    seconds: f64,
    cpu_seconds: BTreeMap<String, f64>,
    writes_per_pod: f64,
}

/// Runs the comparison in an empty directory. `on_progress` receives the kind and the duration in seconds of each
/// creation.
pub async fn run(
    dir: &Path,
    options: &Options,
    pods: i32,
    others: &[Workload],
    mut on_progress: impl FnMut(Workload, f64),
) -> anyhow::Result<Report> {
    let mut bench_cluster = BenchCluster::start(dir, options).await?;
    let mut samples: BTreeMap<Workload, Vec<Sample>> = BTreeMap::new();
    // Warm up: the first pods of a cluster cost more than later pods, whatever their kind.
    sample(&bench_cluster, Workload::Deployment, pods).await?;
    let workloads: BTreeSet<Workload> = others.iter().copied().chain([Workload::Deployment]).collect();
    for _ in 0..ROUNDS {
        for workload in &workloads {
            let sample = sample(&bench_cluster, *workload, pods).await?;
            on_progress(*workload, sample.seconds);
            samples.entry(*workload).or_default().push(sample);
        }
    }
    bench_cluster.cluster.down()?;
    Ok(Report { pods, nodes: options.nodes, workloads: costs(&samples) })
}

/// Creates a workload, and deletes it once all its pods are ready.
async fn sample(bench_cluster: &BenchCluster, workload: Workload, pods: i32) -> anyhow::Result<Sample> {
    let kind = workload.kind();
    let object = Object::from_json(kind, workload.manifest(pods))?;
    let before = bench_cluster.cpu();
    let watch = bench_cluster.watch(kind);
    let start = Instant::now();
    let collection = ResourceRef::collection(kind, "default");
    let created = bench_cluster.client.create(&collection, manifest(&object), Default::default()).await?.object()?;
    let to = watch_until(watch, |object| {
        let ready = object.to_json().pointer(workload.ready_pointer()).and_then(Value::as_i64);
        (ready == Some(pods.into())).then(|| revision(object))
    })
    .await?;
    let seconds = start.elapsed().as_secs_f64();
    let written = i32::try_from(to.saturating_sub(revision(&created)))?;
    let sample = Sample {
        seconds,
        cpu_seconds: bench_cluster.cpu_since(&before),
        writes_per_pod: f64::from(written) / f64::from(pods),
    };
    // Without a policy, a Job orphans its pods.
    let request = DeleteRequest { propagation_policy: "Background".to_owned(), ..DeleteRequest::default() };
    bench_cluster.client.delete(&ResourceRef::object(kind, "default", NAME), request).await?;
    bench_cluster.wait_for_no_pods().await?;
    Ok(sample)
}

fn revision(object: &Object) -> u64 {
    object.meta().resource_version.parse().unwrap_or(0)
}

impl Workload {
    pub(crate) fn kind(self) -> Kind {
        match self {
            Self::Deployment => Kind::Deployment,
            Self::StatefulSet => StatefulSet::kind(),
            Self::DaemonSet => DaemonSet::kind(),
            Self::Job => Job::kind(),
        }
    }

    /// Returns the JSON pointer to the number of ready pods in the workload's status.
    fn ready_pointer(self) -> &'static str {
        match self {
            Self::Deployment | Self::StatefulSet => "/status/availableReplicas",
            Self::DaemonSet => "/status/numberAvailable",
            Self::Job => "/status/ready",
        }
    }

    fn manifest(self, pods: i32) -> Value {
        let labels = json!({"app": NAME});
        let mut pod = json!({"containers": [{"name": NAME, "image": "bench:v1"}]});
        let mut spec = match self {
            Self::Deployment => json!({"replicas": pods}),
            Self::StatefulSet => json!({"replicas": pods, "serviceName": NAME, "podManagementPolicy": "Parallel"}),
            Self::DaemonSet => json!({}),
            Self::Job => json!({"parallelism": pods, "completions": pods}),
        };
        if self == Self::Job {
            pod["restartPolicy"] = json!("Never");
        } else {
            spec["selector"] = json!({"matchLabels": labels});
        }
        spec["template"] = json!({"metadata": {"labels": labels}, "spec": pod});
        json!({"metadata": {"name": NAME, "namespace": "default"}, "spec": spec})
    }
}

fn costs(samples: &BTreeMap<Workload, Vec<Sample>>) -> Vec<Cost> {
    let median_of = |samples: &[Sample], metric: &dyn Fn(&Sample) -> f64| median(samples.iter().map(metric).collect());
    let total_cpu = |sample: &Sample| sample.cpu_seconds.values().sum::<f64>();
    let base = samples.get(&Workload::Deployment).map(Vec::as_slice).unwrap_or_default();
    let costs = samples.iter().map(|(workload, samples)| {
        let roles = samples.first().into_iter().flat_map(|sample| sample.cpu_seconds.keys());
        let by_role =
            |role: &String| median_of(samples, &|sample| sample.cpu_seconds.get(role).copied().unwrap_or(0.0));
        let seconds = median_of(samples, &|sample| sample.seconds);
        Cost {
            workload: *workload,
            seconds,
            time_ratio: seconds / median_of(base, &|sample| sample.seconds),
            cpu_seconds: roles.map(|role| (role.clone(), by_role(role))).collect(),
            cpu_ratio: median_of(samples, &total_cpu) / median_of(base, &total_cpu),
            writes_per_pod: median_of(samples, &|sample| sample.writes_per_pod),
        }
    });
    costs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_are_medians_relative_to_deployment() {
        let sample = |seconds: f64, cpu: f64| Sample {
            seconds,
            cpu_seconds: BTreeMap::from([("apiserver".to_owned(), cpu), ("kubelet".to_owned(), 1.0)]),
            writes_per_pod: 7.0,
        };
        let samples = BTreeMap::from([
            (Workload::Deployment, vec![sample(2.0, 3.0), sample(9.0, 9.0), sample(1.0, 1.0)]),
            (Workload::Job, vec![sample(3.0, 5.0), sample(3.0, 5.0), sample(8.0, 0.0)]),
        ]);
        let costs = costs(&samples);
        let ratios: Vec<(f64, f64)> = costs.iter().map(|cost| (cost.time_ratio, cost.cpu_ratio)).collect();
        assert_eq!(ratios, [(1.0, 1.0), (1.5, 1.5)]);
        assert_eq!(costs[1].cpu_seconds["apiserver"], 5.0);
    }
}

//! Measures reads and writes of the store through the whole public API, including validation and admission.

use std::time::Duration;

use anyhow::Context;
use clap::ValueEnum;
use futures_util::{StreamExt, stream};
use serde::Serialize;
use squall_api::Kind;
use squall_api::core::v1::ConfigMap;
use squall_client::{Client, ResourceRef, WAIT_TIMEOUT, WriteOptions, manifest, wait_for};
use squall_cluster::{Cluster, Lifetime, MemberName, Role, Usage, leaders, wait_until_ready};

use crate::fan_out;
use crate::keys::{NAMESPACE, object};
use crate::load::{self, Load, Stats};

/// The number of keys created concurrently before the measurement.
const PREPARE_CONCURRENCY: usize = 32;

/// The kind of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Replace an object unconditionally.
    Put,
    /// Replace an object if it has not changed since this client wrote it.
    ConditionalPut,
    /// Read the current state of an object.
    Get,
    /// Read an object from the apiserver's local state, which may be stale.
    StaleGet,
    /// List the current state of all objects.
    Range,
    /// Watch an object that another client updates continuously, and measure the time from each update to each watcher.
    Watch,
}

/// The apiservers that the clients connect to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Target {
    /// The Raft leader.
    Leader,
    /// All apiservers equally.
    All,
}

/// The options of a measurement.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// The kind of requests.
    pub workload: Workload,
    /// The number of clients and the duration.
    pub load: Load,
    /// The apiservers that get the requests.
    pub target: Target,
    /// The number of connections that the clients share.
    pub connections: usize,
    /// The size of each value.
    pub value_bytes: usize,
    /// The number of objects.
    pub keys: usize,
}

/// The results of the store benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The kind of requests.
    pub workload: Workload,
    /// The number of clients.
    pub clients: usize,
    /// The rate and the latencies.
    pub figures: Stats,
    /// The cost for each apiserver.
    pub members: Vec<MemberCost>,
}

/// The cost for one apiserver.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberCost {
    /// The apiserver's name.
    pub member: MemberName,
    /// Whether the apiserver was the leader.
    #[serde(rename = "leads")]
    pub is_leader: bool,
    /// The CPU time per operation, in microseconds.
    pub cpu_micros_per_operation: f64,
    /// The number of fsyncs of the apiserver's Raft log during the measurement.
    pub fsyncs: u64,
    /// The memory at the end, in MiB.
    pub resident_mib: f64,
    /// The peak memory, in MiB.
    pub peak_mib: f64,
}

/// A cluster for measurements.
pub struct Bench {
    pub(super) cluster: Cluster,
    pub(super) client: Client,
    /// Deletes the cluster's directory when dropped.
    _dir: tempfile::TempDir,
}

impl Bench {
    /// Starts a cluster and stops its controller-managers.
    pub async fn start(options: squall_cluster::Options) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = Cluster::create(dir.path(), options, Lifetime::Attached)?;
        cluster.start_all()?;
        let client = cluster.client()?;
        wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await?;
        // Stop the controller-managers, which would watch every change, so that only the store is measured.
        for member in cluster.members().into_iter().filter(|member| member.role == Role::ControllerManager) {
            cluster.stop(member)?;
        }
        Ok(Self { cluster, client, _dir: dir })
    }

    /// Measures one workload.
    pub async fn run(&self, options: &Options) -> anyhow::Result<Report> {
        let (leader, _) = wait_for("a Raft leader", || leaders::raft_leader(&self.client)).await?;
        let value = "x".repeat(options.value_bytes);
        prepare(&self.client, options, &value).await?;
        let connections = self.connections(options, leader)?;
        let mut before = Vec::new();
        let on_warmed_up = async || before = self.read_counters().await;
        let figures = match options.workload {
            Workload::Watch => fan_out::run(&options.load, &connections, &value, on_warmed_up).await?,
            _ => load::run(&options.load, load_clients(options, &connections, &value), on_warmed_up).await?,
        };
        let members = before.into_iter().zip(self.read_counters().await).map(|(before, after)| MemberCost {
            member: after.member,
            is_leader: after.member == leader,
            cpu_micros_per_operation: per_operation(
                after.usage.cpu.saturating_sub(before.usage.cpu),
                figures.operations,
            ),
            fsyncs: after.fsyncs.saturating_sub(before.fsyncs),
            resident_mib: after.usage.resident_mib(),
            peak_mib: after.usage.peak_mib(),
        });
        Ok(Report { workload: options.workload, clients: options.load.clients, members: members.collect(), figures })
    }

    /// Measures a workload on existing keys, without measuring the cost for each apiserver.
    pub(super) async fn measure(&self, options: &Options) -> anyhow::Result<Stats> {
        let (leader, _) = wait_for("a Raft leader", || leaders::raft_leader(&self.client)).await?;
        let connections = self.connections(options, leader)?;
        let value = "x".repeat(options.value_bytes);
        load::run(&options.load, load_clients(options, &connections, &value), async || {}).await
    }

    fn connections(&self, options: &Options, leader: MemberName) -> anyhow::Result<Vec<Client>> {
        let members = self.client.endpoints().len();
        let connect = |number: usize| {
            let first = match options.target {
                Target::Leader => leader.index,
                Target::All => number % members,
            };
            Ok(self.cluster.client()?.with_first_endpoint(first))
        };
        (0..options.connections.clamp(1, options.load.clients.max(1))).map(connect).collect()
    }

    /// Reads the counters of all running apiservers.
    pub(super) async fn read_counters(&self) -> Vec<Counters> {
        let mut readings = Vec::new();
        for member in self.cluster.members().into_iter().filter(|member| member.role == Role::Apiserver) {
            let Some(usage) = self.cluster.usage(member) else { continue };
            let metrics = self.client.metrics(&self.cluster.apiserver_url(member.index)).await.unwrap_or_default();
            readings.push(Counters {
                member,
                usage,
                fsyncs: counter_value(&metrics, "squall_log_fsync_duration_seconds_count"),
            });
        }
        readings
    }
}

/// The counters of one apiserver since it started.
pub(super) struct Counters {
    pub(super) member: MemberName,
    pub(super) usage: Usage,
    fsyncs: u64,
}

/// Returns the value of a counter in OpenMetrics text, or 0 if the counter is missing.
fn counter_value(metrics: &str, name: &str) -> u64 {
    let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.and_then(|value| value.parse().ok()).unwrap_or(0)
}

#[expect(clippy::cast_precision_loss, reason = "counts are far below 2^52")]
fn per_operation(cpu: Duration, operations: u64) -> f64 {
    cpu.as_secs_f64() * 1e6 / operations.max(1) as f64
}

/// Creates every key.
pub(super) async fn prepare(client: &Client, options: &Options, value: &str) -> anyhow::Result<()> {
    let all = ResourceRef::collection(Kind::ConfigMap, NAMESPACE);
    let creations = stream::iter(0..options.keys).map(async |number| {
        match client.create(&all, manifest(&object(number, value).into()), WriteOptions::default()).await {
            Err(error) if error.is(squall_client::Reason::AlreadyExists) => Ok(()),
            other => other.map(drop),
        }
    });
    let results: Vec<Result<(), squall_client::Error>> =
        creations.buffer_unordered(PREPARE_CONCURRENCY).collect().await;
    results.into_iter().collect::<Result<(), _>>().context("creating the keys")
}

fn load_clients(options: &Options, connections: &[Client], value: &str) -> Vec<LoadClient> {
    let client = |number: usize| LoadClient {
        client: connections[number % connections.len()].clone(),
        workload: options.workload,
        value: value.to_owned(),
        keys: options.keys,
        number,
        stride: options.load.clients,
        count: 0,
        version: String::new(),
    };
    (0..options.load.clients).map(client).collect()
}

/// One load client.
struct LoadClient {
    client: Client,
    workload: Workload,
    value: String,
    keys: usize,
    number: usize,
    stride: usize,
    count: usize,
    /// The version of the object that this client wrote last, for conditional puts.
    version: String,
}

impl load::Client for LoadClient {
    async fn send(&mut self) -> anyhow::Result<()> {
        self.count += 1;
        let number = match self.workload {
            // Each client has its own key, so its preconditions always hold.
            Workload::ConditionalPut => self.number % self.keys,
            _ => (self.number + self.count * self.stride) % self.keys,
        };
        let resource = ResourceRef::object(Kind::ConfigMap, NAMESPACE, &format!("key-{number:08}"));
        match self.workload {
            Workload::Put => self.put(&resource, object(number, &self.value)).await.map(drop),
            Workload::ConditionalPut => {
                let mut map = object(number, &self.value);
                map.metadata.resource_version = std::mem::take(&mut self.version);
                // The apiserver skips updates that change nothing, so each update must differ.
                map.data.insert("count".to_owned(), self.count.to_string());
                self.version = self.put(&resource, map).await?;
                Ok(())
            }
            Workload::Get => Ok(self.client.get(&resource, "").await.map(drop)?),
            Workload::StaleGet => Ok(self.client.get(&resource, "0").await.map(drop)?),
            Workload::Range => {
                let all = ResourceRef::collection(Kind::ConfigMap, NAMESPACE);
                let (_, objects) = self.client.list(&all, "", "", "").await?;
                anyhow::ensure!(objects.len() >= self.keys, "the list returned only {} objects", objects.len());
                Ok(())
            }
            Workload::Watch => anyhow::bail!("watchers send no requests"),
        }
    }
}

impl LoadClient {
    async fn put(&self, resource: &ResourceRef, mut map: ConfigMap) -> anyhow::Result<String> {
        if self.workload == Workload::Put {
            // The apiserver skips updates that change nothing, so each update must differ.
            map.data.insert("count".to_owned(), self.count.to_string());
        }
        let reply = self.client.update(resource, manifest(&map.into()), WriteOptions::default()).await?;
        if self.workload == Workload::Put {
            return Ok(String::new());
        }
        Ok(reply.object()?.meta().resource_version.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::counter_value;

    #[test]
    fn counter_value_matches_whole_name() {
        let text = "# TYPE fsync histogram\nfsync_count_other 9\nfsync_count 7\n# EOF\n";
        assert_eq!(counter_value(text, "fsync_count"), 7);
        assert_eq!(counter_value(text, "fsync"), 0);
    }
}

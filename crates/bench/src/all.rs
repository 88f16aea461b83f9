//! Runs each benchmark at the size given in the documentation, and collects its results in a [`Table`].

use std::collections::BTreeMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use clap::ValueEnum;
use squall_cluster::{Options, TimingProfile};
use tempfile::tempdir;

use crate::load::{Load, median};
use crate::record::{RATE_UNIT, Table};
use crate::startup::IdleUsage;
use crate::store::{Bench, Target, Workload};
use crate::{failover, rollout, scale, startup, store, workloads};

/// A benchmark from the documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Benchmark {
    /// Startup time and idle resource use of a cluster
    Startup,
    /// Puts, gets and watches
    Store,
    /// Time to the first write after the leader is killed
    Failover,
    /// Rollouts of 1,000 and 10,000 pods
    Rollout,
    /// Cost of other workload kinds compared with a Deployment
    Workloads,
    /// Cost of storing 150,000 objects
    Size,
    /// 150,000 pods on 5,000 nodes (needs 6 GiB of memory)
    Scale,
    /// CPU time of a fixed load relative to a reference computation (quick, and similar on any machine)
    Cost,
}

impl Benchmark {
    /// Returns the benchmark's name on the command line.
    #[must_use]
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Runs all rounds of the benchmark.
    pub async fn run(self) -> anyhow::Result<Table> {
        let mut table = Table { name: self.name(), reference_seconds: vec![reference_seconds()], metrics: Vec::new() };
        let rounds = match self {
            Self::Workloads | Self::Size | Self::Scale => 1,
            Self::Startup | Self::Store | Self::Failover | Self::Rollout => 3,
            Self::Cost => 5,
        };
        for _ in 0..rounds {
            Box::pin(self.round(&mut table)).await.with_context(|| format!("measuring {}", self.name()))?;
            table.reference_seconds.push(reference_seconds());
        }
        Ok(table)
    }

    async fn round(self, table: &mut Table) -> anyhow::Result<()> {
        match self {
            Self::Startup => measure_startup(table).await,
            Self::Store => measure_store(table).await,
            Self::Failover => measure_failover(table).await,
            Self::Rollout => measure_rollout(table).await,
            Self::Workloads => measure_workloads(table).await,
            Self::Size => measure_size(table).await,
            Self::Scale => measure_scale(table).await,
            Self::Cost => measure_cost(table).await,
        }
    }
}

/// Times a reference computation that uses no Squall code, in seconds. Like a cluster, it allocates and chases
/// pointers.
fn reference_seconds() -> f64 {
    let time_once = |_| {
        let start = Instant::now();
        let mut random = fastrand::Rng::with_seed(1);
        let mut map = BTreeMap::new();
        for number in 0..100_000_u32 {
            map.insert(random.u64(..).to_string(), number);
        }
        drop(black_box(map));
        start.elapsed().as_secs_f64()
    };
    let median_of_five = || median((0..5).map(time_once).collect());
    // Use two threads, because a cluster keeps two cores busy and they may be hyperthreads of one physical core.
    std::thread::scope(|threads| {
        threads.spawn(median_of_five);
        median_of_five()
    })
}

fn cluster_options(nodes: usize, timing: TimingProfile) -> Options {
    Options { apiservers: 3, controller_managers: 2, timing, ..Options::default() }.with_nodes(nodes)
}

fn sum(by_role: &BTreeMap<String, f64>) -> f64 {
    by_role.values().sum()
}

async fn measure_startup(table: &mut Table) -> anyhow::Result<()> {
    for (multi_node, prefix) in [(false, ""), (true, "`--shared`: ")] {
        let options = Options { crowd: multi_node, ..cluster_options(3, TimingProfile::Fast) };
        let report = startup::run(&options, 5, Duration::from_secs(5), drop).await?;
        let idle = |metric: fn(&IdleUsage) -> f64| report.members.iter().map(metric).sum();
        let mut record = |name: &str, unit, value| table.record(&format!("{prefix}{name}"), unit, value);
        record("from nothing until every node is ready", "s", median(report.ready_seconds));
        record("CPU until then", "s", median(report.ready_cpu_seconds));
        record("idle: CPU", "% of a core", idle(|member| member.cpu_percent));
        record("idle: a second has", "wake-ups", idle(|member| member.wake_ups));
        record("idle: memory", "MiB", idle(|member| member.proportional_mib));
        record("the same, with shared pages counted for each process", "MiB", idle(|member| member.resident_mib));
    }
    Ok(())
}

async fn measure_store(table: &mut Table) -> anyhow::Result<()> {
    let bench = Bench::start(cluster_options(0, TimingProfile::K8s)).await?;
    for (name, workload, clients) in [
        ("puts of one client", Workload::Put, 1),
        ("puts of 16 clients", Workload::Put, 16),
        ("puts of 64 clients", Workload::Put, 64),
        ("puts of 256 clients", Workload::Put, 256),
        ("linearizable gets of 64 clients", Workload::Get, 64),
        ("events at 1,000 watchers", Workload::Watch, 1_000),
    ] {
        let load = Load { clients, warm_up: Duration::from_millis(500), duration: Duration::from_secs(2) };
        let options =
            store::Options { workload, load, target: Target::Leader, connections: 8, value_bytes: 1_024, keys: 1_000 };
        let report = bench.run(&options).await?;
        if let Some(error) = report.figures.first_error {
            bail!("{name}: {error}");
        }
        table.record(name, RATE_UNIT, report.figures.per_second);
        let cpu = report.members.iter().map(|member| member.cpu_micros_per_operation).sum();
        table.record(&format!("{name}: CPU of each"), "µs", cpu);
    }
    Ok(())
}

async fn measure_failover(table: &mut Table) -> anyhow::Result<()> {
    let report = failover::run(&cluster_options(0, TimingProfile::Fast), 7, drop).await?;
    table.record("the first write after the leader is killed", "ms", median(report.first_write_ms));
    Ok(())
}

async fn measure_rollout(table: &mut Table) -> anyhow::Result<()> {
    let small = rollout::run(tempdir()?.path(), &cluster_options(20, TimingProfile::Fast), 1_000, |_| ()).await?;
    let large =
        rollout::measure_creation(tempdir()?.path(), &cluster_options(200, TimingProfile::Fast), 10_000).await?;
    for (phase, pods) in small.phases.iter().map(|phase| (phase, "1,000")).chain([(&large, "10,000")]) {
        table.record(&format!("{} {pods} pods", phase.name), "s", phase.seconds);
        table.record(&format!("{} {pods} pods: CPU", phase.name), "s", sum(&phase.cpu_seconds));
    }
    let created = small.phases.first().context("no pods were created")?;
    table.record("CPU of 10,000 over that of 1,000", "times", sum(&large.cpu_seconds) / sum(&created.cpu_seconds));
    table.record("a pod is available after", "writes", created.writes_per_pod);
    table.record("memory after two rollouts of 1,000", "MiB", small.resident_mib);
    Ok(())
}

async fn measure_workloads(table: &mut Table) -> anyhow::Result<()> {
    let options = cluster_options(1_000, TimingProfile::K8s);
    let all = workloads::Workload::value_variants();
    let report = workloads::run(tempdir()?.path(), &options, 1_000, all, |_, _| ()).await?;
    for cost in report.workloads.iter().filter(|cost| cost.workload != workloads::Workload::Deployment) {
        table.record(&format!("{:?}: time", cost.workload), "of a Deployment's", cost.time_ratio);
        table.record(&format!("{:?}: CPU", cost.workload), "of a Deployment's", cost.cpu_ratio);
    }
    Ok(())
}

async fn measure_size(table: &mut Table) -> anyhow::Result<()> {
    let report = Bench::start(cluster_options(0, TimingProfile::K8s)).await?.measure_size(150_000, 2_048).await?;
    table.record("creation by 32 clients", "s", report.fill_seconds);
    table.record("memory of an apiserver", "MiB", median(report.resident_mib));
    table.record("a list of all", "s", report.list_seconds);
    table.record("a snapshot, until a client has it", "s", report.snapshot_seconds);
    table.record("writes of 16 clients right after the creation, p99.9", "ms", report.write_p999_ms);
    table.record("the same while snapshots are taken without pause", "ms", report.write_p999_ms_during_snapshots);
    table.record("a killed apiserver agrees with the others", "s", report.restart_seconds);
    table.record("a new one votes", "s", report.new_member_seconds);
    Ok(())
}

async fn measure_scale(table: &mut Table) -> anyhow::Result<()> {
    let report = scale::run(tempdir()?.path(), &cluster_options(5_000, TimingProfile::K8s), 150_000, |_| ()).await?;
    for phase in &report.phases {
        table.record(phase.name, "s", phase.seconds);
    }
    for (name, measured, limit) in report.objectives() {
        table.record(&format!("p99 of a {name} (Kubernetes' objective: {limit} ms)"), "ms", measured);
    }
    table.record("failed", "writes", report.writes.errors as f64);
    table.record("memory after the fill", "MiB", report.filled_mib);
    Ok(())
}

async fn measure_cost(table: &mut Table) -> anyhow::Result<()> {
    let created =
        rollout::measure_creation(tempdir()?.path(), &cluster_options(20, TimingProfile::Fast), 1_000).await?;
    let reference = table
        .reference_seconds
        .last()
        .context("the reference computation was not timed")?
        .midpoint(reference_seconds());
    table.record("CPU of creating 1,000 pods", "yardsticks", sum(&created.cpu_seconds) / reference);
    Ok(())
}

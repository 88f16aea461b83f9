//! Runs each benchmark at the size given in the documentation, and collects its results in a [`Table`].
//!
//! Each metric is recorded with a key and a label. The key identifies the metric in saved baselines and must not
//! change. The label is for display and may be reworded.

use std::collections::BTreeMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use clap::ValueEnum;
use squall_cluster::{Options, TimingProfile};
use tempfile::tempdir;

use crate::load::{Load, median};
use crate::record::Table;
use crate::scale::Objective;
use crate::startup::IdleUsage;
use crate::store::{Bench, Target, Workload};
use crate::unit::Unit;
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
    /// 150,000 pods on 5,000 nodes (needs 8 GiB of memory)
    Scale,
    /// CPU time to create 1,000 pods, as a ratio that is similar on any machine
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

/// Times a reference computation that uses no Squall code, in seconds. Its time shows how fast this machine is. Like a
/// cluster, the computation mostly allocates memory and follows pointers.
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
    // Run on two threads at once, as a busy cluster does. That makes a difference if the two CPUs are hyperthreads of
    // one physical core.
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
    for multi_node in [false, true] {
        let options = Options { crowd: multi_node, ..cluster_options(3, TimingProfile::Fast) };
        record_startup(table, multi_node, startup::run(&options, 5, Duration::from_secs(5), drop).await?);
    }
    Ok(())
}

fn record_startup(table: &mut Table, multi_node: bool, report: startup::Report) {
    // Stored baselines have these keys.
    let (key_prefix, prefix) = if multi_node { ("`--shared`: ", "`--multi-node-kubelet`: ") } else { ("", "") };
    let idle = |metric: fn(&IdleUsage) -> f64| report.members.iter().map(metric).sum();
    let mut record = |key: &str, label: &str, unit, value| {
        table.record(&format!("{key_prefix}{key}"), &format!("{prefix}{label}"), unit, value);
    };
    record(
        "from nothing until every node is ready",
        "Time until all nodes are ready",
        Unit::Seconds,
        median(report.ready_seconds),
    );
    record("CPU until then", "CPU until all nodes are ready", Unit::Seconds, median(report.ready_cpu_seconds));
    record("idle: CPU", "Idle CPU", Unit::PercentOfCore, idle(|member| member.cpu_percent));
    record("idle: a second has", "Idle wake-ups", Unit::WakeUps, idle(|member| member.wake_ups));
    record("idle: memory", "Idle memory (PSS)", Unit::Mebibytes, idle(|member| member.proportional_mib));
    record(
        "the same, with shared pages counted for each process",
        "Idle memory (sum of RSS)",
        Unit::Mebibytes,
        idle(|member| member.resident_mib),
    );
}

async fn measure_store(table: &mut Table) -> anyhow::Result<()> {
    let bench = Bench::start(cluster_options(0, TimingProfile::K8s)).await?;
    for (key, label, workload, clients) in [
        ("puts of one client", "Put, 1 client", Workload::Put, 1),
        ("puts of 16 clients", "Put, 16 clients", Workload::Put, 16),
        ("puts of 64 clients", "Put, 64 clients", Workload::Put, 64),
        ("puts of 256 clients", "Put, 256 clients", Workload::Put, 256),
        ("linearizable gets of 64 clients", "Linearizable get, 64 clients", Workload::Get, 64),
        ("events at 1,000 watchers", "Watch event, 1,000 watchers", Workload::Watch, 1_000),
    ] {
        let load = Load { clients, warm_up: Duration::from_millis(500), duration: Duration::from_secs(2) };
        let options =
            store::Options { workload, load, target: Target::Leader, connections: 8, value_bytes: 1_024, keys: 1_000 };
        let report = bench.run(&options).await?;
        if let Some(error) = report.figures.first_error {
            bail!("{label}: {error}");
        }
        table.record(key, label, Unit::PerSecond, report.figures.per_second);
        let cpu = report.members.iter().map(|member| member.cpu_micros_per_operation).sum();
        table.record(&format!("{key}: CPU of each"), &format!("{label}: CPU per operation"), Unit::Microseconds, cpu);
    }
    Ok(())
}

async fn measure_failover(table: &mut Table) -> anyhow::Result<()> {
    let report = failover::run(&cluster_options(0, TimingProfile::Fast), 7, drop).await?;
    table.record(
        "the first write after the leader is killed",
        "First write after the leader is killed",
        Unit::Milliseconds,
        median(report.first_write_ms),
    );
    Ok(())
}

async fn measure_rollout(table: &mut Table) -> anyhow::Result<()> {
    let small = rollout::run(tempdir()?.path(), &cluster_options(20, TimingProfile::Fast), 1_000, |_| ()).await?;
    let large =
        rollout::measure_creation(tempdir()?.path(), &cluster_options(200, TimingProfile::Fast), 10_000).await?;
    for (phase, pods) in small.phases.iter().map(|phase| (phase, "1,000")).chain([(&large, "10,000")]) {
        let key = format!("{} {pods} pods", phase.operation.key());
        let label = format!("{} {pods} pods", phase.operation.label());
        table.record(&key, &label, Unit::Seconds, phase.seconds);
        table.record(&format!("{key}: CPU"), &format!("{label}: CPU"), Unit::Seconds, sum(&phase.cpu_seconds));
    }
    let created = small.phases.first().context("no pods were created")?;
    table.record(
        "CPU of 10,000 over that of 1,000",
        "CPU of 10,000 pods relative to 1,000 pods",
        Unit::Ratio,
        sum(&large.cpu_seconds) / sum(&created.cpu_seconds),
    );
    table.record("a pod is available after", "Writes until a pod is available", Unit::Writes, created.writes_per_pod);
    table.record(
        "memory after two rollouts of 1,000",
        "Memory after two rollouts of 1,000 pods",
        Unit::Mebibytes,
        small.resident_mib,
    );
    Ok(())
}

async fn measure_workloads(table: &mut Table) -> anyhow::Result<()> {
    let options = cluster_options(1_000, TimingProfile::K8s);
    let all = workloads::Workload::value_variants();
    let report = workloads::run(tempdir()?.path(), &options, 1_000, all, |_, _| ()).await?;
    for cost in report.workloads.iter().filter(|cost| cost.workload != workloads::Workload::Deployment) {
        for (quantity, ratio) in [("time", cost.time_ratio), ("CPU", cost.cpu_ratio)] {
            let key = format!("{}: {quantity}", cost.workload.kind().info().kind);
            table.record(&key, &format!("{key} relative to a Deployment"), Unit::RatioToDeployment, ratio);
        }
    }
    Ok(())
}

async fn measure_size(table: &mut Table) -> anyhow::Result<()> {
    let report = Bench::start(cluster_options(0, TimingProfile::K8s)).await?.measure_size(150_000, 2_048).await?;
    table.record("creation by 32 clients", "Create all objects with 32 clients", Unit::Seconds, report.fill_seconds);
    table.record("memory of an apiserver", "Memory per apiserver", Unit::Mebibytes, median(report.resident_mib));
    table.record("a list of all", "List all objects", Unit::Seconds, report.list_seconds);
    table.record(
        "a snapshot, until a client has it",
        "Take and download a snapshot",
        Unit::Seconds,
        report.snapshot_seconds,
    );
    table.record(
        "writes of 16 clients right after the creation, p99.9",
        "p99.9 write latency with 16 clients, right after the creation",
        Unit::Milliseconds,
        report.write_p999_ms,
    );
    table.record(
        "the same while snapshots are taken without pause",
        "p99.9 write latency during continuous snapshots",
        Unit::Milliseconds,
        report.write_p999_ms_during_snapshots,
    );
    table.record(
        "a killed apiserver agrees with the others",
        "A killed apiserver restarts and catches up",
        Unit::Seconds,
        report.restart_seconds,
    );
    table.record("a new one votes", "A new apiserver becomes a voter", Unit::Seconds, report.new_member_seconds);
    Ok(())
}

async fn measure_scale(table: &mut Table) -> anyhow::Result<()> {
    let report = scale::run(tempdir()?.path(), &cluster_options(5_000, TimingProfile::K8s), 150_000, |_| ()).await?;
    for phase in &report.phases {
        table.record(&phase.step.key(), phase.step.label(), Unit::Seconds, phase.seconds);
    }
    for Objective { key, label, measured_ms, limit_ms } in report.objectives() {
        let key = format!("p99 of a {key} (Kubernetes' objective: {limit_ms} ms)");
        table.record(&key, &format!("{label} (Kubernetes SLO: {limit_ms} ms)"), Unit::Milliseconds, measured_ms);
    }
    table.record("failed", "Failed writes", Unit::Writes, report.writes.errors as f64);
    table.record("memory after the fill", "Memory of all processes", Unit::Mebibytes, report.filled_mib);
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
    table.record(
        "CPU of creating 1,000 pods",
        "CPU to create 1,000 pods, relative to the reference computation",
        Unit::RatioToReference,
        sum(&created.cpu_seconds) / reference,
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn startup_table_replaces_same_rows_in_manual() {
        let page = include_str!("../../../docs/reference/evidence.md");
        let mut table = Table { name: Benchmark::Startup.name(), reference_seconds: Vec::new(), metrics: Vec::new() };
        for multi_node in [false, true] {
            let report = startup::Report {
                ready_seconds: vec![99.0],
                ready_cpu_seconds: vec![99.0],
                idle_seconds: 1.0,
                members: Vec::new(),
            };
            record_startup(&mut table, multi_node, report);
        }
        let written = table.replace_in_page(page);
        assert!(written.contains("| Time until all nodes are ready | 99 s |"));
        // The first cell of each row is its label, and must not change.
        let first_cells =
            |text: &str| -> Vec<String> { text.lines().map(|line| line.split(" | ").take(1).collect()).collect() };
        assert_eq!(first_cells(&written), first_cells(page));
    }
}

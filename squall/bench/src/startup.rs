//! Measures how fast a cluster starts, and its idle resource use.

use std::time::{Duration, Instant};

use anyhow::Context;
use serde::Serialize;
use squall_client::WAIT_TIMEOUT;
use squall_cluster::{Cluster, Lifetime, MemberName, Options, ThreadTime, Usage, wait_until_ready};
use squall_collections::Order;

/// How long a cluster runs before it counts as idle.
const SETTLE_TIME: Duration = Duration::from_secs(5);

/// The results of the startup benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// For each run, the time in seconds from the start of the first process until every node is ready. Sorted shortest
    /// first.
    pub ready_seconds: Vec<f64>,
    /// For each run, the CPU time in seconds that all processes used until the cluster was ready. Sorted lowest first.
    pub ready_cpu_seconds: Vec<f64>,
    /// How long the last cluster was measured while idle.
    pub idle_seconds: f64,
    /// The resource use of each cluster process.
    pub members: Vec<IdleUsage>,
}

/// The resource use of an idle cluster process.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IdleUsage {
    /// The name of the process, such as `apiserver-0`.
    pub member: MemberName,
    /// The CPU time in percent of one core.
    pub cpu_percent: f64,
    /// The resident set size, in MiB.
    pub resident_mib: f64,
    /// The proportional set size, in MiB: shared pages are divided among the processes that use them.
    pub proportional_mib: f64,
    /// The number of thread wake-ups per second.
    pub wake_ups: f64,
}

/// Starts `runs` clusters in sequence and measures the last one while it is idle. `on_progress` receives progress
/// lines.
pub async fn run(
    options: &Options,
    runs: usize,
    idle: Duration,
    mut on_progress: impl FnMut(String),
) -> anyhow::Result<Report> {
    let mut ready_seconds = Vec::new();
    let mut ready_cpu_seconds = Vec::new();
    let mut members = Vec::new();
    let mut idle_seconds = 0.0;
    for run in 1..=runs {
        let dir = tempfile::tempdir()?;
        let start = Instant::now();
        let mut cluster = Cluster::create(dir.path(), options.clone(), Lifetime::Attached)?;
        cluster.start_all()?;
        let client = cluster.client()?;
        wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await?;
        let seconds = start.elapsed().as_secs_f64();
        ready_cpu_seconds.push(cpu_usage(&cluster)?.iter().map(|usage| usage.cpu_time.as_secs_f64()).sum());
        on_progress(format!("run {run} of {runs}: ready after {seconds:.2} s"));
        ready_seconds.push(seconds);
        if run == runs {
            on_progress(format!("measuring the idle cluster for {} s", idle.as_secs()));
            (idle_seconds, members) = measure_idle(&cluster, idle).await?;
        }
        cluster.down()?;
    }
    ready_seconds.order_by(f64::total_cmp);
    ready_cpu_seconds.order_by(f64::total_cmp);
    Ok(Report { ready_seconds, ready_cpu_seconds, idle_seconds, members })
}

async fn measure_idle(cluster: &Cluster, idle: Duration) -> anyhow::Result<(f64, Vec<IdleUsage>)> {
    tokio::time::sleep(SETTLE_TIME).await;
    let start = Instant::now();
    let before = cpu_usage(cluster)?;
    tokio::time::sleep(idle).await;
    let seconds = start.elapsed().as_secs_f64();
    let after = cpu_usage(cluster)?;
    let members = before.iter().zip(&after).map(|(before, after)| {
        Some(IdleUsage {
            member: after.member,
            cpu_percent: after.cpu_time.saturating_sub(before.cpu_time).as_secs_f64() / seconds * 100.0,
            resident_mib: Usage::of_process(after.pid)?.resident_mib(),
            proportional_mib: Usage::proportional_mib(after.pid)?,
            wake_ups: after.timeslices.saturating_sub(before.timeslices) as f64 / seconds,
        })
    });
    Ok((seconds, members.collect::<Option<_>>().context("reading the memory of the members")?))
}

/// The CPU time of a cluster process since it started, and the number of times that it was scheduled.
struct CpuUsage {
    member: MemberName,
    pid: i32,
    cpu_time: Duration,
    timeslices: u64,
}

/// Returns the CPU usage of each cluster process. It sums up per-thread times, because the process total has a
/// resolution of only 10 ms, and an idle process may use less than that.
fn cpu_usage(cluster: &Cluster) -> anyhow::Result<Vec<CpuUsage>> {
    let read_member = |member| {
        let pid = cluster.state(member).1.with_context(|| format!("{member} is not running"))?;
        let threads = ThreadTime::of_process(pid);
        let cpu_time = threads.iter().map(|thread| thread.ran).sum::<Duration>();
        // Not every system reports per-thread times, so fall back to the process total if that is higher.
        let cpu_time = cpu_time.max(Usage::of_process(pid).map_or(Duration::ZERO, |usage| usage.cpu));
        Ok(CpuUsage { member, pid, cpu_time, timeslices: threads.iter().map(|thread| thread.turns).sum() })
    };
    cluster.members().into_iter().map(read_member).collect()
}

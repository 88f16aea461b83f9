//! Measures CPU contention: how long the cluster's processes and the test clients wait for a CPU while they are
//! runnable.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use squall_cluster::{Cluster, ThreadTime};
use squall_platform::task::{self, JoinHandle};
use squall_referee::evidence::CpuSample;
use squall_referee::verdict::{around, explains_timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::arm_state::time_limit_of;
use super::state::Runner;

/// The sampling interval.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// The background task that measures CPU contention.
pub struct Meter {
    stop: DropGuard,
    task: JoinHandle<Vec<CpuSample>>,
}

/// Maps a thread ID to the thread's total `(time running, time waiting for a CPU)`.
type ThreadTimes = BTreeMap<i32, (Duration, Duration)>;

/// The context of an error that ended a run without a verdict, while its processes were starved.
#[derive(Debug, thiserror::Error)]
#[error("this machine was too busy ({0})")]
pub struct Starved(CpuSample);

/// Marks an error as [`Starved`], if it is a timeout that the last samples explain.
pub fn explain(error: anyhow::Error, samples: &[CpuSample]) -> anyhow::Error {
    let end = samples.last().map(|sample| sample.to).unwrap_or_default();
    match time_limit_of(&error)
        .and_then(|limit| explains_timeout(around(samples, end.saturating_sub(limit)..=end), limit))
    {
        Some(busy) => error.context(Starved(busy)),
        None => error,
    }
}

/// Starts measuring.
pub fn measure(runner: Arc<Runner>) -> Meter {
    let stop = CancellationToken::new();
    Meter { task: task::spawn(times(runner, stop.clone())), stop: stop.drop_guard() }
}

impl Meter {
    /// Stops measuring and returns the samples in order.
    pub async fn finish(self) -> Vec<CpuSample> {
        drop(self.stop);
        // Joining fails only if the task panicked.
        self.task.await.unwrap_or_default()
    }
}

async fn times(runner: Arc<Runner>, stopping: CancellationToken) -> Vec<CpuSample> {
    let mut times = Vec::new();
    let mut before = Reading::take(&*runner.cluster.lock().await, runner.now());
    while stopping.run_until_cancelled(tokio::time::sleep(SAMPLE_INTERVAL)).await.is_some() {
        let now = Reading::take(&*runner.cluster.lock().await, runner.now());
        times.push(now.since(&before));
        before = now;
    }
    times
}

/// The counters of the lab and of the machine at one moment.
pub struct Reading {
    at: Duration,
    /// The threads of every member, of every running command, and of this process, which runs the test clients.
    threads: ThreadTimes,
    /// The CPU time of the children that have exited.
    commands: Duration,
    /// The idle time of the CPUs that the lab may use, if it is known.
    idle: Option<Duration>,
}

impl Reading {
    /// Reads the counters. `at` is the time since the start of the run.
    pub fn take(cluster: &Cluster, at: Duration) -> Self {
        let members = cluster.members().into_iter().filter_map(|member| cluster.state(member).1);
        let processes = members.chain(running_commands()).chain(i32::try_from(std::process::id()).ok());
        let threads = processes.flat_map(ThreadTime::of_process);
        Self {
            at,
            threads: threads.map(|time| (time.thread, (time.ran, time.waited))).collect(),
            commands: time_of_children(&read("/proc/self/stat")).unwrap_or_default(),
            idle: idle_time(),
        }
    }

    /// Returns what happened since an earlier reading.
    pub fn since(&self, before: &Self) -> CpuSample {
        let (ran, waited) = since(&before.threads, &self.threads);
        // The available CPU time is what these threads and unrelated processes used. Nothing competed for idle time, and
        // the lab's own commands are not unrelated.
        let idle = self.idle.zip(before.idle).map_or(Duration::ZERO, |(now, before)| now.saturating_sub(before));
        let exited = before.threads.iter().filter(|(thread, _)| !self.threads.contains_key(thread));
        let already_counted: Duration = exited.map(|(_, (ran, _))| *ran).sum();
        let commands = self.commands.saturating_sub(before.commands + already_counted);
        let all = self.at.saturating_sub(before.at).saturating_mul(cpu_count());
        CpuSample { from: before.at, to: self.at, ran, waited, available: all.saturating_sub(idle + commands).max(ran) }
    }
}

/// Returns the children of this process, except the members of any cluster, which work in a directory with `pki`.
fn running_commands() -> Vec<i32> {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let children: String =
        threads.filter_map(|thread| squall_server::files::utf8(thread.path().join("children")).ok()).collect();
    let pids = children.split_whitespace().filter_map(|pid| pid.parse().ok());
    pids.filter(|pid| !Path::new(&format!("/proc/{pid}/cwd/pki")).exists()).collect()
}

/// Returns the total idle time of the CPUs that this process may use, if it is known.
pub fn idle_time() -> Option<Duration> {
    idle(&read("/proc/stat"), &read("/proc/self/status"), cpu_count())
}

fn read(path: &str) -> String {
    squall_server::files::utf8(path).unwrap_or_default()
}

fn cpu_count() -> u32 {
    available_parallelism().map_or(1, |count| u32::try_from(count.get()).unwrap_or(u32::MAX))
}

/// Returns the idle time of the CPUs that this process may use, from the contents of `/proc/stat` and
/// `/proc/self/status`. Returns `None` if a quota allows fewer `cpus`, because the idle time is then out of its reach.
fn idle(statistics: &str, status: &str, cpus: u32) -> Option<Duration> {
    let allowed = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"))?.trim();
    let is_allowed = |cpu: u32| {
        let mut ranges = allowed.split(',').map(|range| range.split_once('-').unwrap_or((range, range)));
        ranges.any(|(first, last)| {
            first.parse().is_ok_and(|first: u32| first <= cpu) && last.parse().is_ok_and(|last: u32| cpu <= last)
        })
    };
    let lines = statistics.lines().filter_map(|line| line.strip_prefix("cpu")?.split_once(' '));
    // The fourth and fifth values are idle and iowait.
    let times = lines.filter(|(cpu, _)| cpu.parse().is_ok_and(is_allowed)).map(|(_, values)| sum_of_two(values, 3));
    let times: Vec<Duration> = times.collect::<Option<_>>()?;
    (u32::try_from(times.len()) == Ok(cpus)).then(|| times.into_iter().sum())
}

/// Returns the user and system time of the children that have exited, from the contents of `/proc/self/stat`.
fn time_of_children(stat: &str) -> Option<Duration> {
    sum_of_two(stat.rsplit_once(") ")?.1, 13)
}

/// Adds two neighboring times in a line of `/proc`, which counts hundredths of a second.
fn sum_of_two(values: &str, skip: usize) -> Option<Duration> {
    let hundredths: u64 =
        values.split_whitespace().skip(skip).take(2).map(|time| time.parse::<u64>().ok()).sum::<Option<_>>()?;
    Some(Duration::from_millis(hundredths.saturating_mul(10)))
}

/// Returns the total `(time running, time waiting)` between two samples. Threads that exited in between are not
/// counted.
fn since(before: &ThreadTimes, now: &ThreadTimes) -> (Duration, Duration) {
    now.iter().fold((Duration::ZERO, Duration::ZERO), |(ran, waited), (thread, (has_run, has_waited))| {
        let (had_run, had_waited) = before.get(thread).copied().unwrap_or_default();
        (ran + has_run.saturating_sub(had_run), waited + has_waited.saturating_sub(had_waited))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_time_is_that_of_the_allowed_cpus() {
        let statistics =
            "cpu  9 9 9 250 20 9 9\ncpu0 5 5 5 70 10 5 5\ncpu1 4 4 4 80 10 4 4\ncpu2 0 0 0 100 0 0 0\nintr 7";
        for (allowed, cpus, millis) in
            [("0-2", 3, Some(2_700)), ("1", 1, Some(900)), ("0,2", 2, Some(1_800)), ("0-2", 1, None)]
        {
            let status = format!("Name:\tctl\nCpus_allowed_list:\t{allowed}\n");
            assert_eq!(idle(statistics, &status, cpus), millis.map(Duration::from_millis), "{allowed}");
        }
    }

    #[test]
    fn commands_of_the_lab_are_not_other_load() {
        let stat = "7 (a) b) S 1 7 7 0 -1 0 0 0 0 0 11 12 100 50 20 0";
        let commands = time_of_children(stat).unwrap();
        assert_eq!(commands, Duration::from_millis(1_500));
        let reading = |seconds, commands| Reading {
            at: Duration::from_secs(seconds),
            threads: ThreadTimes::new(),
            commands,
            idle: None,
        };
        let available = |commands| reading(2, commands).since(&reading(0, Duration::ZERO)).available;
        assert_eq!(available(Duration::ZERO), available(commands) + commands);
    }

    #[test]
    fn since_sums_time_between_samples() {
        let threads = |times: &[(i32, u64, u64)]| -> ThreadTimes {
            let time = |(thread, ran, waited): &(i32, u64, u64)| {
                (*thread, (Duration::from_millis(*ran), Duration::from_millis(*waited)))
            };
            times.iter().map(time).collect()
        };
        let before = threads(&[(1, 500, 50), (2, 900, 90)]);
        let now = threads(&[(1, 600, 80), (3, 10, 5)]);
        assert_eq!(since(&before, &now), (Duration::from_millis(110), Duration::from_millis(35)));
    }
}

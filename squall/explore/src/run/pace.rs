//! Measures how much a busy machine slows a run down. A process that waits for a CPU or a disk is not idle, so that
//! time must not count toward the settle time or the idle timeout.

use std::cell::LazyCell;
use std::collections::HashMap;
use std::fs;
use std::time::Duration;

use squall_cluster::{Cluster, ThreadTime};
use squall_platform::time::Instant;

/// How long one measurement is used.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(80);
/// The lowest speed. It bounds the wait for a process that never gets to run.
const MIN_SPEED: f64 = 0.02;

/// Converts real time into the time that the processes of a run were able to use.
pub struct Pace {
    /// The PIDs of the cluster's processes.
    members: Vec<i32>,
    /// The process group of each process on the machine, so that it is read only once.
    group_by_pid: HashMap<i32, i32>,
    /// The speed of the slowest thread, where 1 means that no thread had to wait.
    speed: f64,
    sampled: Instant,
    /// The total time that did not count.
    pub lost: Duration,
}

impl Pace {
    pub fn new() -> Self {
        Self {
            members: Vec::new(),
            group_by_pid: HashMap::new(),
            speed: 1.0,
            sampled: Instant::now(),
            lost: Duration::ZERO,
        }
    }

    /// Notes the current processes of the cluster.
    pub fn follow(&mut self, cluster: &Cluster) {
        self.members = cluster.members().into_iter().filter_map(|member| cluster.state(member).1).collect();
    }

    /// Returns the part of `elapsed` that counts. `groups` are the process groups of the controller and the user
    /// command.
    pub fn usable(&mut self, elapsed: Duration, groups: &[i32]) -> Duration {
        if self.sampled.elapsed() >= SAMPLE_INTERVAL {
            // A new process may not have entered its own group yet, so the leaders are added by their PIDs.
            let group_of = |pid| self.group_by_pid.get(&pid).copied().or_else(|| Some(stat(pid, pid)?.group));
            self.group_by_pid = ids_in("/proc").into_iter().filter_map(|pid| Some((pid, group_of(pid)?))).collect();
            let children = self.group_by_pid.iter().filter(|(pid, group)| pid != group && groups.contains(group));
            let processes = self.members.iter().chain(groups).chain(children.map(|(pid, _)| pid)).copied();
            self.speed = processes.map(process_speed).fold(1.0, f64::min);
            self.sampled = Instant::now();
        }
        // After a longer gap, the whole machine may have been stalled.
        let usable = elapsed.min(SAMPLE_INTERVAL).mul_f64(self.speed);
        self.lost += elapsed.saturating_sub(usable);
        usable
    }
}

/// The fields of a thread's `stat` file that are needed.
struct Stat {
    state: char,
    group: i32,
}

fn stat(pid: i32, thread: i32) -> Option<Stat> {
    let text = squall_server::files::utf8(format!("/proc/{pid}/task/{thread}/stat")).ok()?;
    let mut fields = text.rsplit_once(") ")?.1.split(' ');
    Some(Stat { state: fields.next()?.parse().ok()?, group: fields.nth(1)?.parse().ok()? })
}

fn ids_in(dir: &str) -> Vec<i32> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

/// Returns the speed of the slowest thread of a process.
fn process_speed(pid: i32) -> f64 {
    let times = LazyCell::new(|| ThreadTime::of_process(pid));
    let speeds = ids_in(&format!("/proc/{pid}/task")).into_iter().filter_map(|thread| match stat(pid, thread)?.state {
        'R' => times.iter().find(|time| time.thread == thread).map(cpu_share),
        'D' => Some(MIN_SPEED),
        _ => None,
    });
    speeds.fold(1.0, f64::min)
}

/// Returns the share of its runnable time in which a thread has had a CPU.
fn cpu_share(time: &ThreadTime) -> f64 {
    if time.waited.is_zero() { 1.0 } else { time.ran.div_duration_f64(time.ran + time.waited).max(MIN_SPEED) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_waiting_for_a_cpu_slows_the_clock() {
        for (ran, waited, expected) in [(0, 0, 1.0), (5, 0, 1.0), (1, 3, 0.25), (0, 9, MIN_SPEED)] {
            let [ran, waited] = [ran, waited].map(Duration::from_secs);
            assert_eq!(cpu_share(&ThreadTime { thread: 1, ran, waited, turns: 1 }), expected);
        }
    }

    #[test]
    fn stall_of_the_machine_does_not_count() {
        let mut pace = Pace::new();
        assert_eq!(pace.usable(SAMPLE_INTERVAL * 10, &[]), SAMPLE_INTERVAL);
        assert_eq!(pace.lost, SAMPLE_INTERVAL * 9);
    }
}

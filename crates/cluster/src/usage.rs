//! The CPU and memory usage of a process, and the scheduling delay of its threads.

use std::fs;
use std::path::Path;
use std::time::Duration;

use procfs_core::FromRead;
use procfs_core::process::{Schedstat, SmapsRollup, Stat, Status};
use serde::Serialize;

/// The usage of a process at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    /// The CPU time since the process started, with a resolution of 10 ms.
    pub cpu: Duration,
    /// Resident memory, in bytes.
    pub resident_bytes: u64,
    /// The peak resident memory, in bytes.
    pub peak_bytes: u64,
}

impl Usage {
    /// Reads the usage of a process, or returns `None` if it has exited.
    #[must_use]
    pub fn of_process(pid: i32) -> Option<Self> {
        read_usage(pid)
    }

    /// Reads the proportional set size (PSS) of a process in MiB, which counts only its share of shared pages. The
    /// values of several processes add up to their total memory usage.
    #[must_use]
    pub fn proportional_mib(pid: i32) -> Option<f64> {
        let rollup = SmapsRollup::from_file(format!("/proc/{pid}/smaps_rollup")).ok()?.memory_map_rollup;
        rollup.iter().next()?.extension.map.get("Pss").copied().map(mib)
    }

    /// Returns the resident memory, in MiB.
    #[must_use]
    pub fn resident_mib(&self) -> f64 {
        mib(self.resident_bytes)
    }

    /// Returns the peak resident memory, in MiB.
    #[must_use]
    pub fn peak_mib(&self) -> f64 {
        mib(self.peak_bytes)
    }
}

#[expect(clippy::cast_precision_loss, reason = "memory is far below 2^52 bytes")]
fn mib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// The duration of a clock tick in `/proc`. `sysconf(_SC_CLK_TCK)` is 100 on every supported architecture.
const TICK: Duration = Duration::from_millis(10);

fn read_usage(pid: i32) -> Option<Usage> {
    let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
    let status = Status::from_file(format!("/proc/{pid}/status")).ok()?;
    let ticks = u32::try_from(stat.utime + stat.stime).ok()?;
    Some(Usage { cpu: TICK * ticks, resident_bytes: status.vmrss? << 10, peak_bytes: status.vmhwm? << 10 })
}

/// How long a thread has run, and how long it was runnable but had to wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ThreadTime {
    /// The thread ID, which is unique on the host.
    pub thread: i32,
    /// The time spent running.
    pub ran: Duration,
    /// The time spent waiting for a CPU.
    pub waited: Duration,
    /// The number of times the thread was scheduled: once per wake-up and once after each preemption.
    pub turns: u64,
}

impl ThreadTime {
    /// Reads the times of all threads of a process. The result is empty if the process has exited or the kernel does
    /// not collect these statistics.
    #[must_use]
    pub fn of_process(pid: i32) -> Vec<Self> {
        let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        threads.filter_map(|entry| Self::read(entry.file_name().to_str()?, &entry.path())).collect()
    }

    fn read(thread: &str, dir: &Path) -> Option<Self> {
        let times = Schedstat::from_file(dir.join("schedstat")).ok()?;
        let [ran, waited] = [times.sum_exec_runtime, times.run_delay].map(Duration::from_nanos);
        Some(Self { thread: thread.parse().ok()?, ran, waited, turns: times.pcount })
    }
}

#[cfg(test)]
mod tests {
    use super::{ThreadTime, Usage, read_usage};

    #[test]
    fn usage_reports_memory_and_cpu() {
        let pid = i32::try_from(std::process::id()).unwrap();
        let before = read_usage(pid).unwrap();
        assert!(before.resident_bytes > 1 << 20, "{before:?}");
        assert!(before.peak_bytes >= before.resident_bytes - (1 << 20), "{before:?}");
        assert!((0.1..=2.0 * before.peak_mib()).contains(&Usage::proportional_mib(pid).unwrap()), "{before:?}");
        while read_usage(pid).unwrap().cpu == before.cpu {
            std::hint::black_box((0..100_000u64).sum::<u64>());
        }
        assert_eq!(read_usage(-1), None);
    }

    #[test]
    fn thread_run_time_increases_with_work() {
        let pid = i32::try_from(std::process::id()).unwrap();
        let ran = || ThreadTime::of_process(pid).iter().map(|time| time.ran).sum::<std::time::Duration>();
        let before = ran();
        if before.is_zero() {
            // This kernel does not collect scheduler statistics.
            return;
        }
        while ran() == before {
            std::hint::black_box((0..100_000u64).sum::<u64>());
        }
        assert_eq!(ThreadTime::of_process(-1), []);
    }
}

//! Monitors the resource usage of a real container and detects when it exceeds a limit. This polls instead of using a
//! cgroup, which would need privileges that most users lack and would leak when its owner is killed.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::runtime::usage::Meter;

/// The poll intervals for the processes of a container with and without a memory limit, and for its directories.
const WITH_LIMIT: Duration = Duration::from_millis(250);
const WITHOUT: Duration = Duration::from_secs(1);
const FOLDERS: Duration = Duration::from_secs(2);
/// The maximum number of processes in a container, unless Linux enforces a lower limit.
const PROCESSES: usize = 2_048;
/// The maximum total size and file count of a container's volumes on disk.
const BYTES: u64 = 1 << 30;
const FILES: u64 = 100_000;

/// The limits of a container.
pub struct Bounds {
    /// The memory limit in bytes, or 0 for none.
    pub memory: u64,
    /// The directories on disk that the container may write to.
    pub folders: Vec<PathBuf>,
    /// Whether the container has its own `/proc`.
    pub is_in_room: bool,
}

/// The reason to kill a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Excess {
    /// The container exceeded its memory limit.
    Memory,
    /// The container exceeded a limit that applies to all containers.
    Bound(&'static str),
}

/// Meters the container whose main process is `pid`, until it exceeds a limit.
pub async fn until_exceeded(pid: i32, bounds: &Bounds, meter: &Meter) -> Excess {
    let of_processes = async {
        let mut counted = Duration::ZERO;
        loop {
            sleep(if bounds.memory > 0 { WITH_LIMIT } else { WITHOUT }).await;
            let all = if bounds.is_in_room { in_room(pid) } else { family(pid) };
            if all.len() > PROCESSES {
                return Excess::Bound("more than 2,048 processes");
            }
            let used: Vec<Used> =
                all.iter().map(|folder| Used::read(&text(folder, "stat"), &text(folder, "status"))).collect();
            let (time, memory) =
                (used.iter().map(|one| one.time).sum::<Duration>(), sum(used.iter().map(|one| one.memory)));
            meter.add(time.saturating_sub(counted), Instant::now());
            meter.note_memory(memory);
            counted = counted.max(time);
            // Forked processes share most of their pages. Measuring the exact share is slow, so only do it when the
            // estimate exceeds the limit.
            let exact = || {
                sum(all.iter().map(|folder| {
                    let rollup = text(folder, "smaps_rollup");
                    bytes(&rollup, "Pss_Anon:").saturating_add(bytes(&rollup, "Pss_Shmem:"))
                }))
            };
            if (1..memory).contains(&bounds.memory) && exact() > bounds.memory {
                return Excess::Memory;
            }
        }
    };
    let of_folders = async {
        while !bounds.folders.is_empty() {
            sleep(FOLDERS).await;
            let folders = bounds.folders.clone();
            if tokio::task::spawn_blocking(|| are_full(folders)).await.unwrap_or(false) {
                return Excess::Bound("more than 1 GiB or 100,000 files in its volumes");
            }
        }
        std::future::pending().await
    };
    tokio::select! { excess = of_processes => excess, excess = of_folders => excess }
}

/// Returns the `/proc` directories of all processes in a container.
fn in_room(pid: i32) -> Vec<PathBuf> {
    let entries = fs::read_dir(format!("/proc/{pid}/root/proc")).into_iter().flatten().flatten();
    let numbered = entries.filter(|entry| entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit));
    // Skip the processes of ephemeral containers, which have a different mount namespace.
    let own = fs::read_link(format!("/proc/{pid}/ns/mnt")).ok();
    let is_own = |folder: &PathBuf| fs::read_link(folder.join("ns/mnt")).ok().is_none_or(|mounts| Some(mounts) == own);
    numbered.map(|entry| entry.path()).filter(is_own).take(PROCESSES.saturating_add(1)).collect()
}

/// Returns the `/proc` directories of a process and its descendants.
fn family(pid: i32) -> Vec<PathBuf> {
    let (mut found, mut next) = (Vec::new(), vec![PathBuf::from(format!("/proc/{pid}"))]);
    while let Some(folder) = next.pop().filter(|_| found.len() <= PROCESSES) {
        for thread in fs::read_dir(folder.join("task")).into_iter().flatten().flatten() {
            next.extend(
                text(&thread.path(), "children").split_whitespace().map(|child| format!("/proc/{child}").into()),
            );
        }
        found.push(folder);
    }
    found
}

/// Reads a `/proc` file. Returns an empty string if the process has just exited.
fn text(folder: &std::path::Path, name: &str) -> String {
    fs::read(folder.join(name)).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
}

fn are_full(mut folders: Vec<PathBuf>) -> bool {
    let (mut files, mut bytes) = (0_u64, 0_u64);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let Ok(found) = entry.metadata() else { continue };
            (files, bytes) = (files.saturating_add(1), bytes.saturating_add(found.blocks().saturating_mul(512)));
            if files > FILES || bytes > BYTES {
                return true;
            }
            folders.extend(found.is_dir().then(|| entry.path()));
        }
    }
    false
}

/// The resource usage of one process.
#[derive(Debug, PartialEq, Eq)]
struct Used {
    /// The CPU time, including that of reaped children.
    time: Duration,
    /// The memory usage, without file-backed pages, which Linux can drop.
    memory: u64,
}

impl Used {
    fn read(stat: &str, status: &str) -> Self {
        // The name is in parentheses and may contain any character. Times are in hundredths of a second.
        let fields = stat.rsplit_once(") ").unwrap_or_default().1.split(' ');
        let ticks = sum(fields.skip(11).take(4).filter_map(|field| field.parse().ok()));
        let of = |name| bytes(status, name);
        Self {
            time: Duration::from_millis(ticks.saturating_mul(10)),
            memory: of("RssAnon:").saturating_add(of("RssShmem:")),
        }
    }
}

/// Reads a line such as `RssAnon:   12 kB`.
fn bytes(text: &str, name: &str) -> u64 {
    let number = text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse::<u64>().ok());
    number.unwrap_or(0).saturating_mul(1_024)
}

fn sum(numbers: impl Iterator<Item = u64>) -> u64 {
    numbers.fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_of_files_do_not_count() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 11 22 3 4 20 0 1 0";
        let status = "Name:\ta\nVmHWM:\t  900 kB\nRssAnon:\t 100 kB\nRssFile:\t 500 kB\nRssShmem:\t 1 kB\n";
        assert_eq!(Used::read(stat, status), Used { time: Duration::from_millis(400), memory: 101 << 10 });
        assert_eq!(Used::read("", ""), Used { time: Duration::ZERO, memory: 0 });
    }
}

//! The disk quota of a simulated container. Each volume has its own quota, as do the container's files outside the
//! volumes. A quota is large enough for experiments and too small to fill the host's disk.

use std::time::Duration;

use parking_lot::Mutex;
use rustix::io::Errno;
use squall_platform::time::Instant;

use super::host::HostDir;
use super::walk::MAX_DEPTH;

/// The maximum total size of all files, and therefore of a single file.
pub const MAX_BYTES: u64 = 16 << 20;
/// The maximum number of files, directories and links.
const MAX_FILES: u64 = 10_000;
/// Free space is measured again after this time, because other containers may also write. If a write does not fit, the
/// shorter interval below applies.
const REMEASURE_INTERVAL: Duration = Duration::from_secs(10);
const REMEASURE_INTERVAL_WHEN_FULL: Duration = Duration::from_secs(1);

/// The remaining quota of one volume, or of a container's own files.
#[derive(Debug, Default)]
pub struct Quota {
    remaining: Mutex<Option<Remaining>>,
}

#[derive(Debug)]
struct Remaining {
    bytes: u64,
    files: u64,
    measured_at: Instant,
}

/// The disk usage of a directory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// The total size of all files.
    pub bytes: u64,
    /// The number of files, directories and links.
    pub files: u64,
    /// The nesting depth of directories.
    pub depth: usize,
}

impl Quota {
    /// Reserves space for more bytes and files. `dir` opens the directory to measure, if it exists.
    pub fn reserve(&self, dir: impl Fn() -> Option<HostDir>, bytes: u64, files: u64) -> Result<(), Errno> {
        let mut remaining = self.remaining.lock();
        let fits = |remaining: &Remaining| remaining.bytes >= bytes && remaining.files >= files;
        let is_outdated = remaining.as_ref().is_none_or(|remaining| {
            let age = remaining.measured_at.elapsed();
            age >= REMEASURE_INTERVAL || (age >= REMEASURE_INTERVAL_WHEN_FULL && !fits(remaining))
        });
        if is_outdated {
            let used = dir().map(|dir| used(&dir)).unwrap_or_default();
            *remaining = Some(Remaining {
                bytes: MAX_BYTES.saturating_sub(used.bytes),
                files: MAX_FILES.saturating_sub(used.files),
                measured_at: Instant::now(),
            });
        }
        let remaining = remaining.as_mut().filter(|remaining| fits(remaining)).ok_or(Errno::NOSPC)?;
        (remaining.bytes, remaining.files) =
            (remaining.bytes.saturating_sub(bytes), remaining.files.saturating_sub(files));
        Ok(())
    }
}

/// Measures the disk usage of a directory. Concurrent changes may or may not be counted.
pub fn used(dir: &HostDir) -> DiskUsage {
    let mut used = DiskUsage::default();
    add(dir, 1, &mut used);
    used
}

fn add(dir: &HostDir, depth: usize, used: &mut DiskUsage) {
    used.depth = used.depth.max(depth);
    for name in dir.names().unwrap_or_default() {
        let Ok(found) = dir.stat(&name) else { continue };
        used.files = used.files.saturating_add(1);
        if !found.kind.is_dir() {
            used.bytes = used.bytes.saturating_add(found.bytes);
        } else if depth < MAX_DEPTH
            && let Ok(inner) = dir.enter(&name)
        {
            add(&inner, depth.saturating_add(1), used);
        }
        if used.files > MAX_FILES {
            return;
        }
    }
}

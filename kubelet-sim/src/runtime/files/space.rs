//! The quota of each volume and of a container's own files. It is large enough for experiments and too small to fill
//! the host's disk.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::io::Errno;

use super::machine::Folder;
use super::walk::DEEPEST;

/// The maximum total size of all files, and therefore of a single file.
pub const MOST_BYTES: u64 = 16 << 20;
/// The maximum number of files, directories and links.
const MOST_FILES: u64 = 10_000;
/// Free space is measured again after this time, because other containers may also write. A write that does not fit
/// uses the shorter interval.
const OLD: Duration = Duration::from_secs(10);
const SHORT: Duration = Duration::from_secs(1);

/// The remaining quota of one volume, or of a container's own files.
#[derive(Debug, Default)]
pub struct Space {
    left: Mutex<Option<Left>>,
}

#[derive(Debug)]
struct Left {
    bytes: u64,
    files: u64,
    measured_at: Instant,
}

/// The disk usage of a directory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Used {
    /// The total size of all files.
    pub bytes: u64,
    /// The number of files, directories and links.
    pub files: u64,
    /// The nesting depth of directories.
    pub depth: usize,
}

impl Space {
    /// Reserves space for more bytes and files. `dir` opens the directory to measure, if it exists.
    pub fn take(&self, folder: impl Fn() -> Option<Folder>, bytes: u64, files: u64) -> Result<(), Errno> {
        let mut left = self.left.lock();
        let fits = |left: &Left| left.bytes >= bytes && left.files >= files;
        let is_outdated = left.as_ref().is_none_or(|left| {
            let age = left.measured_at.elapsed();
            age >= OLD || (age >= SHORT && !fits(left))
        });
        if is_outdated {
            let used = folder().map(|folder| used(&folder)).unwrap_or_default();
            *left = Some(Left {
                bytes: MOST_BYTES.saturating_sub(used.bytes),
                files: MOST_FILES.saturating_sub(used.files),
                measured_at: Instant::now(),
            });
        }
        let left = left.as_mut().filter(|left| fits(left)).ok_or(Errno::NOSPC)?;
        (left.bytes, left.files) = (left.bytes.saturating_sub(bytes), left.files.saturating_sub(files));
        Ok(())
    }
}

/// Measures the disk usage of a directory. Concurrent changes may or may not be counted.
pub fn used(folder: &Folder) -> Used {
    let mut used = Used::default();
    add(folder, 1, &mut used);
    used
}

fn add(folder: &Folder, depth: usize, used: &mut Used) {
    used.depth = used.depth.max(depth);
    for name in folder.names().unwrap_or_default() {
        let Ok(found) = folder.look(&name) else { continue };
        used.files = used.files.saturating_add(1);
        if !found.is_dir() {
            used.bytes = used.bytes.saturating_add(found.len());
        } else if depth < DEEPEST
            && let Ok(inner) = folder.enter(&name)
        {
            add(&inner, depth.saturating_add(1), used);
        }
        if used.files > MOST_FILES {
            return;
        }
    }
}

//! The files in `/sys/fs/cgroup`. Few containers read them, so they are written only when a path leads there.

use std::io::Write;

use rustix::fs::OFlags;
use rustix::io::Errno;

use super::host::HostDir;

/// The directory in which a container finds its limits.
pub const CGROUP_DIR: &str = "/sys/fs/cgroup";
const TEMPORARY_NAME: &str = ".new";

/// Returns the names and contents of the files.
pub type LimitFiles = Box<dyn Fn() -> Vec<(&'static str, String)> + Send>;

/// Replaces each file in one step, because another command may be reading it.
pub fn write_limit_files(dir: &HostDir, files: &LimitFiles) -> Result<(), Errno> {
    for (name, text) in files() {
        let mut file = dir.file(TEMPORARY_NAME, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?;
        file.write_all(text.as_bytes()).map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;
        dir.rename(TEMPORARY_NAME, dir, name)?;
    }
    Ok(())
}

//! Clears the volumes that a real node keeps in memory. A new runtime stands for a node that has rebooted.

use std::{fs, io};

use squall_sim_shell::volumes::bundle::{Bundle, FilledBy};
use squall_sim_shell::volumes::paths::DataPaths;

/// Removes the files that the containers of a pod have written to memory-backed volumes.
pub fn clear(paths: &DataPaths, pod_uid: &str) -> io::Result<()> {
    let files = fs::read_dir(paths.pod(pod_uid)).into_iter().flatten().flatten();
    let mounts = files.filter_map(|file| Bundle::read(&file.path()).ok()).flat_map(|bundle| bundle.mounts);
    let in_memory = mounts.filter(|mount| mount.is_in_memory && mount.filled_by == FilledBy::Containers);
    let mut dirs = in_memory.map(|mount| paths.path(&mount.dir)).filter(|dir| dir.exists());
    dirs.try_for_each(|dir| squall_sandbox::remove_dir_all(&dir))
}

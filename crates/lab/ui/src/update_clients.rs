//! Finds the process that drives a `rolling-update`. The cluster cannot tell whether that client lives, but this machine can.

use std::fs;
use std::path::{Path, PathBuf};

use squall_client::nearest_dir;

/// Returns the ID of a process that updates the ReplicationController `old` of the cluster in `dir`.
pub fn find(dir: &Path, old: &str) -> Option<u32> {
    let mut pids = fs::read_dir("/proc").ok()?.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.find(|pid| {
        let arguments = words(*pid, "cmdline");
        ["rolling-update", old].iter().all(|word| arguments.iter().any(|it| it == word))
            && cluster_path(*pid, &arguments).is_some_and(|path| path.starts_with(dir))
    })
}

/// Returns the kubeconfig or the cluster directory that a client uses.
fn cluster_path(pid: u32, arguments: &[String]) -> Option<PathBuf> {
    let cwd = fs::read_link(format!("/proc/{pid}/cwd")).ok()?;
    let flags = Vec::from_iter(arguments.iter().flat_map(|argument| argument.splitn(2, '=')));
    let named = flags.windows(2).find(|pair| matches!(pair[0], "--dir" | "--kubeconfig")).map(|pair| pair[1]);
    let variables = words(pid, "environ");
    let listed = variables.iter().find_map(|variable| variable.strip_prefix("KUBECONFIG=")?.split(':').next());
    let path = named.or(listed).filter(|path| !path.is_empty()).map(|path| cwd.join(path));
    path.or_else(|| nearest_dir(&cwd))?.canonicalize().ok()
}

/// Reads a list of a process. That of a process which has ended, or which belongs to another user, is empty.
fn words(pid: u32, file: &str) -> Vec<String> {
    let bytes = squall_server::files::bytes(format!("/proc/{pid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).split('\0').map(str::to_owned).collect()
}

//! Finds the process that drives a `rolling-update`. The cluster cannot tell whether that client lives, but this machine can.

use std::fs;
use std::path::{Path, PathBuf};

use squall_client::{Kubeconfig, nearest_dir};

/// Returns the ID of a process that updates the ReplicationController `old` of the cluster in `dir`.
pub fn find(dir: &Path, namespace: &str, old: &str) -> Option<u32> {
    let mut pids = fs::read_dir("/proc").ok()?.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.find(|pid| {
        let arguments = words(*pid, "cmdline");
        let is_update = ["rolling-update", old].iter().all(|word| arguments.iter().any(|it| it == word));
        let Some(file) = is_update.then(|| kubeconfig(*pid, &arguments)).flatten() else { return false };
        let usual = || Some(Kubeconfig::read(&file).ok()?.current().ok()?.namespace);
        let own = flag(&arguments, &["--namespace", "-n"]).map(str::to_owned).or_else(usual);
        file.starts_with(dir) && own.is_some_and(|own| own == namespace)
    })
}

/// Returns the kubeconfig that a client uses.
fn kubeconfig(pid: u32, arguments: &[String]) -> Option<PathBuf> {
    let cwd = fs::read_link(format!("/proc/{pid}/cwd")).ok()?;
    let variables = words(pid, "environ");
    let listed = variables.iter().find_map(|variable| variable.strip_prefix("KUBECONFIG=")?.split(':').next());
    let named = flag(arguments, &["--dir", "--kubeconfig"]).or(listed).filter(|path| !path.is_empty());
    let path = named.map(|path| cwd.join(path)).or_else(|| nearest_dir(&cwd))?.canonicalize().ok()?;
    Some(if path.is_dir() { path.join("kubeconfig") } else { path })
}

/// Returns the value of a flag, as in `-n shop`, `-n=shop` or `-nshop`.
fn flag<'a>(arguments: &'a [String], names: &[&str]) -> Option<&'a str> {
    arguments.iter().enumerate().find_map(|(index, argument)| {
        match names.iter().find_map(|name| argument.strip_prefix(name))? {
            "" => arguments.get(index + 1).map(String::as_str),
            value => Some(value.trim_start_matches('=')),
        }
    })
}

/// Reads a list of a process. That of a process which has ended, or which belongs to another user, is empty.
fn words(pid: u32, file: &str) -> Vec<String> {
    let bytes = squall_server::files::bytes(format!("/proc/{pid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).split('\0').map(str::to_owned).collect()
}

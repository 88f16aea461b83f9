//! Tells the user of another command about the faults of its cluster.

use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use squall_cluster::{Cluster, Lifetime, own_name};
use squall_lab::faults::ledger::{ActiveFault, Entry, Log, active_faults, is_overdue};
use squall_objects::escape::shell_word;

use crate::cli::Global;
use crate::cluster_selection::{cluster_behind, is_default};
use crate::kubeconfig;
use crate::output::line_error;

/// How long a command runs before the ledger is read, and between two reads.
const INTERVAL: Duration = Duration::from_millis(500);

/// Runs beside a command for objects. Says once for each fault that it holds up the command's client.
pub async fn warn_while_cut_off(global: &Global) -> Infallible {
    tokio::time::sleep(INTERVAL).await;
    let Some(cluster) = local(global).filter(|cluster| is_on_faulty_path(global, cluster)) else {
        return std::future::pending().await;
    };
    let mut mentioned = 0;
    loop {
        let mut open = Log::read(cluster.dir()).unwrap_or_default().open();
        open.retain(|entry| entry.affects_clients);
        if open.iter().any(is_overdue) {
            // Listing heals a fault whose supervisor was killed.
            active_faults(&cluster).await;
        }
        for entry in open.iter().filter(|entry| entry.id > mentioned && !is_overdue(entry)) {
            let ending = if entry.state.due().is_some() { "wait until it ends, or run" } else { "to end it, run" };
            let command = heal_command(entry, cluster.dir());
            line_error(&format!(
                "warning: the fault {} ({}) holds up this client; {ending} \"{command}\"",
                entry.name, entry.text
            ));
        }
        mentioned = open.last().map_or(mentioned, |entry| entry.id.max(mentioned));
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns the faults in force in the cluster of a command for objects, each with the command that heals it.
pub async fn in_force(global: &Global) -> Vec<(ActiveFault, String)> {
    let Some(cluster) = local(global) else { return Vec::new() };
    let faults = active_faults(&cluster).await.into_iter().filter(|fault| !fault.entry.is_armed());
    faults.map(|fault| (fault.clone(), heal_command(&fault.entry, cluster.dir()))).collect()
}

fn local(global: &Global) -> Option<Cluster> {
    Cluster::open(&cluster_behind(global)?, Lifetime::Detached).ok()
}

/// With a link proxy, faults affect only the kubeconfigs that lead through it.
fn is_on_faulty_path(global: &Global, cluster: &Cluster) -> bool {
    let is_proxied = |file: &Path| file.parent().is_some_and(|dir| dir.ends_with("run"));
    !cluster.options().links || kubeconfig::files(global).unwrap_or_default().iter().any(|file| is_proxied(file))
}

/// Returns the command line that heals a fault of the cluster in `dir`.
pub fn heal_command(entry: &Entry, dir: &Path) -> String {
    let flag =
        if is_default(dir) { String::new() } else { format!(" --dir {}", shell_word(&dir.display().to_string())) };
    format!("{} fault heal {}{flag}", own_name(), shell_word(&entry.name))
}

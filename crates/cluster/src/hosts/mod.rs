//! Clusters whose processes, called members, run on several hosts.
//!
//! - `layout` assigns members to hosts and stores the assignment.
//! - `network` assigns the addresses of Services and pods.
//! - `dirs` writes the files that a host needs to run its members.
//! - `joining` runs the members on a host.
//! - `leaving` removes a host's members from the cluster.

mod dirs;
mod joining;
mod layout;
mod leaving;
mod network;

pub use joining::{Arrival, Joined, MemberRestart};
pub use layout::{HostEntry, HostsFile};
pub use leaving::leave;

use std::path::Path;

use anyhow::{Context, ensure};

use crate::files::{make_dir, read_json, write_json};
use crate::programs::own_name;
use layout::Layout;

/// The layout file, next to the host directories.
const LAYOUT: &str = "layout.json";

/// One step in setting up a cluster: a command and the host to run it on.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Step {
    /// The name of the host, or empty for the machine on which the plan was made.
    pub host: String,
    /// The shell command.
    pub command: String,
}

/// The plan of a multi-host cluster.
#[derive(Debug, Clone, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// Number of hosts.
    pub hosts: usize,
    /// Number of apiservers.
    pub apiservers: usize,
    /// Number of nodes.
    pub nodes: usize,
    /// The remaining steps, in order.
    pub steps: Vec<Step>,
}

/// Plans a cluster. Writes a directory for each host and an admin kubeconfig into `dir`. If a plan already exists, it
/// is updated to match the hosts file, and unchanged hosts keep their members. `name` is the name of the binary in the
/// commands of the returned steps.
///
/// # Errors
/// Fails if the hosts file is invalid or conflicts with the existing plan, or if the directory cannot be written.
pub fn plan(dir: &Path, file: &HostsFile, name: &str) -> anyhow::Result<Plan> {
    let path = dir.join(LAYOUT);
    let before: Option<Layout> = if path.exists() { Some(read_json(&path)?) } else { None };
    let after = Layout::next(before.as_ref(), file)?;
    make_dir(dir)?;
    // Write the layout first, so that no member number is assigned twice even if a later step fails.
    write_json(&path, &after)?;
    dirs::write(dir, &after)?;
    let steps = after.steps(before.as_ref(), dir, name);
    let nodes = after.hosts.iter().map(|host| host.nodes.len()).sum();
    let apiservers = after.hosts.iter().filter(|host| host.apiserver.is_some()).count();
    Ok(Plan { hosts: after.hosts.len(), apiservers, nodes, steps })
}

/// Returns the hosts of a plan and their files, as values for the Helm chart in `packaging/chart`.
///
/// # Errors
/// Fails if the directory does not contain a complete plan.
pub fn values(dir: &Path) -> anyhow::Result<serde_json::Value> {
    let host = |host: &layout::Host| {
        let files = dirs::required_files(&dir.join(&host.name))?;
        // The keys of a Secret cannot contain slashes.
        let files =
            files.into_iter().map(|(name, bytes)| (name.replace('/', "__"), String::from_utf8_lossy(&bytes).into()));
        let files: serde_json::Map<String, serde_json::Value> = files.collect();
        anyhow::Ok(serde_json::json!({"name": host.name, "address": host.address, "files": files}))
    };
    let hosts = read(dir)?.hosts.iter().map(host).collect::<anyhow::Result<Vec<_>>>()?;
    Ok(serde_json::json!({ "hosts": hosts }))
}

fn read(dir: &Path) -> anyhow::Result<Layout> {
    let path = dir.join(LAYOUT);
    ensure!(path.is_file(), "there is no plan in {}; make one with \"{} cluster plan\"", dir.display(), own_name());
    read_json(&path).context("reading the plan")
}

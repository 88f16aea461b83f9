//! A fault on pods needs a process that chooses new victims as pods come and go. Unless the command waits anyway, that
//! *follower* runs in the background, until the fault is healed or the cluster stops.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context;
use squall_cluster::{Cluster, Lifetime, ProcessState};
use squall_lab::faults::Fault;
use squall_lab::faults::manual_log::FaultLog;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::cli::FaultFlags;
use crate::failure::Failure;
use crate::output::line;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Starts a follower, and returns when it has injected the fault.
pub async fn start(fault: &Fault, flags: &FaultFlags, dir: &Path, namespace: &str) -> Result<(), Failure> {
    let operation = "starting the process that follows the pods";
    let mut command = Command::new(std::env::current_exe().context(operation)?);
    command.args(["fault", "follow", &serde_json::to_string(fault).context(operation)?, "--namespace", namespace]);
    command.arg("--dir").arg(dir).args(flags.name.iter().map(|name| format!("--name={name}")));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    let mut child = command.spawn().context(operation)?;
    let mut output = BufReader::new(child.stdout.take().context(operation)?).lines();
    let Some(confirmation) = output.next_line().await.context(operation)? else {
        let ended = child.wait_with_output().await.context(operation)?;
        return Err(Failure::plain(String::from_utf8_lossy(&ended.stderr).trim_end()));
    };
    line(&confirmation);
    Ok(())
}

/// Waits until another command has healed a fault or stopped its cluster.
pub async fn healed(dir: &Path, id: &str) {
    let is_active = || {
        let cluster = Cluster::open(dir, Lifetime::Detached).ok()?;
        cluster.members().into_iter().find(|member| cluster.state(*member).0 != ProcessState::Stopped)?;
        let faults = FaultLog::of(cluster.dir()).read(0).ok()?;
        Some(faults.iter().find(|fault| fault.id == id)?.is_active())
    };
    while is_active() == Some(true) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

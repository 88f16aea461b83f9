//! `squall cluster`: starts, inspects and stops a local cluster and its members. A member is one process of the
//! cluster, such as `apiserver-0`.

mod hosts;
mod members;
mod readiness;
mod real_images;
mod request;
mod status;
mod up;

pub use up::options_from_topology;

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::time::Duration;

use squall_checkers::agreement::{Comparison, compare_current};
use squall_client::DIR;
use squall_cluster::{Cluster, Lifetime, MemberName, Role, delete_remains, has_remains, stop_all_in};
use squall_lab::faults::ledger::Ledger;
use squall_server::{logging, ports};

use crate::cli::{CertificatesArgs, ClusterCommand, DownArgs, LogsArgs};
use crate::cluster_selection::LocalCluster;
use crate::commands::fault::warn;
use crate::failure::Failure;
use crate::output::{line, line_error, text};

/// How long `cluster check` waits for an apiserver that lags.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for the status of an apiserver.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs a command.
pub async fn run(command: ClusterCommand, selected: &LocalCluster, namespace: Option<&str>) -> Result<(), Failure> {
    let dir = selected.dir.as_path();
    match command {
        ClusterCommand::Up(args) => up::up(args, selected).await,
        ClusterCommand::Status(args) => status::status(args, dir).await,
        ClusterCommand::Check => check(dir).await,
        ClusterCommand::Metrics(args) => metrics(&args, dir).await,
        ClusterCommand::Request(args) => request::run(&args, dir, namespace).await,
        ClusterCommand::Add(args) => members::add(&args, dir).await,
        ClusterCommand::Remove(args) => members::remove(&args, dir).await,
        ClusterCommand::Logs(args) => logs(&args, dir),
        ClusterCommand::Address { address } => {
            line(&ports::locate(address).to_string());
            Ok(())
        }
        ClusterCommand::Certificates(args) => certificates(&args),
        ClusterCommand::Plan(args) => hosts::plan(&args),
        ClusterCommand::Join(args) => hosts::join(&args).await,
        ClusterCommand::Leave(args) => hosts::leave(&args).await,
        ClusterCommand::Down(args) => down(&args, selected).await,
    }
}

fn open(dir: &Path) -> Result<Cluster, Failure> {
    // Members started by these commands keep running after the command exits.
    Ok(Cluster::open(dir, Lifetime::Detached)?)
}

fn certificates(args: &CertificatesArgs) -> Result<(), Failure> {
    let members = squall_cluster::write_certificates(&args.dir, args.apiservers.into(), args.nodes.into())?;
    line(&format!("wrote {0}/kubeconfig, and certificates in {0}/pki for:", args.dir.display()));
    members.iter().for_each(|member| line(&format!("  {member}")));
    Ok(())
}

async fn metrics(args: &LogsArgs, dir: &Path) -> Result<(), Failure> {
    let cluster = open(dir)?;
    let member: MemberName = args.member.parse().map_err(Failure::error)?;
    if member.role != Role::Apiserver || !cluster.members().contains(&member) {
        return Err(Failure::error(format!("this cluster has no apiserver {member}")));
    }
    let client = cluster.client()?.with_deadline(STATUS_TIMEOUT);
    text(&client.metrics(&cluster.apiserver_url(member.index)).await?);
    Ok(())
}

fn logs(args: &LogsArgs, dir: &Path) -> Result<(), Failure> {
    let cluster = open(dir)?;
    let logs = cluster.named(&args.member)?.into_iter().map(|member| cluster.log(member));
    let older = |log: &Path| Some(logging::predecessor(log)).filter(|older| older.exists());
    for path in logs.flat_map(|log| older(&log).into_iter().chain([log])) {
        let unreadable = |error: io::Error| Failure::error(format!("reading {}: {error}", path.display()));
        // Read line by line, because the log may not fit in memory.
        for line in BufReader::new(File::open(&path).map_err(unreadable)?).split(b'\n') {
            text(&format!("{}\n", String::from_utf8_lossy(&line.map_err(unreadable)?)));
        }
    }
    Ok(())
}

async fn down(args: &DownArgs, selected: &LocalCluster) -> Result<(), Failure> {
    let dir = &selected.dir;
    if args.delete && !selected.is_named && dir != Path::new(DIR) {
        let message =
            format!("the cluster is in {0}, outside this directory; to delete it, add --dir {0}", dir.display());
        return Err(Failure::error(message));
    }
    let dir_removed = match open(dir) {
        Ok(cluster) if args.delete => Some(delete(cluster).await?),
        Ok(mut cluster) => stop(&mut cluster).await.map(|()| None)?,
        // The processes are found by their working directory, even if that is damaged or gone.
        Err(failure) => {
            let stopped = stop_all_in(dir)?;
            if stopped > 0 {
                line_error(&format!("stopped {stopped} processes that were running in {}", dir.display()));
            }
            match has_remains(dir) {
                true if args.delete => Some(delete_remains(dir)?),
                true => {
                    line_error(&format!("warning: {}", failure.text().trim_start_matches("error: ")));
                    None
                }
                false if stopped > 0 && !Cluster::exists(dir) => return Ok(()),
                false => return Err(failure),
            }
        }
    };
    line("all members have stopped");
    let (Some(dir_removed), dir) = (dir_removed, dir.display()) else { return Ok(()) };
    line(&match dir_removed {
        true => format!("removed {dir}"),
        false => format!("removed the cluster from {dir}; other files in the directory were kept"),
    });
    Ok(())
}

/// Locks the faults of a cluster that is about to stop. While the result lives, no timer can start a member.
async fn lock_faults(cluster: &Cluster) -> Option<Ledger> {
    Ledger::lock(cluster).await.map_err(warn).ok()
}

/// Deletes a cluster, and returns whether its directory was removed.
async fn delete(cluster: Cluster) -> anyhow::Result<bool> {
    let _ledger = lock_faults(&cluster).await;
    cluster.delete()
}

/// Stops a cluster, and only then ends its faults. If this command is killed before that, their timers still heal them.
async fn stop(cluster: &mut Cluster) -> anyhow::Result<()> {
    let ledger = lock_faults(cluster).await;
    cluster.down()?;
    if let Some(mut ledger) = ledger {
        ledger.end_all();
        ledger.check_saved().unwrap_or_else(warn);
    }
    Ok(())
}

/// Compares the apiservers at the current revision.
async fn check(dir: &Path) -> Result<(), Failure> {
    let client = open(dir)?.client()?.with_deadline(STATUS_TIMEOUT);
    match compare_current(&client, CATCH_UP_TIMEOUT).await.map_err(Failure::error)? {
        Comparison::Same { revision, hash, members } => {
            line(&format!("all {members} apiservers have the state {hash:016x} at revision {revision}"));
            Ok(())
        }
        Comparison::Different { revision, hashes } => Err(Failure::error(format!(
            "the apiservers differ at revision {revision}: {}",
            hashes.iter().map(|(name, hash)| format!("{name} has {hash:016x}")).collect::<Vec<_>>().join(", ")
        ))),
    }
}

//! `squall snapshot`: saves, verifies and restores snapshots of a cluster's data.

use std::path::{Path, PathBuf};

use serde_json::json;
use squall_cluster::{Cluster, SnapshotSummary, own_name, snapshot_summary};
use tokio::fs::{self, File};

use super::cluster::options_from_topology;
use crate::cli::{Global, RestoreArgs, SaveArgs, SnapshotCommand, SummaryArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, print_cells};

/// Runs a command.
pub async fn run(global: &Global, command: SnapshotCommand) -> Result<(), Failure> {
    match command {
        SnapshotCommand::Save(args) => save(&Context::find(global).await?, &args).await,
        SnapshotCommand::Status(args) => status(&args),
        SnapshotCommand::Restore(args) => restore(&args),
    }
}

/// Writes the snapshot to a temporary file, checks it, and only then renames it.
async fn save(context: &Context, args: &SaveArgs) -> Result<(), Failure> {
    if context.is_external {
        return Err(Failure::error("saving a snapshot: this is not a Squall cluster"));
    }
    context.require_own_identity("snapshot save")?;
    let mut interruption = Interruption::listen()?;
    let temp = temp_path(&args.file);
    let saved = tokio::select! {
        saved = write(context, &temp) => saved,
        signal = interruption.wait() => Err(Failure::error(format!("interrupted by {signal}"))),
    };
    let summary = match saved {
        Ok(summary) => summary,
        Err(failure) => {
            // The file may not exist.
            drop(fs::remove_file(&temp).await);
            return Err(failure);
        }
    };
    fs::rename(&temp, &args.file).await.map_err(|error| io_failure(&args.file, &error))?;
    let dir = args.file.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let synced = async { File::open(dir).await?.sync_all().await };
    synced.await.map_err(|error| io_failure(dir, &error))?;
    line(&format!("saved {} objects at revision {} in {}", summary.objects, summary.revision, args.file.display()));
    Ok(())
}

/// The file mode that lets only the owner read and write.
const OWNER_ONLY: u32 = 0o600;

async fn write(context: &Context, path: &Path) -> Result<SnapshotSummary, Failure> {
    // The snapshot contains secrets. `create_new` also prevents following a symlink at this path.
    let mut options = File::options();
    let opened = options.write(true).create_new(true).mode(OWNER_ONLY).open(path).await;
    let mut file = opened.map_err(|error| io_failure(path, &error))?;
    context.client.snapshot(&mut file).await?;
    file.sync_all().await.map_err(|error| io_failure(path, &error))?;
    Ok(snapshot_summary(path)?)
}

fn temp_path(file: &Path) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(format!(".{}.tmp", std::process::id()));
    name.into()
}

fn io_failure(path: &Path, error: &std::io::Error) -> Failure {
    Failure::error(format!("{}: {error}", path.display()))
}

fn status(args: &SummaryArgs) -> Result<(), Failure> {
    let summary = snapshot_summary(&args.file)?;
    let bytes = std::fs::metadata(&args.file).map_err(|error| io_failure(&args.file, &error))?.len();
    let hash = format!("{:016x}", summary.state_hash);
    if args.output.is_some() {
        let value = json!({
            "bytes": bytes,
            "members": summary.members,
            "objects": summary.objects,
            "revision": summary.revision,
            "stateHash": hash,
        });
        line(&serde_json::to_string_pretty(&value).map_err(Failure::error)?);
        return Ok(());
    }
    let head = ["HASH", "REVISION", "OBJECTS", "BYTES"].map(str::to_owned).to_vec();
    let row = vec![hash, summary.revision.to_string(), summary.objects.to_string(), bytes.to_string()];
    print_cells(&[head, row], 3);
    Ok(())
}

fn restore(args: &RestoreArgs) -> Result<(), Failure> {
    let (mut cluster, summary) = Cluster::restore(&args.dir, options_from_topology(&args.topology)?, &args.file)?;
    cluster.set_recovery(args.topology.recovery.unwrap_or_default())?;
    let dir = args.dir.display();
    line(&format!("created a cluster in {dir} with {} objects at revision {}", summary.objects, summary.revision));
    line("it continues at a much higher revision, so that watches of the old cluster expire");
    line(&format!("start it with \"{} cluster up --dir {dir}\"", own_name()));
    Ok(())
}

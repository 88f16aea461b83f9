//! `squall snapshot`: saves, verifies and restores snapshots of a cluster's data.

use std::path::Path;

use serde_json::json;
use squall_cluster::{Cluster, SnapshotSummary, own_name, snapshot_summary};
use tempfile::NamedTempFile;
use tokio::fs::File;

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
    // The snapshot contains secrets, and only its owner can read a temporary file.
    let dir = &args.file.with_file_name(".");
    let name = args.file.file_name().unwrap_or_default();
    let temp = tempfile::Builder::new()
        .prefix(name)
        .suffix(".tmp")
        .tempfile_in(dir)
        .map_err(|error| io_failure(&args.file, &error))?;
    let summary = tokio::select! {
        saved = write(context, &temp) => saved?,
        signal = interruption.wait() => return Err(Failure::error(format!("interrupted by {signal}"))),
    };
    temp.persist(&args.file).map_err(|failed| io_failure(&args.file, &failed.error))?;
    let synced = async { File::open(dir).await?.sync_all().await };
    synced.await.map_err(|error| io_failure(dir, &error))?;
    line(&format!("saved {} objects at revision {} in {}", summary.objects, summary.revision, args.file.display()));
    Ok(())
}

async fn write(context: &Context, temp: &NamedTempFile) -> Result<SnapshotSummary, Failure> {
    let failure = |error| io_failure(temp.path(), &error);
    let mut file = File::from_std(temp.reopen().map_err(failure)?);
    context.client.snapshot(&mut file).await?;
    file.sync_all().await.map_err(failure)?;
    Ok(snapshot_summary(temp.path())?)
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

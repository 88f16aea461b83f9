//! Summarizes snapshot files, and creates clusters from a snapshot or from a journal (an API server's history of
//! changes). The `apiserver` binary reads and writes the files.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail, ensure};
use squall_server::faults::crash::step_done;
use squall_server::flags::{RestoreFlags, SnapshotSummary};

use crate::addresses::Network;
use crate::cluster::Cluster;
use crate::cluster_dir::{ClusterDir, raft_id};
use crate::creation::{begin, create, prepare, remove_all};
use crate::files::make_dir;
use crate::lock::DirLock;
use crate::member::{MemberName, Role};
use crate::options::Options;
use crate::process::Lifetime;
use crate::programs::Programs;
use crate::reservation::Registry;

/// Reads a whole snapshot and returns its summary. If the snapshot is damaged, the error names the file and the
/// position.
pub fn snapshot_summary(file: &Path) -> anyhow::Result<SnapshotSummary> {
    ensure!(file.is_file(), "the path {:?} does not exist", file.display().to_string());
    run_for_summary(Programs::find()?.command("apiserver")?.arg("summary").arg(file))
}

fn run_for_summary(command: &mut Command) -> anyhow::Result<SnapshotSummary> {
    let output = command.output().with_context(|| format!("starting {:?}", command.get_program()))?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim_end());
    serde_json::from_slice(&output.stdout).context("parsing the apiserver's output")
}

impl Cluster {
    /// Creates a cluster from a snapshot, without starting it. The new cluster uses the same network as the original
    /// one, because the services and pods in the snapshot have addresses there.
    pub fn restore(path: &Path, options: Options, file: &Path) -> anyhow::Result<(Self, SnapshotSummary)> {
        let (path, lock) = prepare(path, &options)?;
        if Self::exists(&path) {
            bail!("there is already a cluster in {}; choose another directory with --dir", path.display());
        }
        // The marker comes first, so that a killed restore never looks like an empty directory.
        begin(&path, Some(file))?;
        match Self::restore_in(path.clone(), options, file, &lock) {
            Ok(restored) => Ok(restored),
            Err(error) => remove_all(&path, lock).and(Err(error)),
        }
    }

    fn restore_in(
        path: PathBuf,
        options: Options,
        file: &Path,
        lock: &DirLock,
    ) -> anyhow::Result<(Self, SnapshotSummary)> {
        let summary = snapshot_summary(file)?;
        let reservation = match summary.members.values().find_map(|url| Network::of_apiserver(url)) {
            Some(network) => Registry::lock()?.reserve(network, options.nodes, &path).context(
                "services and pods in the snapshot have addresses in the network of the cluster it was taken from; \
                 stop that cluster first",
            )?,
            None => Registry::lock()?.reserve_unused(options.nodes, &path)?,
        };
        // A read-only cluster shows the old timeline itself.
        let bump = if options.read_only { 0 } else { revision_bump(summary.revision, squall_platform::time::now()) };
        let dir = create(path, options, &reservation, |dir| {
            dir.description.founded = true;
            restore_apiservers(dir, file, bump, lock)
        })?;
        Ok((Self::from_dir(dir, Lifetime::Detached, Some(reservation))?, summary))
    }
}

impl Cluster {
    /// Creates a read-only cluster with the state of a journal at `revision`, or at its end, without starting it. The
    /// cluster has the whole journal and no controllers, and rejects every write. `journal` is a directory or a single
    /// file.
    pub fn replay(path: &Path, journal: &Path, revision: Option<u64>) -> anyhow::Result<(Self, SnapshotSummary)> {
        let scratch = tempfile::tempdir().context("creating a temporary directory")?;
        let files = scratch.path().join("journal");
        let snapshot = scratch.path().join("snapshot");
        copy_journal(journal, &files)?;
        let mut command = Programs::find()?.command("apiserver")?;
        command
            .arg("extract")
            .args(revision.map(|revision| format!("--revision={revision}")))
            .arg(&files)
            .arg(&snapshot);
        run_for_summary(&mut command)?;
        let options = Options { apiservers: 1, controller_managers: 0, read_only: true, ..Options::default() };
        let (cluster, summary) = Self::restore(path, options.with_nodes(0), &snapshot)?;
        let only = MemberName { role: Role::Apiserver, index: 0 };
        copy_journal(&files, &cluster.dir.data(only).join("journal"))?;
        Ok((cluster, summary))
    }
}

/// Copies a journal, given as a directory or a single file, to a new directory.
fn copy_journal(from: &Path, to: &Path) -> anyhow::Result<()> {
    make_dir(to)?;
    let copy = |from: &Path, name: &OsStr| {
        std::fs::copy(from, to.join(name)).map(drop).with_context(|| format!("copying {}", from.display()))
    };
    if !from.is_dir() {
        return copy(from, OsStr::new("0.journal"));
    }
    for entry in std::fs::read_dir(from).with_context(|| format!("reading {}", from.display()))? {
        let path = entry.with_context(|| format!("reading {}", from.display()))?.path();
        // A file may disappear while copying, because a running apiserver removes the oldest files of its journal.
        if let Some(name) = path.file_name()
            && path.extension().is_some_and(|extension| extension == "journal")
            && path.exists()
        {
            copy(&path, name)?;
        }
    }
    Ok(())
}

/// Returns how many revisions a restored cluster skips, so that it reuses none of the old cluster. The first revision also
/// follows the clock, faster than any cluster writes, so that two restores of one snapshot share none either.
fn revision_bump(revision: u64, now: jiff::Timestamp) -> u64 {
    const START_OF_2026_MS: i64 = 1_767_225_600_000;
    const REVISIONS_PER_MS: u64 = 100;
    let by_clock = u64::try_from(now.as_millisecond() - START_OF_2026_MS).unwrap_or(0) * REVISIONS_PER_MS;
    by_clock.saturating_sub(revision).saturating_add(RestoreFlags::DEFAULT_BUMP)
}

fn restore_apiservers(dir: &ClusterDir, file: &Path, bump_revision: u64, lock: &DirLock) -> anyhow::Result<()> {
    for member in dir.members().into_iter().filter(|member| member.role == Role::Apiserver) {
        let flags = RestoreFlags {
            file: file.to_owned(),
            id: raft_id(member.index),
            data_dir: dir.data(member),
            founder: dir.founders(),
            bump_revision,
        };
        let mut command = Programs::find()?.command("apiserver")?;
        // If this process is killed, the next command waits until the child has stopped writing.
        command.stdin(lock.share()?);
        run_for_summary(command.arg("restore").args(flags.to_args()))
            .with_context(|| format!("restoring the data of {member}"))?;
        step_done();
    }
    Ok(())
}

//! Creates and removes the directory of a cluster.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};

use crate::addresses::{MAX_APISERVERS, MAX_CROWD, MAX_NODES};
use crate::certificates::issue_certificates;
use crate::description::{DESCRIPTION, Description};
use crate::files::{make_folder, write_private};
use crate::folder::Folder;
use crate::guard::check_ours;
use crate::lock::FolderLock;
use crate::options::Options;
use crate::programs::Programs;
use crate::reservation::Reservation;

/// One controller manager leads and the others stand by, so more would be useless.
const MAX_CONTROLLER_MANAGERS: usize = 9;
/// The subdirectories of a cluster directory.
const PARTS: [&str; 5] = ["pki", "data", "logs", "run", "members"];
/// The files in a cluster directory.
const FILES: [&str; 3] = [DESCRIPTION, "kubeconfig", UNFINISHED];
/// The marker file that exists while a cluster is being created.
const UNFINISHED: &str = "unfinished";
/// The content of the marker file. A user's own file with the same name has different content and is not removed.
const MARK: &[u8] = b"ctl is creating a cluster in this folder\n";

/// Validates the options, then creates and locks the cluster directory.
pub fn prepare(path: &Path, options: &Options) -> anyhow::Result<(PathBuf, FolderLock)> {
    check(options)?;
    make_folder(path)?;
    let path = path.canonicalize().with_context(|| format!("finding {}", path.display()))?;
    check_ours(&path)?;
    let lock = FolderLock::take(&path)?;
    Ok((path, lock))
}

/// Creates a cluster in a prepared directory. `fill` can add files before the directory counts as a cluster.
pub fn create(
    path: PathBuf,
    options: Options,
    reservation: &Reservation,
    fill: impl FnOnce(&Folder) -> anyhow::Result<()>,
) -> anyhow::Result<Folder> {
    if std::fs::read(path.join(UNFINISHED)).is_ok_and(|mark| mark == MARK) {
        // A launcher was killed while creating a cluster here, before it started any member.
        remove_files(&path)?;
    }
    if let Some(taken) = PARTS.iter().chain(&FILES).map(|name| path.join(name)).find(|path| path.exists()) {
        bail!("{} already exists and belongs to no cluster; use another directory", taken.display());
    }
    let options =
        Options { program_folder: options.program_folder.or_else(|| std::env::current_dir().ok()), ..options };
    let folder = Folder::new(path, Description::new(reservation.network, options));
    if let Err(error) = write_files(&folder, fill) {
        // An unfinished directory would block the next attempt.
        remove_files(folder.path())?;
        return Err(error);
    }
    Ok(folder)
}

fn write_files(folder: &Folder, fill: impl FnOnce(&Folder) -> anyhow::Result<()>) -> anyhow::Result<()> {
    // Until the cluster is complete, this file marks the directory as unfinished and owned by Squall.
    write_private(&folder.path().join(UNFINISHED), MARK)?;
    for part in PARTS {
        make_folder(&folder.path().join(part))?;
    }
    issue_certificates(folder)?;
    fill(folder)?;
    // Write the description last, because it is what makes the directory a cluster.
    folder.description.write(folder.path())?;
    std::fs::remove_file(folder.path().join(UNFINISHED)).context("removing the marker of an unfinished cluster")
}

/// Removes everything that a cluster creates in its directory, except the lock.
pub fn remove_files(path: &Path) -> anyhow::Result<()> {
    let gone = |path: &Path, result: std::io::Result<()>| match result {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("removing {}", path.display()))
        }
        _ => Ok(()),
    };
    for path in PARTS.map(|part| path.join(part)) {
        gone(&path, std::fs::remove_dir_all(&path))?;
    }
    for path in FILES.map(|file| path.join(file)) {
        gone(&path, std::fs::remove_file(&path))?;
    }
    Ok(())
}

fn check(options: &Options) -> anyhow::Result<()> {
    let within = |count: usize, range: RangeInclusive<usize>, what: &str| {
        let (least, most) = (range.start(), range.end());
        ensure!(range.contains(&count), "a cluster has {least} to {most} {what}, not {count}");
        Ok(())
    };
    within(options.apiservers, 1..=MAX_APISERVERS, "apiservers")?;
    // A read-only replay needs no controllers, and a test suite may run its own.
    let least = usize::from(!options.read_only && options.suite.is_none());
    within(options.controller_managers, least..=MAX_CONTROLLER_MANAGERS, "controller-managers")?;
    let most = if options.crowd { MAX_CROWD } else { MAX_NODES };
    within(options.nodes, 0..=most, if options.crowd { "nodes" } else { "nodes with processes of their own" })?;
    ensure!(!(options.crowd && options.links), "nodes that share a process have no links; add --processes");
    if let Some(images) = &options.images {
        ensure!(images.is_file(), "there is no image catalog at {}", images.display());
        check_images(images)?;
    }
    Ok(())
}

/// Validates an image catalog with the binary that will read it.
///
/// # Errors
/// Fails if the catalog is invalid or the binary cannot be started.
pub fn check_images(file: &Path) -> anyhow::Result<()> {
    let output = Programs::find()?.command("kubelet-sim")?.arg("check-images").arg(file).output();
    let output = output.context("starting kubelet-sim")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim_end());
    Ok(())
}

//! Manages the directory of each run (one execution of a check on a test cluster), and the files in it.

use std::cell::RefCell;
use std::fs::{self, DirBuilder};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use squall_lab::wire::{Wire, put_bytes, take_bytes};
use tokio::task::JoinSet;

use crate::plan::Plan;

/// The free disk space that a run needs to start. If less than [`SPACE_TO_FINISH`] is free after a run, its files may
/// be incomplete.
pub const SPACE_TO_START: u64 = 32 << 20;
pub const SPACE_TO_FINISH: u64 = 1 << 20;
/// The path of a run's journal (the apiserver's record of every change), relative to the run's directory.
pub const JOURNAL: &str = "cluster/data/apiserver-0/journal";

/// Returns the directory of a run. `directory` is that of the whole test.
pub fn run_directory(directory: &Path, run: usize) -> PathBuf {
    directory.join(format!("run-{run}"))
}

/// Removes the directories of runs in the background. A removal may block on the disk, and must not delay the next run.
#[derive(Default)]
pub struct Removals(RefCell<JoinSet<()>>);

impl Removals {
    pub fn start(&self, directory: PathBuf) {
        // A run whose result was reused has no directory.
        if directory.exists() {
            // Whatever remains is removed with the directory of the whole test.
            self.0.borrow_mut().spawn_blocking(|| drop(fs::remove_dir_all(directory)));
        }
    }

    pub async fn wait(self) {
        self.0.into_inner().join_all().await;
    }
}

impl Plan {
    /// Writes the files that the commands of this plan use. The files and any new directories are readable only by
    /// their owner. An existing file or link is replaced, and never written through.
    ///
    /// # Errors
    /// If the directory or a file cannot be written.
    pub fn write_files(&self, directory: &Path) -> anyhow::Result<()> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(directory);
        created.with_context(|| format!("creating {}", directory.display()))?;
        self.files.iter().try_for_each(|(name, text)| {
            let path = directory.join(name);
            let write = || -> std::io::Result<()> {
                // A temporary file has the mode 0600.
                let mut file = tempfile::NamedTempFile::new_in(directory)?;
                file.as_file_mut().write_all(text.as_bytes())?;
                file.persist(&path).map(drop).map_err(|failure| failure.error)
            };
            write().with_context(|| format!("writing {}", path.display()))
        })
    }
}

pub fn ensure_space(directory: &Path, needed: u64) -> anyhow::Result<()> {
    let usage =
        rustix::fs::statvfs(directory).with_context(|| format!("reading the free space of {}", directory.display()))?;
    // Some file systems report no size.
    let has_space = usage.f_blocks == 0 || usage.f_bavail.saturating_mul(usage.f_frsize) >= needed;
    ensure!(
        has_space,
        "no space left on the disk of {}: each run needs {} MiB; free some, or set TMPDIR to another directory",
        directory.parent().unwrap_or(directory).display(),
        SPACE_TO_START >> 20,
    );
    Ok(())
}

/// Returns the names and the contents of the files in a directory.
pub fn pack(directory: &Path) -> anyhow::Result<Vec<u8>> {
    let mut packed = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        PathBuf::from(entry.file_name()).put(&mut packed);
        put_bytes(&squall_client::files::large_bytes(entry.path())?, &mut packed);
    }
    Ok(packed)
}

/// Restores a directory from the output of [`pack`].
pub fn unpack(mut packed: &[u8], directory: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(directory)?;
    while !packed.is_empty() {
        let name = PathBuf::take(&mut packed)?;
        fs::write(directory.join(name.file_name().context("a file has no name")?), take_bytes(&mut packed)?)?;
    }
    Ok(())
}

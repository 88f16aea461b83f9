//! The files of a cluster directory, which are written atomically and readable only by their owner.

use std::fs;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use anyhow::Context;
use serde::Serialize;
use serde::de::DeserializeOwned;
use squall_server::faults::crash::step_done;

/// Creates a directory that only its owner may access.
pub fn make_dir(path: &Path) -> anyhow::Result<()> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .with_context(|| format!("creating {}", path.display()))
}

/// Atomically writes a file that only its owner may read, by renaming a temporary file.
pub fn write_private(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let write = || {
        // Nothing else runs while a simulated process writes.
        if squall_platform::is_simulated() {
            let mut options = fs::OpenOptions::new();
            return options.write(true).create(true).truncate(true).mode(0o600).open(path)?.write_all(bytes);
        }
        let mut temporary = tempfile::NamedTempFile::new_in(path.with_file_name("."))?;
        temporary.write_all(bytes)?;
        temporary.persist(path).map(|_| step_done()).map_err(io::Error::from)
    };
    write().with_context(|| format!("writing {}", path.display()))
}

/// Removes a file if it exists.
pub fn remove_if_present(path: &Path) -> anyhow::Result<()> {
    if !path.exists() {
        return Ok(());
    }
    fs::remove_file(path).with_context(|| format!("removing {}", path.display()))
}

/// Opens a log file for appending, creating it if necessary.
pub fn open_log(path: &Path) -> anyhow::Result<fs::File> {
    fs::File::options().create(true).append(true).open(path).with_context(|| format!("opening {}", path.display()))
}

/// Returns the last line of a file that may be long.
pub fn last_line(path: &Path) -> io::Result<String> {
    const TAIL_BYTES: u64 = 64 << 10;
    let mut file = fs::File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))?;
    let mut tail = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut tail)?;
    Ok(String::from_utf8_lossy(&tail).lines().last().unwrap_or_default().to_owned())
}

/// Writes a value as JSON.
pub fn write_json(path: &Path, value: &impl Serialize) -> anyhow::Result<()> {
    write_private(path, &serde_json::to_vec_pretty(value)?)
}

/// Reads a value from JSON.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> anyhow::Result<T> {
    let bytes = squall_server::files::bytes(path).with_context(|| format!("reading {}", path.display()))?;
    serde_json::from_slice(&bytes).with_context(|| format!("{} is damaged", path.display()))
}

/// Returns the free bytes of the disk with `dir`, if there is no room for another copy of the files in `dir`.
pub fn scarce_space(dir: &Path) -> Option<u64> {
    const MARGIN_BYTES: u64 = 1 << 20;
    let disk = rustix::fs::statvfs(dir).ok()?;
    let free = if disk.f_files > 0 && disk.f_favail == 0 { 0 } else { disk.f_bavail.saturating_mul(disk.f_frsize) };
    (free < size_of_files(dir).saturating_add(MARGIN_BYTES)).then_some(free)
}

fn size_of_files(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let size = |entry: fs::DirEntry| match entry.metadata() {
        Ok(data) if data.is_dir() => size_of_files(&entry.path()),
        data => data.map_or(0, |data| data.len()),
    };
    entries.map(size).sum()
}

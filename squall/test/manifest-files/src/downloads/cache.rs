//! The downloaded files in the user's cache directory.
//!
//! In format 1, an entry is the file `charts/1-HASH.tgz`, with the SHA-256 of its key. Entries from before the format had a
//! number lack the prefix. The record of a failed fetch is an entry with a key of its own.

use std::cmp::Reverse;
use std::fs::{self, File, FileTimes};
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use anyhow::Context;
use ring::digest::{SHA256, digest};
use squall_collections::Order;

use crate::user_cache::user_cache;

const FORMAT_VERSION: u32 = 1;
/// The maximum number of entries. The least recently used are removed first.
const MAX_ENTRIES: usize = 2_000;
/// The maximum size of the cache.
const MAX_BYTES: u64 = 1 << 30;

/// Returns an entry that was stored at most `max_age` ago. An entry without a version may have had another key.
pub fn read(key: &str, unversioned_key: Option<&str>, max_age: Duration) -> Option<Vec<u8>> {
    let path = path_of(key).filter(|path| path.exists());
    let path = path.or_else(|| file_for("", unversioned_key.unwrap_or(key)))?;
    let file = File::open(&path).ok()?;
    let age = file.metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default();
    // A cache that is read-only is still of use.
    file.set_times(FileTimes::new().set_accessed(SystemTime::now())).ok();
    squall_client::files::large_bytes(path).ok().filter(|_| age <= max_age)
}

/// Adds an entry atomically, and removes the entries beyond the limits.
pub fn store(key: &str, bytes: &[u8]) -> anyhow::Result<()> {
    let path = path_of(key).context("there is no home directory; set XDG_CACHE_HOME")?;
    let directory = path.with_file_name("");
    fs::create_dir_all(&directory)?;
    let mut file = tempfile::NamedTempFile::new_in(&directory)?;
    file.write_all(bytes)?;
    file.as_file().sync_data()?;
    file.persist(path)?;
    // Another test may rename or remove an entry at any time.
    let entries = fs::read_dir(directory)?.flatten().filter_map(|it| Some((it.path(), it.metadata().ok()?)));
    let mut entries = Vec::from_iter(entries);
    entries.order_by_key(|(_, metadata)| Reverse(metadata.accessed().ok()));
    let mut total = 0_u64;
    for (index, (path, metadata)) in entries.iter().enumerate() {
        total = total.saturating_add(metadata.len());
        if (index >= MAX_ENTRIES || total > MAX_BYTES) && path.exists() {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

fn path_of(key: &str) -> Option<PathBuf> {
    file_for(&format!("{FORMAT_VERSION}-"), key)
}

fn file_for(prefix: &str, key: &str) -> Option<PathBuf> {
    let hash: String = digest(&SHA256, key.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    Some(user_cache()?.join("charts").join(format!("{prefix}{hash}.tgz")))
}

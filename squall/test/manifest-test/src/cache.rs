//! Keeps the results of simulations between runs of `squall test`. A simulation is deterministic, so its result depends
//! only on the Squall binary, the simulation's inputs and the seed.
//!
//! Each entry is one file, named after its key. The file starts with a checksum, and is written atomically by a rename.
//! Concurrent runs can therefore share the cache without locks. A damaged file counts as missing.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, ensure};
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use rustix::fs::{Mode, OFlags};
use squall_collections::Order;
use squall_manifest_files::boundary::Boundary;

/// The size limit of the cache. Beyond it, the least recently used entries are removed.
const MAX_BYTES: u64 = 256 << 20;
const MAX_ENTRY_BYTES: u64 = 32 << 20;
/// The disk space that even the smallest file takes.
const BLOCK_BYTES: u64 = 4096;
/// An entry's time of last use is updated at most once in this interval.
const USE_RESOLUTION: Duration = Duration::from_secs(60 * 60);
/// The prefix of an entry that is still being written.
const PARTIAL_PREFIX: &str = "partial-";
/// The mode bits that give write permission to the group or to other users.
const FOREIGN_WRITE: u32 = 0o022;

const ELF_MAGIC: &[u8] = b"\x7fELF";
/// Linkers put the build ID within this many bytes from the start of an ELF file.
const HEADER_BYTES: u64 = 4096;
/// The header of the ELF note for a build ID of [`BUILD_ID_BYTES`] bytes. It holds the name's length, the value's
/// length, the note's type and the name `GNU`.
const BUILD_ID_NOTE: &[u8] = b"\x04\0\0\0\x14\0\0\0\x03\0\0\0GNU\0";
const BUILD_ID_BYTES: usize = 20;

/// A hash of all inputs of a cached value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key([u8; SHA256_OUTPUT_LEN]);

impl Key {
    /// Hashes a list of byte strings.
    pub fn of(parts: &[&[u8]]) -> Self {
        let mut context = Context::new(&SHA256);
        for part in parts {
            context.update(&(part.len() as u64).to_le_bytes());
            context.update(part);
        }
        Self::finish(context)
    }

    /// Derives the key for another output of the same inputs. `name` identifies that output, such as `journal`.
    pub fn of_part(self, name: &str) -> Self {
        Self::of(&[&self.0, name.as_bytes()])
    }

    fn finish(context: Context) -> Self {
        let mut bytes = [0; SHA256_OUTPUT_LEN];
        bytes.copy_from_slice(context.finish().as_ref());
        Self(bytes)
    }
}

/// A directory of results: either a user's cache or the output of a shard. A *shard* is one machine's part of a split
/// test. Each build of Squall sees only its own entries.
#[derive(Debug, Clone)]
pub struct Cache {
    directory: PathBuf,
    /// The hash of the Squall binary and the simulator, which compute the cached values.
    program: Key,
}

impl Cache {
    /// Opens the cache of the current user. The cache must be outside `boundary`, which covers the files under test.
    ///
    /// # Errors
    /// If the directory cannot be used, or if its entries could come from someone else.
    pub fn of_user(boundary: &Boundary) -> anyhow::Result<Self> {
        let directory = squall_manifest_files::user_cache().context("there is no home directory")?.join("runs");
        ensure_outside(&directory, boundary)?;
        Self::open(directory, &programs()?)
    }

    /// Creates the directory in which a shard stores its results. Nothing is ever removed from it.
    ///
    /// # Errors
    /// If the directory cannot be created, or is inside `boundary`.
    pub fn of_shard(directory: &Path, boundary: &Boundary) -> anyhow::Result<Self> {
        ensure_outside(directory, boundary)?;
        create_directory(directory)?;
        Ok(Self { directory: directory.to_owned(), program: hash_of_programs(&programs()?, hash_of_content)? })
    }

    /// Opens the shard results that are stored in `directory` and in its subdirectories.
    ///
    /// # Errors
    /// If the directory cannot be read, or is inside `boundary`.
    pub fn of_shards(directory: &Path, boundary: &Boundary) -> anyhow::Result<Vec<Self>> {
        let mut directories = vec![directory.to_owned()];
        for entry in fs::read_dir(directory).with_context(|| format!("reading {}", directory.display()))? {
            directories.extend(Some(entry?.path()).filter(|path| path.is_dir()));
        }
        directories.iter().try_for_each(|directory| ensure_outside(directory, boundary))?;
        let program = hash_of_programs(&programs()?, hash_of_content)?;
        Ok(directories.into_iter().map(|directory| Self { directory, program }).collect())
    }

    fn open(directory: PathBuf, programs: &[PathBuf]) -> anyhow::Result<Self> {
        let metadata = create_directory(&directory)?;
        ensure!(
            metadata.uid() == rustix::process::geteuid().as_raw() && metadata.mode() & FOREIGN_WRITE == 0,
            "another user can write to {}",
            directory.display()
        );
        let shared = Self { directory, program: Key::of(&[]) };
        Ok(Self { program: hash_of_programs(programs, |path| shared.hash_of_file(path))?, ..shared })
    }

    /// Returns the hash of a file's content. The hash is cached until the file changes.
    fn hash_of_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        let now = path.metadata()?;
        let identity = format!("{} {} {} {} {}", now.dev(), now.ino(), now.len(), now.ctime(), now.ctime_nsec());
        let key = Key::of(&[path.as_os_str().as_encoded_bytes(), identity.as_bytes()]);
        if let Some(hash) = self.get(key) {
            return Ok(hash);
        }
        let hash = hash_of_content(path)?;
        // Ignore a failed write, because a read-only cache is still useful. The failure is reported later, when the
        // first result is stored.
        self.put(key, &hash).ok();
        Ok(hash)
    }

    /// Returns a value; `None` if it is missing, damaged or unreadable.
    pub(crate) fn get(&self, key: Key) -> Option<Vec<u8>> {
        // Opening a named pipe must not wait for a writer.
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = File::from(rustix::fs::open(self.path(key), flags, Mode::empty()).ok()?);
        let mut bytes = Vec::new();
        (&file).take(MAX_ENTRY_BYTES).read_to_end(&mut bytes).ok()?;
        let (checksum, value) = bytes.split_at_checked(SHA256_OUTPUT_LEN)?;
        if checksum != self.checksum(key, value).0 {
            return None;
        }
        if file.metadata().ok()?.modified().ok()?.elapsed().is_ok_and(|age| age > USE_RESOLUTION) {
            // Ignore a failure. At worst, the entry is removed too early.
            file.set_modified(SystemTime::now()).ok();
        }
        Some(value.to_vec())
    }

    /// Stores a value, unless it is too large.
    pub(crate) fn put(&self, key: Key, value: &[u8]) -> anyhow::Result<()> {
        if (SHA256_OUTPUT_LEN + value.len()) as u64 > MAX_ENTRY_BYTES {
            return Ok(());
        }
        let write = || -> io::Result<()> {
            let mut file = tempfile::Builder::new().prefix(PARTIAL_PREFIX).tempfile_in(&self.directory)?;
            file.as_file_mut().write_all(&[&self.checksum(key, value).0, value].concat())?;
            file.persist(self.path(key)).map(drop).map_err(|failure| failure.error)
        };
        write().with_context(|| format!("writing to {}", self.directory.display()))
    }

    /// Removes the least recently used entries until the cache fits its size limit.
    pub(crate) fn trim(&self) -> anyhow::Result<()> {
        self.trim_to(MAX_BYTES).with_context(|| format!("removing old entries from {}", self.directory.display()))
    }

    fn trim_to(&self, limit: u64) -> io::Result<()> {
        let mut files: Vec<(SystemTime, u64, PathBuf)> = Vec::new();
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            // Another test may remove an entry at any time.
            if let Some(metadata) = entry.metadata().ok().filter(fs::Metadata::is_file) {
                files.push((metadata.modified()?, metadata.len().max(1).next_multiple_of(BLOCK_BYTES), entry.path()));
            }
        }
        files.order_by_key(|(modified, ..)| Reverse(*modified));
        let mut total = 0_u64;
        for (_, bytes, path) in files {
            total = total.saturating_add(bytes);
            if total > limit {
                fs::remove_file(path).or_else(|error| match error.kind() {
                    io::ErrorKind::NotFound => Ok(()),
                    _ => Err(error),
                })?;
            }
        }
        Ok(())
    }

    fn path(&self, key: Key) -> PathBuf {
        let name = Key::of(&[&self.program.0, &key.0]).0.iter().fold(String::new(), |mut name, byte| {
            // Writing to a string cannot fail.
            write!(name, "{byte:02x}").ok();
            name
        });
        self.directory.join(name)
    }

    /// The checksum covers the key, so that a renamed entry is invalid.
    fn checksum(&self, key: Key, value: &[u8]) -> Key {
        Key::of(&[&self.program.0, &key.0, value])
    }
}

fn ensure_outside(directory: &Path, boundary: &Boundary) -> anyhow::Result<()> {
    ensure!(
        !boundary.permits(directory) && boundary.check_named(directory).is_ok(),
        "{} is inside the project, whose files must not supply results",
        directory.display()
    );
    Ok(())
}

fn create_directory(directory: &Path) -> anyhow::Result<fs::Metadata> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(directory);
    created.and_then(|()| directory.metadata()).with_context(|| format!("creating {}", directory.display()))
}

/// Returns the programs that compute the cached values: this binary and the simulator.
fn programs() -> anyhow::Result<Vec<PathBuf>> {
    let simulator = PathBuf::from(squall_cluster::simulator_command()?.get_program());
    let mut programs = vec![std::env::current_exe().context("finding the current binary")?, simulator];
    programs.dedup();
    Ok(programs)
}

/// Hashes the programs. Identical programs have the same hash on every machine.
fn hash_of_programs(programs: &[PathBuf], hash: impl Fn(&Path) -> io::Result<Vec<u8>>) -> anyhow::Result<Key> {
    let hashes = programs.iter().map(|path| hash(path).with_context(|| format!("reading {}", path.display())));
    Ok(Key::of(&[&hashes.collect::<anyhow::Result<Vec<_>>>()?.concat()]))
}

/// Hashes a program. If its ELF headers have a build ID, the rest of the file is not read. The build ID is the linker's
/// hash of the content.
fn hash_of_content(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let mut headers = Vec::new();
    (&file).take(HEADER_BYTES).read_to_end(&mut headers)?;
    if has_build_id(&headers) {
        return Ok(Key::of(&[&headers, &file.metadata()?.len().to_le_bytes()]).0.to_vec());
    }
    let (mut context, mut buffer) = (Context::new(&SHA256), vec![0; 1 << 18]);
    context.update(&headers);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(Key::finish(context).0.to_vec()),
            count => context.update(&buffer[..count]),
        }
    }
}

fn has_build_id(headers: &[u8]) -> bool {
    let mut notes = headers.windows(BUILD_ID_NOTE.len() + BUILD_ID_BYTES);
    headers.starts_with(ELF_MAGIC) && notes.any(|note| note.starts_with(BUILD_ID_NOTE))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn key(name: &str) -> Key {
        Key::of(&[name.as_bytes()])
    }

    fn open(parent: &Path, program: &str) -> anyhow::Result<Cache> {
        let file = tempfile::NamedTempFile::new_in(parent)?;
        fs::write(&file, program)?;
        Cache::open(parent.join("runs"), &[file.path().to_owned()])
    }

    #[test]
    fn value_is_found_only_by_a_program_with_the_same_content() {
        let parent = tempfile::tempdir().unwrap();
        open(parent.path(), "one").unwrap().put(key("a"), b"value").unwrap();
        assert_eq!(open(parent.path(), "one").unwrap().get(key("a")).unwrap(), b"value");
        assert_eq!(open(parent.path(), "one").unwrap().get(key("b")), None);
        assert_eq!(open(parent.path(), "two").unwrap().get(key("a")), None);
    }

    #[test]
    fn only_a_whole_build_id_stands_for_the_rest_of_a_program() {
        let hash = |start: &[u8], id: u8, code: u8| {
            let file = tempfile::NamedTempFile::new().unwrap();
            fs::write(&file, [start, BUILD_ID_NOTE, &[id; BUILD_ID_BYTES], &[0; 8192], &[code]].concat()).unwrap();
            hash_of_content(file.path()).unwrap()
        };
        let long_headers = [ELF_MAGIC, &[0; 4070]].concat();
        for (start, reads_code) in [(ELF_MAGIC, false), (b"#!", true), (&long_headers, true)] {
            assert_ne!(hash(start, 1, 1), hash(start, 2, 1));
            assert_eq!(hash(start, 1, 1) != hash(start, 1, 2), reads_code);
        }
    }

    #[test]
    fn damaged_entry_is_missing_until_it_is_stored_again() {
        let parent = tempfile::tempdir().unwrap();
        let cache = open(parent.path(), "").unwrap();
        cache.put(key("a"), b"value").unwrap();
        cache.put(key("b"), b"other").unwrap();
        let path = cache.path(key("a"));
        let intact = fs::read(&path).unwrap();
        let truncated = (0..intact.len()).map(|end| intact[..end].to_vec());
        let flipped = (0..intact.len()).map(|at| [&intact[..at], &[!intact[at]], &intact[at + 1..]].concat());
        for damaged in truncated.chain(flipped).chain([fs::read(cache.path(key("b"))).unwrap()]) {
            fs::write(&path, damaged).unwrap();
            assert_eq!(cache.get(key("a")), None);
        }
        cache.put(key("a"), b"value").unwrap();
        assert_eq!(cache.get(key("a")).unwrap(), b"value");
    }

    #[test]
    fn entries_that_were_not_used_for_the_longest_time_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let cache = Cache::open(parent.path().join("runs"), &[]).unwrap();
        let names = ["new", "old", "used"];
        for (name, days) in names.into_iter().zip(1..) {
            cache.put(key(name), b"").unwrap();
            let time = SystemTime::now() - USE_RESOLUTION * 24 * days;
            File::open(cache.path(key(name))).unwrap().set_modified(time).unwrap();
        }
        cache.get(key("used")).unwrap();
        cache.trim_to(2 * BLOCK_BYTES).unwrap();
        assert_eq!(names.map(|name| cache.get(key(name)).is_some()), [true, false, true]);
    }

    #[test]
    fn directory_that_others_can_write_is_refused() {
        let parent = tempfile::tempdir().unwrap();
        open(parent.path(), "").unwrap();
        fs::set_permissions(parent.path().join("runs"), fs::Permissions::from_mode(0o770)).unwrap();
        assert!(open(parent.path(), "").unwrap_err().to_string().starts_with("another user can write"));
    }
}

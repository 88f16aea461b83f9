//! The directory with the runs of a test, and the removal of what earlier tests left in the temporary directory.
//!
//! A test holds a lock on its directory while it runs. The kernel releases the lock even after `kill -9`.

use std::cmp::Reverse;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

use rustix::fs::{Mode, OFlags};
use squall_collections::Order;
use squall_ctl_commands::output::line_error;
use squall_manifest_test::report::visible;
use tempfile::TempDir;

const RUNS_PREFIX: &str = "squall-test-";
/// The prefixes of the entries in the directory of a test. A test that was killed may have left a checkpoint.
const ENTRY_PREFIXES: [&str; 2] = ["run-", "checkpoint-"];
/// The prefixes of the copies that a test makes of its input. They have no lock.
const COPY_PREFIXES: [&str; 3] = ["squall-input-", "squall-overlay-", "squall-values-"];
/// The length of the random part of a name.
const SUFFIX_LENGTH: usize = 6;
/// The number of earlier tests whose runs are kept, and for how long.
const MAX_KEPT: usize = 10;
const MAX_AGE: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// How long before its directory a test may have copied its input. It pulls images in between.
const MAX_PREPARATION: Duration = Duration::from_secs(24 * 60 * 60);
/// The permissions of a file's owner.
const OWNER: u32 = 0o700;

/// The directory of a running test. Only its owner can enter it. Dropping it removes it.
pub struct RunDirectory {
    directory: TempDir,
    _lock: File,
    _cleanup: Cleanup,
}

/// The removal of old files, which runs beside the test. Dropping it waits for its end, and reports its failures.
struct Cleanup(Option<JoinHandle<Vec<(PathBuf, io::Error)>>>);

/// A file or a directory of the current user, with a name that a test may have chosen.
struct Leftover {
    path: PathBuf,
    metadata: Metadata,
    modified: SystemTime,
}

impl RunDirectory {
    /// Creates a directory in `$TMPDIR`, and removes the old ones.
    pub fn create() -> io::Result<Self> {
        let parent = std::env::temp_dir();
        let created = Self::create_in(&parent)?;
        #[expect(clippy::disallowed_methods, reason = "this command never runs in a simulation")]
        let cleanup =
            thread::Builder::new().spawn(move || remove_old(&parent, squall_platform::time::system_time()))?;
        Ok(Self { _cleanup: Cleanup(Some(cleanup)), ..created })
    }

    fn create_in(parent: &Path) -> io::Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix(RUNS_PREFIX)
            .permissions(Permissions::from_mode(OWNER))
            .tempdir_in(parent)?;
        let lock = File::open(directory.path())?;
        // If the file system has no locks, no other test gets this lock either, and so none removes the directory.
        lock.lock_shared().ok();
        Ok(Self { directory, _lock: lock, _cleanup: Cleanup(None) })
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Keeps the directory until it is old, and returns its path. Its files become private too, so that they stay
    /// private in a copy.
    pub fn keep(self) -> PathBuf {
        let mut pending = vec![self.path().to_owned()];
        while let Some(directory) = pending.pop() {
            // A file may belong to a container's user. The mode of the top directory protects what fails here.
            for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
                let Ok(metadata) = entry.metadata() else { continue };
                // A link shares its mode with a file that may be elsewhere.
                if metadata.is_dir() || (metadata.is_file() && metadata.nlink() == 1) {
                    fs::set_permissions(entry.path(), Permissions::from_mode(metadata.mode() & OWNER)).ok();
                }
                pending.extend(metadata.is_dir().then(|| entry.path()));
            }
        }
        self.directory.keep()
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        // A panic of the thread has already been printed.
        for (path, error) in self.0.take().and_then(|thread| thread.join().ok()).unwrap_or_default() {
            line_error(&visible(&format!("warning: removing the old files in {}: {error}", path.display())));
        }
    }
}

/// Removes the old runs and copies of tests that have ended. Returns what could not be removed.
fn remove_old(parent: &Path, now: SystemTime) -> Vec<(PathBuf, io::Error)> {
    let mut leftovers = match leftovers(parent) {
        Ok(leftovers) => leftovers,
        Err(error) => return vec![(parent.to_owned(), error)],
    };
    leftovers.order_by_key(|leftover| Reverse(leftover.modified));
    let (directories, copies): (Vec<_>, Vec<_>) = leftovers.iter().partition(|one| has_name(&one.path, RUNS_PREFIX));
    let mut failures = Vec::new();
    let mut earliest_start = now;
    let mut kept = 0;
    for directory in directories {
        let Some(_lock) = directory.lock() else {
            let created = directory.metadata.created().unwrap_or(directory.modified);
            earliest_start = earliest_start.min(created).min(directory.modified);
            continue;
        };
        match directory.count_runs() {
            None => {}
            Some(_) if directory.is_older(MAX_AGE, now) => failures.extend(directory.remove()),
            // Its test may be about to lock it.
            Some(0) => {}
            Some(_) if kept < MAX_KEPT => kept += 1,
            Some(_) => failures.extend(directory.remove()),
        }
    }
    let unused = copies.into_iter().filter(|copy| copy.is_older(MAX_PREPARATION, earliest_start));
    failures.extend(unused.filter_map(Leftover::remove));
    failures
}

fn leftovers(parent: &Path) -> io::Result<Vec<Leftover>> {
    let user = rustix::process::geteuid().as_raw();
    let mut found = Vec::new();
    for entry in fs::read_dir(parent)? {
        let path = entry?.path();
        // Another test may remove an entry at any time.
        if COPY_PREFIXES.iter().chain([&RUNS_PREFIX]).any(|prefix| has_name(&path, prefix))
            && let Ok(metadata) = path.symlink_metadata()
            && metadata.uid() == user
            && (metadata.is_dir() || (metadata.is_file() && !has_name(&path, RUNS_PREFIX)))
        {
            found.push(Leftover { path, modified: metadata.modified()?, metadata });
        }
    }
    Ok(found)
}

fn has_name(path: &Path, prefix: &str) -> bool {
    let suffix = path.file_name().and_then(|name| name.to_str()?.strip_prefix(prefix));
    suffix.is_some_and(|text| text.len() == SUFFIX_LENGTH && text.chars().all(|c| c.is_ascii_alphanumeric()))
}

impl Leftover {
    /// Locks a directory; `None` if a test may be using it.
    fn lock(&self) -> Option<File> {
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let directory = File::from(rustix::fs::open(&self.path, flags, Mode::empty()).ok()?);
        directory.try_lock().is_ok().then_some(directory)
    }

    /// Returns the number of runs in a directory; `None` if it has anything else, and so is not the work of a test.
    fn count_runs(&self) -> Option<usize> {
        let is_run = |entry: &fs::DirEntry| {
            ENTRY_PREFIXES.iter().any(|prefix| entry.file_name().to_string_lossy().starts_with(prefix))
        };
        fs::read_dir(&self.path).ok()?.map(|entry| entry.ok().filter(is_run).map(|_| 1)).sum()
    }

    fn is_older(&self, age: Duration, time: SystemTime) -> bool {
        time.duration_since(self.modified).is_ok_and(|elapsed| elapsed > age)
    }

    /// Removes the file or the directory. Returns the failure, if any.
    fn remove(&self) -> Option<(PathBuf, io::Error)> {
        let result = if self.metadata.is_dir() { fs::remove_dir_all(&self.path) } else { fs::remove_file(&self.path) };
        result.err().filter(|error| error.kind() != ErrorKind::NotFound).map(|error| (self.path.clone(), error))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use squall_platform::time::system_time;

    use super::*;

    const HOUR: Duration = Duration::from_secs(60 * 60);

    fn set_age(path: &Path, hours: u32) {
        File::open(path).unwrap().set_modified(system_time() - HOUR * hours).unwrap();
    }

    fn plant(parent: &Path, name: &str, content: &str, hours: u32) -> PathBuf {
        let path = parent.join(name);
        fs::create_dir_all(path.join(content)).unwrap();
        set_age(&path, hours);
        path
    }

    #[test]
    fn only_the_newest_runs_are_kept() {
        let parent = tempfile::tempdir().unwrap();
        let planted: Vec<_> =
            (0..15).map(|hours| plant(parent.path(), &format!("squall-test-{hours:06}"), "run-1", hours)).collect();
        let starting = plant(parent.path(), "squall-test-Empty0", "", 20);
        assert!(remove_old(parent.path(), system_time()).is_empty());
        assert_eq!(
            planted.iter().filter(|path| path.exists()).collect::<Vec<_>>(),
            Vec::from_iter(&planted[..MAX_KEPT])
        );
        assert!(starting.exists());
    }

    #[test]
    fn only_old_files_of_tests_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let cases = [
            ("squall-test-abcDE1", "run-1", 200, false),
            ("squall-test-abcDE2", "", 200, false),
            ("squall-test-Killed", "checkpoint-1", 200, false),
            ("squall-test-abcDE3", "run-1", 100, true),
            ("squall-test-export", "rollout.yaml", 200, true),
            ("squall-test-my-runs", "run-1", 200, true),
            ("squall-input-abcDE1", "files-1", 30, false),
            ("squall-input-abcDE2", "files-1", 2, true),
            ("squall-overlay-abcDE1", "home", 30, false),
            ("squall-demo-abcDE1", "run-1", 200, true),
        ];
        for (name, content, hours, _) in cases {
            plant(parent.path(), name, content, hours);
        }
        let [values, link] = ["squall-values-abcDE1", "squall-input-Link00"].map(|name| parent.path().join(name));
        fs::write(&values, "").unwrap();
        set_age(&values, 30);
        symlink("squall-test-my-runs", &link).unwrap();
        assert!(remove_old(parent.path(), system_time()).is_empty());
        for (name, content, _, stays) in cases {
            assert_eq!(parent.path().join(name).join(content).exists(), stays, "{name}");
        }
        assert!(!values.exists());
        assert!(remove_old(parent.path(), system_time() + 2 * MAX_AGE).is_empty() && link.join("run-1").exists());
    }

    #[test]
    fn files_of_a_running_test_stay_however_old_they_are() {
        let parent = tempfile::tempdir().unwrap();
        let running = RunDirectory::create_in(parent.path()).unwrap();
        let input = plant(parent.path(), "squall-input-abcDE1", "files-1", 1);
        fs::create_dir(running.path().join("run-1")).unwrap();
        let later = system_time() + 2 * MAX_AGE;
        assert!(remove_old(parent.path(), later).is_empty() && running.path().exists() && input.exists());
        let kept = running.keep();
        assert!(remove_old(parent.path(), later).is_empty() && !kept.exists() && !input.exists());
    }
}

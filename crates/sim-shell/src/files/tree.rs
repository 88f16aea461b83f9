//! The file tree that a simulated container sees: its volumes at their mount points, and its own files everywhere else.
//!
//! A file is unknown if the simulation cannot tell whether it would exist in a real container. For example, a command
//! that is not simulated could have created it.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use rustix::io::Errno;

use super::error::FileError;
use super::host::HostDir;
use super::image::{ImageContents, ImageEntry, image_entry};
use super::limits::{CGROUP_DIR, LimitFiles, write_limit_files};
use super::space::Quota;
use super::walk::{DirectoryTree, LastLink, LookupResult, Resolved, find};
use crate::value::Provenance;
use crate::volumes::bundle::{Bundle, FilledBy, Mount, SERVICE_ACCOUNT_DIR};
use crate::volumes::paths::{DataPaths, create_volume_dir, service_account_dir, unknown_writes_marker};

/// The file system of a container. Clones share it. Files outside the volumes are deleted when the last clone is
/// dropped.
#[derive(Clone)]
pub struct Files {
    inner: Arc<Inner>,
}

struct Inner {
    paths: DataPaths,
    pod: String,
    container: String,
    contents: ImageContents,
    /// The paths at which the image is known to have no file.
    missing: OnceLock<Vec<String>>,
    /// The host directory for files outside the volumes.
    private_dir: PathBuf,
    /// The mounts, which are read on first use.
    bundle: OnceLock<Bundle>,
    /// The quota for files outside the volumes, followed by the quota of each mount.
    quotas: OnceLock<Vec<Quota>>,
    /// Whether an unsimulated command has run, which could have written any file.
    may_have_unknown_files: AtomicBool,
    /// Whether `private_dir` has been created.
    has_private_dir: AtomicBool,
    limits: Mutex<Option<LimitFiles>>,
}

impl Inner {
    fn clear(&self) {
        if self.has_private_dir.swap(false, Ordering::Relaxed) {
            // Anything left behind is removed with the pod.
            drop(std::fs::remove_dir_all(&self.private_dir));
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.clear();
    }
}

/// A directory as seen by a container.
#[derive(Debug, Clone)]
pub struct Location {
    /// The canonical path, which is empty for the root.
    pub path: String,
    /// The host directory, if it exists yet.
    pub host_dir: Option<HostDir>,
    /// The index of the mount that contains the directory.
    pub mount: Option<usize>,
}

/// The source of a mount on the host.
enum MountSource {
    /// A directory, which may not exist yet.
    Directory(Option<HostDir>),
    /// A file, given as its directory and name.
    File(HostDir, String),
}

/// The file system as seen from a working directory.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub(super) files: &'a Files,
    dir: &'a str,
}

impl Files {
    /// Creates the file system of a container. Nothing is read or written until it is first used.
    pub fn new(paths: DataPaths, pod: &str, container: &str, id: &str, contents: ImageContents) -> Self {
        let private_dir = paths.private_dir(pod, id);
        let inner = Inner {
            paths,
            pod: pod.to_owned(),
            container: container.to_owned(),
            contents,
            missing: OnceLock::new(),
            private_dir,
            bundle: OnceLock::new(),
            quotas: OnceLock::new(),
            may_have_unknown_files: AtomicBool::new(false),
            has_private_dir: AtomicBool::new(false),
            limits: Mutex::default(),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Sets the paths that are missing until a simulated command creates them. Only the first call has an effect.
    pub fn set_missing(&self, paths: &[String]) {
        self.inner.missing.get_or_init(|| paths.to_vec());
    }

    /// Sets the function that returns the names and contents of the files in `/sys/fs/cgroup`.
    pub fn set_limits(&self, files: impl Fn() -> Vec<(&'static str, String)> + Send + 'static) {
        *self.inner.limits.lock() = Some(Box::new(files));
    }

    /// Removes the files outside of the volumes.
    pub fn clear(&self) {
        self.inner.clear();
    }

    /// Returns a view with the working directory `dir`. An empty string means the container's working directory.
    pub fn seen_from<'a>(&'a self, dir: &'a str) -> View<'a> {
        View { files: self, dir: if dir.is_empty() { &self.bundle().working_dir } else { dir } }
    }

    /// Returns the content of a file, if it is known.
    pub fn text(&self, path: &str) -> Option<String> {
        let text = self.seen_from("").read(path).ok();
        text.filter(|text| text.provenance == Provenance::Simulated).map(|text| text.text)
    }

    fn bundle(&self) -> &Bundle {
        let inner = &self.inner;
        inner.bundle.get_or_init(|| {
            let path = inner.paths.bundle(&inner.pod, &inner.container);
            let mut bundle = Bundle::read(&path).unwrap_or_default();
            if bundle.mounts.iter().all(|mount| mount.at != SERVICE_ACCOUNT_DIR) {
                // As in Kubernetes, the service account token is mounted automatically.
                let at = SERVICE_ACCOUNT_DIR.to_owned();
                let dir = service_account_dir(&inner.pod);
                let filled_by = FilledBy::Kubelet;
                bundle.mounts.push(Mount { at, dir, filled_by, is_read_only: true, ..Mount::default() });
            }
            for mount in bundle.mounts.iter().filter(|mount| mount.filled_by == FilledBy::Containers) {
                if !mount.sub_path.is_empty() {
                    // As in Kubernetes, a missing `subPath` is created as a directory. This fails harmlessly if it is
                    // an existing file.
                    drop(create_dirs(&inner.paths.path(&mount.dir), &mount.sub_path));
                }
            }
            bundle
        })
    }

    /// Records that an unsimulated command has run. From now on, a file that is not found is reported as unknown
    /// instead of missing, because that command could have created it.
    pub fn mark_unknown_writes(&self) {
        self.inner.may_have_unknown_files.store(true, Ordering::Relaxed);
        let filled = |mount: &&Mount| !mount.is_read_only && mount.filled_by == FilledBy::Containers;
        for mount in self.bundle().mounts.iter().filter(filled) {
            let mark = unknown_writes_marker(&self.inner.paths.path(&mount.dir));
            if !mark.exists() {
                // Ignore errors. Without the marker, files that are not found in this volume are still reported as
                // missing.
                drop(mark.parent().map(std::fs::create_dir_all));
                drop(std::fs::write(mark, ""));
            }
        }
    }

    fn may_have_more(&self, mount: Option<usize>) -> bool {
        match mount.and_then(|index| self.bundle().mounts.get(index)) {
            None => self.inner.may_have_unknown_files.load(Ordering::Relaxed),
            Some(mount) => match mount.filled_by {
                FilledBy::Kubelet => false,
                FilledBy::Others => true,
                FilledBy::Image => !self.inner.paths.path(&mount.dir).is_symlink(),
                FilledBy::Containers => unknown_writes_marker(&self.inner.paths.path(&mount.dir)).exists(),
            },
        }
    }

    /// Opens the source of a mount.
    fn open_mount(&self, mount: &Mount) -> Result<MountSource, Errno> {
        let mut dir = match HostDir::open(&self.inner.paths.path(&mount.dir)) {
            Ok(dir) => dir,
            Err(Errno::NOENT) => return Ok(MountSource::Directory(None)),
            Err(error) => return Err(error),
        };
        let mut names = mount.sub_path.split('/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            dir = match dir.enter(name) {
                Ok(inner) => inner,
                Err(Errno::NOENT) => return Ok(MountSource::Directory(None)),
                Err(Errno::NOTDIR) if names.peek().is_none() => return Ok(MountSource::File(dir, name.to_owned())),
                Err(error) => return Err(error),
            };
        }
        Ok(MountSource::Directory(Some(dir)))
    }

    /// Returns the existing mounts below a path.
    pub(super) fn mounts_below(&self, at: &str) -> impl Iterator<Item = &Mount> {
        let is_below = move |mount: &&Mount| mount.at.strip_prefix(at).is_some_and(|rest| rest.starts_with('/'));
        // Skip the service account mount if the pod has no token.
        let exists =
            move |mount: &&Mount| mount.at != SERVICE_ACCOUNT_DIR || self.inner.paths.path(&mount.dir).exists();
        self.bundle().mounts.iter().filter(is_below).filter(exists)
    }

    /// Returns the host directory for a container directory, creating it if necessary.
    pub(super) fn ensure_host_dir(&self, location: &Location) -> Result<HostDir, Errno> {
        if let Some(host_dir) = &location.host_dir {
            return Ok(host_dir.clone());
        }
        let (base, names) = match location.mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => {
                let rest = location.path.strip_prefix(&mount.at).unwrap_or_default();
                (self.inner.paths.path(&mount.dir), format!("{}{rest}", mount.sub_path))
            }
            None => {
                self.inner.has_private_dir.store(true, Ordering::Relaxed);
                (self.inner.private_dir.clone(), location.path.clone())
            }
        };
        create_dirs(&base, &names)
    }

    /// Fails if the mount with this index is read-only. `None` stands for the root file system.
    pub(super) fn check_writable(&self, mount: Option<usize>) -> Result<(), Errno> {
        let is_read_only = match mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => mount.is_read_only,
            None => self.bundle().is_read_only,
        };
        if is_read_only { Err(Errno::ROFS) } else { Ok(()) }
    }

    /// Reserves space for more bytes and files.
    pub(super) fn reserve(&self, mount: Option<usize>, bytes: u64, files: u64) -> Result<(), Errno> {
        let count = self.bundle().mounts.len().saturating_add(1);
        let quotas = self.inner.quotas.get_or_init(|| (0..count).map(|_| Quota::default()).collect());
        let slot = mount.map_or(0, |index| index.saturating_add(1));
        let path = match mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => self.inner.paths.path(&mount.dir),
            None => self.inner.private_dir.clone(),
        };
        let dir = || HostDir::open(&path).ok();
        quotas.get(slot).map_or(Ok(()), |quota| quota.reserve(dir, bytes, files))
    }

    /// Returns the mount at a path.
    fn mount_at(&self, at: &str) -> Option<(usize, &Mount)> {
        // A later mount hides earlier ones.
        self.bundle().mounts.iter().enumerate().rev().find(|(_, mount)| mount.at == at)
    }
}

/// Opens the directory `inside` below the host directory `base`, creating both if necessary. Links below `base` are not
/// followed.
fn create_dirs(base: &Path, inside: &str) -> Result<HostDir, Errno> {
    create_volume_dir(base).map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;
    let mut names = inside.split('/').filter(|name| !name.is_empty());
    names.try_fold(HostDir::open(base)?, |dir, name| dir.enter_or_create(name))
}

impl DirectoryTree for Files {
    type Directory = Location;

    fn root(&self) -> Location {
        Location { path: String::new(), host_dir: HostDir::open(&self.inner.private_dir).ok(), mount: None }
    }

    fn lookup(&self, dir: &Location, name: &str) -> Result<LookupResult<Location>, Errno> {
        let path = format!("{}/{name}", dir.path);
        if let Some((index, mount)) = self.mount_at(&path) {
            return Ok(match self.open_mount(mount)? {
                MountSource::Directory(None) if mount.filled_by == FilledBy::Kubelet => LookupResult::Missing,
                MountSource::Directory(None) if matches!(mount.filled_by, FilledBy::Others | FilledBy::Image) => {
                    LookupResult::Unknown(Location { path, host_dir: None, mount: Some(index) })
                }
                MountSource::Directory(host_dir) => {
                    LookupResult::Directory(Location { path, host_dir, mount: Some(index) })
                }
                MountSource::File(..) => LookupResult::File,
            });
        }
        let mount = dir.mount;
        if mount.is_none()
            && path == CGROUP_DIR
            && let Some(files) = &*self.inner.limits.lock()
        {
            let location = Location { path, host_dir: None, mount };
            let host_dir = self.ensure_host_dir(&location)?;
            write_limit_files(&host_dir, files)?;
            return Ok(LookupResult::Directory(Location { host_dir: Some(host_dir), ..location }));
        }
        if let Some(host_dir) = &dir.host_dir {
            match host_dir.stat(name) {
                Ok(found) if found.kind.is_dir() => {
                    return Ok(LookupResult::Directory(Location {
                        path,
                        host_dir: Some(host_dir.enter(name)?),
                        mount,
                    }));
                }
                Ok(found) if found.kind.is_symlink() => return Ok(LookupResult::Link(host_dir.read_link(name)?)),
                Ok(_) => return Ok(LookupResult::File),
                Err(Errno::NOENT) => {}
                Err(error) => return Err(error),
            }
        }
        let location = Location { path, host_dir: None, mount };
        if self.mounts_below(&location.path).next().is_some() {
            return Ok(LookupResult::Directory(location));
        }
        if mount.is_none() && self.inner.missing.get().is_some_and(|paths| paths.contains(&location.path)) {
            return Ok(LookupResult::Missing);
        }
        let found =
            if mount.is_some() { ImageEntry::Missing } else { image_entry(&location.path, self.inner.contents) };
        Ok(match found {
            ImageEntry::Directory => LookupResult::Directory(location),
            ImageEntry::Link(target) => LookupResult::Link(target.to_owned()),
            ImageEntry::Missing if !self.may_have_more(mount) => LookupResult::Missing,
            ImageEntry::Missing | ImageEntry::Unknown => LookupResult::Unknown(location),
        })
    }
}

impl View<'_> {
    /// Returns the working directory.
    pub fn dir(&self) -> &str {
        if self.dir.is_empty() { "/" } else { self.dir }
    }

    /// Resolves a path.
    pub(super) fn find(&self, path: &str, last: LastLink) -> Result<Resolved<Location>, FileError> {
        Ok(find(self.files, self.dir, path, last)?)
    }

    /// Returns the host directory and name of an entry, creating the directory if necessary.
    pub(super) fn host_entry(&self, found: &Resolved<Location>) -> Result<(HostDir, String), FileError> {
        let at = format!("{}/{}", found.dir.path, found.name);
        if let Some((_, mount)) = self.files.mount_at(&at)
            && let MountSource::File(dir, name) = self.files.open_mount(mount)?
        {
            return Ok((dir, name));
        }
        Ok((self.files.ensure_host_dir(&found.dir)?, found.name.clone()))
    }

    /// Returns the index of the mount that contains an entry.
    pub(super) fn mount(&self, found: &Resolved<Location>) -> Option<usize> {
        let at = format!("{}/{}", found.dir.path, found.name);
        self.files.mount_at(&at).map(|(index, _)| index).or(found.dir.mount)
    }

    /// Returns whether a directory is the root of a volume that containers write to.
    pub(super) fn is_volume(&self, location: &Location) -> bool {
        self.files.mount_at(&location.path).is_some_and(|(_, mount)| mount.filled_by == FilledBy::Containers)
    }

    /// Returns whether an entry is in a volume that a real node would keep in memory.
    pub(super) fn is_mounted_from_memory(&self, found: &Resolved<Location>) -> bool {
        let mount = self.mount(found).and_then(|index| self.files.bundle().mounts.get(index));
        mount.is_some_and(|mount| mount.is_in_memory)
    }

    /// Returns whether a directory may have more entries in a real container than in the simulation.
    pub(super) fn may_have_more(&self, location: &Location) -> bool {
        let inside = format!("{}/?", location.path);
        let is_full =
            location.mount.is_none() && image_entry(&inside, self.files.inner.contents) == ImageEntry::Unknown;
        is_full || self.files.may_have_more(location.mount)
    }
}

impl Files {
    /// Creates the file system of an application container without volumes.
    pub fn for_test() -> Self {
        let home = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let mut files = Self::new(DataPaths::within(home.join("none")), "u", "c", "id", ImageContents::Application);
        if let Some(inner) = Arc::get_mut(&mut files.inner) {
            inner.private_dir = home;
        }
        files
    }
}

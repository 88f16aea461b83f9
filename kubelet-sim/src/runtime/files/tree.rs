//! The file tree that a container sees: its volumes at their mount points, and its own files everywhere else.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use rustix::io::Errno;

use super::image::{Contents, Layer, layer};
use super::machine::Folder;
use super::problem::Problem;
use super::space::Space;
use super::walk::{Folders, Found, Last, Step, find};
use crate::runtime::value::Basis;
use crate::volumes::bundle::{ACCOUNT, Bundle, Filled, Mount};
use crate::volumes::places::{Places, mark, of_account};

/// The file system of a container. Clones share it. Files outside the volumes are deleted when the last clone is
/// dropped.
#[derive(Clone)]
pub struct Files {
    inner: Arc<Inner>,
}

struct Inner {
    places: Places,
    pod: String,
    container: String,
    contents: Contents,
    /// The host directory for files outside the volumes.
    own: PathBuf,
    /// The mounts, which are read on first use.
    bundle: OnceLock<Bundle>,
    /// The quota for files outside the volumes, followed by the quota of each mount.
    spaces: OnceLock<Vec<Space>>,
    /// Whether an unsimulated command has run, which could have written any file.
    is_open: AtomicBool,
    /// Whether `private_dir` has been created.
    has_own: AtomicBool,
}

impl Inner {
    fn clear(&self) {
        if self.has_own.swap(false, Ordering::Relaxed) {
            // Anything left behind is removed with the pod.
            drop(std::fs::remove_dir_all(&self.own));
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
pub struct Spot {
    /// The canonical path, which is empty for the root.
    pub at: String,
    /// The host directory, if it exists yet.
    pub real: Option<Folder>,
    /// The index of the mount that contains the directory.
    pub mount: Option<usize>,
}

/// The source of a mount on the host.
enum Shown {
    /// A directory, which may not exist yet.
    Folder(Option<Folder>),
    /// A file, given as its directory and name.
    File(Folder, String),
}

/// The file system as seen from a working directory.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub(super) files: &'a Files,
    folder: &'a str,
}

impl Files {
    /// Creates the file system of a container. Nothing is read or written until it is first used.
    pub fn new(places: Places, pod: &str, container: &str, id: &str, contents: Contents) -> Self {
        let own = places.own(pod, id);
        let inner = Inner {
            places,
            pod: pod.to_owned(),
            container: container.to_owned(),
            contents,
            own,
            bundle: OnceLock::new(),
            spaces: OnceLock::new(),
            is_open: AtomicBool::new(false),
            has_own: AtomicBool::new(false),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Removes the files outside of the volumes.
    pub fn clear(&self) {
        self.inner.clear();
    }

    /// Returns a view with the working directory `dir`. An empty string means the container's working directory.
    pub fn seen_from<'a>(&'a self, folder: &'a str) -> View<'a> {
        View { files: self, folder: if folder.is_empty() { &self.bundle().working_folder } else { folder } }
    }

    /// Returns the content of a file, if it is known.
    pub fn text(&self, path: &str) -> Option<String> {
        let text = self.seen_from("").read(path).ok();
        text.filter(|text| text.basis == Basis::Simulated).map(|text| text.text)
    }

    fn bundle(&self) -> &Bundle {
        let inner = &self.inner;
        inner.bundle.get_or_init(|| {
            let path = inner.places.bundle(&inner.pod, &inner.container);
            let mut bundle = Bundle::read(&path).unwrap_or_default();
            if bundle.mounts.iter().all(|mount| mount.at != ACCOUNT) {
                // As in Kubernetes, the service account token is mounted automatically.
                let (at, folder) = (ACCOUNT.to_owned(), of_account(&inner.pod));
                let filled = Filled::Kubelet;
                bundle.mounts.push(Mount { at, folder, filled, is_read_only: true, ..Mount::default() });
            }
            for mount in bundle.mounts.iter().filter(|mount| mount.filled == Filled::Containers) {
                if !mount.inside.is_empty() {
                    // As in Kubernetes, a missing `subPath` is created as a directory. This fails harmlessly if it is
                    // an existing file.
                    drop(make(&inner.places.path(&mount.folder), &mount.inside));
                }
            }
            bundle
        })
    }

    /// Records that an unsimulated command has run. From now on, missing files count as unknown.
    pub fn open_up(&self) {
        self.inner.is_open.store(true, Ordering::Relaxed);
        let filled = |mount: &&Mount| !mount.is_read_only && mount.filled == Filled::Containers;
        for mount in self.bundle().mounts.iter().filter(filled) {
            let mark = mark(&self.inner.places.path(&mount.folder));
            if !mark.exists() {
                // If the marker cannot be written, missing files keep counting as missing.
                drop(mark.parent().map(std::fs::create_dir_all));
                drop(std::fs::write(mark, ""));
            }
        }
    }

    fn may_have_more(&self, mount: Option<usize>) -> bool {
        match mount.and_then(|index| self.bundle().mounts.get(index)) {
            None => self.inner.is_open.load(Ordering::Relaxed),
            Some(mount) => match mount.filled {
                Filled::Kubelet => false,
                Filled::Others => true,
                Filled::Containers => mark(&self.inner.places.path(&mount.folder)).exists(),
            },
        }
    }

    /// Opens the source of a mount.
    fn shown(&self, mount: &Mount) -> Result<Shown, Errno> {
        let mut folder = match Folder::open(&self.inner.places.path(&mount.folder)) {
            Ok(folder) => folder,
            Err(Errno::NOENT) => return Ok(Shown::Folder(None)),
            Err(error) => return Err(error),
        };
        let mut names = mount.inside.split('/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            folder = match folder.enter(name) {
                Ok(inner) => inner,
                Err(Errno::NOENT) => return Ok(Shown::Folder(None)),
                Err(Errno::NOTDIR) if names.peek().is_none() => return Ok(Shown::File(folder, name.to_owned())),
                Err(error) => return Err(error),
            };
        }
        Ok(Shown::Folder(Some(folder)))
    }

    /// Returns the existing mounts below a path.
    pub(super) fn mounts_below(&self, at: &str) -> impl Iterator<Item = &Mount> {
        let is_below = move |mount: &&Mount| mount.at.strip_prefix(at).is_some_and(|rest| rest.starts_with('/'));
        // A pod may have no token.
        let is_there = move |mount: &&Mount| mount.at != ACCOUNT || self.inner.places.path(&mount.folder).exists();
        self.bundle().mounts.iter().filter(is_below).filter(is_there)
    }

    /// Returns the host directory for a container directory, creating it if necessary.
    pub(super) fn made(&self, spot: &Spot) -> Result<Folder, Errno> {
        if let Some(real) = &spot.real {
            return Ok(real.clone());
        }
        let (base, names) = match spot.mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => {
                let rest = spot.at.strip_prefix(&mount.at).unwrap_or_default();
                (self.inner.places.path(&mount.folder), format!("{}{rest}", mount.inside))
            }
            None => {
                self.inner.has_own.store(true, Ordering::Relaxed);
                (self.inner.own.clone(), spot.at.clone())
            }
        };
        make(&base, &names)
    }

    /// Fails if the mount, or the root file system for `None`, is read-only.
    pub(super) fn check_writable(&self, mount: Option<usize>) -> Result<(), Errno> {
        let is_read_only = match mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => mount.is_read_only,
            None => self.bundle().is_read_only,
        };
        if is_read_only { Err(Errno::ROFS) } else { Ok(()) }
    }

    /// Reserves space for more bytes and files.
    pub(super) fn take(&self, mount: Option<usize>, bytes: u64, files: u64) -> Result<(), Errno> {
        let count = self.bundle().mounts.len().saturating_add(1);
        let spaces = self.inner.spaces.get_or_init(|| (0..count).map(|_| Space::default()).collect());
        let place = mount.map_or(0, |index| index.saturating_add(1));
        let path = match mount.and_then(|index| self.bundle().mounts.get(index)) {
            Some(mount) => self.inner.places.path(&mount.folder),
            None => self.inner.own.clone(),
        };
        let folder = || Folder::open(&path).ok();
        spaces.get(place).map_or(Ok(()), |space| space.take(folder, bytes, files))
    }

    /// Returns the mount at a path.
    fn mount_at(&self, at: &str) -> Option<(usize, &Mount)> {
        // A later mount hides earlier ones.
        self.bundle().mounts.iter().enumerate().rev().find(|(_, mount)| mount.at == at)
    }
}

/// Opens the directory `inside` below the host directory `base`, creating both if necessary. Links below `base` are not
/// followed.
fn make(base: &Path, inside: &str) -> Result<Folder, Errno> {
    std::fs::create_dir_all(base).map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;
    let mut names = inside.split('/').filter(|name| !name.is_empty());
    names.try_fold(Folder::open(base)?, |folder, name| folder.enter_or_make(name))
}

impl Folders for Files {
    type Folder = Spot;

    fn root(&self) -> Spot {
        Spot { at: String::new(), real: Folder::open(&self.inner.own).ok(), mount: None }
    }

    fn look(&self, folder: &Spot, name: &str) -> Result<Step<Spot>, Errno> {
        let at = format!("{}/{name}", folder.at);
        if let Some((index, mount)) = self.mount_at(&at) {
            return Ok(match self.shown(mount)? {
                Shown::Folder(None) if mount.filled == Filled::Kubelet => Step::Missing,
                Shown::Folder(None) if mount.filled == Filled::Others => {
                    Step::Unknown(Spot { at, real: None, mount: Some(index) })
                }
                Shown::Folder(real) => Step::Folder(Spot { at, real, mount: Some(index) }),
                Shown::File(..) => Step::File,
            });
        }
        let mount = folder.mount;
        if let Some(real) = &folder.real {
            match real.look(name) {
                Ok(found) if found.is_dir() => {
                    return Ok(Step::Folder(Spot { at, real: Some(real.enter(name)?), mount }));
                }
                Ok(found) if found.is_symlink() => return Ok(Step::Link(real.link(name)?)),
                Ok(_) => return Ok(Step::File),
                Err(Errno::NOENT) => {}
                Err(error) => return Err(error),
            }
        }
        let spot = Spot { at, real: None, mount };
        if self.mounts_below(&spot.at).next().is_some() {
            return Ok(Step::Folder(spot));
        }
        let found = if mount.is_some() { Layer::Missing } else { layer(&spot.at, self.inner.contents) };
        Ok(match found {
            Layer::Folder => Step::Folder(spot),
            Layer::Link(target) => Step::Link(target.to_owned()),
            Layer::Missing if !self.may_have_more(mount) => Step::Missing,
            Layer::Missing | Layer::Unknown => Step::Unknown(spot),
        })
    }
}

impl View<'_> {
    /// Returns the working directory.
    pub fn folder(&self) -> &str {
        if self.folder.is_empty() { "/" } else { self.folder }
    }

    /// Resolves a path.
    pub(super) fn find(&self, path: &str, last: Last) -> Result<Found<Spot>, Problem> {
        Ok(find(self.files, self.folder, path, last)?)
    }

    /// Returns the host directory and name of an entry, creating the directory if necessary.
    pub(super) fn place(&self, found: &Found<Spot>) -> Result<(Folder, String), Problem> {
        let at = format!("{}/{}", found.folder.at, found.name);
        if let Some((_, mount)) = self.files.mount_at(&at)
            && let Shown::File(folder, name) = self.files.shown(mount)?
        {
            return Ok((folder, name));
        }
        Ok((self.files.made(&found.folder)?, found.name.clone()))
    }

    /// Returns the index of the mount that contains an entry.
    pub(super) fn mount(&self, found: &Found<Spot>) -> Option<usize> {
        let at = format!("{}/{}", found.folder.at, found.name);
        self.files.mount_at(&at).map(|(index, _)| index).or(found.folder.mount)
    }

    /// Returns whether a directory is the root of a volume that containers write to.
    pub(super) fn is_volume(&self, spot: &Spot) -> bool {
        self.files.mount_at(&spot.at).is_some_and(|(_, mount)| mount.filled == Filled::Containers)
    }

    /// Returns whether an entry is in a volume that a real node would keep in memory.
    pub(super) fn is_mounted_from_memory(&self, found: &Found<Spot>) -> bool {
        let mount = self.mount(found).and_then(|index| self.files.bundle().mounts.get(index));
        mount.is_some_and(|mount| mount.is_in_memory)
    }

    /// Returns whether a directory may have unknown entries.
    pub(super) fn may_have_more(&self, spot: &Spot) -> bool {
        let inside = format!("{}/?", spot.at);
        let is_full = spot.mount.is_none() && layer(&inside, self.files.inner.contents) == Layer::Unknown;
        is_full || self.files.may_have_more(spot.mount)
    }
}

#[cfg(test)]
impl Files {
    /// Creates the file system of an application container without volumes.
    pub fn alone() -> Self {
        let home = std::env::temp_dir().join(format!("squall-{}", uuid::Uuid::new_v4()));
        let mut files = Self::new(Places::within(home.join("none")), "u", "c", "id", Contents::Application);
        if let Some(inner) = Arc::get_mut(&mut files.inner) {
            inner.own = home;
        }
        files
    }
}

//! Opens the cache directory, and reads its records.

use std::fmt;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::config::ConfigBlob;
use crate::digest::{id_hex, sha256_hex};
use crate::error::{Error, ErrorKind, FileResult, Result, excerpt};
use crate::image::{Contents, Image};
use crate::lock::Lock;
use crate::name::Name;
use crate::paths;

const VERSION: &str = "1";
const VERSION_FILE: &str = "cache-version";
pub const LOCK_FILE: &str = "cache.lock";
pub const IMAGES: &str = "images";
pub const NAMES: &str = "names";
pub const BLOBS: &str = "blobs";
pub const LOCKS: &str = "locks";
pub const TMP: &str = "tmp";
const SUBDIRECTORIES: [&str; 5] = [IMAGES, NAMES, BLOBS, LOCKS, TMP];

pub const ROOT_DIR: &str = "root";
pub const CONFIG_FILE: &str = "config.json";
pub const METADATA_FILE: &str = "metadata";
pub const RECORD_FILE: &str = "image.json";

#[derive(Debug, Clone)]
pub struct Cache {
    pub dir: PathBuf,
}

/// Where the image with some name came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Source {
    /// An archive or an OCI layout.
    Archive,
    /// A local Docker or Podman.
    Engine,
    Registry,
}

/// Says which image a name stands for.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NameRecord {
    pub name: String,
    pub id: String,
    pub source: Source,
    /// What the source calls this version: the digest of its manifest or index, or the engine's image ID.
    pub revision: Option<String>,
    /// When the name was loaded from an archive, in milliseconds since 1970.
    pub loaded_millis: Option<i64>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ImageRecord {
    pub size_bytes: u64,
    /// The names of the image's files in [`BLOBS`].
    pub blobs: Vec<String>,
}

impl Cache {
    pub fn open(dir: &Path) -> Result<Self> {
        fs::create_dir_all(dir).at("creating", dir)?;
        let dir = fs::canonicalize(dir).at("resolving", dir)?;
        check_version(&dir)?;
        for name in SUBDIRECTORIES {
            // Images can be confidential, and contain directories that everyone may write to.
            let path = dir.join(name);
            DirBuilder::new().recursive(true).mode(0o700).create(&path).at("creating", &path)?;
            if fs::metadata(&path).at("reading", &path)?.uid() != rustix::process::geteuid().as_raw() {
                return Err(Error::new(ErrorKind::Io, format!("{} belongs to another user", path.display())));
            }
        }
        Ok(Self { dir })
    }

    /// Opens an image, and protects it from being pruned.
    pub fn image(&self, id: &str) -> Result<Option<Image>> {
        let dir = self.image_dir(id)?;
        let Some(lock) = Lock::shared(&dir.join(RECORD_FILE))? else { return Ok(None) };
        let Some(record) = read_record::<ImageRecord>(&dir.join(RECORD_FILE))? else { return Ok(None) };
        let path = dir.join(CONFIG_FILE);
        let blob = ConfigBlob::parse(squall_server::files::bytes(&path).at("reading", &path)?)
            .map_err(|_| Error::damaged(&path))?;
        Ok(Some(Image(Arc::new(Contents {
            id: id.to_owned(),
            size_bytes: record.size_bytes,
            config: blob.config,
            root: dir.join(ROOT_DIR),
            metadata_file: dir.join(METADATA_FILE),
            _lock: lock,
        }))))
    }

    /// Looks up a name. A name with a digest also finds the image that another name resolved to that digest.
    pub fn name(&self, name: &Name) -> Result<Option<NameRecord>> {
        let record = read_record(&self.name_file(&name.to_string()))?;
        if record.is_some() || name.digest.is_none() {
            return Ok(record);
        }
        Ok(self.names()?.into_iter().find(|record| record.revision.as_deref() == Some(name.reference())))
    }

    pub(super) fn names(&self) -> Result<Vec<NameRecord>> {
        self.entries(NAMES)?.iter().filter_map(|path| read_record(path).transpose()).collect()
    }

    pub(super) fn name_file(&self, name: &str) -> PathBuf {
        self.dir.join(NAMES).join(sha256_hex(name.as_bytes()))
    }

    pub(super) fn image_dir(&self, id: &str) -> Result<PathBuf> {
        let hex = id_hex(id).ok_or_else(|| Error::invalid(format!("invalid image ID \"{}\"", excerpt(id))))?;
        Ok(self.dir.join(IMAGES).join(hex))
    }

    /// Returns the paths in a subdirectory.
    pub(super) fn entries(&self, subdirectory: &str) -> Result<Vec<PathBuf>> {
        let dir = self.dir.join(subdirectory);
        paths::children(&dir)?.map(|name| Ok(dir.join(name?))).collect()
    }

    /// Removes lock files, and what interrupted updates left behind. Requires the exclusive lock on [`LOCK_FILE`].
    pub(super) fn remove_leftovers(&self, _exclusive: &Lock) -> Result<()> {
        self.entries(TMP)?.iter().chain(&self.entries(LOCKS)?).try_for_each(|path| paths::remove(path))
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Archive => "archive",
            Self::Engine => "engine",
            Self::Registry => "registry",
        })
    }
}

pub fn read_record<T: DeserializeOwned>(path: &Path) -> Result<Option<T>> {
    let bytes = squall_server::files::bytes(path).optional_at("reading", path)?;
    bytes.map(|bytes| serde_json::from_slice(&bytes).map_err(|_| Error::damaged(path))).transpose()
}

/// Checks the version of an existing cache, or writes the version of a new one.
fn check_version(dir: &Path) -> Result<()> {
    // The order matters: a concurrent process creates the version file before the subdirectories.
    let existing = SUBDIRECTORIES.into_iter().find(|name| dir.join(name).exists());
    let path = dir.join(VERSION_FILE);
    match (squall_server::files::utf8(&path).optional_at("reading", &path)?.as_deref().map(str::trim), existing) {
        (Some(VERSION), _) => Ok(()),
        // The cache would delete the contents of that subdirectory.
        (None, Some(name)) => {
            Err(Error::invalid(format!("{} is not an image cache, but already contains \"{name}\"", dir.display())))
        }
        (None | Some(""), _) => fs::write(&path, format!("{VERSION}\n")).at("writing", &path),
        (Some(other), _) => Err(Error::invalid(format!(
            "{} has format version {}, but this release of Squall reads only version {VERSION}",
            dir.display(),
            excerpt(other)
        ))),
    }
}

//! Adds blobs, images and names to the cache, each in one atomic step.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Serialize;
use tempfile::{NamedTempFile, TempDir};

use super::directory::{
    BLOBS, CONFIG_FILE, Cache, ImageRecord, LOCK_FILE, LOCKS, METADATA_FILE, NameRecord, RECORD_FILE, ROOT_DIR, TMP,
};
use crate::config::ConfigBlob;
use crate::digest::{Digest, sha256_hex};
use crate::error::{Error, FileResult, Result};
use crate::image::Image;
use crate::lock::Lock;
use crate::paths;
use crate::progress::{Progress, ProgressCallback};
use crate::settings::Settings;
use crate::unpack::Unpacker;

/// The right to add to the cache. Several updates can run at once, but no prune runs beside them.
pub struct Update<'a> {
    pub cache: &'a Cache,
    pub settings: &'a Settings,
    pub progress: ProgressCallback<'a>,
    tmp: PathBuf,
    _lock: Lock,
}

impl<'a> Update<'a> {
    pub fn begin(cache: &'a Cache, settings: &'a Settings, progress: ProgressCallback<'a>) -> Result<Self> {
        let path = cache.dir.join(LOCK_FILE);
        if let Some(exclusive) = Lock::try_exclusive(&path)? {
            cache.remove_leftovers(&exclusive)?;
        }
        let lock = Lock::shared(&path)?.ok_or_else(|| Error::damaged(&path))?;
        Ok(Self { cache, settings, progress, tmp: cache.dir.join(TMP), _lock: lock })
    }

    /// Waits until nobody else is adding this item. To avoid deadlocks, a caller may hold the lock of one name, and below
    /// it the lock of one blob or image for each thread.
    pub fn lock(&self, item: &str) -> Result<Lock> {
        Lock::exclusive(&self.cache.dir.join(LOCKS).join(sha256_hex(item.as_bytes())), self.progress)
    }

    /// Creates a file without a name on the cache's file system.
    pub fn temp_file(&self) -> Result<File> {
        tempfile::tempfile_in(&self.tmp).at("creating a file in", &self.tmp)
    }

    pub fn blob_path(&self, digest: &Digest) -> PathBuf {
        self.cache.dir.join(BLOBS).join(digest.encoded())
    }

    /// Adds a blob unless it exists. `download` must write and verify its content.
    pub fn add_blob(&self, digest: &Digest, download: impl FnOnce(&NamedTempFile) -> Result<()>) -> Result<()> {
        let _lock = self.lock(&format!("blob {digest}"))?;
        let path = self.blob_path(digest);
        if paths::lstat(&path)?.is_some() { Ok(()) } else { self.write_atomically(&path, download) }
    }

    /// Unpacks an image unless it exists. A prune keeps `blobs` as long as it keeps the image.
    pub fn add_image(
        &self,
        config: &ConfigBlob,
        layers: impl ExactSizeIterator<Item = Result<impl Read>>,
        blobs: &[&Digest],
    ) -> Result<Image> {
        config.check_layer_count(layers.len())?;
        let _lock = self.lock(&format!("image {}", config.id))?;
        if let Some(image) = self.cache.image(&config.id)? {
            return Ok(image);
        }
        let temp = TempDir::new_in(&self.tmp).at("creating a directory in", &self.tmp)?;
        let mut unpacker = Unpacker::new(&temp.path().join(ROOT_DIR), self.settings.limits)?;
        for (number, (layer, diff_id)) in (1..).zip(layers.zip(&config.diff_ids)) {
            let step = Progress::Unpacking { layer: number, layers: config.diff_ids.len() };
            (self.progress)(step.clone());
            layer.and_then(|layer| unpacker.apply(layer, diff_id)).map_err(|error| error.context(step))?;
        }
        let size_bytes = unpacker.finish(&temp.path().join(METADATA_FILE))?;
        let blobs = blobs.iter().map(|digest| digest.encoded().to_owned()).collect();
        write_record(&temp.path().join(RECORD_FILE), &ImageRecord { size_bytes, blobs })?;
        fs::write(temp.path().join(CONFIG_FILE), &config.bytes).at("writing to", temp.path())?;
        if self.settings.is_durable {
            // Otherwise a power failure could leave an image with empty files. One call is much faster than one per file.
            #[cfg(target_os = "linux")]
            rustix::fs::syncfs(File::open(&temp).at("opening", temp.path())?).at("flushing", temp.path())?;
            #[cfg(not(target_os = "linux"))]
            rustix::fs::sync();
        }
        let dir = self.cache.image_dir(&config.id)?;
        fs::rename(temp.keep(), &dir).at("creating", &dir)?;
        self.cache.image(&config.id)?.ok_or_else(|| Error::damaged(&dir))
    }

    pub fn set_name(&self, record: &NameRecord) -> Result<()> {
        self.write_atomically(&self.cache.name_file(&record.name), |temp| write_record(temp.path(), record))
    }

    fn write_atomically(&self, path: &Path, write: impl FnOnce(&NamedTempFile) -> Result<()>) -> Result<()> {
        let temp = NamedTempFile::new_in(&self.tmp).at("creating a file in", &self.tmp)?;
        write(&temp)?;
        if self.settings.is_durable {
            temp.as_file().sync_data().at("flushing", temp.path())?;
        }
        temp.persist(path).map(drop).at("creating", path)
    }
}

fn write_record(path: &Path, record: &impl Serialize) -> Result<()> {
    fs::write(path, serde_json::to_vec(record).at("encoding", path)?).at("writing", path)
}

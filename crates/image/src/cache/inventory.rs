//! Lists the images of the cache, and prunes them.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Serialize;
use squall_collections::Order;

use super::directory::{
    BLOBS, Cache, IMAGES, ImageRecord, LOCK_FILE, NAMES, NameRecord, RECORD_FILE, Source, TMP, read_record,
};
use crate::error::{FileResult, Result};
use crate::lock::Lock;
use crate::paths;
use crate::progress::ProgressCallback;
use crate::selection::Selection;

/// One name of an image in the cache, or an image without a name. This is the format of `squall image list -o json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    pub name: Option<String>,
    pub id: String,
    /// `None` if there is no name.
    pub source: Option<Source>,
    /// The total size of the unpacked files.
    pub size_bytes: u64,
    /// Whether a process has the image open.
    pub in_use: bool,
}

/// The result of a prune. An image without a name is listed by its ID.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pruned {
    pub removed: Vec<String>,
    /// The images that were kept only because they are in use.
    pub in_use: Vec<String>,
    pub freed_bytes: u64,
}

impl Cache {
    pub fn list(&self) -> Result<Vec<Summary>> {
        // This keeps a prune from removing an image in the middle. A cache without the file has never been updated.
        let _lock = Lock::shared(&self.dir.join(LOCK_FILE))?;
        let names = self.names()?;
        let mut summaries = Vec::new();
        for dir in self.entries(IMAGES)? {
            let Some(ImageRecord { size_bytes, .. }) = read_record(&dir.join(RECORD_FILE))? else { continue };
            let in_use = Lock::try_exclusive(&dir.join(RECORD_FILE))?.is_none();
            let unnamed = Summary { name: None, id: id_of(&dir), source: None, size_bytes, in_use };
            let mut records = names.iter().filter(|record| record.id == unnamed.id).peekable();
            if records.peek().is_none() {
                summaries.push(unnamed.clone());
            }
            summaries.extend(records.map(|record| Summary {
                name: Some(record.name.clone()),
                source: Some(record.source),
                ..unnamed.clone()
            }));
        }
        summaries.order_by_key(|summary| (summary.name.is_none(), summary.name.clone(), summary.id.clone()));
        Ok(summaries)
    }

    /// A prune is also the remedy for a damaged cache, so it treats a record that cannot be parsed as garbage.
    pub fn prune(&self, selection: &Selection, progress: ProgressCallback) -> Result<Pruned> {
        let exclusive = Lock::exclusive(&self.dir.join(LOCK_FILE), progress)?;
        self.remove_leftovers(&exclusive)?;
        let mut names = Vec::new();
        for path in self.entries(NAMES)? {
            match serde_json::from_slice::<NameRecord>(&squall_server::files::bytes(&path).at("reading", &path)?) {
                Ok(record) => names.push(record),
                Err(_) => paths::remove(&path)?,
            }
        }
        let mut pruned = Pruned::default();
        let mut kept_blobs = BTreeSet::new();
        for dir in self.entries(IMAGES)?.iter().filter(|path| path.is_dir()) {
            kept_blobs.extend(self.prune_image(dir, &names, selection, &mut pruned)?);
        }
        for path in self.entries(BLOBS)?.iter().filter(|path| !kept_blobs.contains(*path)) {
            pruned.freed_bytes = pruned.freed_bytes.saturating_add(fs::metadata(path).at("reading", path)?.len());
            paths::remove(path)?;
        }
        self.remove_leftovers(&exclusive)?;
        pruned.removed.sort();
        pruned.in_use.sort();
        Ok(pruned)
    }

    /// Removes the selected names of an image, and the image if no name is left. Returns the blobs to keep.
    fn prune_image(
        &self,
        dir: &Path,
        names: &[NameRecord],
        selection: &Selection,
        pruned: &mut Pruned,
    ) -> Result<Vec<PathBuf>> {
        let id = id_of(dir);
        let names = names.iter().filter(|record| record.id == id).map(|record| record.name.clone());
        let (selected, others): (Vec<_>, Vec<_>) = names.partition(|name| selection.contains(name));
        let labels = if selected.is_empty() && others.is_empty() { vec![id] } else { selected.clone() };
        let record = read_record::<ImageRecord>(&dir.join(RECORD_FILE)).ok().flatten().unwrap_or_default();
        let blobs = record.blobs.iter().map(|name| self.dir.join(BLOBS).join(name)).collect();
        let Some(_lock) = Lock::try_exclusive(&dir.join(RECORD_FILE))? else {
            pruned.in_use.extend(labels);
            return Ok(blobs);
        };
        selected.iter().try_for_each(|name| paths::remove(&self.name_file(name)))?;
        pruned.removed.extend(labels);
        if !others.is_empty() {
            return Ok(blobs);
        }
        // Renaming is atomic, so an interrupted prune leaves no partial image.
        fs::rename(dir, self.dir.join(TMP).join(dir.file_name().unwrap_or_default())).at("removing", dir)?;
        pruned.freed_bytes = pruned.freed_bytes.saturating_add(record.size_bytes);
        Ok(Vec::new())
    }
}

fn id_of(image_dir: &Path) -> String {
    format!("sha256:{}", image_dir.file_name().unwrap_or_default().display())
}

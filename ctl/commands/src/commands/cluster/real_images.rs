//! `squall cluster up --real-images`. The selection reaches the nodes as an image catalog in the cluster directory.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::{Deserialize, Serialize};
use squall_cluster::{Options, ProcessImages, REAL_IMAGES_CATALOG, check_images};
use squall_image::{Selection, Store};

use crate::output::{line, line_error};

/// A catalog that makes images real, unless the user's own catalog describes them.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RealImages {
    /// The user's own catalog.
    pub include: Option<PathBuf>,
    image_cache: PathBuf,
    images: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    name: String,
    real: bool,
}

impl RealImages {
    /// Writes the catalog for a new cluster in `dir`, and returns `options` with that catalog.
    pub fn enable(patterns: &[String], dir: &Path, options: Options) -> anyhow::Result<Options> {
        if patterns.is_empty() {
            return Ok(options);
        }
        ensure!(
            matches!(options.process_images, ProcessImages::Auto | ProcessImages::Isolated),
            "--real-images needs the namespace sandbox; use --process-images auto or isolated"
        );
        Selection::new(patterns).context("reading --real-images")?;
        options.images.as_deref().map(check_images).transpose()?;
        let images = patterns.iter().map(|name| Entry { name: name.clone(), real: true }).collect();
        let catalog = Self { include: options.images.clone(), image_cache: Store::default_dir()?, images };
        let write = || {
            DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            let path = dir.canonicalize()?.join(REAL_IMAGES_CATALOG);
            let file = tempfile::NamedTempFile::new_in(dir)?;
            serde_json::to_writer_pretty(&file, &catalog)?;
            file.persist(&path)?;
            anyhow::Ok(path)
        };
        let path = write().with_context(|| format!("writing an image catalog to {}", dir.display()))?;
        Ok(Options { images: Some(path), ..options })
    }

    /// Reads the catalog of a cluster. Returns `None` if the cluster was created without `--real-images`.
    pub fn of(options: &Options) -> anyhow::Result<Option<Self>> {
        let Some(path) = options.images.as_ref().filter(|path| path.ends_with(REAL_IMAGES_CATALOG)) else {
            return Ok(None);
        };
        let read = || anyhow::Ok(serde_json::from_slice(&squall_client::files::bytes(path)?)?);
        read().map(Some).with_context(|| format!("reading {}", path.display()))
    }

    /// Returns the patterns of the flag.
    pub fn patterns(&self) -> Vec<&str> {
        self.images.iter().map(|entry| entry.name.as_str()).collect()
    }

    /// Tells the user which images are real, or why none can be.
    pub fn announce(&self, mode: ProcessImages) {
        match squall_lab::host::probe_namespaces() {
            Ok(()) => line(&self.summary()),
            Err(reason) if mode == ProcessImages::Isolated => {
                line_error(&format!("warning: real images cannot start: {reason}"));
            }
            Err(reason) => line_error(&format!("warning: all images are simulated, despite --real-images: {reason}")),
        }
    }

    fn summary(&self) -> String {
        let exception =
            self.include.as_ref().map(|path| format!(", unless {} describes them", path.display())).unwrap_or_default();
        match self.patterns()[..] {
            ["*"] => format!("real images: all{exception}"),
            ref patterns => format!("real images: {}{exception}; other images are simulated", patterns.join(", ")),
        }
    }
}

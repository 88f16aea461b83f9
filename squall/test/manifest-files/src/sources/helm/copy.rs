//! Copies a chart into a temporary directory. Helm is given only such copies. Given the original chart, Helm would
//! follow any symbolic link. A chart at the root of a repository could also read `.git`.

use std::path::{Path, PathBuf};

use anyhow::Context;
use squall_api::{encoding, manifest};

use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::sources::{appearance, paths};

/// The file that makes a directory a chart.
pub const CHART_FILE: &str = "Chart.yaml";

/// A chart without symbolic links.
pub struct ChartCopy {
    /// The directory or the archive.
    pub path: PathBuf,
    /// The files of the chart and its subcharts.
    pub unpacked: anyhow::Result<Contents>,
    /// Whether the chart only provides templates to other charts.
    pub is_library: bool,
}

/// Returns the `Chart.yaml` of a chart directory. For a packaged chart, returns the archive.
pub fn definition_file(chart: &Path) -> PathBuf {
    if chart.is_dir() { chart.join(CHART_FILE) } else { chart.to_owned() }
}

impl ChartCopy {
    /// Writes a chart into an empty directory.
    pub fn make(mut contents: Contents, request: &Request, directory: &Path) -> anyhow::Result<Self> {
        if request.helm.replaces_defaults {
            contents = contents.unpacked()?;
            contents.files.insert("values.yaml".into(), Vec::new());
        }
        let path = directory.join(if contents.files.contains_key(Path::new("")) { "chart.tgz" } else { "chart" });
        contents.write(&path).context("copying the chart")?;
        let text = contents.files.get(Path::new(CHART_FILE)).and_then(|bytes| encoding::text(bytes).ok());
        let is_library = text.and_then(|text| manifest::parse(&text).ok()).is_some_and(|it| it["type"] == "library");
        Ok(Self { path, unpacked: contents.unpacked(), is_library })
    }

    /// Returns the files of the original chart that look like manifests. Subcharts are left out.
    pub fn manifest_files(&self, original: &Path) -> Vec<PathBuf> {
        let files = self.unpacked.iter().filter(|_| original.is_dir()).flat_map(|contents| &contents.files);
        let own = files.filter(|(path, _)| !path.starts_with("charts") && appearance::may_be_manifest(path));
        let manifests = own.filter(|(_, bytes)| appearance::resembles_manifest(&String::from_utf8_lossy(bytes)));
        manifests.map(|(path, _)| paths::normalize(&original.join(path))).collect()
    }
}

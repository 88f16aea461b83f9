//! What a `HelmRelease` or an `Application` installs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value;

use crate::deploy_tool::DeployTool;
use crate::sources::helm::RemoteChart;
use crate::target::{Document, HelmOptions, Skipped};

/// An object that installs a chart.
#[derive(Debug)]
pub struct Release {
    /// The `HelmRelease` or the `Application`.
    pub object: Document,
    /// The name of the [target](crate::target) (the chart, overlay or group of manifests) that contains `object`.
    pub parent: String,
    /// What it installs, or the reason why it cannot be tested.
    pub installation: Result<Installation, String>,
    /// The PodDisruptionBudgets and autoscalers in the same target as `object`. They may select the chart's workloads.
    pub neighbors: Arc<Vec<Document>>,
}

/// A chart and its settings.
#[derive(Debug)]
pub struct Installation {
    /// The chart.
    pub chart: ChartSource,
    /// The namespace of the release.
    pub namespace: String,
    /// The values. Later ones take precedence.
    pub values: Vec<Values>,
    /// The other options of Helm.
    pub options: HelmOptions,
    /// The tool that installs the chart.
    pub tool: DeployTool,
    /// Further files that supply settings. The release object's own file and the values files are not listed.
    pub files: Vec<PathBuf>,
    /// A note for each setting that Squall could not apply.
    pub assumptions: Vec<String>,
}

/// Where a chart is.
#[derive(Debug)]
pub enum ChartSource {
    /// In this repository.
    Local(PathBuf),
    /// In a Helm repository or a registry.
    Remote(RemoteChart),
}

/// One layer of values.
#[derive(Debug)]
pub enum Values {
    /// A file in this repository.
    File(PathBuf),
    /// A file in the archive of the chart.
    Packaged {
        /// The path in the chart, or a pattern.
        path: PathBuf,
        /// Whether the file may be missing.
        is_optional: bool,
    },
    /// YAML text from an object.
    Inline(String),
}

impl Release {
    /// Returns the path of the chart, if it is in this repository.
    pub fn local_chart(&self) -> Option<&Path> {
        match &self.installation.as_ref().ok()?.chart {
            ChartSource::Local(path) => Some(path),
            ChartSource::Remote(_) => None,
        }
    }
}

/// Returns the name of the target for a release, such as `apps (HelmRelease web)`. The target `parent` contains
/// `object`.
pub fn release_name(parent: &str, object: &Document) -> String {
    format!("{parent} ({})", object.title())
}

/// Reports that the manifests of `object` are not tested. The target `parent` contains `object`.
pub fn skipped(object: &Document, parent: &str, reason: String) -> Skipped {
    Skipped { what: format!("{} in {parent}", object.title()), location: object.location(""), reason }
}

/// Returns a string, a number or a boolean as text. An empty string counts as absent.
pub fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()).filter(|text| !text.is_empty()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Returns the argument of `--set` for one value. A list such as `{a,b}` stays as it is. In any other value, commas are
/// escaped.
pub fn assignment(path: &str, value: &str) -> String {
    if value.starts_with('{') && value.ends_with('}') {
        return format!("{path}={value}");
    }
    format!("{path}={}", value.replace("\\,", ",").replace(',', "\\,"))
}

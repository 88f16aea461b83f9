//! A Helm chart under test, and two problems that its upgrade can have: rendering errors and ignored values.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use squall_objects::ObjectId;

use crate::document::Document;
use crate::location::Location;

/// A chart and its values.
#[derive(Debug, Clone, Default)]
pub struct ChartInput {
    /// The directory or the archive of the chart.
    pub path: PathBuf,
    /// The temporary copy that Helm renders.
    pub copy: PathBuf,
    /// The chart's files that look like manifests. Subcharts are not included.
    pub manifest_files: Vec<PathBuf>,
    /// The options of `helm template`.
    pub options: HelmOptions,
    /// The Flux `HelmRelease` or the Argo CD `Application` that installs the chart. This object holds the user's
    /// values.
    pub release_object: Option<Document>,
    /// Helm's output, kept to avoid rendering the chart again. `None` if the chart has a random or time-dependent
    /// value.
    pub stable_output: Option<Arc<str>>,
    /// The objects that the chart renders. The test may also include objects from outside the chart.
    pub objects: HashSet<ObjectId>,
}

/// The options that are passed to `helm template`.
#[derive(Debug, Clone, Default)]
pub struct HelmOptions {
    /// Values files, for `--values`.
    pub values: Vec<PathBuf>,
    /// Whether Squall chose `values` from the chart's own files. They may then be incomplete.
    pub are_values_found: bool,
    /// Single values, for `--set`.
    pub set: Vec<String>,
    /// Single values that are always strings, for `--set-string`.
    pub set_string: Vec<String>,
    /// Whether charts see `.Release.IsUpgrade`.
    pub is_upgrade: bool,
    /// Whether to skip validating the values against the chart's schema.
    pub skips_schema: bool,
    /// Whether the values files replace the chart's own `values.yaml`.
    pub replaces_defaults: bool,
    /// The release name; `test` by default.
    pub release: Option<String>,
    /// The Kubernetes version that charts see; by default, the one that Squall's apiserver reports.
    pub kube_version: Option<String>,
    /// Extra API versions for charts to see, besides the ones that Squall serves.
    pub api_versions: Vec<String>,
}

impl HelmOptions {
    /// Whether the user or a deploy tool has given any value.
    #[must_use]
    pub const fn has_given_values(&self) -> bool {
        !self.are_values_found && (!self.values.is_empty() || !self.set.is_empty())
    }
}

/// A chart error that occurs in an upgrade, but not in an installation.
#[derive(Debug, Clone)]
pub struct Refusal {
    /// The line of the template.
    pub location: Location,
    /// Helm's message.
    pub message: String,
    /// A sentence that names the changed lines of the chart that lead to the error.
    pub cause: Option<String>,
    /// Whether the tested change is known to cause the error: a real upgrade fails, but redeploying the old version
    /// works.
    pub is_caused_by_change: bool,
}

/// A user-supplied value that the new version of a chart ignores.
#[derive(Debug, Clone)]
pub struct LostValue {
    /// The path, such as `auth.existingSecret`.
    pub path: String,
    /// The object that the value affects only in the old chart. `None` if the new chart ignores the value everywhere.
    pub object: Option<String>,
    /// Where the chart or its release is defined.
    pub location: Location,
}

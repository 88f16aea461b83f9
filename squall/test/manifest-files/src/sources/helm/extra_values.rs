//! Recognizes a chart's extra values files, such as `values-prod.yaml`. Helm reads them only on request.

use std::path::{Path, PathBuf};

use super::copy::CHART_FILE;
use super::failure;
use crate::boundary::Boundary;
use crate::sources::contents::Contents;
use crate::sources::request::HelmOptions;
use crate::sources::tool::Outcome;
use crate::sources::{paths, patterns};

const DEFAULT_VALUES: &str = "values.yaml";
/// The directories of a chart that do not hold values for a real installation.
const OTHER_DIRECTORIES: [&str; 6] = ["charts", "ci", "crds", "examples", "templates", "tests"];

/// Returns whether a path, relative to its chart, is named like a values file other than the default one.
pub fn is_extra_values(file: &Path) -> bool {
    file != Path::new(DEFAULT_VALUES)
        && file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
        && file.to_string_lossy().contains("values")
        && !OTHER_DIRECTORIES.iter().any(|directory| file.starts_with(directory))
}

/// Returns the relative paths of the values files with which a chart is tested if nothing says how it is installed. These
/// are its extra values files, and those in `ci/`, which chart-testing installs.
pub fn variants(chart: &Path, boundary: &Boundary) -> Vec<PathBuf> {
    let is_variant = |file: &PathBuf| {
        let name = file.to_string_lossy();
        let is_for_ci = name.starts_with("ci/") && name.ends_with("-values.yaml");
        let is_nested_chart =
            || file.ancestors().skip(1).any(|it| it != Path::new("") && chart.join(it).join(CHART_FILE).exists());
        (is_for_ci || is_extra_values(file))
            && !name.starts_with('.')
            && !name.contains([',', '"', '\n', '\r'])
            && !name.contains(".schema.")
            && !is_nested_chart()
    };
    // A chart that cannot be listed is reported when it is rendered.
    patterns::files_below(chart, boundary).unwrap_or_default().into_iter().filter(is_variant).collect()
}

/// Detects a chart that needs values but was given none. Returns the reason to skip that chart.
///
/// A chart can demand values with `required`, `fail` or its schema. A chart with extra values files needs values in two
/// more cases: it has no default values, or a template fails on a missing value.
pub fn missing(chart: &Path, contents: Option<&Contents>, options: &HelmOptions, outcome: &Outcome) -> Option<String> {
    let output = match outcome {
        _ if options.has_given_values() => return None,
        Outcome::NotInstalled | Outcome::Aborted(_) => return None,
        Outcome::Succeeded(_) => "",
        Outcome::Failed(output) => output,
    };
    let files = || contents.iter().flat_map(|contents| &contents.files);
    let extra = files().map(|(file, _)| file).filter(|file| is_extra_values(file)).min();
    let has_defaults = files().any(|(file, text)| file == Path::new(DEFAULT_VALUES) && !text.trim_ascii().is_empty());
    let needs_extra =
        output.contains("nil pointer evaluating") || (output.is_empty() && !has_defaults && options.values.is_empty());
    let example = extra.map(|file| format!(", such as {}", paths::display(&chart.join(file)))).unwrap_or_default();
    let advice = format!("it needs values{example}; give them in squall.yaml or with --values");
    (failure::demands_values(output) || (extra.is_some() && needs_extra))
        .then(|| if output.is_empty() { advice } else { format!("{advice}. {output}") })
}

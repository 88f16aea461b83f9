//! Recognizes a chart's extra values files, such as `values-prod.yaml`. Helm reads them only on request.

use std::path::Path;

use super::failure;
use crate::sources::contents::Contents;
use crate::sources::paths;
use crate::sources::request::HelmOptions;
use crate::sources::tool::Outcome;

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

/// Detects a chart that needs values but was given none. Returns the reason to skip that chart.
///
/// A chart can demand values with `required`, `fail` or its schema. A chart with extra values files needs values in two
/// more cases: it has no default values, or a template fails on a missing value.
pub fn missing(chart: &Path, contents: Option<&Contents>, options: &HelmOptions, outcome: &Outcome) -> Option<String> {
    let output = match outcome {
        _ if !options.values.is_empty() || !options.set.is_empty() => return None,
        Outcome::NotInstalled | Outcome::Aborted(_) => return None,
        Outcome::Succeeded(_) => "",
        Outcome::Failed(output) => output,
    };
    let files = || contents.iter().flat_map(|contents| &contents.files);
    let extra = files().map(|(file, _)| file).filter(|file| is_extra_values(file)).min();
    let has_defaults = files().any(|(file, text)| file == Path::new(DEFAULT_VALUES) && !text.trim_ascii().is_empty());
    let needs_extra = output.contains("nil pointer evaluating") || (output.is_empty() && !has_defaults);
    let example = extra.map(|file| format!(", such as {}", paths::display(&chart.join(file)))).unwrap_or_default();
    let advice = format!("it needs values{example}; give them in squall.yaml or with --values");
    (failure::demands_values(output) || (extra.is_some() && needs_extra))
        .then(|| if output.is_empty() { advice } else { format!("{advice}. {output}") })
}

//! Examines an upgrade that replaces the chart, but keeps the user's values.

use std::path::Path;

use anyhow::Result;
use serde_json::Value;
use squall_api::manifest;

use super::{failure, output};
use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{HelmOptions, Input, Target};

const DEFAULTS: &str = "values.yaml";

/// Checks the effect of `helm upgrade --reuse-values`.
///
/// That flag keeps the old chart's default values, so the new chart may fail to render. After such a failure, `new`
/// records the assumption that the user does not pass the flag.
pub async fn examine(new: &mut Target, old: &Target, workspace: &Workspace) -> Result<()> {
    let (Input::Chart(after), Input::Chart(before)) = (&new.input, &old.input) else { return Ok(()) };
    if after.copy == before.copy || !has_same_values(&after.options, &before.options) {
        return Ok(());
    }
    let (mut chart, old_chart) = (Contents::read_copy(&after.copy)?, Contents::read_copy(&before.copy)?);

    let old_defaults = parsed(&old_chart, DEFAULTS);
    if new.tool.is_helm() && after.release_object.is_none() && adds_section(&parsed(&chart, DEFAULTS), &old_defaults) {
        chart.files.insert(DEFAULTS.into(), old_defaults.to_string().into_bytes());
        let result = output::of_contents(chart, &Request::repeating(new, after.options.clone()), workspace).await;
        new.assumptions.extend(result.err().and_then(|error| describe_missing_default(&error.to_string())));
    }
    Ok(())
}

/// Returns a YAML file of a chart; null if it is missing or empty. Helm has already checked its syntax.
pub fn parsed(chart: &Contents, file: &str) -> Value {
    let text = chart.files.get(Path::new(file)).and_then(|bytes| str::from_utf8(bytes).ok());
    text.and_then(|text| manifest::parse(text).ok()).unwrap_or_default()
}

fn has_same_values(new: &HelmOptions, old: &HelmOptions) -> bool {
    let (files, old_files) = (new.values_files(), old.values_files());
    let content = |file: &Path| file.is_file().then(|| squall_client::files::bytes(file).ok())?;
    (&new.set, &new.set_string, &new.release, files.len()) == (&old.set, &old.set_string, &old.release, old_files.len())
        && files
            .iter()
            .zip(&old_files)
            .all(|(new, old)| new == old || content(new).is_some_and(|it| Some(it) == content(old)))
}

fn adds_section(new: &Value, old: &Value) -> bool {
    new.as_object().is_some_and(|fields| !old.is_object() || fields.iter().any(|(key, it)| adds_section(it, &old[key])))
}

fn describe_missing_default(error: &str) -> Option<String> {
    let (value, _) = error.split_once("nil pointer")?.0.rsplit_once(" at <")?.1.split_once('>')?;
    Some(format!(
        "the upgrade does not use `--reuse-values`, which fails because {} needs the new default of `{value}`",
        failure::position(error)?.source
    ))
}

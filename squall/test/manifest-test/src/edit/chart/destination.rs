//! The place where the user keeps the values of a chart.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use squall_manifest_files::change::{Change, escape};
use squall_manifest_files::rewrite::{FileChanges, Files};
use squall_manifest_files::target::{ChartInput, Document};
use squall_manifest_files::yaml::YamlText;
use squall_manifest_model::items;
use squall_objects::difference::differences;

/// Where new values go.
pub enum Destination<'a> {
    /// The last file of `--values`.
    UserFile(PathBuf),
    /// The `values.yaml` of a chart in the project.
    Defaults(PathBuf),
    /// The values field of a Flux `HelmRelease` or an Argo CD `Application`. The field's JSON pointer is `None` if the
    /// object installs several charts.
    Release(&'a Document, Option<String>),
    /// The chart is not in the project, and the user has no values file.
    Nowhere,
}

impl<'a> Destination<'a> {
    pub fn of(input: &'a ChartInput, files: &Files) -> Self {
        match (&input.release_object, input.options.values_files().pop()) {
            (Some(release), _) => Self::Release(release, values_pointer(release)),
            (None, Some(file)) => Self::UserFile(file),
            (None, None) => Self::defaults(input, files),
        }
    }

    /// Returns the chart's own `values.yaml` as the destination. Returns [`Self::Nowhere`] if the chart is not a
    /// directory in the project, or if a `HelmRelease` or an `Application` installs it.
    pub fn defaults(input: &ChartInput, files: &Files) -> Self {
        if input.release_object.is_some() || !input.path.is_dir() || !files.contains(&input.path) {
            return Self::Nowhere;
        }
        let file = input.path.join("values.yaml");
        Self::Defaults(file.strip_prefix(".").unwrap_or(&file).to_owned())
    }

    /// Returns the path of the file, as reports show it.
    pub fn file(&self) -> String {
        match self {
            Self::UserFile(file) | Self::Defaults(file) => file.display().to_string(),
            Self::Release(release, _) => release.file.clone(),
            Self::Nowhere => "values.yaml".to_owned(),
        }
    }

    /// Returns the phrase that precedes the values in a report, such as "set in values.yaml".
    pub fn instruction(&self) -> String {
        match self {
            Self::UserFile(_) | Self::Defaults(_) => format!("set in {}", self.file()),
            Self::Release(release, pointer) => {
                format!(
                    "set in the values of {} in {}",
                    release.title(),
                    release.location(pointer.as_deref().unwrap_or_default())
                )
            }
            Self::Nowhere => "set in your values.yaml".to_owned(),
        }
    }

    /// Returns the file edits that apply `overrides`. The effect is the same as passing an additional values file to
    /// Helm.
    pub fn changes(&self, overrides: &Value, files: &mut Files) -> Result<FileChanges> {
        match self {
            Self::UserFile(path) | Self::Defaults(path) => {
                ensure!(
                    path.is_file() || matches!(self, Self::Defaults(_)),
                    "cannot edit {}: it is not a file",
                    path.display()
                );
                let file = files.open(path)?;
                ensure!(file.content.objects.len() <= 1, "cannot edit {}: it has several documents", file.name);
                let changes = self.assignments(file.content.objects.first().unwrap_or(&Value::Null), overrides, "")?;
                Ok(FileChanges { file, changes })
            }
            Self::Release(release, Some(pointer)) => self.in_release(release, pointer, overrides, files),
            Self::Release(release, None) => bail!("{} has several charts", release.title()),
            Self::Nowhere => bail!("the chart is not a directory in the project; name your values file with --values"),
        }
    }

    fn in_release(
        &self,
        release: &Document,
        pointer: &str,
        overrides: &Value,
        files: &mut Files,
    ) -> Result<FileChanges> {
        ensure!(!release.is_from_application_set(), "an ApplicationSet generates it; set the values in the template");
        let file = files.open_release(release)?;
        let tested = release.written();
        let is_same = |object: &Value| {
            object["metadata"]["name"] == tested["metadata"]["name"] && object["spec"] == tested["spec"]
        };
        let objects = &file.content.objects;
        let index = objects.iter().rposition(|object| object == tested).or_else(|| objects.iter().rposition(is_same));
        let document =
            index.with_context(|| format!("an overlay changes {}; set the values in that overlay", release.title()))?;
        let changes = match tested.pointer(pointer).unwrap_or(&Value::Null) {
            Value::String(text) => {
                let embedded = YamlText::new(text.clone());
                let changes = self.assignments(embedded.objects.first().unwrap_or(&Value::Null), overrides, "")?;
                vec![Change::Set { document, pointer: pointer.to_owned(), value: embedded.apply(&changes)?.into() }]
            }
            values => self.assignments(values, overrides, pointer)?,
        };
        Ok(FileChanges { file, changes: changes.iter().map(|change| change.for_document(document)).collect() })
    }

    /// Returns the changes that merge `new` into the value `old` at `pointer`.
    fn assignments(&self, old: &Value, new: &Value, pointer: &str) -> Result<Vec<Change>> {
        match (old, new) {
            (Value::Object(_) | Value::Null, Value::Object(fields)) if !fields.is_empty() => {
                let field = |(name, field): (&String, &Value)| {
                    self.assignments(&old[name], field, &format!("{pointer}/{}", escape(name)))
                };
                Ok(fields.iter().map(field).collect::<Result<Vec<_>>>()?.concat())
            }
            // In a user's values, a null removes the chart's default. In the chart's own `values.yaml`, delete the key
            // instead.
            (_, Value::Null) if matches!(self, Self::Defaults(_)) => {
                ensure!(!old.is_null(), "only a file of --values can remove a default of a subchart");
                Ok(vec![Change::Remove { document: 0, pointer: pointer.to_owned() }])
            }
            _ => {
                let is_variable = |old: &Value| old.as_str().is_some_and(|text| text.contains("${"));
                let replaces_variable =
                    differences(old, new).iter().filter_map(|it| old.pointer(&it.pointer)).any(is_variable);
                ensure!(!replaces_variable, "the value comes from a variable; change the variable");
                Ok(vec![Change::set(pointer, new.clone())])
            }
        }
    }
}

/// Returns the JSON pointer of the values in a `HelmRelease` or an `Application`. If the object has several values
/// fields, chooses the field that takes precedence.
fn values_pointer(release: &Document) -> Option<String> {
    if release.kind() == "HelmRelease" {
        return Some("/spec/values".to_owned());
    }
    let sources = items(&release.json, "/spec/sources").enumerate();
    let charts = sources.filter(|(_, source)| source.get("chart").or(source.get("path")).is_some());
    let helm = match charts.collect::<Vec<_>>()[..] {
        [] => "/spec/source/helm".to_owned(),
        [(index, _)] => format!("/spec/sources/{index}/helm"),
        _ => return None,
    };
    // Argo CD ignores `values` if there is a `valuesObject`.
    let options = release.json.pointer(&helm).cloned().unwrap_or(json!({}));
    let is_text = options["values"].is_string() && options["valuesObject"].is_null();
    Some(format!("{helm}/{}", if is_text { "values" } else { "valuesObject" }))
}

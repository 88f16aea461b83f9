//! Finds the user's values that a new version of a chart ignores. Helm accepts unknown keys. If the chart renames a
//! key, the user's value silently gives way to the default.
//!
//! A value that affected the old version is *lost* if it has no effect on the new version's output, or if its text has
//! disappeared from one of the objects. The text of the templates is used only to choose which values are tried first.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use squall_collections::Order;
use squall_objects::pointer::{escape, field_path, segments};

use super::copy::CHART_FILE;
use super::{circumstances, command, output, upgrade, volatile};
use crate::change::{Change, applied};
use crate::config;
use crate::sources::contents::Contents;
use crate::sources::identity::have_same_objects;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{ChartInput, HelmOptions, Input, LostValue, Target};

/// The maximum number of values from which to choose the ones to try.
const MAX_VALUES: usize = 1_000;
/// The maximum number of values that are tried. Each takes one rendering, or a few if it seems to be lost.
const MAX_TRIED: usize = 8;
/// The minimum length of a string to search for in the rendered objects. A shorter string may occur in an object by
/// chance.
const MIN_TRACED_LEN: usize = 5;

/// One version of a chart. Generated values, such as random passwords, are replaced by constants. The output therefore
/// depends only on the user's values.
struct Chart {
    directory: PathBuf,
    values_file: PathBuf,
    request: Request,
    /// The text of all templates and of the default values.
    source: String,
    /// The strings that [`config::texts()`] finds in each object, such as the values of a ConfigMap. They are joined by
    /// line breaks. The key is the object's kind and name.
    objects: BTreeMap<String, String>,
}

/// Returns the values that have an effect on `old`, but not on `new`.
pub async fn find(new: &Target, old: &Target, workspace: &Workspace) -> Result<Vec<LostValue>> {
    let (Input::Chart(input), Input::Chart(old_input)) = (&new.input, &old.input) else { return Ok(Vec::new()) };
    let HelmOptions { values, set, set_string, .. } = &input.options;
    let has_values = !(values.is_empty() && set.is_empty() && set_string.is_empty());
    if !has_values || !new.errors.is_empty() || have_same_objects(new, old) {
        return Ok(Vec::new());
    }
    let (after, before) = (Chart::new(new, input, workspace)?, Chart::new(old, old_input, workspace)?);
    if after.source == before.source {
        return Ok(Vec::new());
    }
    let (values, old_values) =
        tokio::try_join!(user_values(new, input, workspace), user_values(old, old_input, workspace))?;
    let mut candidates = leaves(&values, "");
    candidates.retain(|(pointer, value)| old_values.pointer(pointer) == Some(value));
    candidates.truncate(MAX_VALUES);
    candidates.order_by_key(|(pointer, value)| {
        let keys = segments(pointer);
        let mut paths = (1..=keys.len()).flat_map(|end| [keys[..end].join("."), keys[end - 1..].join(".")]);
        let is_gone = paths.any(|path| before.source.contains(&path) && !after.source.contains(&path));
        (!is_gone, losing_object(value, &before, &after).is_none())
    });
    let (output, old_output) = tokio::try_join!(after.render(&values), before.render(&old_values))?;
    if output.is_none() || old_output.is_none() {
        bail!("it cannot be rendered with fixed values in place of its generated ones");
    }
    let mut lost = Vec::new();
    for (pointer, value) in candidates.into_iter().take(MAX_TRIED) {
        // If a value equals the new default, removing it has no effect even in a chart that reads it. So also try
        // changing the value.
        let removal = [Change::Remove { document: 0, pointer: pointer.clone() }];
        let replacement = [Change::set(&pointer, other_than(value))];
        let is_ignored = after.render(&applied(&values, &removal)).await? == output
            && after.render(&applied(&values, &replacement)).await? == output;
        let object = losing_object(value, &before, &after).filter(|_| !is_ignored && values == old_values);
        if (is_ignored || object.is_some()) && before.render(&applied(&old_values, &removal)).await? != old_output {
            lost.push(LostValue { path: field_path(&pointer), object, location: upgrade::definition(input) });
        }
    }
    Ok(lost)
}

impl Chart {
    fn new(target: &Target, input: &ChartInput, workspace: &Workspace) -> Result<Self> {
        let mut contents = Contents::read_copy(&input.copy)?;
        let files = contents.files.iter().filter(|(path, _)| circumstances::is_source(path));
        let source = files.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
        volatile::freeze(&mut contents);
        // Drop the schemas. A schema may require a value that no template reads, which would make that value look used.
        contents.files.retain(|path, _| !path.ends_with("values.schema.json"));
        let (directory, values_file) = (workspace.directory()?, workspace.directory()?.join("values.json"));
        contents.write(&directory).context("copying the chart")?;
        let options = HelmOptions {
            values: vec![values_file.clone()],
            set: Vec::new(),
            set_string: Vec::new(),
            ..input.options.clone()
        };
        let objects = target.documents.iter().map(|document| {
            (document.title(), config::texts(document).into_values().map(|text| text.value + "\n").collect())
        });
        Ok(Self {
            directory,
            values_file,
            request: Request::repeating(target, options),
            source,
            objects: objects.collect(),
        })
    }

    /// Returns `None` if the chart rejects the values.
    async fn render(&self, values: &Value) -> Result<Option<String>> {
        std::fs::write(&self.values_file, values.to_string()).context("writing a values file")?;
        Ok(command::template(&self.directory, command::release(&self.request.helm), &self.request).result().await?.ok())
    }
}

/// Returns the user's merged values. To let Helm merge the values files and flags, this function renders a minimal
/// chart. That chart has no defaults, and only prints `.Values`.
async fn user_values(target: &Target, input: &ChartInput, workspace: &Workspace) -> Result<Value> {
    let template = "apiVersion: v1\nkind: Values\nmetadata: {name: a}\nspec: {{ toJson .Values }}";
    let mut chart = Contents::default();
    chart.files.insert(CHART_FILE.into(), "{apiVersion: v2, name: values, version: 1.0.0}".into());
    chart.files.insert("templates/values.yaml".into(), template.into());
    let documents = output::of_contents(chart, &Request::repeating(target, input.options.clone()), workspace).await?;
    Ok(documents.first().context("Helm did not print the values")?.json["spec"].clone())
}

/// Returns each scalar and each list with its JSON pointer.
fn leaves<'a>(value: &'a Value, pointer: &str) -> Vec<(String, &'a Value)> {
    match value {
        Value::Object(fields) => {
            fields.iter().flat_map(|(key, it)| leaves(it, &format!("{pointer}/{}", escape(key)))).collect()
        }
        Value::Null => Vec::new(),
        _ => vec![(pointer.to_owned(), value)],
    }
}

/// Searches the rendered objects for each string inside `value`. If an object contains the string in `old` but not in
/// `new`, returns the object's kind and name. A string that has only moved to another object is ignored.
fn losing_object(value: &Value, old: &Chart, new: &Chart) -> Option<String> {
    match value {
        Value::Array(items) => items.iter().take(MAX_TRIED).find_map(|item| losing_object(item, old, new)),
        Value::Object(fields) => fields.values().take(MAX_TRIED).find_map(|field| losing_object(field, old, new)),
        Value::String(text) if text.len() >= MIN_TRACED_LEN && !text.contains('\n') => {
            let has = |chart: &Chart, title: &String| chart.objects.get(title).is_some_and(|all| all.contains(text));
            let moves = new.objects.keys().any(|title| has(new, title) && !has(old, title));
            new.objects.keys().find(|title| !moves && has(old, title) && !has(new, title)).cloned()
        }
        _ => None,
    }
}

fn other_than(value: &Value) -> Value {
    match value {
        Value::Bool(flag) => json!(!flag),
        Value::Number(_) => json!(u8::from(*value == 0)),
        Value::Array(items) => {
            if items.is_empty() {
                json!(["other"])
            } else {
                json!([])
            }
        }
        // Do not use an empty string, because the chart would fall back to its default.
        _ => json!(if *value == "other" { "another" } else { "other" }),
    }
}

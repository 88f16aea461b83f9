//! Renders a chart again, with further values.

use std::io::Write;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;
use squall_api::manifest;
use squall_client::files;

use super::origin::SOURCE_MARKER;
use super::{command, hooks};
use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::target::{ChartInput, Document, HelmOptions, Target};

impl ChartInput {
    /// Returns the release name.
    #[must_use]
    pub fn release(&self) -> &str {
        command::release(&self.options)
    }

    /// Returns the text of all files of the chart and of its subcharts.
    pub fn text(&self) -> Result<String> {
        let contents = Contents::read_copy(&self.copy)?;
        Ok(Vec::from_iter(contents.files.values().filter_map(|bytes| str::from_utf8(bytes).ok())).join("\n"))
    }

    /// Returns the contents of the user's local values files. Later ones take precedence.
    pub fn user_values(&self) -> Result<Vec<Value>> {
        let mut layers = Vec::new();
        for file in self.options.values_files().iter().filter(|file| file.is_file()) {
            let documents = manifest::documents(&files::text(file)?).map_err(anyhow::Error::msg);
            layers.extend(documents.with_context(|| format!("reading {}", file.display()))?);
        }
        Ok(layers)
    }

    /// Renders the chart with one more values file, and with `set` in place of the user's `--set` flags. If Helm
    /// rejects the values, the inner `Result` holds Helm's message.
    ///
    /// [`Document::file`] is set to the template's path in the chart. CustomResourceDefinitions are left out, because
    /// parsing them would take most of the time.
    pub async fn render(
        &self,
        target: &Target,
        values: &Value,
        set: Vec<String>,
    ) -> Result<Result<Vec<Document>, String>> {
        let is_unchanged = values.as_object().is_some_and(|values| values.is_empty()) && set == self.options.set;
        if let Some(output) = self.stable_output.as_ref().filter(|_| is_unchanged) {
            return Ok(documents(output));
        }
        let mut file = tempfile::Builder::new().prefix("squall-values-").tempfile().context("writing a values file")?;
        file.write_all(manifest::to_yaml(values).as_bytes()).context("writing a values file")?;
        let mut helm = HelmOptions { set, ..self.options.clone() };
        helm.values.push(file.path().to_owned());
        let request = Request::repeating(target, helm);
        let output = command::template(&self.copy, command::release(&request.helm), &request).result().await?;
        Ok(output.and_then(|output| documents(&output)))
    }
}

impl HelmOptions {
    /// Returns each values file. Helm accepts several in one flag, separated by commas.
    #[must_use]
    pub fn values_files(&self) -> Vec<PathBuf> {
        let split = |flag: &PathBuf| flag.to_string_lossy().split(',').map(PathBuf::from).collect::<Vec<_>>();
        self.values.iter().flat_map(split).collect()
    }
}

fn documents(output: &str) -> Result<Vec<Document>, String> {
    let mut documents = Vec::new();
    for chunk in output.split(SOURCE_MARKER).filter(|chunk| !chunk.contains("\nkind: CustomResourceDefinition")) {
        let (source, text) = chunk.split_once('\n').unwrap_or_default();
        let (_chart, template) = source.split_once('/').unwrap_or_default();
        let document = |json| Document { json, file: template.to_owned(), ..Document::default() };
        documents.extend(manifest::documents(text)?.into_iter().map(document));
    }
    hooks::arrange(&mut documents);
    Ok(documents)
}

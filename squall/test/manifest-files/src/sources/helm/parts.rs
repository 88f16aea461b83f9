//! Reads the values and the templates of a chart and its subcharts, from a directory or an archive.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use squall_api::manifest;
use squall_client::files;

use super::copy::CHART_FILE;
use crate::sources::contents::Contents;

/// The maximum nesting of subcharts.
const MAX_DEPTH: usize = 8;

/// The files that show which values a chart accepts.
#[derive(Debug, Default)]
pub struct ChartParts {
    /// `Chart.yaml`.
    pub definition: Value,
    /// `values.yaml`.
    pub values: Value,
    /// `values.schema.json`.
    pub schema: Value,
    /// The text of each template, by a path such as `templates/service.yaml`.
    pub templates: BTreeMap<String, String>,
    pub subcharts: Vec<ChartParts>,
}

impl ChartParts {
    /// Reads the copy of a chart, which is a directory or an archive.
    pub fn read(path: &Path) -> Result<Self> {
        let contents = Contents::read_copy(path)?;
        let files = contents.files.iter().filter_map(|(path, bytes)| Some((path.to_str()?, bytes.as_slice())));
        Self::from_files(files.collect(), 0)
    }

    fn from_files(files: BTreeMap<&str, &[u8]>, depth: usize) -> Result<Self> {
        ensure!(depth <= MAX_DEPTH, "its subcharts are nested too deeply");
        let mut chart = Self::default();
        let mut subcharts: BTreeMap<&str, BTreeMap<&str, &[u8]>> = BTreeMap::new();
        for (path, bytes) in files {
            let parse = || -> Result<Value> {
                let documents = manifest::documents(&files::text_of(bytes)?).map_err(anyhow::Error::msg);
                Ok(documents.with_context(|| path.to_owned())?.into_iter().next().unwrap_or_default())
            };
            match path.splitn(3, '/').collect::<Vec<_>>()[..] {
                [CHART_FILE] => chart.definition = parse()?,
                ["values.yaml"] => chart.values = parse()?,
                ["values.schema.json"] => chart.schema = parse()?,
                ["templates", ..] => {
                    chart.templates.insert(path.to_owned(), String::from_utf8_lossy(bytes).into());
                }
                ["charts", name, inner] => subcharts.entry(name).or_default().extend([(inner, bytes)]),
                _ => {}
            }
        }
        chart.subcharts =
            subcharts.into_values().map(|files| Self::from_files(files, depth + 1)).collect::<Result<_>>()?;
        Ok(chart)
    }
}

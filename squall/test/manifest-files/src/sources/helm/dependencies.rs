//! Adds the missing subcharts to the copy of a chart, as `helm dependency build` would.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use squall_api::manifest;

use super::copy::CHART_FILE;
use super::pull::RemoteChart;
use super::replacement::parsed;
use crate::boundary::{self, Boundary};
use crate::sources::contents::Contents;
use crate::sources::paths;
use crate::sources::request::Request;
use crate::sources::workload::items;
use crate::target::UnknownPart;

/// The maximum nesting of `file://` dependencies.
const MAX_DEPTH: usize = 8;
/// The files that can declare dependencies.
const DECLARING_FILES: [&str; 2] = [CHART_FILE, "requirements.yaml"];

/// A dependency of a chart in the repository.
pub struct Dependency {
    /// The chart that declares it.
    pub user: PathBuf,
    pub chart: RemoteChart,
    /// For a `file://` dependency, the canonical path of its directory.
    pub source: Option<PathBuf>,
}

impl Dependency {
    /// Returns the directories and archives in `charts/` that hold the dependency.
    pub fn copies(&self, boundary: &Boundary) -> Vec<PathBuf> {
        subcharts(&self.user, &self.chart.name, boundary)
    }
}

/// Returns the dependencies of a chart, and those of its `file://` dependencies.
pub fn all(chart: &Path, boundary: &Boundary) -> Vec<Dependency> {
    let mut found = Vec::new();
    let mut visited = HashSet::from([boundary::resolve(chart)]);
    let mut pending = vec![chart.to_owned()];
    while let Some(user) = pending.pop() {
        for chart in declared(&user, boundary) {
            let source = chart.repository.strip_prefix("file://").and_then(|it| boundary.check(&user.join(it)).ok());
            pending.extend(source.iter().filter(|it| visited.insert((*it).clone())).map(|it| paths::shorten(it)));
            found.push(Dependency { user: user.clone(), chart, source });
        }
    }
    found
}

/// Reads a chart with all of its subcharts. A dependency that cannot be downloaded is removed from the chart, and returned.
pub async fn read(chart: &Path, request: &Request) -> anyhow::Result<(Contents, Vec<UnknownPart>)> {
    let mut missing = Vec::new();
    let contents = read_nested(chart, &request.boundary, &[], &mut missing).await?;
    if missing.is_empty() {
        return Ok((contents, Vec::new()));
    }
    let files = request.helm.values_files().into_iter().filter(|file| file.is_file());
    let own = files.filter_map(|file| manifest::parse(&squall_client::files::text(&file).ok()?).ok());
    let layers = Vec::from_iter([parsed(&contents, "values.yaml")].into_iter().chain(own));
    let assignments = [request.helm.set.as_slice(), &request.helm.set_string].concat();
    let parts = missing.into_iter().filter_map(|it| it.into_part(chart, &layers, &assignments)).collect();
    Ok((contents, parts))
}

/// A dependency that cannot be downloaded.
struct Missing {
    chart: RemoteChart,
    /// The entry of the outermost chart that leads to the dependency.
    entry: Value,
    reason: String,
}

impl Missing {
    /// Returns `None` if the values turn the dependency off.
    fn into_part(self, chart: &Path, layers: &[Value], assignments: &[String]) -> Option<UnknownPart> {
        let mut conditions = self.entry["condition"].as_str().unwrap_or_default().split(',').map(str::trim);
        let is_on = conditions.find_map(|path| {
            let assigned =
                assignments.iter().rev().find_map(|it| it.strip_prefix(path)?.strip_prefix('=')?.parse().ok());
            let pointer = format!("/{}", path.replace('.', "/"));
            assigned.or_else(|| layers.iter().rev().find_map(|layer| layer.pointer(&pointer)?.as_bool()))
        });
        let key = self.entry["alias"].as_str().or(self.entry["name"].as_str()).unwrap_or_default();
        let values = Vec::from_iter(layers.iter().flat_map(|it| [&it[key], &it["global"]]).filter(|it| !it.is_null()));
        let assigned = Vec::from_iter(assignments.iter().filter(|it| it.contains(key) || it.contains("global.")));
        let inputs = json!([self.chart.repository, self.chart.to_string(), values, assigned]).to_string();
        let mut skipped = paths::skipped("chart", &chart.join(CHART_FILE), self.reason);
        skipped.what = format!("the subchart {key}");
        (is_on != Some(false)).then_some(UnknownPart { skipped, inputs, kind: None })
    }
}

/// `parents` has the entries that lead from the outermost chart to `chart`.
fn read_nested<'a>(
    chart: &'a Path,
    boundary: &'a Boundary,
    parents: &'a [Value],
    missing: &'a mut Vec<Missing>,
) -> BoxFuture<'a, anyhow::Result<Contents>> {
    async move {
        ensure!(parents.len() <= MAX_DEPTH, "its file:// dependencies form a cycle, or are nested too deeply");
        let mut contents = Contents::read(chart, boundary)?;
        let mut added = Vec::new();
        for (index, (dependency, entry)) in
            declared(chart, boundary).into_iter().zip(entries(chart, DECLARING_FILES, boundary)).enumerate()
        {
            if dependency.repository.is_empty()
                || added.contains(&dependency)
                || !subcharts(chart, &dependency.name, boundary).is_empty()
            {
                continue;
            }
            let place = PathBuf::from(format!("charts/dependency-{index}"));
            if let Some(path) = dependency.repository.strip_prefix("file://") {
                let (source, parents) = (chart.join(path), [parents, &[entry]].concat());
                for (file, bytes) in read_nested(&source, boundary, &parents, missing).await?.files {
                    contents.insert(place.join(file), &bytes)?;
                }
            } else {
                match dependency.archive(boundary).await {
                    Ok(bytes) => contents.insert(place.with_extension("tgz"), &bytes)?,
                    Err(reason) => {
                        remove_entry(&mut contents, &entry);
                        missing.push(Missing {
                            chart: dependency,
                            entry: parents.first().cloned().unwrap_or(entry),
                            reason,
                        });
                        continue;
                    }
                }
            }
            added.push(dependency);
        }
        Ok(contents)
    }
    .boxed()
}

fn remove_entry(contents: &mut Contents, entry: &Value) {
    for file in DECLARING_FILES {
        let mut definition = parsed(contents, file);
        if let Some(Value::Array(entries)) = definition.get_mut("dependencies") {
            entries.retain(|other| other != entry);
            contents.files.insert(file.into(), manifest::to_yaml(&definition).into_bytes());
        }
    }
}

/// Returns the dependencies of a chart, with the versions of its lock file.
pub fn declared(chart: &Path, boundary: &Boundary) -> Vec<RemoteChart> {
    let dependency = |entry: &Value| {
        let text = |field: &str| entry[field].as_str().unwrap_or_default();
        RemoteChart::new(text("repository"), text("name"), text("version"))
    };
    let mut all = Vec::from_iter(entries(chart, DECLARING_FILES, boundary).iter().map(dependency));
    if all.iter().all(RemoteChart::is_pinned) {
        return all;
    }
    let locked = entries(chart, ["Chart.lock", "requirements.lock"], boundary);
    for (own, locked) in all.iter_mut().zip(locked.iter().map(dependency)) {
        if own.name == locked.name && !own.is_pinned() {
            *own = locked;
        }
    }
    all
}

/// An unreadable file counts as empty, because Helm reports it later.
fn entries(chart: &Path, files: [&str; 2], boundary: &Boundary) -> Vec<Value> {
    let texts =
        files.iter().map(|it| chart.join(it)).filter(|it| it.is_file()).filter_map(|it| boundary.text(&it).ok());
    texts.flat_map(|text| items(&manifest::parse(&text).unwrap_or_default(), "/dependencies").to_vec()).collect()
}

/// Returns the directories and archives in `charts/` that hold the subchart `name`.
pub fn subcharts(chart: &Path, name: &str, boundary: &Boundary) -> Vec<PathBuf> {
    let is_match = |path: &PathBuf| {
        if let Ok(text) = boundary.text(&path.join(CHART_FILE)) {
            return manifest::parse(&text).is_ok_and(|definition| definition["name"] == name);
        }
        let file = path.file_name().unwrap_or_default().to_string_lossy();
        let rest = file.strip_prefix(name).and_then(|rest| rest.strip_suffix(".tgz"));
        rest.is_some_and(|rest| !rest.trim_start_matches(['-', 'v']).starts_with(char::is_alphabetic))
    };
    let listing = boundary.check(&chart.join("charts")).ok().and_then(|_| fs::read_dir(chart.join("charts")).ok());
    listing.into_iter().flatten().flatten().map(|it| it.path()).filter(is_match).collect()
}

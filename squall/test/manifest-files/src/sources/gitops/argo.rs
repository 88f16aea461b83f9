//! Reads an Argo CD `Application`.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::release::{ChartSource, Installation, Values, assignment, scalar};
use super::scope::Scope;
use super::templating::parse_optional;
use crate::deploy_tool::DeployTool;
use crate::sources::helm::RemoteChart;
use crate::sources::patterns::is_pattern;
use crate::sources::workload::items;
use crate::target::{Document, HelmOptions};

/// The finalizer that makes Argo CD delete an `Application`'s objects along with it.
pub const FINALIZER: &str = "resources-finalizer.argocd.argoproj.io";
/// The name prefix of the files that override an `Application`'s source settings.
const OVERRIDE_FILE: &str = ".argocd-source";

/// Returns whether an object is an `Application`.
pub fn is_application(document: &Document) -> bool {
    document.kind() == "Application" && document.group() == "argoproj.io"
}

/// Returns the sources of an `Application`. As in Argo CD, `source` is ignored if `sources` is set.
pub fn sources(application: &Document) -> &[Value] {
    match items(&application.json, "/spec/sources") {
        [] => std::slice::from_ref(&application.json["spec"]["source"]),
        sources => sources,
    }
}

/// Reads each source that has a chart. Returns what the source installs, or the reason why it cannot be tested.
pub fn read(application: &Document, scope: &Scope<'_>) -> Vec<Result<Installation, String>> {
    let read_source = |source: &Value| -> Result<Option<Installation>, String> {
        let (source, files) = with_overrides(application, source, scope)?;
        let chart = chart_source(&source, scope).transpose()?;
        chart.map(|chart| installation(application, &source, chart, files, scope)).transpose()
    };
    sources(application).iter().map(read_source).filter_map(Result::transpose).collect()
}

/// Returns whether `file` is an override file, such as `.argocd-source.yaml`. Such a file overrides the settings of
/// a source whose `path` is the file's directory. `.argocd-source-NAME.yaml` affects only the `Application` `NAME`.
pub fn is_override_file(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(OVERRIDE_FILE))
}

/// Applies the override files in the directory of `source`. Returns the merged source and the paths of those files.
pub fn with_overrides(
    application: &Document,
    source: &Value,
    scope: &Scope<'_>,
) -> Result<(Value, Vec<PathBuf>), String> {
    let mut merged = source.clone();
    let directory = source["path"].as_str().filter(|_| source.get("chart").is_none());
    let Some(directory) = directory.and_then(|path| scope.roots.directory(path)) else {
        return Ok((merged, Vec::new()));
    };
    let name = application.name();
    // The ending `-NAMESPACE_NAME` is for an Application outside the namespace of Argo CD.
    let endings = [String::new(), format!("-{name}"), format!("-{}_{name}", application.namespace_or(""))];
    let files = endings.iter().map(|ending| directory.join(format!("{OVERRIDE_FILE}{ending}.yaml")));
    let files: Vec<PathBuf> = files.filter(|file| file.is_file()).collect();
    for file in &files {
        let patch = scope.roots.boundary.text(file).map_err(anyhow::Error::from).and_then(|text| parse_optional(&text));
        let mut patch = patch.map_err(|error| format!("reading {}: {error}", file.display()))?;
        let fields = patch.as_object_mut().ok_or_else(|| format!("{} is not a YAML mapping", file.display()))?;
        fields.retain(|field, _| !["chart", "path", "repoURL", "targetRevision"].contains(&field.as_str()));
        merge(&mut merged, &patch);
    }
    Ok((merged, files))
}

/// Applies a JSON merge patch. Lists are replaced, not merged. If the whole patch is null, nothing changes.
pub fn merge(value: &mut Value, patch: &Value) {
    match (value, patch) {
        (_, Value::Null) => {}
        (Value::Object(fields), Value::Object(changes)) => {
            for (key, change) in changes {
                match change {
                    Value::Null => drop(fields.remove(key)),
                    _ => merge(fields.entry(key).or_insert(Value::Null), change),
                }
            }
        }
        (value, _) => value.clone_from(patch),
    }
}

/// Replaces the variables of Argo CD's build environment.
pub fn expand_variables(text: &str, application: &Document, source: &Value) -> String {
    let field = |name: &str| source[name].as_str().unwrap_or_default();
    // Longer names come first, because one name may be the start of another.
    let variables = [
        ("NAMESPACE", application.text("/spec/destination/namespace")),
        ("NAME", application.name()),
        ("PROJECT_NAME", application.text("/spec/project")),
        ("REVISION_SHORT_8", "abcdef01"),
        ("REVISION_SHORT", "abcdef0"),
        ("REVISION", "abcdef0"),
        ("SOURCE_PATH", field("path")),
        ("SOURCE_REPO_URL", field("repoURL")),
        ("SOURCE_TARGET_REVISION", field("targetRevision")),
    ];
    variables.iter().fold(text.to_owned(), |text, (name, value)| {
        let value = format!("{value:.253}").replace('$', "");
        text.replace(&format!("${{ARGOCD_APP_{name}}}"), &value).replace(&format!("$ARGOCD_APP_{name}"), &value)
    })
}

/// Returns the chart of a source. Returns `None` if the source is an ordinary directory, or only provides files to
/// other sources.
fn chart_source(source: &Value, scope: &Scope<'_>) -> Option<Result<ChartSource, String>> {
    let url = source["repoURL"].as_str().unwrap_or_default();
    let revision = scalar(&source["targetRevision"]).unwrap_or_default();
    if source.get("plugin").is_some() {
        return Some(Err("a plugin generates its manifests; pass them to `squall test -`".to_owned()));
    }
    if let Some(name) = scalar(&source["chart"]) {
        // Argo CD writes OCI registries without a scheme.
        let url = if url.contains("://") { url.to_owned() } else { format!("oci://{url}") };
        return Some(Ok(ChartSource::Remote(RemoteChart::new(&url, &name, &revision))));
    }
    if url.starts_with("oci://") {
        return Some(Ok(ChartSource::Remote(RemoteChart::at(url, &revision))));
    }
    let path = scalar(&source["path"])?;
    match scope.roots.chart(&path) {
        None if source.get("helm").is_some() => Some(Err(format!("its chart {path} is not in this repository"))),
        None => None,
        Some(_) if is_pinned(&revision) => {
            Some(Err(format!("its chart comes from the git revision {revision}; check that out and test the chart")))
        }
        Some(chart) => Some(Ok(ChartSource::Local(chart))),
    }
}

/// Returns the repository and the branch of a source; `None` unless the source follows a git branch.
pub fn branch(source: &Value) -> Option<String> {
    let url = source["repoURL"].as_str()?.trim_end_matches('/').trim_end_matches(".git");
    let revision = scalar(&source["targetRevision"]).unwrap_or_else(|| "HEAD".to_owned());
    let is_branch = source.get("chart").is_none() && !url.starts_with("oci://") && !is_pinned(&revision);
    is_branch.then(|| format!("{} {revision}", url.to_lowercase()))
}

/// Returns whether a git revision looks like a commit or a version tag, as opposed to a branch.
pub fn is_pinned(revision: &str) -> bool {
    let is_commit = revision.len() >= 7 && revision.chars().all(|c| c.is_ascii_hexdigit());
    is_commit || revision.contains('.') && revision.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit())
}

fn installation(
    application: &Document,
    source: &Value,
    chart: ChartSource,
    mut files: Vec<PathBuf>,
    scope: &Scope<'_>,
) -> Result<Installation, String> {
    let helm = &source["helm"];
    let expand = |text: &Value| expand_variables(&scalar(text).unwrap_or_default(), application, source);
    let listed: Vec<String> = items(helm, "/valueFiles").iter().map(expand).collect();
    let mut values = values_files(&listed, source, &chart, scope)?;
    let object = helm.get("valuesObject").filter(|values| values.is_object()).map(Value::to_string);
    values.extend(object.or_else(|| scalar(&helm["values"])).map(Values::Inline));

    let namespace = scalar(&helm["namespace"])
        .or_else(|| scalar(&application.json["spec"]["destination"]["namespace"]))
        .unwrap_or_else(|| scope.target.namespace.clone());
    let mut options = HelmOptions {
        release: scalar(&helm["releaseName"]).or_else(|| Some(application.name().to_owned())),
        kube_version: scalar(&helm["kubeVersion"]),
        api_versions: items(helm, "/apiVersions").iter().filter_map(scalar).collect(),
        skips_schema: helm["skipSchemaValidation"] == true,
        ..HelmOptions::default()
    };
    for parameter in items(helm, "/parameters") {
        // Argo CD Image Updater writes `forcestring`, which works because Go ignores the case of JSON keys.
        let is_string = parameter["forceString"] == true || parameter["forcestring"] == true;
        let list = if is_string { &mut options.set_string } else { &mut options.set };
        list.push(assignment(&scalar(&parameter["name"]).unwrap_or_default(), &expand(&parameter["value"])));
    }
    for parameter in items(helm, "/fileParameters") {
        let path = expand(&parameter["path"]);
        let file = from_root(&path, source, &chart).and_then(|path| scope.roots.values_file(&path));
        let file = file.ok_or_else(|| format!("the file {path} of its fileParameters is not in this repository"))?;
        let text = scope.roots.boundary.text(&file).map_err(|error| format!("reading {path}: {error}"))?;
        let escaped = text.replace('\\', "\\\\").replace(',', "\\,").replace('{', "\\{");
        options.set_string.push(format!("{}={escaped}", scalar(&parameter["name"]).unwrap_or_default()));
        files.push(file);
    }
    let tool = DeployTool::of_application(application);
    Ok(Installation { chart, namespace, values, options, tool, files, assumptions: Vec::new() })
}

fn values_files(
    listed: &[String],
    source: &Value,
    chart: &ChartSource,
    scope: &Scope<'_>,
) -> Result<Vec<Values>, String> {
    let is_optional = source["helm"]["ignoreMissingValueFiles"] == true;
    // A glob pattern does not add a file that is also listed by name, or that an earlier pattern matched.
    let named = listed.iter().filter_map(|path| scope.roots.values_file(&from_root(path, source, chart)?));
    let mut taken: HashSet<PathBuf> = named.collect();
    let mut values = Vec::new();
    for path in listed {
        let mut files = match from_root(path, source, chart) {
            Some(pattern) if is_pattern(path) => scope.roots.values_files(&pattern)?,
            Some(file) => Vec::from_iter(scope.roots.values_file(&file)),
            None => {
                values.push(Values::Packaged { path: path.into(), is_optional });
                continue;
            }
        };
        if files.is_empty() && !is_optional {
            return Err(format!("its values file {path} is not in this repository"));
        }
        files.retain(|file| taken.insert(file.clone()) || !is_pattern(path));
        values.extend(files.into_iter().map(Values::File));
    }
    Ok(values)
}

/// Converts a path in the settings of `source` to a path from the repository root. Returns `None` for a path in a
/// downloaded chart.
fn from_root(path: &str, source: &Value, chart: &ChartSource) -> Option<String> {
    // `$values/a.yaml` is relative to the root of the source whose `ref` is `values`.
    match (path.strip_prefix('$').and_then(|rest| rest.split_once('/')), chart) {
        (Some((_, path)), _) => Some(path.to_owned()),
        (None, ChartSource::Remote(_)) => None,
        (None, ChartSource::Local(_)) if path.starts_with('/') => Some(path.to_owned()),
        (None, ChartSource::Local(_)) => Some(format!("{}/{path}", source["path"].as_str().unwrap_or_default())),
    }
}

//! Reads an Argo CD `Application`.

use serde_json::Value;

use super::release::{ChartSource, Installation, Values, assignment, scalar};
use super::scope::Scope;
use crate::deploy_tool::DeployTool;
use crate::sources::helm::RemoteChart;
use crate::sources::workload::items;
use crate::target::{Document, HelmOptions};

/// Returns whether an object is an `Application`.
pub fn is_application(document: &Document) -> bool {
    document.kind() == "Application" && document.group() == "argoproj.io"
}

/// Returns the sources of an `Application`. As in Argo CD, `sources` replaces `source`.
pub fn sources(application: &Document) -> &[Value] {
    match items(&application.json, "/spec/sources") {
        [] => std::slice::from_ref(&application.json["spec"]["source"]),
        sources => sources,
    }
}

/// Returns how an `Application` is synced.
pub fn tool(application: &Document) -> DeployTool {
    let prunes = application.json["spec"]["syncPolicy"]["automated"]["prune"] == true;
    if prunes { DeployTool::Argocd } else { DeployTool::ArgocdNoPrune }
}

/// Returns what each source with a chart installs, or the reason why it cannot be tested.
pub fn read(application: &Document, scope: &Scope<'_>) -> Vec<Result<Installation, String>> {
    let read_source = |source: &Value| {
        Some(chart_source(source, scope)?.and_then(|chart| installation(application, source, chart, scope)))
    };
    sources(application).iter().filter_map(read_source).collect()
}

/// Returns `None` for a directory that is not a chart, and for a source that only provides files.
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

/// Returns whether a git revision looks like a commit or a version tag, as opposed to a branch.
pub fn is_pinned(revision: &str) -> bool {
    let is_commit = revision.len() >= 7 && revision.chars().all(|c| c.is_ascii_hexdigit());
    is_commit || revision.contains('.') && revision.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit())
}

fn installation(
    application: &Document,
    source: &Value,
    chart: ChartSource,
    scope: &Scope<'_>,
) -> Result<Installation, String> {
    let helm = &source["helm"];
    if !items(helm, "/fileParameters").is_empty() {
        return Err("Squall does not read its fileParameters; pass the final manifests to `squall test -`".to_owned());
    }
    let mut values = Vec::new();
    for path in items(helm, "/valueFiles").iter().filter_map(Value::as_str) {
        values.extend(values_file(path, source, &chart, scope)?);
    }
    let object = helm.get("valuesObject").filter(|values| values.is_object()).map(Value::to_string);
    values.extend(object.or_else(|| scalar(&helm["values"])).map(Values::Inline));

    let namespace = scalar(&helm["namespace"])
        .or_else(|| scalar(&application.json["spec"]["destination"]["namespace"]))
        .unwrap_or_else(|| scope.target.namespace.clone());
    let mut options = HelmOptions {
        release: scalar(&helm["releaseName"]).or_else(|| Some(application.name().to_owned())),
        kube_version: scalar(&helm["kubeVersion"]),
        api_versions: items(helm, "/apiVersions").iter().filter_map(scalar).collect(),
        ..HelmOptions::default()
    };
    for parameter in items(helm, "/parameters") {
        let [name, mut value] = ["name", "value"].map(|field| scalar(&parameter[field]).unwrap_or_default());
        // Longer names come first, because one name may be the start of another.
        for (variable, replacement) in [
            ("ARGOCD_APP_NAMESPACE", namespace.as_str()),
            ("ARGOCD_APP_NAME", application.name()),
            ("ARGOCD_APP_REVISION_SHORT", "abcdef0"),
            ("ARGOCD_APP_REVISION", "abcdef0"),
        ] {
            value =
                value.replace(&format!("${{{variable}}}"), replacement).replace(&format!("${variable}"), replacement);
        }
        let list = if parameter["forceString"] == true { &mut options.set_string } else { &mut options.set };
        list.push(assignment(&name, &value));
    }
    Ok(Installation { chart, namespace, values, options, tool: tool(application), assumptions: Vec::new() })
}

fn values_file(path: &str, source: &Value, chart: &ChartSource, scope: &Scope<'_>) -> Result<Option<Values>, String> {
    let is_optional = source["helm"]["ignoreMissingValueFiles"] == true;
    // `$values/a.yaml` is relative to the root of the source whose `ref` is `values`.
    let in_other_source = path.strip_prefix('$').and_then(|rest| rest.split_once('/'));
    let from_root = match (in_other_source, chart) {
        (Some((_, path)), _) => path.to_owned(),
        (None, ChartSource::Remote(_)) => return Ok(Some(Values::Packaged { path: path.into(), is_optional })),
        (None, ChartSource::Local(_)) if path.starts_with('/') => path.to_owned(),
        (None, ChartSource::Local(_)) => format!("{}/{path}", source["path"].as_str().unwrap_or_default()),
    };
    match scope.roots.values_file(&from_root) {
        None if !is_optional => Err(format!("its values file {path} is not in this repository")),
        file => Ok(file.map(Values::File)),
    }
}

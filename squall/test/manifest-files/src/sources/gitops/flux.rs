//! Reads a Flux `HelmRelease`, as helm-controller does.

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::digest::{SHA256, digest};
use serde_json::Value;
use squall_api::manifest;

use super::release::{ChartSource, Installation, Values, assignment, scalar};
use super::scope::Scope;
use crate::deploy_tool::DeployTool;
use crate::sources::helm::RemoteChart;
use crate::sources::workload::items;
use crate::target::{Document, HelmOptions};

/// The maximum length of the name of a Helm release.
const MAX_RELEASE_NAME: usize = 53;

/// Returns whether an object is a `HelmRelease`.
pub fn is_release(document: &Document) -> bool {
    document.kind() == "HelmRelease" && document.group() == "helm.toolkit.fluxcd.io"
}

/// Returns the kind and the name in a reference to an object.
pub fn title(reference: &Value) -> String {
    ["kind", "name"].map(|field| reference[field].as_str().unwrap_or_default()).join(" ")
}

/// Returns what a `HelmRelease` installs, or the reason why it cannot be tested.
pub fn read(release: &Document, scope: &Scope<'_>) -> Result<Installation, String> {
    let spec = &release.json["spec"];
    let referenced = spec.get("chartRef").map(|reference| find(reference, release, scope)).transpose()?;
    let chart_spec = referenced.map_or(&spec["chart"]["spec"], |source| &source.json["spec"]);
    let chart = match referenced {
        Some(source) if source.kind() == "OCIRepository" => oci_chart(chart_spec),
        owner => chart_source(chart_spec, owner.unwrap_or(release), scope)?,
    };
    let own_namespace = release.namespace_or(&scope.target.namespace);
    let files = items(chart_spec, "/valuesFiles");
    let mut installation = Installation {
        values: values_files(chart_spec, &chart, scope)?,
        chart,
        namespace: scalar(&spec["targetNamespace"]).unwrap_or_else(|| own_namespace.to_owned()),
        options: HelmOptions {
            release: Some(release_name(release)),
            skips_schema: spec["upgrade"]["disableSchemaValidation"] == true,
            replaces_defaults: !files.is_empty() && files != ["values.yaml"],
            ..HelmOptions::default()
        },
        tool: DeployTool::of_helm_release(release),
        files: Vec::new(),
        assumptions: Vec::new(),
    };
    for reference in items(spec, "/valuesFrom") {
        add_values_from(reference, find(reference, release, scope).ok(), &mut installation)?;
    }
    // This comes last, so that it cannot hide a mistake.
    if !items(spec, "/postRenderers").is_empty() {
        return Err("Squall does not apply its postRenderers; pass the final manifests to `squall test -`".to_owned());
    }
    installation.values.extend(spec.get("values").map(|values| Values::Inline(values.to_string())));
    Ok(installation)
}

/// Resolves a reference, such as a `sourceRef`. `owner` is the object that contains the reference.
pub fn find<'a>(reference: &Value, owner: &Document, scope: &Scope<'a>) -> Result<&'a Document, String> {
    let namespace = reference["namespace"].as_str().unwrap_or(owner.namespace_or(""));
    let title = title(reference);
    let found = scope.catalog.find(scope.target, &title, namespace);
    found.ok_or_else(|| format!("its {title} is not in the manifests; add the path that defines it"))
}

fn oci_chart(spec: &Value) -> ChartSource {
    let version = ["digest", "semver", "tag"].iter().find_map(|field| scalar(&spec["ref"][field]));
    let version = version.filter(|version| version != "latest").unwrap_or_default();
    // An OCI tag has `_` in place of the `+` of a version.
    let chart = RemoteChart::at(spec["url"].as_str().unwrap_or_default(), &version.replace('_', "+"));
    ChartSource::Remote(RemoteChart { is_plain_http: spec["insecure"] == true, ..chart })
}

/// Finds the chart from the `spec` of a `HelmChart`. `owner` is the object that contains `spec`.
fn chart_source(spec: &Value, owner: &Document, scope: &Scope<'_>) -> Result<ChartSource, String> {
    let name = scalar(&spec["chart"]).ok_or("it names no chart")?;
    let reference = &spec["sourceRef"];
    let source = find(reference, owner, scope);
    if reference["kind"] == "HelmRepository" {
        let source = source?;
        let chart = RemoteChart::new(source.text("/spec/url"), &name, &scalar(&spec["version"]).unwrap_or_default());
        return Ok(ChartSource::Remote(RemoteChart {
            is_plain_http: source.json["spec"]["insecure"] == true,
            ..chart
        }));
    }
    if let Some(revision) = source.ok().and_then(pinned_revision) {
        return Err(format!("its chart comes from the git revision {revision}; check that out and test the chart"));
    }
    let chart = scope.roots.chart(&name).map(ChartSource::Local);
    chart.ok_or_else(|| format!("its chart {name} of {} is not in this repository", title(reference)))
}

/// Returns the revision that a `GitRepository` is pinned to; `None` if it follows a branch.
pub fn pinned_revision(source: &Document) -> Option<String> {
    ["commit", "semver", "tag"].iter().find_map(|field| scalar(&source.json["spec"]["ref"][field]))
}

fn values_files(spec: &Value, chart: &ChartSource, scope: &Scope<'_>) -> Result<Vec<Values>, String> {
    let is_optional = spec["ignoreMissingValuesFiles"] == true;
    let mut values = Vec::new();
    for path in items(spec, "/valuesFiles").iter().filter_map(Value::as_str) {
        match (chart, scope.roots.values_file(path)) {
            (ChartSource::Remote(_), _) => values.push(Values::Packaged { path: path.into(), is_optional }),
            (ChartSource::Local(_), Some(file)) => values.push(Values::File(file)),
            (ChartSource::Local(_), None) if is_optional => {}
            (ChartSource::Local(_), None) => return Err(format!("its values file {path} is not in this repository")),
        }
    }
    Ok(values)
}

fn add_values_from(
    reference: &Value,
    object: Option<&Document>,
    installation: &mut Installation,
) -> Result<(), String> {
    let key = reference["valuesKey"].as_str().unwrap_or("values.yaml");
    let title = title(reference);
    let is_secret = reference["kind"] == "Secret";
    let is_mapping = |text: &str| manifest::parse(text).is_ok_and(|values| values.is_object());
    match (object.and_then(|object| entry(object, key)), scalar(&reference["targetPath"])) {
        (Some(text), Some(path)) => match ['"', '\''].iter().find_map(|it| text.strip_prefix(*it)?.strip_suffix(*it)) {
            Some(quoted) => installation.options.set_string.push(assignment(&path, quoted)),
            None => installation.options.set.push(assignment(&path, &text)),
        },
        (Some(text), None) if !is_secret || is_mapping(&text) => installation.values.push(Values::Inline(text)),
        (None, _) if reference["optional"] == true => {}
        // Secrets are usually encrypted or kept elsewhere, and rarely affect a rollout. So test without them.
        (_, Some(path)) if is_secret => {
            installation.options.set_string.push(assignment(&path, "placeholder"));
            installation.assumptions.push(format!("the value {path} from {title} was made up"));
        }
        _ if is_secret => {
            installation.assumptions.push(format!("the values in {title} cannot be read here, and were left out"));
        }
        _ => return Err(format!("it takes values from the key {key} of {title}, which is not in the manifests")),
    }
    Ok(())
}

/// Returns the keys of a ConfigMap or a Secret.
pub fn keys(object: &Document) -> impl Iterator<Item = &String> {
    ["data", "stringData"].iter().filter_map(|field| object.json[field].as_object()).flat_map(|entries| entries.keys())
}

/// Returns the value of a key in a ConfigMap or a Secret.
pub fn entry(object: &Document, key: &str) -> Option<String> {
    let data = object.json["data"][key].as_str();
    if object.kind() != "Secret" {
        return data.map(str::to_owned);
    }
    // kustomize wraps long values, so remove the line breaks before decoding.
    let decoded = || String::from_utf8(BASE64_STANDARD.decode(data?.replace('\n', "")).ok()?).ok();
    scalar(&object.json["stringData"][key]).or_else(decoded)
}

/// Returns the release name, `targetNamespace` and `storageNamespace` of a `HelmRelease`. If any of them changes, Flux
/// uninstalls the old release first.
pub fn installed_as(object: &Document) -> Option<[String; 3]> {
    let namespace =
        |field: &str| scalar(&object.json["spec"][field]).unwrap_or_else(|| object.namespace_or("").to_owned());
    is_release(object).then(|| [release_name(object), namespace("targetNamespace"), namespace("storageNamespace")])
}

fn release_name(release: &Document) -> String {
    let name = match (release.text("/spec/releaseName"), release.text("/spec/targetNamespace")) {
        ("", "") => release.name().to_owned(),
        ("", namespace) => format!("{namespace}-{}", release.name()),
        (name, _) => name.to_owned(),
    };
    if name.len() <= MAX_RELEASE_NAME {
        return name;
    }
    // Flux shortens a long name to 40 characters, and appends 12 digits of the name's hash.
    let hash: String = digest(&SHA256, name.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{name:.40}-{hash:.12}")
}

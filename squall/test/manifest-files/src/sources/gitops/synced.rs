//! Finds the directories that a Flux `Kustomization` or an Argo CD `Application` applies. Also reads the settings for
//! each directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use squall_collections::CollectMap;

use super::release::scalar;
use super::scope::Scope;
use super::{argo, flux};
use crate::customization::Customization;
use crate::deploy_tool::DeployTool;
use crate::sources::git::repository_name;
use crate::sources::workload::items;
use crate::sources::{helm, kustomize, paths};
use crate::target::Document;

/// The source that `flux bootstrap` creates. It points to the repository with the cluster's configuration.
const BOOTSTRAP_SOURCE: &str = "GitRepository flux-system";

/// A directory that a Flux `Kustomization` or an Argo CD `Application` applies.
#[derive(Debug, Clone)]
pub struct Synced {
    /// The `Kustomization` or the `Application`.
    pub object: Document,
    /// The name of the [target](crate::target) that contains the object.
    pub parent: String,
    /// The directory.
    pub path: PathBuf,
    /// Whether the directory has a kustomization file.
    pub is_overlay: bool,
    /// Whether Flux or Argo CD also searches the subdirectories for manifests.
    pub is_recursive: bool,
    /// The pattern of the files that Argo CD reads; `None` for all.
    pub include: Option<String>,
    /// The pattern of the files that Argo CD leaves out.
    pub exclude: Option<String>,
    /// The namespace for objects that do not specify one.
    pub namespace: Option<String>,
    /// The tool that applies the directory.
    pub tool: DeployTool,
    /// The kustomize settings of `object`, such as its patches and images.
    pub customization: Customization,
    /// Further files that supply settings. The file of `object` itself is not listed.
    pub files: Vec<PathBuf>,
    /// The Secrets that supply variables.
    pub secrets: Vec<Document>,
    /// A note for each setting that Squall could not apply.
    pub assumptions: Vec<String>,
}

/// Returns the local directories that `object` applies.
pub fn synced_directories(object: &Document, scope: &Scope<'_>) -> Vec<Synced> {
    match object {
        _ if argo::is_application(object) => {
            argo::sources(object).iter().filter_map(|it| of_source(object, it, scope)).collect()
        }
        _ if is_sync(object) => Vec::from_iter(of_kustomization(object, scope)),
        _ => Vec::new(),
    }
}

/// Returns whether an object makes Flux or Argo CD apply a directory.
pub fn is_sync(document: &Document) -> bool {
    argo::is_application(document)
        || document.kind() == "Kustomization" && document.group() == "kustomize.toolkit.fluxcd.io"
}

impl Synced {
    fn verbatim(object: &Document, path: PathBuf, tool: DeployTool, scope: &Scope<'_>) -> Self {
        Self {
            object: object.clone(),
            parent: scope.target.name.clone(),
            is_overlay: kustomize::file_in(&path).is_some(),
            path,
            is_recursive: false,
            include: None,
            exclude: None,
            namespace: None,
            tool,
            customization: Customization::default(),
            files: Vec::new(),
            secrets: Vec::new(),
            assumptions: Vec::new(),
        }
    }
}

fn of_source(application: &Document, source: &Value, scope: &Scope<'_>) -> Option<Synced> {
    let path = scope.roots.directory(source["path"].as_str()?).filter(|path| !helm::is_chart(path))?;
    // An `.argocd-source` file can override the settings. Do not report an unreadable one, because `argo::read` does.
    let (source, files) = argo::with_overrides(application, source, scope).ok()?;
    // The path `.` exists in every repository, so it does not show that the source is this one.
    let is_foreign = source["path"].as_str().is_some_and(paths::is_root)
        && !scope.own_sources.is_empty()
        && !argo::branch(&source).is_some_and(|it| scope.own_sources.contains(&it));
    let is_other_type = ["chart", "helm", "plugin"].iter().any(|field| source.get(field).is_some());
    if is_foreign
        || source["repoURL"].as_str().is_some_and(|url| url.starts_with("oci://"))
        || is_other_type
        || source["targetRevision"].as_str().is_some_and(argo::is_pinned)
    {
        return None;
    }
    let mut synced = Synced::verbatim(application, path, DeployTool::of_application(application), scope);
    synced.namespace = scalar(&application.json["spec"]["destination"]["namespace"]);
    [synced.include, synced.exclude] = ["include", "exclude"].map(|field| scalar(&source["directory"][field]));
    synced.is_overlay &= synced.include.is_none() && synced.exclude.is_none();
    synced.is_recursive = !synced.is_overlay && source["directory"]["recurse"] == true;
    synced.files = files;
    if !synced.is_overlay {
        return Some(synced);
    }
    let (settings, result) = (&source["kustomize"], &mut synced.customization);
    let expand = |text: &Value| argo::expand_variables(&scalar(text).unwrap_or_default(), application, &source);
    let expand_all = |entries: &Value| -> Value {
        entries.as_object().into_iter().flatten().map(|(key, value)| (key, expand(value))).collect()
    };
    for field in ["namespace", "namePrefix", "nameSuffix", "patches", "commonAnnotations"] {
        result.set(field, settings[field].clone());
    }
    if settings["commonAnnotationsEnvsubst"] == true {
        result.set("commonAnnotations", expand_all(&settings["commonAnnotations"]));
    }
    let labels = expand_all(&settings["commonLabels"]);
    let in_templates = settings["labelIncludeTemplates"] == true;
    match settings["labelWithoutSelector"] == true {
        true => result.set("labels", json!([{"pairs": labels, "includeTemplates": in_templates}])),
        false => result.set("commonLabels", labels),
    }
    result.set("components", components(settings, &synced.path));
    result.set("images", items(settings, "/images").iter().map(|it| image(&expand(it))).collect());
    let replicas = items(settings, "/replicas").iter().map(|item| {
        let count = item["count"].as_str().and_then(|count| count.parse::<i64>().ok());
        json!({"name": item["name"], "count": count.map_or_else(|| item["count"].clone(), Value::from)})
    });
    result.set("replicas", replicas.collect());
    Some(synced)
}

/// Parses `[NAME=]IMAGE[:TAG][@DIGEST]`.
fn image(text: &str) -> Value {
    let (name, image) = text.split_once('=').map_or((None, text), |(name, image)| (Some(name), image));
    let (image, digest) = image.split_once('@').unwrap_or((image, ""));
    let (image, tag) = image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, ""));
    let new_name = if name.is_some() { image } else { "" };
    let fields = [("name", name.unwrap_or(image)), ("newName", new_name), ("newTag", tag), ("digest", digest)];
    fields.into_iter().filter(|(_, value)| !value.is_empty()).collect_map()
}

fn components(settings: &Value, directory: &Path) -> Value {
    let is_used = |path: &&str| settings["ignoreMissingComponents"] != true || directory.join(path).exists();
    items(settings, "/components").iter().filter_map(Value::as_str).filter(is_used).collect()
}

fn of_kustomization(object: &Document, scope: &Scope<'_>) -> Option<Synced> {
    let spec = &object.json["spec"];
    let path = scope.roots.directory(object.text("/spec/path")).filter(|_| reads_work_tree(object, scope))?;
    let mut synced = Synced::verbatim(object, path, DeployTool::of_kustomization(object), scope);
    synced.is_recursive = !synced.is_overlay;
    let result = &mut synced.customization;
    for field in ["namePrefix", "nameSuffix"] {
        result.set(field, spec[field].clone());
    }
    // The Flux object and the kustomization file may both override an image. If the Flux object omits the new name or
    // version, write `*`, which keeps the value from the file.
    let images = items(spec, "/images").iter().map(|own| {
        let version = own.get("newTag").or(own.get("digest")).is_none().then_some("*");
        let mut image = json!({"newName": "*"});
        argo::merge(&mut image, &json!({"newTag": version, "digest": version}));
        argo::merge(&mut image, own);
        image
    });
    result.set("images", images.collect());
    result.set("namespace", spec["targetNamespace"].clone());
    result.set("buildMetadata", spec["buildMetadata"].clone());
    result.set("patchesStrategicMerge", items(spec, "/patchesStrategicMerge").iter().map(Value::to_string).collect());
    let steps = items(spec, "/patchesJson6902")
        .iter()
        .map(|it| json!({"target": it["target"], "patch": it["patch"].to_string()}));
    result.set("patchesJson6902", steps.collect());
    result.set("components", components(spec, &synced.path));
    // Unlike kustomize's own fields for labels and annotations, `commonMetadata` leaves pod templates alone.
    let common = spec["commonMetadata"].as_object().cloned().map(|mut metadata| {
        metadata.retain(|_, entries| entries.is_object());
        metadata.insert("name".to_owned(), "any".into());
        let patch = json!({"apiVersion": "v1", "kind": "Any", "metadata": metadata});
        json!({"target": {"name": ".*"}, "patch": squall_api::manifest::to_yaml(&patch)})
    });
    result.set("patches", items(spec, "/patches").iter().cloned().chain(common).collect());
    result.variables = variables(object, scope, &mut synced.assumptions);
    let sources = || items(spec, "/postBuild/substituteFrom").iter().map(|it| flux::find(it, object, scope).ok());
    let is_complete = result.variables.is_some() && sources().all(|source| source.is_some());
    result.variable_names = is_complete.then(|| sources().flatten().flat_map(flux::keys).cloned().collect());
    synced.secrets = sources().flatten().filter(|source| source.kind() == "Secret").cloned().collect();
    Some(synced)
}

/// Returns whether the source of a `Kustomization` appears to be a branch of this repository.
pub fn reads_work_tree(object: &Document, scope: &Scope<'_>) -> bool {
    let reference = &object.json["spec"]["sourceRef"];
    let source = flux::find(reference, object, scope).ok();
    if reference["kind"] != "GitRepository" || source.and_then(flux::pinned_revision).is_some() {
        return false;
    }
    let repository = |source: &Document| repository_name(source.text("/spec/url"));
    let known = &scope.catalog.own_repositories;
    match source.zip(scope.catalog.find(scope.target, BOOTSTRAP_SOURCE, "")) {
        Some((source, own)) => repository(source) == repository(own),
        None if !known.is_empty() && source.is_some_and(|it| !known.contains(&repository(it))) => false,
        // The path `.` exists in every repository, so it does not show that the source is this repository.
        None => flux::title(reference) == BOOTSTRAP_SOURCE || !paths::is_root(object.text("/spec/path")),
    }
}

/// Returns the variables of `postBuild`.
fn variables(object: &Document, scope: &Scope<'_>, assumptions: &mut Vec<String>) -> Option<BTreeMap<String, String>> {
    let settings = &object.json["spec"]["postBuild"];
    let mut variables = BTreeMap::new();
    for reference in items(settings, "/substituteFrom") {
        let is_readable = |source: &&Document| source.written().get("sops").is_none();
        match flux::find(reference, object, scope).ok().filter(is_readable) {
            Some(source) => {
                variables.extend(flux::keys(source).filter_map(|key| Some((key.clone(), flux::entry(source, key)?))));
            }
            None => assumptions.push(format!("the variables in {} cannot be read here", flux::title(reference))),
        }
    }
    let inline = settings["substitute"].as_object().into_iter().flatten();
    variables.extend(inline.map(|(name, value)| (name.clone(), scalar(value).unwrap_or_default())));
    variables.values_mut().for_each(|value| value.retain(|c| c != '\n'));
    (!variables.is_empty() || !assumptions.is_empty() || settings["substituteStrategy"] == "Always")
        .then_some(variables)
}

//! Sorts the documents into three groups: accepted by a cluster, rejected by a cluster, and of a custom kind.

use std::collections::HashMap;
use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::decode::{self, FieldValidation};
use squall_api::field::Errors;
use squall_api::pod_security::Policy;
use squall_api::{Kind, apply, manifest, meta};
use squall_manifest_files::deploy_tool::{DeployTool, Program};
use squall_manifest_files::quoted_input::without_quoted_input;
use squall_manifest_files::target::{Document, Location, Objection, ObjectionKind, Target, TargetKind};
use squall_objects::api_versions::{self, Unserved};
use squall_workload::content::details::Content;
use squall_workload::content::json::{items, text};
use squall_workload::object::Object;

use super::legacy_addresses;
use crate::manifests::{Manifests, Problem, ProblemKind};

/// The `metadata` fields that the apiserver sets. The output of `kubectl get` has them.
const SERVER_FIELDS: [&str; 9] = [
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generation",
    "managedFields",
    "ownerReferences",
    "resourceVersion",
    "uid",
];
/// Custom kinds that run pods without a visible pod template.
const INDIRECT_WORKLOADS: [(&str, &str); 6] = [
    ("argoproj.io", "Application"),
    ("argoproj.io", "ApplicationSet"),
    ("helm.cattle.io", "HelmChart"),
    ("helm.toolkit.fluxcd.io", "HelmRelease"),
    ("kustomize.toolkit.fluxcd.io", "Kustomization"),
    ("serving.knative.dev", "Service"),
];
/// The built-in kinds of workload that are tested.
const TESTED_KINDS: [&str; 3] = ["DaemonSet", "Deployment", "StatefulSet"];

/// A reason for rejecting an object.
pub struct Rejection {
    /// The path of the field, such as `spec.containers[0].name`.
    pub field: String,
    pub message: String,
}

impl Rejection {
    /// Describes an unknown field that the deploy tool drops.
    pub fn ignored_field(field: String) -> Self {
        Self { message: format!("unknown field {field:?} has no effect, and strict validation rejects it"), field }
    }

    /// Returns the JSON pointer of the field.
    pub fn pointer(&self) -> String {
        self.field.split(['.', '[', ']']).filter(|part| !part.is_empty()).map(|part| format!("/{part}")).collect()
    }
}

/// Validates the documents of a [`Target`] for the Kubernetes version `kubernetes_minor`. `None` means a current
/// version.
pub fn classify(target: Target, kubernetes_minor: Option<u32>) -> Manifests {
    let mut classified = Manifests { target, ..Manifests::default() };
    let manifests = &mut classified;
    for error in &manifests.target.errors {
        manifests.problems.push(Problem {
            kind: ProblemKind::Rejected,
            object: String::new(),
            location: error.location.clone(),
            message: without_quoted_input(&error.message),
        });
    }
    manifests.problems.extend(manifests.target.objections.iter().map(problem_of));
    report_duplicates(manifests);
    for index in 0..manifests.target.documents.len() {
        if is_generated(manifests.document(index)) {
            manifests.superseded.insert(index);
        }
        if manifests.superseded.contains(&index) {
            continue;
        }
        manifests.problems.extend(duplicate_key(manifests.document(index), manifests.target.tool));
        let document = manifests.document(index);
        let api_version = document.text("/apiVersion");
        let kind = document.kind();
        let result = match Kind::of_manifest(api_version, kind) {
            Some(kind) => accept(manifests, index, kind, kubernetes_minor),
            None if api_version.is_empty() || kind.is_empty() => {
                Err(Rejection { field: String::new(), message: "an object needs `kind` and `apiVersion`".to_owned() })
            }
            None => match api_versions::classify(api_version, kind, kubernetes_minor) {
                Unserved::Invalid(message) => Err(Rejection { field: "apiVersion".to_owned(), message }),
                Unserved::Unknown => {
                    manifests.custom.push(index);
                    Ok(())
                }
            },
        };
        if let Err(rejection) = result {
            reject(manifests, index, &rejection);
        }
    }
    manifests.contents = contents(manifests);
    classified
}

fn problem_of(objection: &Objection) -> Problem {
    let Objection { kind, object, location, message, is_error } = objection.clone();
    let kind = match (kind, is_error) {
        (ObjectionKind::Refused, true) => ProblemKind::NotApplicable,
        (ObjectionKind::Refused, false) => ProblemKind::IgnoredField,
        (ObjectionKind::NotDeployed, true) => ProblemKind::NotDeployed,
        (ObjectionKind::NotDeployed, false) => ProblemKind::PossiblyNotDeployed,
    };
    Problem { kind, object, location, message }
}

/// Returns the content of each document. For an accepted object, the content includes Kubernetes' defaults.
fn contents(manifests: &Manifests) -> Vec<Arc<Content>> {
    let mut objects = manifests.objects.iter().peekable();
    let content = |(index, document): (usize, &Document)| match objects.next_if(|object| object.document == index) {
        Some(object) => Arc::clone(&object.content),
        None => Arc::new(Content::read(&document.json, document.namespace_or(&manifests.target.namespace))),
    };
    manifests.target.documents.iter().enumerate().map(content).collect()
}

/// Reports that a cluster rejects a document.
pub fn reject(manifests: &mut Manifests, index: usize, rejection: &Rejection) {
    report(manifests, index, ProblemKind::Rejected, rejection);
    if runs_pods(manifests.document(index)) && manifests.document(index).lender.is_none() {
        manifests.skip(index, "a cluster would reject it");
    }
}

/// Reports the objects that are defined twice. As with `kubectl apply`, the last definition wins.
fn report_duplicates(manifests: &mut Manifests) {
    let Manifests { target, problems, superseded, .. } = manifests;
    let mut latest = HashMap::new();
    for (index, document) in target.documents.iter().enumerate().filter(|(_, document)| !document.name().is_empty()) {
        let key = [document.group(), document.kind(), document.namespace_or(&target.namespace), document.name()];
        let Some(earlier) = latest.insert(key, index) else { continue };
        superseded.insert(earlier);
        let earlier = &target.documents[earlier];
        // Do not report a duplicate if either copy is a Helm hook. Charts often define a temporary copy of an object as
        // a hook.
        if is_helm_hook(earlier) || is_helm_hook(document) {
            continue;
        }
        let (kind, comparison) = match earlier.json == document.json {
            true => (ProblemKind::Repetition, "identically"),
            false => (ProblemKind::Conflict, "differently, and only this later definition is tested"),
        };
        problems.push(Problem {
            kind,
            object: document.title(),
            location: document.location(""),
            message: format!("duplicate definition: {} defines it {comparison}", earlier.location("")),
        });
    }
}

/// Reports a key that occurs twice. Flux runs kustomize on every object except Helm hooks, and kustomize rejects
/// duplicate keys. Other tools use the last value.
fn duplicate_key(document: &Document, tool: DeployTool) -> Option<Problem> {
    let key = document.duplicate_key.as_ref().filter(|_| document.lender.is_none())?;
    let (kind, effect) = if tool.program == Program::Flux && !is_helm_hook(document) {
        (ProblemKind::NotApplicable, "which Flux rejects")
    } else {
        key.is_conflict.then_some((ProblemKind::IgnoredField, "so its first value is lost"))?
    };
    let location = Location { file: document.file.clone(), line: key.line };
    let message = format!("the key {:?} occurs twice in one mapping, {effect}", key.name);
    Some(Problem { kind, object: document.title(), location, message })
}

fn is_helm_hook(document: &Document) -> bool {
    !document.text("/metadata/annotations/helm.sh~1hook").is_empty()
}

/// Whether a known controller created the object. Examples are the pods and ReplicaSets in `kubectl get all -o yaml`.
fn is_generated(document: &Document) -> bool {
    items(&document.json, "/metadata/ownerReferences").any(|owner| {
        let is_built_in = Kind::of_manifest(text(owner, "/apiVersion"), text(owner, "/kind")).is_some();
        owner["controller"] == true && (is_built_in || owner["kind"] == "Rollout")
    })
}

/// Whether an object seems to run pods.
pub fn runs_pods(document: &Document) -> bool {
    TESTED_KINDS.contains(&document.kind())
        || INDIRECT_WORKLOADS.contains(&(document.group(), document.kind()))
        // The `image` of Flux's `ImageRepository` is only scanned.
        || (document.group() != "image.toolkit.fluxcd.io" && document.json.get("spec").is_some_and(has_containers))
}

fn has_containers(value: &Value) -> bool {
    value.as_object().is_some_and(|fields| {
        fields.get("containers").is_some_and(Value::is_array)
            || fields.contains_key("image")
            || fields.values().any(has_containers)
    })
}

/// Validates an object as an apiserver would, and adds it to the model.
fn accept(manifests: &mut Manifests, index: usize, kind: Kind, kubernetes_minor: Option<u32>) -> Result<(), Rejection> {
    let document = manifests.document(index);
    // The output of `kubectl get` may have fields that are newer than Squall.
    let is_from_cluster = !manifest::meta(&document.json, "uid").is_empty();
    let is_chart = matches!(manifests.target.kind, TargetKind::Chart { .. });
    let mut json = without_server_fields(&document.json);
    // Helm sends null fields to the server, but `kubectl apply` does not.
    if !is_chart {
        manifest::remove_nulls(&mut json);
    }
    let namespace = if kind.info().is_namespaced() { document.namespace_or(&manifests.target.namespace) } else { "" };
    let namespace = namespace.to_owned();
    let tool = manifests.target.tool;
    let is_server_side = tool.applies_server_side(document) && !is_from_cluster;
    if let Some(field) = decode::unknown_fields(kind, &json).into_iter().next() {
        let message =
            decode::from_json(kind, json.clone(), FieldValidation::Strict).err().map(|error| error.to_string());
        let rejection = Rejection { field, message: message.unwrap_or_default() };
        if !is_from_cluster && !is_chart && document.lender.is_none() {
            // Do not test the workload if the unknown field is in its pod template. The field may be a misspelling, and
            // Squall's rules would then report the intended field as missing. An unknown field elsewhere does not
            // prevent the test.
            let is_valid = || matches!(with_defaults(kind, &json, index, namespace.clone()), Ok((_, None)));
            if !TESTED_KINDS.contains(&document.kind()) || rejection.field.starts_with("spec.template") || !is_valid() {
                return Err(rejection);
            }
            report(manifests, index, ProblemKind::NotApplicable, &rejection);
        } else if is_server_side {
            let message = format!("server-side apply rejects the unknown field {:?}", rejection.field);
            report(manifests, index, ProblemKind::NotApplicable, &Rejection { message, ..rejection });
        } else {
            report(manifests, index, ProblemKind::IgnoredField, &Rejection::ignored_field(rejection.field));
        }
    }
    if (is_server_side || tool.is_helm())
        && let Some(error) = apply::ambiguities(kind, None, &json).first()
    {
        let (problem, message) = match is_server_side {
            true => (ProblemKind::NotApplicable, format!("server-side apply rejects {error}")),
            false => (ProblemKind::IgnoredField, format!("Helm 4 and Flux would reject {error}")),
        };
        report(manifests, index, problem, &Rejection { field: ambiguous_field(kind, &json), message });
    }
    // Ignore the errors of a Job that was exported from a cluster. Its selector was generated by the server, and
    // validation rejects such a selector in a new Job.
    let is_existing_job = is_from_cluster && kind.info().kind == "Job";
    match with_defaults(kind, &json, index, namespace.clone())? {
        (_, Some(rejection)) if !is_existing_job => {
            let Some(lenient) = legacy_addresses::as_accepted(&json, kubernetes_minor) else { return Err(rejection) };
            let (object, remaining) = with_defaults(kind, &lenient, index, namespace)?;
            remaining.map_or(Ok(()), Err)?;
            let message =
                format!("Kubernetes 1.{} will reject it: {}", legacy_addresses::STRICT_SINCE, rejection.message);
            report(manifests, index, ProblemKind::IgnoredField, &Rejection { message, ..rejection });
            manifests.objects.push(object);
        }
        (object, _) => manifests.objects.push(object),
    }
    Ok(())
}

/// Validates a built-in object that was derived from the document at `index`. Unknown fields are dropped.
pub fn admit_generated(json: &Value, index: usize, namespace: &str) -> Result<Object, Rejection> {
    let kind = Kind::of_manifest(text(json, "/apiVersion"), text(json, "/kind"));
    let kind = kind.ok_or_else(|| Rejection { field: "kind".to_owned(), message: "unknown kind".to_owned() })?;
    let (object, rejection) = with_defaults(kind, json, index, namespace.to_owned())?;
    rejection.map_or(Ok(object), Err)
}

/// Decodes an object and adds its defaults. Also returns its first validation error.
fn with_defaults(
    kind: Kind,
    json: &Value,
    index: usize,
    namespace: String,
) -> Result<(Object, Option<Rejection>), Rejection> {
    let decoded = decode::from_json(kind, json.clone(), FieldValidation::Ignore);
    let mut object =
        decoded.map_err(|error| Rejection { field: undecodable_field(kind, json), message: error.to_string() })?.object;
    let metadata = object.meta_mut();
    metadata.namespace.clone_from(&namespace);
    if metadata.name.is_empty() && !metadata.generate_name.is_empty() {
        metadata.name = format!("{}{index}", metadata.generate_name);
    }
    // Keep a copy of a Secret, because Squall's rules read its plain text. `set_defaults` encodes `stringData` into
    // `data`.
    let plain_secret = (kind == Kind::Secret).then(|| object.to_json());
    object.set_defaults();
    // Take the JSON before `prepare_create` adds generated fields. A server would reject those fields in a request.
    let mut json = object.to_json();
    if let Some(mut secret) = plain_secret {
        secret["type"] = json["type"].take();
        json = secret;
    }
    let json = without_server_fields(&json);
    // Validation requires a service account for a projected token. In a cluster, admission sets the default account
    // first, so do the same here.
    if let squall_api::Object::Pod(pod) = &mut object
        && pod.spec.service_account_name.is_empty()
    {
        "default".clone_into(&mut pod.spec.service_account_name);
    }
    object.prepare_create();
    let mut errors = Errors::default();
    meta::validate(kind, object.meta(), &mut errors);
    object.validate(&mut errors);
    if kind == Kind::Namespace {
        errors.append(Policy::label_errors(&object.meta().labels));
    }
    let rejection =
        errors.iter().next().map(|first| Rejection { field: first.cause().field, message: first.to_string() });
    let name = object.meta().name.clone();
    let content = Arc::new(Content::read(&json, &namespace));
    Ok((Object { document: index, kind, namespace, name, content, json }, rejection))
}

/// Returns the path of the innermost field that causes a decoding error. The decoder's own message is not enough,
/// because its path has no list indexes.
fn undecodable_field(kind: Kind, json: &Value) -> String {
    innermost_field(json, |part| decode::from_json(kind, part, FieldValidation::Ignore).is_err())
}

/// Returns the path of a list in which two items have the same key.
fn ambiguous_field(kind: Kind, json: &Value) -> String {
    innermost_field(json, |part| {
        apply::ambiguities(kind, None, &part).iter().any(|it| it.contains("duplicate entries"))
    })
}

/// Narrows a problem down to one field, and returns the field's path. At each level, the search tests each child
/// without its siblings. It descends into the first child that still has the problem.
///
/// A list item without a `name` gets its index as its name before `has_problem` is called.
fn innermost_field(json: &Value, has_problem: impl Fn(Value) -> bool) -> String {
    let mut path: Vec<(String, bool)> = Vec::new();
    let mut current = json;
    loop {
        let fields = current.as_object().into_iter().flatten().map(|(name, child)| (name.clone(), child));
        let mut children =
            fields.chain(items(current, "").enumerate().map(|(index, child)| (index.to_string(), child)));
        let is_item = current.is_array();
        let fails = |(name, child): &(String, &Value)| {
            let wrap = |mut inner: Value, name: &str, is_item: bool| {
                if let Some(fields) = inner.as_object_mut().filter(|_| is_item) {
                    fields.entry("name").or_insert_with(|| name.into());
                }
                if is_item { json!([inner]) } else { json!({name: inner}) }
            };
            let start = wrap((*child).clone(), name, is_item);
            let isolated = path.iter().rev().fold(start, |inner, (name, is_item)| wrap(inner, name, *is_item));
            has_problem(isolated)
        };
        let Some((name, child)) = children.find(fails) else { break };
        path.push((name, is_item));
        current = child;
    }
    path.into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(".")
}

/// Returns a copy of an object, without `status` and without the server-set metadata.
pub fn without_server_fields(json: &Value) -> Value {
    let mut json = json.clone();
    if let Some(fields) = json.as_object_mut() {
        fields.remove("status");
    }
    if let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|name, _| !SERVER_FIELDS.contains(&name.as_str()));
    }
    json
}

/// Adds a problem of a document to the model.
pub fn report(manifests: &mut Manifests, index: usize, kind: ProblemKind, rejection: &Rejection) {
    // Skip an object that belongs to another chart or overlay. Its problems are reported when that chart or overlay is
    // tested.
    let Some(document) = Some(manifests.document(index)).filter(|document| document.lender.is_none()) else { return };
    let location = document.location(&rejection.pointer());
    let problem = Problem { kind, object: document.title(), location, message: rejection.message.clone() };
    manifests.problems.push(problem);
    manifests.refused.extend(matches!(kind, ProblemKind::Rejected | ProblemKind::NotApplicable).then_some(index));
}

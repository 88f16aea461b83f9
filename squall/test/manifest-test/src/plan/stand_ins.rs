//! The test cluster for `squall chaos sweep`, in which the user's own command updates the objects.
//!
//! That command would undo any change to the objects, so they stay as they are. Instead, an admission policy adapts each
//! pod as `pods` adapts its template. It replaces a field only while that has its old value, so that whatever the update
//! changes takes effect.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use squall_api::labels::Labels;
use squall_api::{duration, manifest};
use squall_lab::argo;
use squall_lab::runner::FAST_TIMING_DIVISOR;
use squall_manifest_model::{Model, Shutdown, Workload, items, text};
use squall_objects::ObjectId;

use super::batch::Batch;
use super::references::{AUTOMATIC, references_of, stub, with_keys_if_empty};
use super::setup::Setup;
use super::{images, nodes, placement, pods};
use crate::check::Check;

const CHECK: Check = Check::Rollout;
/// The kinds that would call a simulated container, or block the requests of the test.
const LEFT_OUT: [&str; 4] =
    ["APIService", "MutatingWebhookConfiguration", "NetworkPolicy", "ValidatingWebhookConfiguration"];
/// The fields of a container that decide how it runs.
const CONTAINER_FIELDS: [&str; 8] =
    ["args", "command", "lifecycle", "livenessProbe", "ports", "readinessProbe", "resources", "startupProbe"];
/// The fields of a pod that are not replaced as a whole.
const KEPT_POD_FIELDS: [&str; 5] =
    ["automountServiceAccountToken", "containers", "initContainers", "securityContext", "volumes"];

/// The objects of a target, and what a cluster needs to run them.
pub struct StandIns {
    /// Nodes, definitions of kinds, classes and admission policies.
    pub preparation: Vec<Value>,
    /// The user's objects, each with its namespace.
    pub objects: Vec<Value>,
    /// The objects that pods refer to, but the target lacks.
    pub stubs: Vec<Value>,
    /// The entries of the image catalog, for the `fast` timing.
    pub images: Vec<Map<String, Value>>,
    /// The number of nodes.
    pub nodes: usize,
}

impl StandIns {
    /// Adapts a test cluster to a target.
    #[must_use]
    pub fn of(model: &Model) -> Self {
        let batch = Batch::of(model, (0..model.workloads.len()).collect());
        let mut references = references_of(model.objects_and_stand_ins().map(|object| &object.json));
        references.retain(|id, _| !AUTOMATIC.contains(&[&id.kind, &id.name]));
        let (definitions, objects): (Vec<Value>, Vec<Value>) = (objects(model).into_iter())
            .map(|object| {
                with_keys_if_empty(&object, &references.remove(&ObjectId::of(&object, "")).unwrap_or_default())
            })
            .partition(|object| object["kind"] == "CustomResourceDefinition");
        let mut preparation = nodes::objects(model, &batch, CHECK, Setup::default());
        preparation.extend(missing_definitions(model, &definitions).into_iter().chain(definitions));
        preparation.extend(storage_classes(model, &batch, &objects));
        let simulated = Vec::from_iter(model.workloads.iter().filter(|workload| !workload.is_real()));
        preparation.extend(simulated.iter().flat_map(|workload| workload_policy(model, workload)));
        preparation.extend((!simulated.is_empty()).then(|| copies_policy(model, &simulated)).into_iter().flatten());
        Self {
            preparation,
            objects,
            stubs: references.iter().map(|(id, keys)| stub(id, keys)).collect(),
            images: catalog(model, &batch),
            nodes: nodes::count(model, Setup::default()),
        }
    }
}

fn objects(model: &Model) -> Vec<Value> {
    let built_in = model.objects.iter().map(|object| (object.document, object.namespace.as_str()));
    let custom =
        model.custom.iter().map(|index| (*index, model.document(*index).namespace_or(&model.target.namespace)));
    let with_namespace = |(index, namespace): (usize, &str)| {
        let document = model.document(index);
        let mut json = document.json.clone();
        let metadata = json.get_mut("metadata")?.as_object_mut()?;
        metadata.extend((!namespace.is_empty()).then(|| ("namespace".to_owned(), namespace.into())));
        (!LEFT_OUT.contains(&document.kind()) && document.annotation("helm.sh/hook").is_empty()).then_some(json)
    };
    built_in.chain(custom).filter_map(with_namespace).collect()
}

/// Returns a definition for each custom kind that the target uses, but does not define.
fn missing_definitions(model: &Model, defined: &[Value]) -> Vec<Value> {
    let mut known: BTreeSet<_> =
        defined.iter().map(|it| [text(it, "/spec/group"), text(it, "/spec/names/kind")]).collect();
    let missing =
        model.custom.iter().map(|index| model.document(*index)).filter(|it| known.insert([it.group(), it.kind()]));
    let definitions = missing.map(|document| match [document.group(), document.kind()] {
        ["argoproj.io", "Rollout"] => argo::rollout_definition(),
        [group, kind] => {
            argo::definition(group, document.text("/apiVersion").rsplit('/').next().unwrap_or_default(), kind)
        }
    });
    definitions.collect()
}

/// Returns the classes that the claims name. They and the default class provide the kind of volume that a test would.
fn storage_classes(model: &Model, batch: &Batch, objects: &[Value]) -> Vec<Value> {
    let tested = placement::storage_objects(model, batch, CHECK).into_iter().find(|it| it["kind"] == "StorageClass");
    let claims = objects.iter().flat_map(|object| items(object, "/spec/volumeClaimTemplates").chain([object]));
    let names: BTreeSet<&str> =
        claims.map(|claim| text(claim, "/spec/storageClassName")).filter(|it| !it.is_empty()).collect();
    let class = |metadata: Value| {
        let provisioner = tested.as_ref().map_or("nfs.csi.k8s.io", |class| text(class, "/provisioner"));
        json!({
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": metadata,
            "provisioner": provisioner,
            "volumeBindingMode": "WaitForFirstConsumer",
        })
    };
    let annotations = json!({"storageclass.kubernetes.io/is-default-class": "true"});
    let default = tested.as_ref().map(|it| json!({"name": manifest::meta(it, "name"), "annotations": annotations}));
    // Every cluster has the class `standard`, whose provisioner cannot change.
    names
        .into_iter()
        .filter(|name| *name != "standard")
        .map(|name| json!({"name": name}))
        .chain(default)
        .map(class)
        .collect()
}

/// Returns the catalog of a test, in which the main containers keep the names of their images.
fn catalog(model: &Model, batch: &Batch) -> Vec<Map<String, Value>> {
    let mut entries = images::catalog(model, batch, CHECK, Shutdown::ASSUMED);
    for entry in &mut entries {
        for workload in model.workloads.iter().filter(|workload| !workload.is_real()) {
            let image = &workload.container().image;
            if entry["name"] == images::name(workload, images::CURRENT) && !image.contains('@') {
                entry["name"] = image.as_str().into();
            } else if entry["name"] == images::for_check(workload, CHECK) {
                entry["name"] = format!("{}:*", repository(image)).into();
            }
        }
        // With a response of its own, the image would not exit in a Job.
        entry.remove("answer");
        for (_, value) in entry.iter_mut().filter(|(key, _)| key.ends_with("Time") || key.starts_with("shutdown")) {
            if let Some(time) = value.as_str().and_then(|text| duration::parse(text).ok()) {
                *value = duration::format(time / FAST_TIMING_DIVISOR).into();
            }
        }
    }
    entries
}

fn repository(image: &str) -> &str {
    let image = image.split('@').next().unwrap_or_default();
    image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(image, |(repository, _)| repository)
}

/// Returns the admission policy for the pods of a workload, and its binding.
fn workload_policy(model: &Model, workload: &Workload) -> [Value; 2] {
    let name = format!("squall-stand-in-{}-{}", workload.object.namespace, workload.object.name);
    let condition = format!("{} && {}", has_main_container(workload), has_labels(workload));
    let mut spec = policy_spec(&condition, mutations(model, workload));
    // The selector spares the pods of all other workloads the evaluation of the condition.
    spec["matchConstraints"]["objectSelector"] = json!({"matchLabels": selected_labels(workload)});
    bound_policy(&name, spec)
}

/// Returns the policy for the pods of a copy that the update makes, as in a blue-green switch, and its binding. Such a pod
/// has the main container of a workload, but the labels of none that has a container of this name.
fn copies_policy(model: &Model, workloads: &[&Workload]) -> [Value; 2] {
    let containers = BTreeSet::from_iter(workloads.iter().map(|workload| &workload.container().name));
    let (mut conditions, mut variables, mut guarded) = (Vec::new(), Vec::new(), Vec::new());
    for (number, container) in containers.into_iter().enumerate() {
        let is_similar = |workload: &&Workload| workload.container().name == *container;
        let similar = model.workloads.iter().filter(is_similar);
        let is_unknown: String = similar.map(|workload| format!(" && !{}", has_labels(workload))).collect();
        let condition = format!("object.spec.containers.exists(c, c.name == {}){is_unknown}", json!(container));
        variables.push(json!({"name": format!("isCopy{number}"), "expression": condition}));
        conditions.push(condition);
        for workload in workloads.iter().copied().filter(is_similar) {
            let (index, image) = (workload.main_container_index, json!(repository(&workload.container().image)));
            let has_image = format!("object.spec.containers[{index}].image.startsWith({image})");
            let guard = format!("variables.isCopy{number} && {} && {has_image}", has_main_container(workload));
            guarded.extend(mutations(model, workload).iter().map(|mutation| format!("{guard} ? ({mutation}) : []")));
        }
    }
    let mut spec = policy_spec(&conditions.join(" || "), guarded);
    spec["variables"] = variables.into();
    bound_policy("squall-stand-ins-of-copies", spec)
}

/// Returns the expressions that adapt a pod of a workload.
fn mutations(model: &Model, workload: &Workload) -> Vec<String> {
    let (old, new) = (json!(workload.template.spec), json!(pods::template(model, workload, CHECK).spec));
    let names: BTreeSet<&String> = [&old, &new].into_iter().filter_map(Value::as_object).flat_map(Map::keys).collect();
    let names = names.into_iter().filter(|name| !KEPT_POD_FIELDS.contains(&name.as_str()));
    let mut mutations = Vec::from_iter(names.filter_map(|name| replace(&format!("/{name}"), &old[name], &new[name])));
    for (index, volume) in items(&old, "/volumes").enumerate().filter(|(_, it)| it["persistentVolumeClaim"].is_null()) {
        mutations.extend(replace(&format!("/volumes/{index}"), volume, &new["volumes"][index]));
    }
    for list in ["containers", "initContainers"] {
        for adapted in new[list].as_array().into_iter().flatten() {
            let mut originals = old[list].as_array().into_iter().flatten().enumerate();
            let Some((index, original)) = originals.find(|(_, it)| it["name"] == adapted["name"]) else {
                mutations
                    .push(format!("[JSONPatch{{op: 'add', path: '/spec/{list}/-', value: {}}}]", literal(adapted)));
                continue;
            };
            let path = |field: &str| format!("/{list}/{index}/{field}");
            let fields = CONTAINER_FIELDS.iter().filter_map(|it| replace(&path(it), &original[it], &adapted[it]));
            let is_main = adapted["image"] == images::name(workload, images::CURRENT);
            let image =
                format!("[JSONPatch{{op: 'add', path: '/spec{}', value: {}}}]", path("image"), adapted["image"]);
            let all = Vec::from_iter(fields.chain((!is_main).then_some(image)));
            let has_name = equals(&path("name"), &original["name"]);
            mutations.extend((!all.is_empty()).then(|| format!("{has_name} ? {} : []", all.join(" + "))));
        }
    }
    mutations
}

fn policy_spec(condition: &str, mut mutations: Vec<String>) -> Value {
    // A policy needs at least one mutation.
    mutations.push("[]".to_owned());
    let patch = |expression| json!({"patchType": "JSONPatch", "jsonPatch": {"expression": expression}});
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]});
    json!({
        "reinvocationPolicy": "Never",
        "matchConstraints": {"resourceRules": [rule]},
        "matchConditions": [{"name": "workload", "expression": condition}],
        "mutations": Vec::from_iter(mutations.into_iter().map(patch)),
    })
}

fn bound_policy(name: &str, spec: Value) -> [Value; 2] {
    let object = |kind: &str, spec: Value| json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec});
    [object("MutatingAdmissionPolicy", spec), object("MutatingAdmissionPolicyBinding", json!({"policyName": name}))]
}

/// Returns the labels of a workload's pods that its selector names.
fn selected_labels(workload: &Workload) -> Labels {
    let mut labels = workload.template.metadata.labels.clone();
    labels.retain(|key, _| workload.fields.selector.match_labels.contains_key(key));
    labels
}

fn has_labels(workload: &Workload) -> String {
    let term = |(key, value)| format!(" && object.metadata.?labels[?{}] == optional.of({})", json!(key), json!(value));
    let terms: String = selected_labels(workload).into_iter().map(term).collect();
    format!("(request.namespace == {}{terms})", json!(workload.object.namespace))
}

fn has_main_container(workload: &Workload) -> String {
    equals(&format!("/containers/{}/name", workload.main_container_index), &json!(workload.container().name))
}

/// Returns the operations that replace a field of the spec while it has its old value.
fn replace(path: &str, old: &Value, new: &Value) -> Option<String> {
    let operation = match new {
        Value::Null => format!("JSONPatch{{op: 'remove', path: '/spec{path}'}}"),
        _ if path.starts_with("/volumes") => {
            format!("JSONPatch{{op: 'replace', path: '/spec{path}', value: {}}}", literal(new))
        }
        _ => format!("JSONPatch{{op: 'add', path: '/spec{path}', value: {}}}", literal(new)),
    };
    (old != new).then(|| format!("({} ? [{operation}] : [])", equals(path, old)))
}

fn equals(path: &str, value: &Value) -> String {
    let select = |name: &str| if name.parse::<usize>().is_ok() { format!("[?{name}]") } else { format!("[?'{name}']") };
    let field: String = path.split('/').skip(1).map(select).collect();
    match value {
        Value::Null => format!("!object.spec{field}.hasValue()"),
        _ => format!("object.spec{field} == optional.of({})", literal(value)),
    }
}

/// Writes a value in CEL, whose lists and maps must have elements of one type.
fn literal(value: &Value) -> String {
    match value {
        Value::Array(values) => format!("dyn([{}])", Vec::from_iter(values.iter().map(literal)).join(", ")),
        Value::Object(fields) => {
            let entries = fields.iter().map(|(key, value)| format!("{}: {}", json!(key), literal(value)));
            format!("dyn({{{}}})", Vec::from_iter(entries).join(", "))
        }
        scalar => format!("dyn({scalar})"),
    }
}

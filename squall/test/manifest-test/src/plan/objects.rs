//! Chooses the objects to deploy to the test cluster, and adapts them for it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_api::core::v1::Volume;
use squall_api::manifest;
use squall_api::pod_security::LABEL_PREFIX;
use squall_lab::runner::Backend;
use squall_lab::scenario::{Step, WorkloadKind};
use squall_manifest_model::{Budget, HOSTNAME_LABEL, Model, Object, Workload, items, node_name, text};
use squall_objects::ObjectId;

use super::batch::Batch;
use super::neighbors::may_avoid_each_other;
use super::references::{AUTOMATIC, PROGRAM_KINDS, references_of, stub, with_keys_if_empty};
use super::secrets::NeededSecrets;
use super::size::{self, tested_replicas};
use super::tasks::{self, Task};
use super::{argo, network, placement, pods, timing};
use crate::check::Check;

/// The file with the cluster-scoped objects.
pub const CLUSTER_FILE: &str = "cluster.yaml";
/// The file with the admission webhooks, which only the check `webhook` applies.
pub const WEBHOOKS_FILE: &str = "webhooks.yaml";
/// The kinds that decide whether a pod is admitted.
const ADMISSION_KINDS: [&str; 3] = ["Namespace", "LimitRange", "ResourceQuota"];
/// The kinds that pods refer to.
pub const CONFIGURATION_KINDS: [&str; 3] = ["ConfigMap", "Secret", "ServiceAccount"];

/// The manifests for the test cluster.
#[derive(Default)]
pub struct ClusterManifests {
    /// The files, by name.
    pub files: BTreeMap<String, String>,
    /// The namespaces that have a file.
    pub namespaces: BTreeSet<String>,
    /// For each namespace, the steps that deploy its objects in order. Empty unless Jobs or deploy hooks run their real
    /// images.
    pub installations: BTreeMap<String, Vec<Step>>,
    /// The Secrets whose real values are in the files.
    pub real_secrets: BTreeSet<String>,
}

/// Returns the name of the file with the objects of a namespace.
///
/// The name includes the check, except for `rollout`. Some checks deploy different objects, and their files must not
/// overwrite each other when they are exported to one directory.
pub fn namespace_file(namespace: &str, check: Check) -> String {
    if check == Check::Rollout { format!("in-{namespace}.yaml") } else { format!("{check}-in-{namespace}.yaml") }
}

/// Returns the file name for an autoscaled workload. The `autoscaler` check applies this file to the running workload.
pub fn workload_file(workload: &Workload) -> String {
    format!("workload-{}.yaml", workload.title)
}

impl ClusterManifests {
    /// Returns the manifests of a batch for a check.
    pub fn new(model: &Model, batch: &Batch, check: Check, backend: Backend) -> Self {
        let mut objects = all(model, batch, check, backend);
        let workloads = &objects[objects.len() - batch.deployed.len()..];
        let mut files = BTreeMap::new();
        let is_applied_again = |workload: &Workload| check == Check::Autoscaler && workload.autoscaler.is_some();
        for (workload, object) in batch.workloads(model).zip(workloads).filter(|(one, _)| is_applied_again(one)) {
            let mut object = object.clone();
            if let Some(spec) = object["spec"].as_object_mut() {
                spec.remove("replicas");
                spec.extend(
                    workload
                        .declared_replicas
                        .map(|count| ("replicas".to_owned(), count.min(size::capacity(workload)).into())),
                );
            }
            files.insert(workload_file(workload), manifest::to_yaml(&object));
        }
        objects.retain(|object| !AUTOMATIC.contains(&[text(object, "/kind"), manifest::meta(object, "name")]));
        let secrets = NeededSecrets::of(&[model]);
        objects.iter_mut().for_each(|object| secrets.redact(object, None));
        let mut namespaces = BTreeSet::new();
        for object in &objects {
            let namespace = manifest::meta(object, "namespace");
            namespaces.extend(Some(namespace.to_owned()).filter(|name| !name.is_empty()));
            append(
                &mut files,
                if namespace.is_empty() { CLUSTER_FILE.to_owned() } else { namespace_file(namespace, check) },
                object,
            );
        }
        model
            .webhook_configurations()
            .for_each(|object| append(&mut files, WEBHOOKS_FILE.to_owned(), &adapted_webhooks(object)));
        namespaces.extend(Task::running(model).iter().map(|task| task.object.namespace.clone()));
        let install = |namespace: &String| {
            Some((namespace.clone(), tasks::install(model, namespace, objects.iter(), check.name(), &mut files)?))
        };
        let installations = namespaces.iter().filter_map(install).collect();
        Self { files, namespaces, installations, real_secrets: secrets.among(&objects) }
    }
}

/// Groups the checks that deploy identical objects, and returns the check that stands for the group of `check`. The
/// checks of a group can continue from one *checkpoint*, a paused simulation in which the objects are already deployed.
pub const fn deploys_like(check: Check) -> Check {
    match check {
        Check::Rollout | Check::Drain | Check::NoRoom | Check::NodeLost | Check::Zone => check,
        _ => Check::Crash,
    }
}

/// Returns the objects that a check deploys for a batch. The workloads come last.
pub fn all(model: &Model, batch: &Batch, check: Check, backend: Backend) -> Vec<Value> {
    let check = deploys_like(check);
    let adapted = |index: &usize| {
        let workload = &model.workloads[*index];
        let mut object = adapted_workload(model, workload, check);
        if check == Check::NodeLost && batch.observed.contains(index) {
            prepare_for_lost_node(&mut object["spec"]["template"]["spec"], workload, backend);
        } else if check == Check::NodeLost && is_in_the_way(model, batch, workload) {
            prefer_nodes(&mut object["spec"]["template"]["spec"], "NotIn");
        }
        object
    };
    let workloads: Vec<Value> = batch.deployed.iter().map(adapted).collect();
    let mut objects = supporting_objects(model, batch, &workloads, placement::storage_objects(model, batch, check));
    objects.extend(network::objects(model, batch, check));
    // Deploy PodDisruptionBudgets only for the check `drain`, because no other check evicts pods. Kubernetes refuses to
    // evict a pod that has several budgets, so deploy only the first. Squall reports overlapping budgets separately.
    let budgets: BTreeSet<usize> =
        batch.workloads(model).flat_map(|workload| workload.budgets.iter().copied()).collect();
    let budgets = budgets.iter().filter(|_| check == Check::Drain).map(|index| (index, &model.budgets[*index]));
    let first = budgets.filter(|(index, budget)| {
        budget.workloads.iter().all(|covered| model.workloads[*covered].budgets[0] == **index)
    });
    objects.extend(first.map(|(_, budget)| adapted_budget(model, batch, budget)));
    objects.extend(workloads);
    objects
}

/// Appends an object to the file with the given name.
pub fn append(files: &mut BTreeMap<String, String>, name: String, object: &Value) {
    let text = files.entry(name).or_default();
    text.push_str("---\n");
    text.push_str(&manifest::to_yaml(object));
}

/// Returns the objects that must exist before the workloads, including the claims and classes in `storage`.
pub fn supporting_objects(model: &Model, batch: &Batch, workloads: &[Value], storage: Vec<Value>) -> Vec<Value> {
    let has_programs = model.has_real_containers();
    let jobs = model.objects.iter().filter(|object| has_programs && PROGRAM_KINDS.contains(&object.kind_name()));
    let mut references = references_of(workloads.iter().chain(jobs.map(|object| &object.json)));
    let namespaces: BTreeSet<&str> =
        batch.workloads(model).map(|workload| workload.object.namespace.as_str()).collect();
    let is_only_batch = batch.observed.len() == model.workloads.len() || model.runs_images();
    storage.iter().for_each(|object| drop(references.remove(&ObjectId::of(object, ""))));
    let mut objects = storage;
    let tasks: BTreeSet<usize> = Task::running(model).iter().map(|task| task.object.document).collect();
    for object in model.objects.iter().filter(|object| !tasks.contains(&object.document)) {
        let kind = object.kind_name();
        let is_in_scope = object.namespace.is_empty() || namespaces.contains(object.namespace.as_str());
        if CONFIGURATION_KINDS.contains(&kind) {
            let keys = references.remove(&ObjectId::of(&object.json, &object.namespace));
            if keys.is_some() || (is_in_scope && is_only_batch) {
                objects.push(with_keys_if_empty(&object.json, &keys.unwrap_or_default()));
            }
        } else if (ADMISSION_KINDS.contains(&kind) && is_in_scope)
            || (has_programs && (PROGRAM_KINDS.contains(&kind) || is_without_selector(object)))
        {
            objects.push(without_pod_security(object));
        }
    }
    let mut all: Vec<Value> = references.iter().map(|(reference, keys)| stub(reference, keys)).collect();
    all.extend(objects);
    all.extend(batch.workloads(model).flat_map(|workload| argo::generated_objects(model, workload)));
    all.extend(defined_custom_resources(model).filter(|_| has_programs));
    all
}

/// Returns a copy of an object. If it is a Namespace, the copy has no Pod Security labels. Those labels could reject
/// simulated pods, which lack the user's security contexts. Squall checks the original pod templates against the labels
/// instead.
fn without_pod_security(object: &Object) -> Value {
    let mut json = object.json.clone();
    let labels = json.pointer_mut("/metadata/labels").and_then(Value::as_object_mut);
    if let Some(labels) = labels.filter(|_| object.kind_name() == "Namespace") {
        labels.retain(|key, _| !key.starts_with(LABEL_PREFIX));
    }
    json
}

fn is_without_selector(object: &Object) -> bool {
    object.kind_name() == "Service" && text(&object.json, "/spec/type") == "ExternalName"
}

/// Returns the custom resources whose definitions are in the target.
fn defined_custom_resources(model: &Model) -> impl Iterator<Item = Value> {
    let definitions = model.objects_of("CustomResourceDefinition").map(|definition| &definition.json);
    let scopes: BTreeMap<[&str; 2], &str> = definitions
        .map(|json| ([text(json, "/spec/group"), text(json, "/spec/names/kind")], text(json, "/spec/scope")))
        .collect();
    model.uninterpreted().filter_map(move |document| {
        let is_namespaced = *scopes.get(&[document.group(), document.kind()])? == "Namespaced";
        let mut json = document.json.clone();
        let metadata = json.get_mut("metadata")?.as_object_mut()?;
        metadata.remove("namespace");
        metadata.extend(
            is_namespaced.then(|| ("namespace".to_owned(), document.namespace_or(&model.target.namespace).into())),
        );
        Some(json)
    })
}

/// Returns the object that the test cluster runs in place of a workload.
pub fn adapted_workload(model: &Model, workload: &Workload, check: Check) -> Value {
    let mut template = pods::template(model, workload, check);
    let mut object = workload.object.json.clone();
    let spec = &mut object["spec"];
    let claims: Vec<String> =
        items(spec, "/volumeClaimTemplates").map(|claim| manifest::meta(claim, "name").to_owned()).collect();
    if !claims.is_empty() {
        template.spec.volumes.retain(|volume| !claims.contains(&volume.name));
        let mut templates = Vec::new();
        for name in claims {
            match placement::claim_template_spec(model, workload, check, &name) {
                Some(spec) => templates.push(json!({"metadata": {"name": name}, "spec": spec})),
                None => template.spec.volumes.push(Volume { name, volume_source: placement::empty_directory() }),
            }
        }
        spec["volumeClaimTemplates"] = templates.into();
    }
    // Keep one revision so that the test can undo a rollout. Without a revision history, the user would apply the old
    // manifest again, with the same effect.
    if !workload.fields.keeps_history {
        spec["revisionHistoryLimit"] = 1.into();
    }
    spec["template"] = json!(template);
    spec["minReadySeconds"] = timing::capped_delay(workload, workload.fields.min_ready_seconds).into();
    let tested = tested_replicas(workload);
    if workload.kind != WorkloadKind::DaemonSet {
        spec["replicas"] = tested.into();
    }
    if let Some(limits) = workload.limits().filter(|_| tested != workload.replicas) {
        let scaled = |count| size::scale(count, workload.replicas, tested);
        spec["strategy"]["rollingUpdate"] =
            json!({"maxSurge": scaled(limits.max_surge), "maxUnavailable": scaled(limits.max_unavailable)});
    }
    argo::convert(model, workload, object)
}

/// If a workload has only one pod, gives that pod an affinity for the node that will fail. If the cluster runs in real
/// time, also shortens the pod's toleration of a dead node.
fn prepare_for_lost_node(pod: &mut Value, workload: &Workload, backend: Backend) {
    if workload.has_one_pod() {
        prefer_nodes(pod, "In");
    }
    if !timing::skipped_toleration(workload, backend).is_zero() {
        let short = json!({
            "key": "node.kubernetes.io/unreachable",
            "operator": "Exists",
            "effect": "NoExecute",
            "tolerationSeconds": timing::SHORT_TOLERATION.as_secs(),
        });
        // Put the short toleration first, because the first toleration that matches a taint applies.
        pod["tolerations"] = [short].into_iter().chain(items(pod, "/tolerations").cloned()).collect();
    }
}

/// Whether `workload` could keep a tested pod off the node that will fail. The test steers only single-pod workloads to
/// that node.
fn is_in_the_way(model: &Model, batch: &Batch, workload: &Workload) -> bool {
    let mut observed = batch.observed.iter().map(|index| &model.workloads[*index]);
    observed.any(|other| other.has_one_pod() && may_avoid_each_other(workload, other))
}

/// Steers a pod to the first node with the operator `In`, or to the other nodes with `NotIn`.
fn prefer_nodes(pod: &mut Value, operator: &str) {
    let expression = json!({"key": HOSTNAME_LABEL, "operator": operator, "values": [node_name(0)]});
    pod["affinity"]["nodeAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"] =
        json!([{"weight": 100, "preference": {"matchExpressions": [expression]}}]);
}

fn adapted_budget(model: &Model, batch: &Batch, budget: &Budget) -> Value {
    let mut object = budget.object.json.clone();
    let covered =
        budget.workloads.iter().filter(|index| batch.deployed.contains(index)).map(|index| &model.workloads[*index]);
    let tested: i32 = covered.map(|workload| workload.replicas.min(tested_replicas(workload))).sum();
    if let Some(spec) = object["spec"].as_object_mut().filter(|_| tested != budget.pods || budget.covers_untested) {
        spec.remove("minAvailable");
        spec.insert("maxUnavailable".to_owned(), size::scale(budget.allowed_evictions(), budget.pods, tested).into());
    }
    object
}

/// Returns a webhook configuration that points to a nonexistent Service, so that the test cluster never calls an
/// address from a manifest.
fn adapted_webhooks(configuration: &Object) -> Value {
    let mut object = configuration.json.clone();
    for webhook in object.get_mut("webhooks").and_then(Value::as_array_mut).into_iter().flatten() {
        webhook["clientConfig"] = json!({"service": {"namespace": "default", "name": "squall-test-unavailable"}});
    }
    object
}

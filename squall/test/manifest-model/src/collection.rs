//! Finds the workloads that are tested, and records why the others are not.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use squall_collections::Order;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_files::sources::migration::project_names;
use squall_workload::content::details::Details;
use squall_workload::object::Object;
use squall_workload::probes::probe_port;

use super::custom::Custom;
use super::facts::Facts;
use super::manifests::{MAX_WORKLOADS, Manifests};
use super::reading::autoscalers::{self, Autoscaler, Autoscalers};
use super::reading::pod_template::Unusable;
use super::reading::stand_in::{self, StandIn};
use super::spec::{Strategy, WorkloadSpec};

/// The maximum length of a workload's title (its unique name in the test). Titles become parts of file names.
const MAX_TITLE_LEN: usize = 100;

/// Returns the workloads that are tested, in the order of their documents. `stated` holds what `squall.yaml` says about
/// each workload.
pub fn collect(manifests: &mut Manifests, stated: &BTreeMap<String, Facts>) -> Vec<WorkloadSpec> {
    let autoscalers = autoscalers::by_workload(manifests);
    let mut specs = Vec::new();
    let mut add = |manifests: &mut Manifests, object: Object, kind, custom| {
        let document = object.document;
        match read(manifests, object, kind, custom, stated, &autoscalers) {
            Ok(spec) if spec.fields.is_paused => manifests.skip(document, "it is paused"),
            Ok(spec) if spec.pod().containers.is_empty() => manifests.skip(document, "it has no containers"),
            Ok(spec) => specs.push(spec),
            Err(message) => manifests.reject(document, "/spec/template/metadata/annotations", message),
        }
    };
    let mut referenced = BTreeSet::new();
    for StandIn { object, custom } in stand_in::collect(manifests) {
        let source = custom.template.document;
        if source != object.document && referenced.insert(source) {
            set_aside(manifests, source, object.document);
        }
        if let Some(kind) = tested_kind(&object) {
            add(manifests, object, kind, Some(custom));
        }
    }
    for index in 0..manifests.objects.len() {
        let object = &manifests.objects[index];
        match (tested_kind(object), object.kind_name()) {
            _ if referenced.contains(&object.document) || manifests.document(object.document).is_callee() => {}
            (Some(kind), _) => {
                let object = object.clone();
                add(manifests, object, kind, None);
            }
            (None, "CronJob" | "Job" | "Pod" | "ReplicaSet" | "ReplicationController") => {
                manifests.skip(object.document, "it has no rollouts, so it is only validated");
            }
            (None, _) => {}
        }
    }
    specs.order_by_key(|spec| spec.object.document);
    with_unique_titles(testable(manifests, specs))
}

fn tested_kind(object: &Object) -> Option<WorkloadKind> {
    match object.kind_name() {
        "Deployment" => Some(WorkloadKind::Deployment),
        "StatefulSet" => Some(WorkloadKind::StatefulSet),
        "DaemonSet" => Some(WorkloadKind::DaemonSet),
        _ => None,
    }
}

/// Excludes `source` from the tests, because it supplies the pod template of the Argo Rollout `rollout`. Both arguments
/// are indexes of documents.
fn set_aside(manifests: &mut Manifests, source: usize, rollout: usize) {
    let (document, rollout) = (manifests.document(source), manifests.document(rollout));
    let is_scaled_down = ["onsuccess", "progressively"].contains(&rollout.text("/spec/workloadRef/scaleDown"));
    if is_scaled_down || document.replicas() == Some(0) || document.kind() == "PodTemplate" {
        manifests.template_sources.insert(source);
    } else {
        let reason =
            format!("only {} is tested, but it also runs pods of its own, which skip the steps", rollout.title());
        manifests.skip(source, &reason);
    }
}

/// Reads a workload. Fails if one of Squall's annotations is invalid.
fn read(
    manifests: &Manifests,
    object: Object,
    kind: WorkloadKind,
    custom: Option<Custom>,
    stated: &BTreeMap<String, Facts>,
    autoscalers: &Autoscalers,
) -> Result<WorkloadSpec, String> {
    let (Details::Workload(fields), Some(pods)) = (&object.content.details, &object.content.pods) else {
        return Err("it has no pod template".to_owned());
    };
    let template = pods.template.clone();
    let names = project_names(&manifests.target, &object.namespace, &object.name);
    let stated = names.iter().find_map(|name| stated.get(name));
    let facts = stated.cloned().unwrap_or_default().or(Facts::from_annotations(&template.metadata.annotations)?);
    let pointer = format!("{}/replicas", custom.as_ref().map_or("/spec", |custom| &custom.spec));
    let is_declared = manifests.document(object.document).has(&pointer);
    let replicas = fields.replicas.unwrap_or(1);
    let kind_name = custom.as_ref().map_or(object.kind_name(), |custom| &custom.kind);
    // A HorizontalPodAutoscaler ignores a workload with 0 replicas, but KEDA scales such a workload up.
    let acts = |scaler: &&Autoscaler| replicas > 0 || manifests.document(scaler.document).kind() == "ScaledObject";
    let autoscaler = autoscalers.get(&[&object.namespace, kind_name, &object.name].map(str::to_owned)).filter(acts);
    Ok(WorkloadSpec {
        title: object.name.chars().take(MAX_TITLE_LEN).collect::<String>().trim_end_matches(['-', '.']).to_owned(),
        kind,
        replicas: autoscaler.map_or(replicas, |autoscaler| autoscaler.min),
        declared_replicas: is_declared.then_some(replicas),
        template,
        strategy: Strategy::of(&fields.update, kind),
        fields: (**fields).clone(),
        facts,
        names,
        autoscaler: autoscaler.cloned(),
        object,
        custom,
    })
}

/// Leaves out the workloads that have no pods, or whose pods can never become ready.
fn testable(manifests: &mut Manifests, specs: Vec<WorkloadSpec>) -> Vec<WorkloadSpec> {
    let (idle, running): (Vec<_>, Vec<_>) = specs.into_iter().partition(|spec| spec.replicas == 0);
    for spec in idle {
        let reason =
            if spec.autoscaler.is_some() { "its ScaledObject is paused at 0 replicas" } else { "it has 0 replicas" };
        manifests.skip(spec.object.document, reason);
    }
    let mut specs = Vec::new();
    for spec in running {
        let containers = spec.field("/spec/template/spec/containers");
        let may_get_ports = spec.custom.as_ref().is_some_and(|custom| !custom.has_selector);
        match undeclared_probe_port(&spec) {
            Some(_) if may_get_ports => manifests.skip(containers.document, Unusable::Partial.reason()),
            Some(message) => manifests.reject(containers.document, &containers.pointer, message),
            None => specs.push(spec),
        }
    }
    if specs.len() > MAX_WORKLOADS {
        let reason = format!("its target has more than {MAX_WORKLOADS} workloads, which is Squall's limit");
        specs.drain(..).for_each(|spec| manifests.skip(spec.object.document, &reason));
    }
    specs
}

/// Returns an error message if a readiness or startup probe uses an undeclared port name. Such a probe can never
/// succeed.
fn undeclared_probe_port(spec: &WorkloadSpec) -> Option<String> {
    spec.running_containers().find_map(|container| {
        let mut ports =
            container.readiness_probe.iter().chain(&container.startup_probe).filter_map(|probe| probe_port(probe));
        let is_undeclared = |name: &str| !container.ports.iter().any(|port| port.name == name);
        let name = ports.find(|port| port.as_str().is_some_and(is_undeclared))?;
        Some(format!(
            "container {} never becomes ready: it is probed on port \"{name}\", which it does not declare",
            container.name
        ))
    })
}

fn with_unique_titles(specs: Vec<WorkloadSpec>) -> Vec<WorkloadSpec> {
    let mut counts: HashMap<String, usize> = HashMap::new();
    specs.iter().for_each(|spec| *counts.entry(spec.title.clone()).or_default() += 1);
    let rename = |(index, spec): (usize, WorkloadSpec)| match counts[&spec.title] {
        1 => spec,
        _ => WorkloadSpec { title: format!("{}-{}-{index}", spec.title, spec.object.namespace), ..spec },
    };
    specs.into_iter().enumerate().map(rename).collect()
}

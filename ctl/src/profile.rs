//! Runs the profile and the rules of `squall test` on a live pod, by turning the pod back into manifests.

use serde_json::{Value, json};
use squall_api::core::v1::PodSpec;
use squall_api::labels::Selector;
use squall_application::{Lifetime, Outcome, Release, Resource, Weight, find_concerns, infer_program};
use squall_manifest_files::target::{Document, Target};
use squall_manifest_model::{Context, Model};
use squall_why::{Call, Profile, ProfileRequest};

/// The [`squall_why::Profiler`].
pub fn infer(request: &ProfileRequest<'_>) -> Option<Profile> {
    let context = Context::default();
    let model = |spec: &PodSpec| Model::new(manifests(request, spec.clone()), &context);
    let (new, old) = (model(&request.pod.spec), request.previous.as_ref().map(model));
    let (new, old) = (Release::read(&new, &context), old.as_ref().map(|old| Release::read(old, &context)));
    let (view, before) =
        new.views(new.apps.first()?, old.as_ref()).find(|(view, _)| view.container().name == request.container)?;
    let program = infer_program(view, before, &request.hosts);
    let needs = program.needs.iter().filter(|need| matches!(need.resource, Resource::Denied | Resource::Variable(_)));
    let needs = needs.map(|need| qualified(format!("its container {} {}", program.name, need.lack), &need.weight));
    let concerns =
        find_concerns(view, before, &request.hosts).into_iter().filter(|it| it.outcome == Outcome::PodsStart);
    Some(Profile {
        calls: program
            .calls
            .iter()
            .map(|call| Call { host: call.address.host.clone(), port: call.address.port })
            .collect(),
        is_endless: matches!(program.lifetime, Lifetime::Endless(_)),
        concerns: needs.chain(concerns.map(|it| qualified(it.message, &it.weight))).collect(),
    })
}

fn qualified(message: String, weight: &Weight) -> String {
    if let Weight::OnlyIf(condition) = weight { format!("{message} (if {condition})") } else { message }
}

fn manifests(request: &ProfileRequest<'_>, mut spec: PodSpec) -> Target {
    let pod = request.pod;
    let manifest = |version: &str, kind: &str, name: &str, field: &str, value: Value| json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, field: value});
    // The template of a StatefulSet lacks the volumes for its claims.
    let added: Vec<_> =
        pod.spec.volumes.iter().filter(|it| spec.volumes.iter().all(|own| own.name != it.name)).cloned().collect();
    spec.volumes.extend(added);
    spec.node_name.clear();
    spec.ephemeral_containers.clear();
    let workload = if spec.restart_policy == "Always" {
        let mut labels = pod.metadata.labels.clone();
        labels.entry("app".to_owned()).or_default();
        let spec =
            json!({"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}});
        manifest("apps/v1", "Deployment", request.workload, "spec", spec)
    } else {
        manifest("batch/v1", "Job", request.workload, "spec", json!({"template": {"spec": spec}}))
    };
    let services =
        request.services.iter().filter(|it| Selector::from_map(&it.spec.selector).matches(&pod.metadata.labels));
    let services = services.map(|it| manifest("v1", "Service", &it.metadata.name, "spec", json!(it.spec)));
    let maps = request
        .config_maps
        .iter()
        .map(|it| manifest("v1", "ConfigMap", &it.meta().name, "data", it.to_json()["data"].take()));
    let documents =
        [workload].into_iter().chain(services).chain(maps).map(|json| Document { json, ..Document::default() });
    Target { namespace: pod.metadata.namespace.clone(), documents: documents.collect(), ..Target::default() }
}

//! Lists what the test assumes about a target (such as a chart), so that the report can show it.

use std::collections::BTreeSet;

use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{
    ContainerRole, DanglingBackend, Dialect, Edge, Measured, Member, Model, Object, PreStop, Role, Shutdown, Workload,
};
use squall_objects::ObjectId;

use super::argo;
use super::references::{AUTOMATIC, References, references_of};
use super::size::tested_replicas;
use super::timing::{self, MAX_DELAY_SECONDS};

/// The shutdown behaviors with which a container still accepts connections after its stop signal.
const KEEPS_SERVING: [Shutdown; 3] = [Shutdown::Delay, Shutdown::Drain, Shutdown::Ignore];

/// Returns the assumptions that the test makes about a target, one sentence each.
#[must_use]
pub fn assumptions(model: &Model) -> Vec<String> {
    let references = missing_objects(model, &model.workloads);
    let missing = references.iter().map(|(reference, keys)| {
        let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
        let with = if keys.is_empty() { String::new() } else { format!(", with {}", keys.join(", ")) };
        format!("{reference} exists{with}")
    });
    let backends = model.dangling_backends.iter().map(|DanglingBackend { document, backend, .. }| {
        format!("Service {} exists, to which {} sends requests", backend.service, model.document(*document).title())
    });
    let per_workload = model.workloads.iter().flat_map(|workload| {
        workload_assumptions(model, workload).into_iter().map(|assumption| format!("{}: {assumption}", workload.title))
    });
    model
        .target
        .assumptions
        .iter()
        .cloned()
        .chain(model.cluster.assumptions())
        .chain(node_assumptions(model))
        .chain(missing)
        .chain(backends)
        .chain(per_workload)
        .collect()
}

fn node_assumptions(model: &Model) -> impl Iterator<Item = String> {
    let servers = || model.workloads.iter().filter(|workload| workload.entry.is_some());
    let is_pull_assumed = servers().any(|workload| !workload.is_real() && workload.facts.pulls_in.is_none());
    let seconds = timing::ASSUMED_PULL.as_secs();
    let pull = format!("a node pulls an image in {seconds} s; otherwise set the app's `pullsIn` in squall.yaml");
    let mut probes = servers().filter_map(|workload| workload.container().readiness_probe.as_deref());
    let has_early_probe = probes.any(|probe| probe.initial_delay_seconds < 2 && probe.period_seconds > 2);
    let probe =
        "a new container is probed after 1 to 2 s; Kubernetes 1.36 probes earlier, and may then wait a whole period";
    is_pull_assumed.then_some(pull).into_iter().chain(has_early_probe.then(|| probe.to_owned()))
}

/// Returns the reasons why a workload's real containers might fail only in the test cluster, such as "its volumes are
/// empty".
#[must_use]
pub fn limits_for_real_containers(model: &Model, workload: &Workload) -> Vec<String> {
    let missing = missing_objects(model, std::slice::from_ref(workload));
    let invented = missing.keys().map(|reference| format!("{reference} is a placeholder"));
    let called: BTreeSet<&usize> =
        workload.settings.services.iter().flat_map(|service| &model.services[*service].workloads).collect();
    let simulated = (called.into_iter().map(|index| &model.workloads[*index]))
        .filter(|other| other.title != workload.title && !other.is_real() && !matches!(other.measurement, Some(Ok(_))))
        .map(|other| format!("no real {} runs", other.title));
    let may_run = |name: &String| workload.inspections.get(name).is_some_and(|inspection| inspection.may_run);
    let containers = workload.image_containers().filter(|container| !may_run(&container.name));
    let has_disk = !workload.placement.disks.is_empty() || workload.has_inline_disk();
    (invented.chain(simulated))
        .chain(containers.map(|container| format!("container {} is simulated", container.name)))
        .chain(has_disk.then(|| "its volumes are empty".to_owned()))
        .chain(["the test cluster has no outside network".to_owned()])
        .collect()
}

/// Describes the placeholders for the pods of `object`. A placeholder replaces a required object or key that the
/// manifests lack.
#[must_use]
pub fn placeholders(model: &Model, object: &Object) -> Vec<String> {
    let references = undefined_references(model, [object]);
    let values = references.iter().flat_map(|(id, keys)| {
        [id.to_string()].into_iter().chain(keys.iter().map(move |key| format!("the key {key} of {id}")))
    });
    values.map(|value| format!("{value} is a placeholder")).collect()
}

/// Returns the objects that are referenced by `workloads` but missing from the manifests.
fn missing_objects(model: &Model, workloads: &[Workload]) -> References {
    let mut references = undefined_references(model, workloads.iter().map(|workload| &workload.object));
    references.retain(|reference, _| !AUTOMATIC.contains(&[&reference.kind, &reference.name]));
    references
}

/// Returns what the pods of `users` need and the manifests do not define.
fn undefined_references<'a>(model: &Model, users: impl IntoIterator<Item = &'a Object>) -> References {
    let mut references = references_of(users.into_iter().map(|user| &user.json));
    model.objects.iter().for_each(|object| drop(references.remove(&ObjectId::of(&object.json, &object.namespace))));
    references
}

fn workload_assumptions(model: &Model, workload: &Workload) -> Vec<String> {
    let pod = workload.pod();
    let mut assumptions = argo::assumptions(workload);
    assumptions.extend(stand_in_assumption(workload));
    assumptions.extend(max_unavailable_assumption(model, workload));
    let tested = tested_replicas(workload);
    if tested < workload.replicas {
        assumptions.push(format!(
            "tested with {tested} of its {} pods, which is what fits the test cluster",
            workload.replicas
        ));
    }
    if timing::is_capped(workload) {
        assumptions
            .push(format!("its hooks, grace period and readiness delays are shortened to {MAX_DELAY_SECONDS} s"));
    }
    let affinity = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let mut limits = workload.running_containers().flat_map(|container| container.resources.limits.keys());
    let is_assumed = !model.cluster.is_stated();
    let needs = [
        (
            is_assumed && pod.node_selector.keys().any(|label| label != "kubernetes.io/os"),
            "the labels of its nodeSelector",
        ),
        (
            is_assumed
                && affinity.is_some_and(|nodes| nodes.required_during_scheduling_ignored_during_execution.is_some()),
            "its required node affinity",
        ),
        (limits.any(|resource| resource.contains('/')), "its extended resources"),
        (!pod.readiness_gates.is_empty() || !pod.scheduling_gates.is_empty(), "controllers for its gates"),
    ];
    let needs: Vec<&str> =
        needs.into_iter().filter_map(|(applies, description)| applies.then_some(description)).collect();
    if !needs.is_empty() {
        assumptions.push(format!("the cluster provides {}", needs.join(" and ")));
    }
    assumptions.extend(workload.edge.as_ref().and_then(Edge::assumption));
    if workload.entry.is_some() {
        assumptions.extend(path_assumption(workload));
        assumptions.extend(workload.chain.doubtful.iter().map(|name| {
            format!(
                "requests do not need container {name}, which stops first; otherwise state its `role` in squall.yaml"
            )
        }));
        assumptions.extend(mesh_assumption(workload));
        assumptions.extend(workload.chain.path.iter().flat_map(|member| container_assumptions(workload, member)));
    }
    let mesh = workload.chain.mesh.as_ref().map(|mesh| mesh.kind.container_name());
    let names: BTreeSet<&str> = workload.chain.members().map(|member| member.name.as_str()).chain(mesh).collect();
    let unknown = (workload.facts.containers.iter())
        .filter(|(name, facts)| !names.contains(name.as_str()) && facts.role != Some(ContainerRole::Bystander));
    assumptions
        .extend(unknown.map(|(name, _)| format!("it has no container {name}, so the facts about it are unused")));
    assumptions
}

fn stand_in_assumption(workload: &Workload) -> Option<String> {
    let custom = workload.custom.as_ref()?;
    let how = match custom.dialect {
        Dialect::Rollout(_) => return None,
        Dialect::Knative => " behind a Service, with the readiness probe and the preStop hook that Knative adds",
        Dialect::CloneSet | Dialect::DeploymentConfig | Dialect::Unknown if custom.has_strategy => "",
        Dialect::CloneSet | Dialect::DeploymentConfig | Dialect::Unknown => " with the default strategy",
    };
    Some(format!("this {} is tested as a {}{how}", custom.title(), workload.object.kind_name()))
}

fn max_unavailable_assumption(model: &Model, workload: &Workload) -> Option<String> {
    // The object has lost the field, as it does in the cluster.
    let limit =
        model.document(workload.object.document).json.pointer("/spec/updateStrategy/rollingUpdate/maxUnavailable")?;
    (workload.kind == WorkloadKind::StatefulSet && !limit.is_null() && limit != 1).then(|| {
        "it updates one pod at a time, because its maxUnavailable needs the feature gate MaxUnavailableStatefulSet"
            .to_owned()
    })
}

fn path_assumption(workload: &Workload) -> Option<String> {
    let chain = &workload.chain;
    let names: Vec<&str> = chain.path.iter().map(|member| member.name.as_str()).collect();
    let path = chain.is_guessed.then(|| format!("requests pass through the containers {}", names.join(", then ")));
    let probe = chain.app().filter(|_| chain.is_probed_through_proxy);
    let probe = probe.map(|app| format!("the probe of its proxy reaches container {}", app.name));
    let parts: Vec<String> = path.into_iter().chain(probe).collect();
    (!parts.is_empty()).then(|| parts.join(", and "))
}

/// Returns the assumption about a mesh proxy that is not simulated. For a simulated proxy, the findings state the
/// assumptions instead.
fn mesh_assumption(workload: &Workload) -> Option<String> {
    let mesh = workload.chain.mesh.as_ref().filter(|mesh| !mesh.is_simulated && workload.role == Role::Server)?;
    Some(format!("the injected {}, which is not simulated here, loses no request", mesh.kind.container_name()))
}

fn container_assumptions(workload: &Workload, member: &Member) -> Vec<String> {
    let subject = if member.is_main { "it".to_owned() } else { format!("container {}", member.name) };
    let owner = if member.is_main { "its".to_owned() } else { format!("{subject}'s") };
    let mut assumptions = Vec::new();
    if let Some(program) = member.hook_program.as_ref().filter(|_| member.has_shell.is_none()) {
        assumptions.push(format!("{owner} image has `{program}`, which the preStop hook runs"));
    }
    if workload.is_real() {
        return assumptions;
    }
    if matches!(member.hook, PreStop::Opaque { sleeps } if sleeps.as_secs() < 2) && !member.hook_fails() {
        let seconds = workload.needed_hook().as_secs();
        assumptions.push(format!("{owner} preStop hook, which Squall cannot run, keeps it serving for {seconds} s"));
    }
    let is_open = workload.measured(&member.name).is_some_and(Measured::misses_open_requests);
    if is_open
        && member.shutdown.as_ref().is_some_and(|known| !known.is_certain() && known.behavior == Shutdown::ASSUMED)
    {
        assumptions.push(format!(
            "{subject} finishes open requests; to measure that, set `traffic.path` to a request that takes over 3 s"
        ));
    }
    // An app that keeps serving after SIGTERM needs no preStop hook. If Squall has only inferred that behavior, list it
    // as an assumption, because the test's success may depend on it.
    let inferred = member.shutdown.as_ref().filter(|known| !known.is_certain() && member.hook == PreStop::None);
    if let Some(known) = inferred.filter(|known| KEEPS_SERVING.contains(&known.behavior)) {
        assumptions.push(format!("{subject} keeps serving after SIGTERM, since {}", known.basis));
    }
    assumptions
}

//! Adapts a pod to the nodes and the storage of the test cluster.
//!
//! By default, Squall assumes that the test nodes meet the requirements of every pod. If the user describes the nodes,
//! the pod keeps its selectors and tolerations. For its requests, see `keeps_resources`.
//!
//! A volume keeps its PersistentVolumeClaim in two cases: the claim can affect where or whether the pod runs, or a real
//! program stores data in the volume. Any other volume becomes an `emptyDir`, which costs nothing. The user's
//! StorageClasses are replaced by three classes that the test cluster can always provision.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::core::v1::{
    EmptyDirVolumeSource, PodAffinityTerm, PodReadinessGate, PodSpec, ResourceRequirements, VolumeMount, VolumeSource,
    WeightedPodAffinityTerm,
};
use squall_api::quantity::{self, Milli, Quantity};
use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{
    Disk, Exclusion, HOSTNAME_LABEL, Hang, Model, Pin, VolumeKind, Workload, ZONE_LABEL, node_name, without_node_names,
};

use super::batch::Batch;
use super::references::claim_spec;
use crate::check::Check;

/// Resource requests that exceed the largest cloud machines: 500 CPUs (often a typo for `500m`) and 32 TiB of memory.
const IMPOSSIBLE_REQUESTS: [(&str, Milli); 2] = [("cpu", Milli(500_000)), ("memory", Milli((32 << 40) * 1_000))];
/// The highest weight of a preferred affinity term.
const MAX_WEIGHT: i32 = 100;

/// A StorageClass of the test cluster. The name of the provisioner decides how its volumes behave.
#[derive(Debug, Clone, Copy)]
struct Class {
    name: &'static str,
    provisioner: &'static str,
}

const ATTACHED: Class = Class { name: "squall-test-attached", provisioner: "disk.squall.test" };
const ZONAL: Class = Class { name: "squall-test-zonal", provisioner: "ebs.csi.aws.com" };
const LOCAL: Class = Class { name: "squall-test-local", provisioner: "rancher.io/local-path" };

/// Adapts the pod of a workload for a check.
pub fn adapt(model: &Model, workload: &Workload, check: Check, pod: &mut PodSpec) {
    remove_cluster_features(pod);
    select_nodes(model, workload, check, pod);
    separate_versions(workload, pod);
    provide_volumes(model, workload, check, pod);
    let keeps_resources = keeps_resources(model, workload, check);
    let host_network = std::mem::take(&mut pod.host_network);
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        // Keep the CPU limit of a real image, because the app may derive its number of threads from that limit.
        let limits: &[&str] = if workload.runs_images { &["cpu", "memory"] } else { &["memory"] };
        reduce_resources(&mut container.resources, keeps_resources, limits);
        // The test cluster has no block devices. Use an ordinary mount instead, so that the pod still waits for the
        // volume.
        let devices = std::mem::take(&mut container.volume_devices).into_iter().filter(|_| !workload.is_real());
        let mounts = devices.map(|device| VolumeMount {
            name: device.name,
            mount_path: device.device_path,
            ..VolumeMount::default()
        });
        container.volume_mounts.extend(mounts);
        container.ports.iter_mut().filter(|_| host_network).for_each(|port| port.host_port = port.container_port);
    }
    match (check, workload.hang()) {
        (Check::NoRoom, _) => limit_to_exact_room(model, workload, pod),
        (Check::Rollout, Some(Hang::DiskInUse | Hang::SeveralPodsOnDisk)) => prefer_another_node(workload, pod),
        (_, None) if check.uses_edge() && workload.edge.as_ref().is_some_and(|edge| edge.has_readiness_gates) => {
            pod.readiness_gates.push(PodReadinessGate { condition_type: squall_edge::READINESS_GATE.to_owned() });
        }
        _ => {}
    }
}

/// Whether a container requests more than any node has.
#[must_use]
pub fn has_impossible_request(workload: &Workload) -> bool {
    workload.running_containers().any(|container| {
        IMPOSSIBLE_REQUESTS.iter().any(|(resource, limit)| {
            let amount =
                container.resources.requests.get(*resource).or_else(|| container.resources.limits.get(*resource));
            amount.and_then(quantity::parse).is_some_and(|amount| amount.0 >= limit.0)
        })
    })
}

/// Returns the extended resource that limits the room for a workload in the check `no-room`.
pub fn room_resource(workload: &Workload) -> String {
    format!("squall.test/room-{}", workload.object.document)
}

/// Removes the fields that need something that the test cluster may lack, such as a controller, a PriorityClass or
/// another workload.
fn remove_cluster_features(pod: &mut PodSpec) {
    // Turn required pod affinity into a preference, because the pods that it refers to may not be deployed.
    if let Some(pods) = pod.affinity.as_mut().and_then(|affinity| affinity.pod_affinity.as_mut()) {
        let required = std::mem::take(&mut pods.required_during_scheduling_ignored_during_execution);
        let preferred =
            required.into_iter().map(|term| WeightedPodAffinityTerm { weight: MAX_WEIGHT, pod_affinity_term: term });
        pods.preferred_during_scheduling_ignored_during_execution.extend(preferred);
    }
    *pod = PodSpec {
        node_name: String::new(),
        scheduler_name: String::new(),
        priority_class_name: String::new(),
        priority: None,
        preemption_policy: None,
        runtime_class_name: None,
        overhead: [].into(),
        os: None,
        host_users: None,
        readiness_gates: Vec::new(),
        scheduling_gates: Vec::new(),
        scheduling_group: None,
        resource_claims: Vec::new(),
        resources: None,
        ..std::mem::take(pod)
    };
}

/// If the user has described the nodes, keeps the pod's node requirements. Otherwise keeps only a restriction to one
/// node or one zone.
fn select_nodes(model: &Model, workload: &Workload, check: Check, pod: &mut PodSpec) {
    if !model.cluster.is_copied() {
        pod.topology_spread_constraints.iter_mut().for_each(|constraint| constraint.min_domains = None);
    }
    if let Some(nodes) = &workload.placement.nodes {
        without_node_names(pod);
        let pinned = nodes.first().filter(|_| workload.restriction() == Some(Pin::Node));
        pod.node_selector.extend(pinned.map(|node| (HOSTNAME_LABEL.to_owned(), node_name(*node))));
        return;
    }
    pod.node_selector = match workload.pin() {
        Some(Pin::Node) => [(HOSTNAME_LABEL.to_owned(), node_name(0))].into(),
        // If a workload allows only one pod per node, a single test zone has no spare node for a surge pod. So only the
        // check `zone` restricts such a workload to one zone.
        Some(Pin::Zone) if workload.exclusion() == Some(Exclusion::Node) && check != Check::Zone => [].into(),
        Some(Pin::Zone) => [(ZONE_LABEL.to_owned(), model.cluster.failing_zone().to_owned())].into(),
        None => [].into(),
    };
    if let Some(nodes) = pod.affinity.as_mut().and_then(|affinity| affinity.node_affinity.as_mut()) {
        nodes.required_during_scheduling_ignored_during_execution = None;
    }
}

/// Adapts an anti-affinity term that uses a label to tell releases apart.
///
/// Squall's simulated versions all have one value for the user's label. Only the hash label (such as
/// `pod-template-hash`) tells them apart, so this function adds it to the term.
fn separate_versions(workload: &Workload, pod: &mut PodSpec) {
    let hash = if workload.kind == WorkloadKind::Deployment { "pod-template-hash" } else { "controller-revision-hash" };
    let hash = workload.template_hash_label().unwrap_or(hash);
    let anti_affinity = pod.affinity.iter_mut().filter_map(|affinity| affinity.pod_anti_affinity.as_mut());
    for term in anti_affinity.flat_map(|anti| &mut anti.required_during_scheduling_ignored_during_execution) {
        if workload.is_per_release(term) && !term.match_label_keys.iter().any(|key| key == hash) {
            term.match_label_keys.push(hash.to_owned());
        }
    }
}

/// Whether the pod keeps its CPU and memory requests.
///
/// The test can put more pods on a node than the user's cluster would. For example, the test cluster may be smaller, or
/// the check `node-lost` may place a pod on a chosen node. The requests could then fill the node, so they are dropped.
fn keeps_resources(model: &Model, workload: &Workload, check: Check) -> bool {
    let namespace = &workload.object.namespace;
    let fits_nowhere = workload.placement.nodes.as_ref().is_some_and(Vec::is_empty);
    let has_real_nodes = model.cluster.is_copied() && check != Check::NodeLost;
    ((has_real_nodes || fits_nowhere) && check != Check::NoRoom)
        || model.quota_namespaces.contains(namespace)
        || model.objects_of("LimitRange").any(|range| range.namespace == *namespace)
        || has_impossible_request(workload)
}

/// Removes extended resources, such as GPUs. If `keeps_standard` is false, also removes the standard resources, except
/// for the limits in `kept_limits`.
fn reduce_resources(resources: &mut ResourceRequirements, keeps_standard: bool, kept_limits: &[&str]) {
    let is_standard = |name: &str| ["cpu", "memory", "ephemeral-storage"].contains(&name);
    resources.claims.clear();
    resources.limits.retain(|name, _| is_standard(name) && (keeps_standard || kept_limits.contains(&name.as_str())));
    resources.requests.retain(|name, _| is_standard(name) && keeps_standard);
    for name in resources.limits.keys().filter(|_| !keeps_standard) {
        // Keep the limit, which is enforced for real programs. Set an explicit request of zero, because the request
        // would otherwise default to the limit.
        resources.requests.insert(name.clone(), Quantity { string: "0".to_owned() });
    }
}

/// Replaces all constraints of a pod by a request for its [`room_resource`].
///
/// The resource stands for whatever is scarce: CPU, memory, a free host port, or a node without a pod of the workload.
/// Each workload has its own resource, so workloads do not compete for room.
fn limit_to_exact_room(model: &Model, workload: &Workload, pod: &mut PodSpec) {
    pod.affinity = None;
    pod.node_selector.clear();
    pod.topology_spread_constraints.clear();
    let ports = pod.containers.iter_mut().chain(&mut pod.init_containers).flat_map(|container| &mut container.ports);
    ports.for_each(|port| port.host_port = 0);
    if let Some(container) = pod.containers.first_mut().filter(|_| Check::NoRoom.applies(model, workload)) {
        let ResourceRequirements { limits, requests, .. } = &mut container.resources;
        for amounts in [limits, requests] {
            amounts.insert(room_resource(workload), Quantity { string: "1".to_owned() });
        }
    }
}

/// Steers each pod away from the other pods of its workload. Otherwise the new pod could land on the node where its
/// volume is attached, and the rollout would pass by luck: Kubernetes does not prefer that node.
fn prefer_another_node(workload: &Workload, pod: &mut PodSpec) {
    let pod_affinity_term = PodAffinityTerm {
        label_selector: Some(workload.fields.selector.clone()),
        topology_key: HOSTNAME_LABEL.to_owned(),
        ..PodAffinityTerm::default()
    };
    let anti_affinity = pod.affinity.get_or_insert_default().pod_anti_affinity.get_or_insert_default();
    let term = WeightedPodAffinityTerm { weight: MAX_WEIGHT, pod_affinity_term };
    anti_affinity.preferred_during_scheduling_ignored_during_execution.push(term);
}

/// Substitutes an `emptyDir` for each volume that the test cluster does not provide.
fn provide_volumes(model: &Model, workload: &Workload, check: Check, pod: &mut PodSpec) {
    let is_real = workload.is_real();
    for volume in &mut pod.volumes {
        let source = &mut volume.volume_source;
        let claim = source.persistent_volume_claim.as_mut().and_then(|claim| {
            let mut disks = workload.placement.disks.iter();
            let disk = disks.find(|disk| !disk.is_template && disk.claim == claim.claim_name)?;
            class(model, workload, check, disk).map(|_| claim.claim_name = claim_name(workload, disk))
        });
        let is_available = claim.is_some()
            || source.config_map.is_some()
            || source.secret.is_some()
            || source.projected.is_some()
            || source.downward_api.is_some()
            || (is_real && source.empty_dir.is_some())
            || (is_real && source.persistent_volume_claim.is_some() && check != Check::NoRoom);
        if !is_available {
            *source = empty_directory();
        }
    }
}

/// Returns the source of an `emptyDir` volume.
pub fn empty_directory() -> VolumeSource {
    VolumeSource { empty_dir: Some(EmptyDirVolumeSource::default()), ..VolumeSource::default() }
}

/// Returns the `spec` for a claim template of a StatefulSet; `None` if an `emptyDir` behaves the same.
pub fn claim_template_spec(model: &Model, workload: &Workload, check: Check, name: &str) -> Option<Value> {
    let disk = workload.placement.disks.iter().find(|disk| disk.is_template && disk.claim == name);
    let spec = disk.and_then(|disk| Some(disk_spec(disk, class(model, workload, check, disk)?)));
    spec.or_else(|| workload.is_real().then(claim_spec))
}

/// Returns the classes and the claims that the workloads of a batch use in a check.
pub fn storage_objects(model: &Model, batch: &Batch, check: Check) -> Vec<Value> {
    let mut classes = BTreeMap::new();
    let mut claims = BTreeMap::new();
    for workload in batch.workloads(model) {
        for disk in &workload.placement.disks {
            let Some(class) = class(model, workload, check, disk) else { continue };
            classes.insert(class.name, class.provisioner);
            if !disk.is_template {
                claims.insert((&workload.object.namespace, claim_name(workload, disk)), disk_spec(disk, class));
            }
        }
    }
    let classes = classes.into_iter().map(|(name, provisioner)| {
        json!({
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {"name": name},
            "provisioner": provisioner,
            "volumeBindingMode": "WaitForFirstConsumer",
        })
    });
    let claims = claims.into_iter().map(|((namespace, name), spec)| {
        let metadata = json!({"name": name, "namespace": namespace});
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})
    });
    classes.chain(claims).collect()
}

/// Returns the class of a disk in the test cluster; `None` if the disk needs no claim of its own.
fn class(model: &Model, workload: &Workload, check: Check, disk: &Disk) -> Option<Class> {
    let is_real = workload.is_real();
    // If several pods compete for one disk, only the check `rollout` reproduces the conflict. Other checks need these
    // pods only as dependencies, so the pods get no claim and can all start.
    let must_start = check != Check::Rollout && workload.hang() == Some(Hang::SeveralPodsOnDisk);
    // Real programs that share a claim must see the same data, so they use one claim of the default StorageClass, and
    // share a node.
    if check == Check::NoRoom || must_start || (is_real && disk.other_user.is_some()) {
        return None;
    }
    let is_contended = !disk.is_template && (disk.is_for_one_pod || !workload.stays_on_one_node());
    match disk.kind {
        VolumeKind::Local => Some(LOCAL),
        // Use zonal volumes only in an exact copy of the user's cluster. In a smaller cluster, a zone may have only one
        // node.
        VolumeKind::Zonal if model.cluster.is_copied() && (is_contended || disk.is_template) => Some(ZONAL),
        VolumeKind::Attached | VolumeKind::Zonal => (is_contended || (is_real && disk.is_template)).then_some(ATTACHED),
        VolumeKind::Shared => (is_contended && disk.is_for_one_pod).then_some(ATTACHED),
    }
}

/// Returns the name of a disk's claim. If several workloads use one claim, each workload gets its own copy. The test's
/// result then does not depend on which workload starts first.
fn claim_name(workload: &Workload, disk: &Disk) -> String {
    match disk.other_user {
        Some(_) => format!("{}-{}", disk.claim, workload.object.document),
        None => disk.claim.clone(),
    }
}

fn disk_spec(disk: &Disk, class: Class) -> Value {
    json!({
        "accessModes": [if disk.is_for_one_pod { "ReadWriteOncePod" } else { "ReadWriteOnce" }],
        "storageClassName": class.name,
        "resources": {"requests": {"storage": disk.size}},
    })
}

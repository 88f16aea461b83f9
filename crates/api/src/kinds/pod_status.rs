//! Defaults and validation of a pod's status. Kubelets write statuses often, so the common case does little work.

use std::collections::{HashMap, HashSet};

use squall_proto::core::v1::{
    Container, ContainerStatus, LinuxContainerUser, Pod, PodExtendedResourceClaimStatus, PodIp, PodSpec, PodStatus,
    ResourceHealth,
};

use super::pod_spec;
use super::resource_list::round_up;
use crate::field::{Errors, Path};
use crate::{addresses, names};

const NON_NEGATIVE: &str = "must be a non-negative integer";
const MAX_HEALTH_MESSAGE_BYTES: usize = 1024;

/// Makes `podIP` and `podIPs` agree. If both are set, `podIP` wins.
pub(super) fn sync_addresses(status: &mut PodStatus) {
    let first = status.pod_ips.first().map_or("", |first| first.ip.as_str());
    if status.pod_ip.is_empty() {
        first.clone_into(&mut status.pod_ip);
    } else if status.pod_ip != first {
        status.pod_ips = vec![PodIp { ip: status.pod_ip.clone() }];
    }
}

/// Fills in the fields that a client may omit, and drops the fields whose feature gates are off by default.
pub(super) fn prepare(status: &mut PodStatus, old: &PodStatus) {
    sync_addresses(status);
    if status.qos_class.is_empty() {
        status.qos_class.clone_from(&old.qos_class);
    }
    keep_observed_generations(status, old);
    status.node_allocatable_resource_claim_statuses.clear();
    round_up(&mut status.allocated_resources);
    let lists =
        [&mut status.container_statuses, &mut status.init_container_statuses, &mut status.ephemeral_container_statuses];
    let mut all_resources = Vec::from_iter(&mut status.resources);
    for container in lists.into_iter().flatten() {
        container.volume_mounts.iter_mut().for_each(|mount| mount.volume_status = None);
        round_up(&mut container.allocated_resources);
        all_resources.extend(&mut container.resources);
    }
    for resources in all_resources {
        round_up(&mut resources.limits);
        round_up(&mut resources.requests);
    }
}

/// Restores the observed generations, which a client that predates them would otherwise erase.
fn keep_observed_generations(status: &mut PodStatus, old: &PodStatus) {
    if status.observed_generation == 0 {
        status.observed_generation = old.observed_generation;
    }
    if status.conditions.iter().all(|condition| condition.observed_generation != 0) {
        return;
    }
    let mut by_type: HashMap<&str, Vec<i64>> = HashMap::new();
    for condition in old.conditions.iter().rev() {
        by_type.entry(&condition.r#type).or_default().push(condition.observed_generation);
    }
    for condition in &mut status.conditions {
        let before = by_type.get_mut(condition.r#type.as_str()).and_then(Vec::pop);
        if condition.observed_generation == 0 {
            condition.observed_generation = before.unwrap_or(0);
        }
    }
}

/// Validates an update of the status subresource.
pub(super) fn validate(pod: &Pod, old: &Pod, errors: &mut Errors) {
    let annotations = &pod.metadata.annotations;
    if *annotations != old.metadata.annotations {
        let path = Path::new("metadata.annotations");
        pod_spec::validate_annotation_changes(annotations, &old.metadata.annotations, &path, errors);
        pod_spec::validate_annotations(annotations, &pod.spec, &path, errors);
    }
    let status = &pod.status;
    for (index, condition) in status.conditions.iter().enumerate() {
        let path = |field| Path::new("status.conditions").index(index).child(field);
        if condition.observed_generation < 0 {
            errors.invalid(&path("observedGeneration"), &condition.observed_generation, NON_NEGATIVE);
        }
        for problem in names::qualified_name(&condition.r#type) {
            errors.invalid(&path("Type"), &condition.r#type, &problem);
        }
    }
    let nominated = &status.nominated_node_name;
    if !nominated.is_empty() && *nominated != old.status.nominated_node_name {
        let path = Path::new("status.nominatedNodeName");
        errors.named(&path, nominated, names::dns1123_subdomain);
        if !old.spec.node_name.is_empty() {
            errors.forbidden(&path, "may not be set on pods that are already bound to a node");
        }
    }
    if status.observed_generation < 0 {
        errors.invalid(&Path::new("status.observedGeneration"), &status.observed_generation, NON_NEGATIVE);
    }
    errors.immutable(&Path::new("status.qosClass"), &status.qos_class, &old.status.qos_class);
    validate_containers(pod, &old.status, errors);
    validate_claims(pod, errors);
    if let Some(claim) = &status.extended_resource_claim_status {
        validate_extended_claim(claim, &pod.spec, errors);
    }
    // The kubelets of earlier releases report a missing address as one empty entry.
    if status.pod_ips != old.status.pod_ips && status.pod_ips != [PodIp::default()] {
        validate_addresses(status.pod_ips.iter().map(|entry| &entry.ip), &Path::new("status.podIPs"), errors);
    }
    if let Some(first) = status.host_ips.first().filter(|first| first.ip != status.host_ip) {
        errors.invalid(&Path::new("status.hostIPs[0].ip"), &first.ip, "must be equal to `hostIP`");
    }
    if status.host_ips != old.status.host_ips {
        validate_addresses(status.host_ips.iter().map(|entry| &entry.ip), &Path::new("status.hostIPs"), errors);
    }
}

fn validate_addresses<'a>(list: impl Iterator<Item = &'a String>, path: &Path, errors: &mut Errors) {
    let list: Vec<&String> = list.collect();
    let parsed = list.iter().enumerate().map(|(index, ip)| addresses::validate(ip, &path.index(index), errors));
    let is_ipv6: Vec<Option<bool>> = parsed.map(|address| Some(address?.is_ipv6())).collect();
    addresses::validate_dual_stack(&is_ipv6, &list, "IP", path, errors);
}

/// One of a pod's three lists of container statuses.
struct StatusList<'a> {
    field: &'static str,
    new: &'a [ContainerStatus],
    old: &'a [ContainerStatus],
    /// The containers in the spec, or `None` for ephemeral containers, which have no restarts and no resources.
    containers: Option<&'a [Container]>,
}

fn validate_containers(pod: &Pod, old: &PodStatus, errors: &mut Errors) {
    let Pod { spec, status, .. } = pod;
    for list in [
        StatusList {
            field: "status.containerStatuses",
            new: &status.container_statuses,
            old: &old.container_statuses,
            containers: Some(&spec.containers),
        },
        StatusList {
            field: "status.initContainerStatuses",
            new: &status.init_container_statuses,
            old: &old.init_container_statuses,
            containers: Some(&spec.init_containers),
        },
        StatusList {
            field: "status.ephemeralContainerStatuses",
            new: &status.ephemeral_container_statuses,
            old: &old.ephemeral_container_statuses,
            containers: None,
        },
    ] {
        if list.old.iter().any(|status| status.state.terminated.is_some()) {
            list.validate_transitions(pod, errors);
        }
        if list.new.iter().any(|status| !status.allocated_resources_status.is_empty()) {
            list.validate_resources(errors);
        }
        for (index, status) in list.new.iter().enumerate() {
            if let Some(user) = status.user.as_ref().and_then(|user| user.linux.as_ref()) {
                validate_user(user, spec, &list.path(index, "user.linux"), errors);
            }
        }
    }
}

impl StatusList<'_> {
    fn path(&self, index: usize, field: &str) -> Path {
        Path::new(self.field).index(index).child(field)
    }

    /// Validates that a container stays terminated unless its restart policy restarts it.
    fn validate_transitions(&self, pod: &Pod, errors: &mut Errors) {
        if self.containers.is_some()
            && pod.spec.init_containers.iter().chain(&pod.spec.containers).any(pod_spec::could_restart_all)
        {
            return;
        }
        let containers: HashMap<_, _> =
            self.containers.into_iter().flatten().map(|container| (&container.name, container)).collect();
        let statuses: HashMap<_, _> = self.new.iter().rev().map(|status| (&status.name, status)).collect();
        for (index, old) in self.old.iter().enumerate() {
            let (Some(exit), Some(new)) = (&old.state.terminated, statuses.get(&old.name)) else { continue };
            // Kubernetes lacks this exception. Squall's kubelet reports the restarts that are not due to the restart
            // policy, such as those of init containers after a reboot, and it always keeps the exit in `lastState`.
            let is_recorded = new.last_state.terminated.is_some();
            let restarts =
                |container: &&Container| is_recorded || pod_spec::should_restart(pod, container, exit.exit_code);
            if new.state.terminated.is_none() && !containers.get(&old.name).is_some_and(restarts) {
                errors.forbidden(&self.path(index, "state"), "may not be transitioned to non-terminated state");
            }
        }
    }

    fn validate_resources(&self, errors: &mut Errors) {
        let known: HashMap<_, _> = self
            .containers
            .into_iter()
            .flatten()
            .map(|container| (&container.name, resource_names(container)))
            .collect();
        for (index, status) in self.new.iter().enumerate() {
            let path = self.path(index, "allocatedResourcesStatus");
            for (index, resource) in status.allocated_resources_status.iter().enumerate() {
                if self.containers.is_none() {
                    errors.forbidden(&path, "must not be specified in container status");
                    break;
                }
                let path = path.index(index);
                if known.get(&status.name).is_some_and(|names| !names.contains(&resource.name)) {
                    let detail = if resource.name.starts_with("claim:") {
                        "must match one of the container's resource claims in a format 'claim:<claimName>/<request>' \
                         or 'claim:<claimName>' if request is empty"
                    } else {
                        "must match one of the container's resource requests"
                    };
                    errors.invalid(&path.child("name"), &resource.name, detail);
                }
                validate_health(&resource.resources, &path.child("resources"), errors);
            }
        }
    }
}

/// Returns the names under which a status may report the resources of a container.
fn resource_names(container: &Container) -> HashSet<String> {
    let claims = container.resources.claims.iter().map(|claim| match claim.request.as_str() {
        "" => format!("claim:{}", claim.name),
        request => format!("claim:{}/{request}", claim.name),
    });
    claims.chain(container.resources.requests.keys().cloned()).collect()
}

fn validate_health(devices: &[ResourceHealth], path: &Path, errors: &mut Errors) {
    let mut seen = HashSet::new();
    for (index, device) in devices.iter().enumerate() {
        let path = path.index(index);
        errors.one_of(&path.child("health"), &device.health, &["Healthy", "Unhealthy", "Unknown"]);
        match device.message.as_deref() {
            Some("") => errors.required(&path.child("message"), "must be non-empty if specified"),
            Some(message) => errors.max_bytes(&path.child("message"), message.len(), MAX_HEALTH_MESSAGE_BYTES),
            None => {}
        }
        if !seen.insert(&device.resource_id) {
            errors.duplicate(&path.child("resourceID"), &device.resource_id);
        }
    }
}

fn validate_user(user: &LinuxContainerUser, spec: &PodSpec, path: &Path, errors: &mut Errors) {
    if spec.os.as_ref().is_some_and(|os| os.name == "windows") {
        return errors.forbidden(path, "cannot be set for a windows pod");
    }
    let groups = user
        .supplemental_groups
        .iter()
        .enumerate()
        .map(|(index, id)| (path.child("supplementalGroups").index(index), *id));
    for (path, id) in [(path.child("uid"), user.uid), (path.child("gid"), user.gid)].into_iter().chain(groups) {
        errors.in_range(&path, id, 0..=i32::MAX.into());
    }
}

fn validate_claims(pod: &Pod, errors: &mut Errors) {
    let known: HashSet<&String> = pod.spec.resource_claims.iter().map(|claim| &claim.name).collect();
    let mut seen = HashSet::new();
    for (index, claim) in pod.status.resource_claim_statuses.iter().enumerate() {
        let path = Path::new("status.resourceClaimStatuses").index(index);
        if !known.contains(&claim.name) {
            errors.invalid(
                &path.child("name"),
                &claim.name,
                "must match the name of an entry in `spec.resourceClaims`",
            );
        }
        if !seen.insert(&claim.name) {
            errors.duplicate(&path.child("name"), &claim.name);
        }
        if let Some(name) = &claim.resource_claim_name {
            errors.named(&path.child("resourceClaimName"), name, names::dns1123_subdomain);
        }
    }
}

fn validate_extended_claim(claim: &PodExtendedResourceClaimStatus, spec: &PodSpec, errors: &mut Errors) {
    let path = Path::new("status.extendedResourceClaimStatus");
    let containers: HashMap<_, _> =
        spec.init_containers.iter().chain(&spec.containers).map(|container| (&container.name, container)).collect();
    if claim.request_mappings.is_empty() {
        errors.required(&path.child("requestMappings"), "at least one request mapping is required");
    }
    let mut seen = HashSet::new();
    for (index, mapping) in claim.request_mappings.iter().enumerate() {
        let entry = path.child("requestMappings").index(index);
        match containers.get(&mapping.container_name) {
            None => {
                let detail = "must match the name of an entry in spec.initContainers.name or spec.containers.name";
                errors.invalid(&entry.child("containerName"), &mapping.container_name, detail);
            }
            Some(container) if !container.resources.requests.contains_key(&mapping.resource_name) => {
                let detail = "must match the extended resource name of an entry in \
                              spec.initContainers.resources.requests or spec.containers.resources.requests";
                errors.invalid(&entry.child("resourceName"), &mapping.resource_name, detail);
            }
            Some(_) => {}
        }
        errors.named(&path.child("requestName"), &mapping.request_name, names::dns1123_label);
        let fields = [
            ("containerName", &mapping.container_name),
            ("resourceName", &mapping.resource_name),
            ("requestName", &mapping.request_name),
        ];
        if !seen.insert(fields) {
            fields.iter().for_each(|(field, value)| errors.duplicate(&entry.child(field), value));
        }
    }
    match claim.resource_claim_name.as_str() {
        "" => errors.required(&path.child("resourceClaimName"), ""),
        name => errors.named(&path.child("resourceClaimName"), name, names::dns1123_subdomain),
    }
}

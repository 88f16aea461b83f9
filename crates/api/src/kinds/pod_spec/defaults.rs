//! Defaults of a pod's spec.

use squall_proto::core::v1::{
    Container, DownwardApiVolumeFile, EnvVar, EphemeralContainer, HttpGetAction, PodSpec, Probe, ResourceFieldSelector,
    Volume, VolumeSource,
};
use squall_proto::described::Described;

use super::{image_name, resources};
use crate::kinds::resource_list::round_up;

/// Kubernetes' default mode for ConfigMap, Secret and downward API files.
const FILE_MODE: i32 = 0o644;
/// Kubernetes' default lifetime of a projected token.
const TOKEN_SECONDS: i64 = 3_600;

/// Applies the defaults that both pods and templates get.
pub fn set_spec_defaults(spec: &mut PodSpec) {
    default(&mut spec.restart_policy, "Always");
    default(&mut spec.dns_policy, "ClusterFirst");
    default(&mut spec.scheduler_name, "default-scheduler");
    spec.termination_grace_period_seconds.get_or_insert(30);
    if spec.service_account_name.is_empty() {
        spec.service_account_name.clone_from(&spec.service_account);
    }
    // `serviceAccount` is the deprecated alias of `serviceAccountName`.
    spec.service_account.clone_from(&spec.service_account_name);
    spec.security_context.get_or_insert_default();
    spec.volumes.iter_mut().for_each(set_volume_defaults);
    spec.init_containers.iter_mut().chain(&mut spec.containers).for_each(set_container_defaults);
    spec.ephemeral_containers.iter_mut().for_each(set_ephemeral_defaults);
    round_up(&mut spec.overhead);
    if let Some(resources) = &mut spec.resources {
        round_up(&mut resources.limits);
        round_up(&mut resources.requests);
    }
    // The feature gate `GenericWorkload` is off by default.
    spec.scheduling_group = None;
}

/// Fills in the defaults that only pods get, and templates do not.
pub fn set_pod_defaults(spec: &mut PodSpec) {
    if let Some(grace) = spec.termination_grace_period_seconds.as_mut().filter(|grace| **grace < 0) {
        // Kubernetes replaces a negative grace period with 1 second.
        *grace = 1;
    }
    for container in spec.init_containers.iter_mut().chain(&mut spec.containers) {
        let resources = &mut container.resources;
        for (name, amount) in &resources.limits {
            resources.requests.entry(name.clone()).or_insert_with(|| amount.clone());
        }
    }
    resources::set_pod_defaults(spec);
    spec.enable_service_links.get_or_insert(true);
    if spec.host_network {
        let containers = spec.init_containers.iter_mut().chain(&mut spec.containers);
        for port in containers.flat_map(|container| &mut container.ports).filter(|port| port.host_port == 0) {
            port.host_port = port.container_port;
        }
    }
}

fn default(field: &mut String, value: &str) {
    if field.is_empty() {
        value.clone_into(field);
    }
}

/// Converts an ephemeral container to a regular container. The two messages have the same fields.
#[must_use]
pub fn as_container(ephemeral: &EphemeralContainer) -> Container {
    Container::from_protobuf(&ephemeral.ephemeral_container_common.to_protobuf()).unwrap_or_default()
}

pub(super) fn set_ephemeral_defaults(ephemeral: &mut EphemeralContainer) {
    let mut container = as_container(ephemeral);
    set_container_defaults(&mut container);
    ephemeral.ephemeral_container_common = Described::from_protobuf(&container.to_protobuf()).unwrap_or_default();
}

fn set_container_defaults(container: &mut Container) {
    round_up(&mut container.resources.limits);
    round_up(&mut container.resources.requests);
    default(&mut container.termination_message_path, "/dev/termination-log");
    default(&mut container.termination_message_policy, "File");
    if container.image_pull_policy.is_empty() {
        default_pull_policy(&container.image).clone_into(&mut container.image_pull_policy);
    }
    for port in &mut container.ports {
        default(&mut port.protocol, "TCP");
    }
    container.env.iter_mut().for_each(set_variable_defaults);
    for probe in [&mut container.liveness_probe, &mut container.readiness_probe, &mut container.startup_probe] {
        probe.as_deref_mut().map(set_probe_defaults);
    }
    // The feature gate `ContainerStopSignals` is off by default.
    container
        .lifecycle
        .take_if(|it| it.stop_signal.take().is_some() && it.post_start.is_none() && it.pre_stop.is_none());
    if let Some(lifecycle) = &mut container.lifecycle {
        for hook in [&mut lifecycle.post_start, &mut lifecycle.pre_stop].into_iter().flatten() {
            hook.http_get.as_mut().map(set_get_defaults);
        }
    }
}

fn set_variable_defaults(variable: &mut EnvVar) {
    let Some(source) = &mut variable.value_from else { return };
    if let Some(field) = &mut source.field_ref {
        default(&mut field.api_version, "v1");
    }
    source.resource_field_ref.as_mut().map(set_divisor_default);
    if let Some(file) = &mut source.file_key_ref {
        file.optional.get_or_insert(false);
    }
}

/// Returns Kubernetes' default pull policy. It is `Always` if the tag is `latest` or missing. It is `IfNotPresent` for
/// any other tag, a digest or an invalid image name.
fn default_pull_policy(image: &str) -> &'static str {
    if image_name::is_latest(image) { "Always" } else { "IfNotPresent" }
}

fn set_probe_defaults(probe: &mut Probe) {
    let default = |field: &mut i32, value| {
        if *field == 0 {
            *field = value;
        }
    };
    default(&mut probe.timeout_seconds, 1);
    default(&mut probe.period_seconds, 10);
    default(&mut probe.success_threshold, 1);
    default(&mut probe.failure_threshold, 3);
    probe.handler.http_get.as_mut().map(set_get_defaults);
    if let Some(grpc) = &mut probe.handler.grpc {
        grpc.service.get_or_insert_default();
    }
}

fn set_get_defaults(get: &mut HttpGetAction) {
    default(&mut get.path, "/");
    default(&mut get.scheme, "HTTP");
}

fn set_volume_defaults(volume: &mut Volume) {
    let source = &mut volume.volume_source;
    if *source == VolumeSource::default() {
        source.empty_dir.get_or_insert_default();
    }
    if let Some(path) = &mut source.host_path {
        path.r#type.get_or_insert_default();
    }
    if let Some(secret) = &mut source.secret {
        secret.default_mode.get_or_insert(FILE_MODE);
    }
    if let Some(map) = &mut source.config_map {
        map.default_mode.get_or_insert(FILE_MODE);
    }
    if let Some(fields) = &mut source.downward_api {
        fields.default_mode.get_or_insert(FILE_MODE);
        fields.items.iter_mut().for_each(set_file_defaults);
    }
    if let Some(projected) = &mut source.projected {
        projected.default_mode.get_or_insert(FILE_MODE);
        for source in &mut projected.sources {
            // The feature gates `ClusterTrustBundleProjection` and `PodCertificateRequest` are off by default.
            source.cluster_trust_bundle = None;
            source.pod_certificate = None;
            source.downward_api.iter_mut().flat_map(|fields| &mut fields.items).for_each(set_file_defaults);
            if let Some(token) = &mut source.service_account_token {
                token.expiration_seconds.get_or_insert(TOKEN_SECONDS);
            }
        }
    }
    if let Some(template) = source.ephemeral.as_mut().and_then(|source| source.volume_claim_template.as_mut()) {
        round_up(&mut template.spec.resources.limits);
        round_up(&mut template.spec.resources.requests);
        template.spec.volume_mode.get_or_insert_with(|| "Filesystem".to_owned());
    }
    if let Some(image) = &mut source.image {
        let policy = default_pull_policy(&image.reference);
        default(&mut image.pull_policy, policy);
    }
    set_disk_defaults(source);
}

/// Stores a missing divisor in the form that JSON shows, so that reading and writing an object does not change it.
fn set_divisor_default(field: &mut ResourceFieldSelector) {
    default(&mut field.divisor.string, "0");
}

fn set_file_defaults(file: &mut DownwardApiVolumeFile) {
    file.resource_field_ref.as_mut().map(set_divisor_default);
    if let Some(field) = &mut file.field_ref {
        default(&mut field.api_version, "v1");
    }
}

fn set_disk_defaults(source: &mut VolumeSource) {
    if let Some(iscsi) = &mut source.iscsi {
        default(&mut iscsi.iscsi_interface, "default");
    }
    if let Some(rbd) = &mut source.rbd {
        default(&mut rbd.pool, "rbd");
        default(&mut rbd.user, "admin");
        default(&mut rbd.keyring, "/etc/ceph/keyring");
    }
    if let Some(disk) = &mut source.azure_disk {
        disk.caching_mode.get_or_insert_with(|| "ReadWrite".to_owned());
        disk.fs_type.get_or_insert_with(|| "ext4".to_owned());
        disk.read_only.get_or_insert(false);
        disk.kind.get_or_insert_with(|| "Shared".to_owned());
    }
    if let Some(disk) = &mut source.scale_io {
        default(&mut disk.storage_mode, "ThinProvisioned");
        default(&mut disk.fs_type, "xfs");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_pull_policy_depends_on_tag() {
        for (image, policy) in [
            ("luksa/kubia:v1", "IfNotPresent"),
            ("luksa/kubia", "Always"),
            ("kubia:latest", "Always"),
            ("localhost:5000/kubia", "Always"),
            ("kubia@sha256:0", "IfNotPresent"),
            (" kubia", "IfNotPresent"),
        ] {
            assert_eq!(default_pull_policy(image), policy, "{image}");
        }
    }
}

//! The `kube-api-access` volume, through which admission gives a pod the token of its service account.

use std::sync::LazyLock;

use squall_proto::core::v1::{
    ConfigMapProjection, Container, DownwardApiProjection, DownwardApiVolumeFile, KeyToPath, LocalObjectReference,
    ObjectFieldSelector, PodSpec, ProjectedVolumeSource, ServiceAccountTokenProjection, Volume, VolumeMount,
    VolumeProjection,
};

use crate::meta::generate_name;

/// The start of the volume's name. A random suffix follows.
pub const NAME_PREFIX: &str = "kube-api-access-";
const MOUNT_PATH: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

static SOURCE: LazyLock<ProjectedVolumeSource> = LazyLock::new(|| {
    let token = ServiceAccountTokenProjection {
        path: "token".to_owned(),
        expiration_seconds: Some(3_607),
        ..Default::default()
    };
    let ca = ConfigMapProjection {
        local_object_reference: LocalObjectReference { name: "kube-root-ca.crt".to_owned() },
        items: vec![KeyToPath { key: "ca.crt".to_owned(), path: "ca.crt".to_owned(), mode: None }],
        optional: None,
    };
    let field = ObjectFieldSelector { api_version: "v1".to_owned(), field_path: "metadata.namespace".to_owned() };
    let namespace =
        DownwardApiVolumeFile { path: "namespace".to_owned(), field_ref: Some(field), ..Default::default() };
    let sources = vec![
        VolumeProjection { service_account_token: Some(token), ..Default::default() },
        VolumeProjection { config_map: Some(ca), ..Default::default() },
        VolumeProjection { downward_api: Some(DownwardApiProjection { items: vec![namespace] }), ..Default::default() },
    ];
    ProjectedVolumeSource { sources, default_mode: Some(0o644) }
});

/// Mounts the volume in every container that mounts nothing at its path, and adds the volume if it is missing.
/// `random(n)` must return a number below `n`.
pub fn add(spec: &mut PodSpec, random: impl FnMut(usize) -> usize) {
    if containers(spec).all(has_mount) {
        return;
    }
    let existing = spec.volumes.iter().find(|volume| volume.name.starts_with(NAME_PREFIX));
    let name = existing.map_or_else(|| generate_name(NAME_PREFIX, random), |volume| volume.name.clone());
    let mount = mount_of(&name);
    if existing.is_none() {
        let mut volume = Volume { name, ..Volume::default() };
        volume.volume_source.projected = Some(SOURCE.clone());
        spec.volumes.reserve_exact(1);
        spec.volumes.push(volume);
    }
    for container in spec.init_containers.iter_mut().chain(&mut spec.containers).filter(|one| !has_mount(one)) {
        container.volume_mounts.push(mount.clone());
    }
}

/// Replaces the volume and its mounts with `automountServiceAccountToken: true`, which means the same but needs
/// kilobytes less memory in a cache. Does nothing unless they are exactly as [`add`] creates them.
pub fn collapse(spec: &mut PodSpec) {
    let is_standard = |volume: &&Volume| {
        volume.name.starts_with(NAME_PREFIX) && volume.volume_source.projected.as_ref() == Some(&*SOURCE)
    };
    let Some(standard) = spec.volumes.iter().find(is_standard).map(|volume| mount_of(&volume.name)) else { return };
    let ephemeral = spec.ephemeral_containers.iter().flat_map(|one| &one.ephemeral_container_common.volume_mounts);
    let is_customized = containers(spec)
        .flat_map(|container| &container.volume_mounts)
        .chain(ephemeral)
        .any(|mount| mount.name == standard.name && *mount != standard);
    if is_customized || !containers(spec).all(has_mount) {
        return;
    }
    spec.automount_service_account_token = Some(true);
    spec.volumes.retain(|volume| volume.name != standard.name);
    spec.volumes.shrink_to_fit();
    for container in spec.init_containers.iter_mut().chain(&mut spec.containers) {
        container.volume_mounts.retain(|mount| *mount != standard);
        container.volume_mounts.shrink_to_fit();
    }
}

fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
    spec.init_containers.iter().chain(&spec.containers)
}

fn has_mount(container: &Container) -> bool {
    container.volume_mounts.iter().any(|mount| mount.mount_path == MOUNT_PATH)
}

fn mount_of(name: &str) -> VolumeMount {
    VolumeMount { name: name.to_owned(), read_only: true, mount_path: MOUNT_PATH.to_owned(), ..VolumeMount::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written() -> PodSpec {
        let own = Container { volume_mounts: vec![mount_of("own")], ..Container::default() };
        PodSpec { init_containers: vec![Container::default()], containers: vec![own], ..PodSpec::default() }
    }

    fn admitted() -> PodSpec {
        let mut spec = written();
        add(&mut spec, |_| 0);
        spec
    }

    #[test]
    fn containers_without_their_own_mount_share_one_volume() {
        let mut spec = admitted();
        spec.containers.push(Container::default());
        add(&mut spec, |_| 1);
        let mounts: Vec<_> = containers(&spec).flat_map(|one| &one.volume_mounts).map(|mount| &mount.name).collect();
        assert_eq!(mounts, ["kube-api-access-bbbbb", "own", "kube-api-access-bbbbb"]);
        assert_eq!(spec.volumes.len(), 1);
    }

    #[test]
    fn only_the_standard_volume_collapses() {
        let mut spec = admitted();
        collapse(&mut spec);
        assert_eq!(spec, PodSpec { automount_service_account_token: Some(true), ..written() });
        let changes: [fn(&mut PodSpec); 3] = [
            |spec| spec.containers.push(Container::default()),
            |spec| spec.init_containers[0].volume_mounts[0].sub_path.push_str("token"),
            |spec| spec.volumes[0].volume_source.projected.as_mut().unwrap().default_mode = Some(0o400),
        ];
        for change in changes {
            let mut spec = admitted();
            change(&mut spec);
            let before = spec.clone();
            collapse(&mut spec);
            assert_eq!(spec, before);
        }
    }
}

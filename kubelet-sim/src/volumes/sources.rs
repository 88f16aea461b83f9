//! The source objects of a pod's volumes. Performs no I/O.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::{ConfigMap, Container, ImageVolumeSource, Pod, Secret, Volume, VolumeMount};
use squall_api::token_volume;

/// The default lifetime of a projected token, in seconds.
pub const DEFAULT_TOKEN_SECONDS: i64 = 3_600;

/// The objects that a pod needs before its containers start, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sources<'a> {
    /// Config maps.
    pub config_maps: BTreeSet<&'a str>,
    /// Secrets.
    pub secrets: BTreeSet<&'a str>,
    /// Service account tokens.
    pub tokens: BTreeSet<TokenSpec>,
    /// Claims.
    pub claims: BTreeSet<String>,
}

/// The parameters of a service account token.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TokenSpec {
    /// The audience, or empty for the API servers.
    pub audience: String,
    /// The lifetime in seconds.
    pub seconds: i64,
}

/// The result of reading an object: `None` if it does not exist, or an error if the read failed.
pub type Read<T> = Result<Option<T>, String>;

/// The source objects that were read.
#[derive(Debug, Default)]
pub struct Objects {
    /// Config maps.
    pub config_maps: BTreeMap<String, Read<ConfigMap>>,
    /// Secrets.
    pub secrets: BTreeMap<String, Read<Secret>>,
    /// Tokens.
    pub tokens: BTreeMap<TokenSpec, Result<String, String>>,
    /// Claims.
    pub claims: BTreeMap<String, Read<Claim>>,
}

/// The parts of a `PersistentVolumeClaim` that the kubelet needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Claim {
    /// The bound volume, or empty if the claim is not bound.
    pub volume: String,
    /// The name of the volume in the node status, if it must be attached first.
    pub attached_as: Option<String>,
    /// Whether the claim is being deleted.
    pub is_deleted: bool,
}

/// Removes the standard token volume from a pod that the apiserver has sent. The kubelet writes those files only when a
/// container can read them, which saves several requests for each simulated pod.
pub fn without_token_volume(mut pod: Pod) -> Pod {
    token_volume::collapse(&mut pod.spec);
    pod
}

/// Returns the volumes that at least one container mounts. As in Kubernetes, other volumes are not set up.
pub fn mounted(pod: &Pod) -> impl Iterator<Item = &Volume> {
    pod.spec.volumes.iter().filter(|volume| {
        let mut containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
        containers.any(|container| container.volume_mounts.iter().any(|mount| mount.name == volume.name))
    })
}

/// Returns a container's mounts of image volumes, each with its image.
pub fn mounted_images<'a>(
    pod: &'a Pod,
    container: &'a Container,
) -> impl Iterator<Item = (&'a VolumeMount, &'a ImageVolumeSource)> {
    container.volume_mounts.iter().filter_map(|mount| {
        let volume = pod.spec.volumes.iter().find(|volume| volume.name == mount.name)?;
        let source: &ImageVolumeSource = volume.volume_source.image.as_ref()?;
        Some((mount, source))
    })
}

/// Returns the name of the claim behind a volume.
pub fn claim_of(pod: &Pod, volume: &Volume) -> Option<String> {
    let source = &volume.volume_source;
    let named = source.persistent_volume_claim.as_ref().map(|claim| claim.claim_name.clone());
    // Kubernetes names the claim of an ephemeral volume after the pod and the volume.
    named.or_else(|| source.ephemeral.as_ref().map(|_| format!("{}-{}", pod.metadata.name, volume.name)))
}

/// Returns the objects that a pod needs.
pub fn sources(pod: &Pod) -> Sources<'_> {
    let mut found = Sources::default();
    for volume in mounted(pod) {
        let source = &volume.volume_source;
        found.config_maps.extend(source.config_map.iter().map(|map| map.local_object_reference.name.as_str()));
        found.secrets.extend(source.secret.iter().map(|secret| secret.secret_name.as_str()));
        found.claims.extend(claim_of(pod, volume));
        for part in source.projected.iter().flat_map(|projected| &projected.sources) {
            found.config_maps.extend(part.config_map.iter().map(|map| map.local_object_reference.name.as_str()));
            found.secrets.extend(part.secret.iter().map(|secret| secret.local_object_reference.name.as_str()));
            found.tokens.extend(part.service_account_token.iter().map(|token| TokenSpec {
                audience: token.audience.clone(),
                seconds: token.expiration_seconds.unwrap_or(DEFAULT_TOKEN_SECONDS),
            }));
        }
    }
    found
}

/// Returns the names, as used in the node status, of the pod's volumes that must be attached.
pub fn attached(pod: &Pod, objects: &Objects) -> BTreeSet<String> {
    let claims = mounted(pod).filter_map(|volume| objects.claims.get(&claim_of(pod, volume)?)?.as_ref().ok()?.as_ref());
    claims.filter_map(|claim| claim.attached_as.clone()).collect()
}

/// Returns whether the contents of a pod's volumes can change while it runs.
pub fn needs_refresh(pod: &Pod) -> bool {
    mounted(pod).any(|volume| {
        let source = &volume.volume_source;
        source.config_map.is_some()
            || source.secret.is_some()
            || source.projected.is_some()
            || source.downward_api.is_some()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_mounted_volumes_are_required() {
        let mount = |name: &str| json!({"name": name, "mountPath": format!("/{name}")});
        let pod: Pod = serde_json::from_value(json!({"metadata": {"name": "p"}, "spec": {
            "initContainers": [{"name": "i", "volumeMounts": [mount("a")]}],
            "containers": [{"name": "c", "volumeMounts": [mount("b"), mount("d"), mount("e")]}],
            "volumes": [{"name": "a", "configMap": {"name": "one"}}, {"name": "x", "configMap": {"name": "never"}},
                {"name": "b", "projected": {"sources": [{"secret": {"name": "two"}}, {"configMap": {"name": "one"}},
                    {"serviceAccountToken": {"path": "t", "audience": "vault", "expirationSeconds": 600}}]}},
                {"name": "d", "persistentVolumeClaim": {"claimName": "data"}},
                {"name": "e", "ephemeral": {"volumeClaimTemplate": {}}}]}}))
        .unwrap();
        let found = sources(&pod);
        assert_eq!((found.config_maps, found.secrets), (BTreeSet::from(["one"]), BTreeSet::from(["two"])));
        assert_eq!(found.tokens, BTreeSet::from([TokenSpec { audience: "vault".to_owned(), seconds: 600 }]));
        assert_eq!(found.claims.iter().map(String::as_str).collect::<Vec<_>>(), ["data", "p-e"]);
        assert!(needs_refresh(&pod) && !needs_refresh(&Pod::default()));
        let claim = |name: Option<&str>| Ok(Some(Claim { attached_as: name.map(str::to_owned), ..Claim::default() }));
        let claims = BTreeMap::from([("data".to_owned(), claim(Some("disk"))), ("p-e".to_owned(), claim(None))]);
        let found = attached(&pod, &Objects { claims, ..Objects::default() });
        assert_eq!(found, BTreeSet::from(["disk".to_owned()]));
    }
}

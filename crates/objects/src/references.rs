//! The ConfigMaps, Secrets, claims and ServiceAccount that a pod names, and how the pod uses each.

use std::path::Path;

use squall_api::Kind;
use squall_api::core::v1::{Container, KeyToPath, PersistentVolumeClaim, PodSpec, Volume};
use squall_api::kinds::OneKind;

use crate::identity::ObjectId;

/// A reference from a pod to an object in its namespace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodReference<'a> {
    /// The kind of the object.
    pub kind: Kind,
    /// The name of the object.
    pub name: &'a str,
    /// The entry of a ConfigMap or a Secret; `None` for the whole object.
    pub key: Option<&'a str>,
    /// Whether the reference has `optional: true`.
    pub is_optional: bool,
    /// How the pod uses the object.
    pub usage: Usage<'a>,
    /// The JSON pointer below the pod spec, such as `/containers/0/env/2` or `/volumes/1`.
    pub pointer: String,
}

/// How a pod uses an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Usage<'a> {
    /// The pod runs as this ServiceAccount.
    ServiceAccount,
    /// The kubelet pulls images with this Secret.
    ImagePull,
    /// A volume is backed by this claim.
    Claim,
    /// A container gets environment variables from the object when it starts.
    Environment { container: &'a str },
    /// A volume contains the object. The kubelet ignores a volume that no container mounts.
    Volume { is_mounted: bool },
    /// A container sees this part of a [`Usage::Volume`]. The kubelet updates the files, except in a `subPath`.
    Mount { container: &'a str, is_sub_path: bool },
}

impl<'a> PodReference<'a> {
    /// Returns the identity of the object, given the namespace of the pod.
    #[must_use]
    pub fn object(&self, namespace: &str) -> ObjectId {
        ObjectId::built_in(self.kind.info().kind, namespace, self.name)
    }

    fn new(kind: Kind, name: &'a str, usage: Usage<'a>, pointer: &str) -> Self {
        Self { kind, name, key: None, is_optional: false, usage, pointer: pointer.to_owned() }
    }

    fn optional(self, optional: Option<bool>) -> Self {
        Self { is_optional: optional == Some(true), ..self }
    }

    fn narrowed(&self, key: Option<&'a str>, usage: Usage<'a>) -> Self {
        Self { key, usage, ..self.clone() }
    }
}

/// Returns the references of a pod: its ServiceAccount, image pull secrets, environment variables and volumes.
#[must_use]
pub fn pod_references(spec: &PodSpec) -> Vec<PodReference<'_>> {
    let account = &spec.service_account_name;
    let mut found =
        vec![PodReference::new(Kind::ServiceAccount, account, Usage::ServiceAccount, "/serviceAccountName")];
    for login in &spec.image_pull_secrets {
        found.push(PodReference::new(Kind::Secret, &login.name, Usage::ImagePull, "/imagePullSecrets"));
    }
    for (list, containers) in [("containers", &spec.containers), ("initContainers", &spec.init_containers)] {
        for (index, container) in containers.iter().enumerate() {
            found.extend(environment(container, &format!("/{list}/{index}")));
        }
    }
    for (index, volume) in spec.volumes.iter().enumerate() {
        found.extend(volume_references(spec, volume, &format!("/volumes/{index}")));
    }
    found.retain(|reference| !reference.name.is_empty());
    found
}

fn environment<'a>(container: &'a Container, pointer: &str) -> Vec<PodReference<'a>> {
    let usage = Usage::Environment { container: &container.name };
    let mut found = Vec::new();
    for (index, variable) in container.env.iter().enumerate() {
        let Some(from) = &variable.value_from else { continue };
        let mut add = |kind, name: &'a str, key: &'a str, optional| {
            let whole = PodReference::new(kind, name, usage, &format!("{pointer}/env/{index}")).optional(optional);
            found.push(PodReference { key: Some(key), ..whole });
        };
        if let Some(map) = &from.config_map_key_ref {
            add(Kind::ConfigMap, &map.local_object_reference.name, &map.key, map.optional);
        }
        if let Some(secret) = &from.secret_key_ref {
            add(Kind::Secret, &secret.local_object_reference.name, &secret.key, secret.optional);
        }
    }
    for (index, from) in container.env_from.iter().enumerate() {
        let mut add = |kind, name: &'a str, optional| {
            found.push(PodReference::new(kind, name, usage, &format!("{pointer}/envFrom/{index}")).optional(optional));
        };
        if let Some(map) = &from.config_map_ref {
            add(Kind::ConfigMap, &map.local_object_reference.name, map.optional);
        }
        if let Some(secret) = &from.secret_ref {
            add(Kind::Secret, &secret.local_object_reference.name, secret.optional);
        }
    }
    found
}

fn volume_references<'a>(spec: &'a PodSpec, volume: &'a Volume, pointer: &str) -> Vec<PodReference<'a>> {
    let mut mounts: Vec<(&str, &str)> = Vec::new();
    for container in spec.containers.iter().chain(&spec.init_containers) {
        let own = container.volume_mounts.iter().filter(|mount| mount.name == volume.name);
        mounts.extend(own.map(|mount| (container.name.as_str(), mount.sub_path.as_str())));
    }
    let source = &volume.volume_source;
    let mut found = Vec::new();
    if let Some(claim) = &source.persistent_volume_claim {
        found.push(PodReference::new(PersistentVolumeClaim::kind(), &claim.claim_name, Usage::Claim, pointer));
    }
    let mut add = |kind, name: &'a str, items: &'a [KeyToPath], optional| {
        let usage = Usage::Volume { is_mounted: !mounts.is_empty() };
        let whole = PodReference::new(kind, name, usage, pointer).optional(optional);
        found.extend(visible_keys(items, "").into_iter().map(|key| whole.narrowed(key, usage)));
        for &(container, sub_path) in &mounts {
            let usage = Usage::Mount { container, is_sub_path: !sub_path.is_empty() };
            found.extend(visible_keys(items, sub_path).into_iter().map(|key| whole.narrowed(key, usage)));
        }
    };
    if let Some(map) = &source.config_map {
        add(Kind::ConfigMap, &map.local_object_reference.name, &map.items, map.optional);
    }
    if let Some(secret) = &source.secret {
        add(Kind::Secret, &secret.secret_name, &secret.items, secret.optional);
    }
    for projection in source.projected.iter().flat_map(|projected| &projected.sources) {
        if let Some(map) = &projection.config_map {
            add(Kind::ConfigMap, &map.local_object_reference.name, &map.items, map.optional);
        }
        if let Some(secret) = &projection.secret {
            add(Kind::Secret, &secret.local_object_reference.name, &secret.items, secret.optional);
        }
    }
    found
}

/// Returns the keys whose files are at or below a path of a volume. Without `items`, each key is a file of that name.
fn visible_keys<'a>(items: &'a [KeyToPath], sub_path: &'a str) -> Vec<Option<&'a str>> {
    if items.is_empty() {
        return vec![Some(sub_path).filter(|path| !path.is_empty())];
    }
    let visible = items.iter().filter(|item| Path::new(&item.path).starts_with(sub_path));
    visible.map(|item| Some(item.key.as_str())).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;
    use squall_api::config_source::config_sources;
    use squall_api::core::v1::Pod;

    use super::*;

    fn pod() -> Pod {
        let mounts = json!([{"name": "files", "subPath": "b"}, {"name": "both"}]);
        let spec = json!({"serviceAccountName": "web", "imagePullSecrets": [{"name": "login"}],
            "initContainers": [{"name": "init", "envFrom": [{"secretRef": {"name": "all", "optional": true}}]}],
            "containers": [{"name": "app", "volumeMounts": mounts,
                "env": [{"name": "A"}, {"name": "B", "valueFrom": {"configMapKeyRef": {"name": "one", "key": "k"}}}]}],
            "volumes": [
                {"name": "files", "secret": {"secretName": "files",
                    "items": [{"key": "x", "path": "a"}, {"key": "y", "path": "b"}]}},
                {"name": "unused", "configMap": {"name": "never"}},
                {"name": "both", "projected": {"sources": [{"configMap": {"name": "projected"}}]}},
                {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]});
        Pod { spec: serde_json::from_value(spec).unwrap(), ..Pod::default() }
    }

    #[test]
    fn each_reference_has_its_usage_and_place() {
        let describe = |it: &PodReference<'_>| {
            format!("{} {} {} {:?}", it.pointer, it.object(""), it.key.unwrap_or("*"), it.usage)
        };
        assert_eq!(
            pod_references(&pod().spec).iter().map(describe).collect::<Vec<_>>(),
            [
                "/serviceAccountName ServiceAccount web * ServiceAccount",
                "/imagePullSecrets Secret login * ImagePull",
                r#"/containers/0/env/1 ConfigMap one k Environment { container: "app" }"#,
                r#"/initContainers/0/envFrom/0 Secret all * Environment { container: "init" }"#,
                "/volumes/0 Secret files x Volume { is_mounted: true }",
                "/volumes/0 Secret files y Volume { is_mounted: true }",
                r#"/volumes/0 Secret files y Mount { container: "app", is_sub_path: true }"#,
                "/volumes/1 ConfigMap never * Volume { is_mounted: false }",
                "/volumes/2 ConfigMap projected * Volume { is_mounted: true }",
                r#"/volumes/2 ConfigMap projected * Mount { container: "app", is_sub_path: false }"#,
                "/volumes/3 PersistentVolumeClaim data * Claim",
            ]
        );
    }

    #[test]
    fn references_agree_with_what_the_kubelet_reads() {
        let pod = pod();
        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        let read: BTreeSet<_> = (containers.flat_map(|container| config_sources(&pod, container)))
            .map(|it| (it.is_secret, it.name, it.key, it.is_optional))
            .collect();
        let referenced: BTreeSet<_> = (pod_references(&pod.spec).into_iter())
            .filter(|it| matches!(it.usage, Usage::Environment { .. } | Usage::Volume { is_mounted: true }))
            .map(|it| (it.kind == Kind::Secret, it.name, it.key.unwrap_or_default(), it.is_optional))
            .collect();
        assert_eq!(referenced, read);
    }
}

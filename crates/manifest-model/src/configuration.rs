//! Finds the ConfigMaps and Secrets that a pod reads, and their entries as text.

use std::borrow::Cow;
use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_api::Kind;
use squall_api::core::v1::{Container, PodSpec};

use super::manifests::Manifests;
use super::object::Object;

/// Returns the ConfigMaps and Secrets, each with its kind, namespace and name.
pub fn objects(manifests: &Manifests) -> impl Iterator<Item = ([&str; 3], &Object)> {
    let objects = manifests.objects_of("ConfigMap").chain(manifests.objects_of("Secret"));
    objects.map(|object| ([object.kind_name(), &*object.namespace, &*object.name], object))
}

/// Returns the keys and values of a ConfigMap or a Secret. A binary value is left out.
pub fn entries(object: &Object) -> impl Iterator<Item = (&str, Cow<'_, str>)> {
    let field = |name: &str| {
        let entries = object.json[name].as_object().into_iter().flatten();
        entries.filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
    };
    // In a Secret, `stringData` replaces the entries of `data`.
    let data = field("data").filter(|(key, _)| object.json["stringData"].get(key).is_none());
    let decoded = data.filter_map(|(key, value)| match object.kind == Kind::Secret {
        true => Some((key, String::from_utf8(BASE64_STANDARD.decode(value).ok()?).ok()?.into())),
        false => Some((key, value.into())),
    });
    decoded.chain(field("stringData").map(|(key, value)| (key, value.into())))
}

/// Returns the kind and the name of each ConfigMap and Secret of which any container of a pod reads anything.
pub fn sources_of_pod(pod: &PodSpec) -> BTreeSet<[&str; 2]> {
    let mut found = BTreeSet::new();
    for container in pod.containers.iter().chain(&pod.init_containers) {
        found.extend(sources(pod, container));
        for source in container.env.iter().filter_map(|variable| variable.value_from.as_ref()) {
            found.extend(source.config_map_key_ref.iter().map(|key| ["ConfigMap", &*key.local_object_reference.name]));
            found.extend(source.secret_key_ref.iter().map(|key| ["Secret", &*key.local_object_reference.name]));
        }
    }
    found
}

/// Returns the kind and the name of each ConfigMap and Secret that a container mounts or takes all variables from.
pub fn sources<'a>(pod: &'a PodSpec, container: &'a Container) -> BTreeSet<[&'a str; 2]> {
    let mut found = BTreeSet::new();
    for source in &container.env_from {
        found.extend(source.config_map_ref.iter().map(|map| ["ConfigMap", &*map.local_object_reference.name]));
        found.extend(source.secret_ref.iter().map(|secret| ["Secret", &*secret.local_object_reference.name]));
    }
    let mounted: BTreeSet<&str> = container.volume_mounts.iter().map(|mount| mount.name.as_str()).collect();
    for volume in pod.volumes.iter().filter(|volume| mounted.contains(volume.name.as_str())) {
        let source = &volume.volume_source;
        found.extend(source.config_map.iter().map(|map| ["ConfigMap", &*map.local_object_reference.name]));
        found.extend(source.secret.iter().map(|secret| ["Secret", &*secret.secret_name]));
        let projected = source.projected.iter().flat_map(|projected| &projected.sources);
        let secrets = projected.clone().filter_map(|source| source.secret.as_ref());
        found.extend(secrets.map(|secret| ["Secret", &*secret.local_object_reference.name]));
        let maps = projected.filter_map(|source| source.config_map.as_ref());
        found.extend(maps.map(|map| ["ConfigMap", &*map.local_object_reference.name]));
    }
    found
}

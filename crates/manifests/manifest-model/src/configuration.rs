//! Finds the ConfigMaps and Secrets that a pod reads.

use std::collections::BTreeSet;

use squall_api::core::v1::PodSpec;
use squall_objects::{PodReference, Usage, pod_references};
use squall_workload::object::Object;

use super::manifests::Manifests;

/// Returns the ConfigMaps and Secrets, each with its kind, namespace and name.
pub fn objects(manifests: &Manifests) -> impl Iterator<Item = ([&str; 3], &Object)> {
    let objects = manifests.objects_of("ConfigMap").chain(manifests.objects_of("Secret"));
    objects.map(|object| ([object.kind_name(), &*object.namespace, &*object.name], object))
}

/// Returns the kind and the name of each ConfigMap and Secret that a pod's containers read, in whole or in part.
pub fn sources_of_pod(pod: &PodSpec) -> BTreeSet<[&str; 2]> {
    let is_read =
        |reference: &&PodReference<'_>| matches!(reference.usage, Usage::Environment { .. } | Usage::Mount { .. });
    pod_references(pod).iter().filter(is_read).map(kind_and_name).collect()
}

/// Returns the kind and the name of each ConfigMap and Secret in a container's mounts or `envFrom`.
pub fn sources<'a>(references: &[PodReference<'a>], name: &str) -> BTreeSet<[&'a str; 2]> {
    let is_read = |reference: &&PodReference<'a>| match reference.usage {
        Usage::Environment { container } => container == name && reference.key.is_none(),
        Usage::Mount { container, .. } => container == name,
        Usage::ServiceAccount | Usage::ImagePull | Usage::Claim | Usage::Volume { .. } => false,
    };
    references.iter().filter(is_read).map(kind_and_name).collect()
}

fn kind_and_name<'a>(reference: &PodReference<'a>) -> [&'a str; 2] {
    [reference.kind.info().kind, reference.name]
}

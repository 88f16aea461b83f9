//! Finds the ConfigMaps and Secrets that a pod reads, and their entries as text.

use std::borrow::Cow;
use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_api::Kind;
use squall_api::core::v1::PodSpec;
use squall_objects::{PodReference, Usage, pod_references};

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
    let is_read =
        |reference: &&PodReference<'_>| matches!(reference.usage, Usage::Environment { .. } | Usage::Mount { .. });
    pod_references(pod).iter().filter(is_read).map(kind_and_name).collect()
}

/// Returns the kind and the name of each ConfigMap and Secret that a container mounts or takes all variables from.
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

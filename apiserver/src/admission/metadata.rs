//! The rules for metadata that depend on the request and on the stored object, and that apply to every kind.

use std::collections::HashSet;

use prost::Message;
use squall_api::field::{Errors, Path};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Error, Kind, Object, finalizers, meta};

const IMMUTABLE: &str = "field is immutable";
/// The built-in kinds that cannot be replaced without a resource version (Kubernetes: `AllowUnconditionalUpdate`).
const CONDITIONAL_GROUPS: [&str; 6] = [
    "admissionregistration.k8s.io",
    "apiextensions.k8s.io",
    "apiregistration.k8s.io",
    "coordination.k8s.io",
    "node.k8s.io",
    "policy",
];
const CONDITIONAL_KINDS: [&str; 4] = ["CSIDriver", "CSINode", "CSIStorageCapacity", "VolumeAttachment"];

/// Fails if a kind needs a resource version to replace an object, and `new` has none.
pub fn require_version(new: &Object) -> Result<(), Error> {
    let kind = new.kind();
    let info = kind.info();
    let is_required =
        kind.is_custom() || CONDITIONAL_GROUPS.contains(&info.group) || CONDITIONAL_KINDS.contains(&info.kind);
    let mut errors = Errors::default();
    if is_required && is_unconditional(&new.meta().resource_version) {
        errors.invalid(&Path::new("metadata").child("resourceVersion"), &0, "must be specified for an update");
    }
    reject(kind, new.meta(), &errors)
}

/// Returns whether a resource version lets a write replace any version of the object.
#[must_use]
pub fn is_unconditional(version: &str) -> bool {
    matches!(version, "" | "0")
}

/// Checks that a patch or an apply has left the object's identity as it was, and fills in what it has removed.
pub(super) fn keep_identity(patched: &mut Object, old: &ObjectMeta) -> Result<(), Error> {
    let kind = patched.kind();
    let version_check = if old.resource_version.is_empty() { Ok(()) } else { require_version(patched) };
    let new = patched.meta_mut();
    if new.name != old.name {
        let message =
            format!("the name of the object ({}) does not match the name on the URL ({})", new.name, old.name);
        return Err(Error::bad_request(message));
    }
    if !new.namespace.is_empty() && !old.namespace.is_empty() && new.namespace != old.namespace {
        let message = "the namespace of the provided object does not match the namespace sent on the request";
        return Err(Error::bad_request(message));
    }
    new.namespace.clone_from(&old.namespace);
    version_check?;
    if is_unconditional(&new.resource_version) || old.resource_version.is_empty() {
        new.resource_version.clone_from(&old.resource_version);
    } else if new.resource_version != old.resource_version {
        meta::parse_resource_version(&new.resource_version)?;
        return Err(Error::modified(kind, &old.name));
    }
    let mut errors = Errors::default();
    if !new.uid.is_empty() && old.uid.is_empty() {
        let detail =
            format!("uid mismatch: the provided object specified UID {}, and no existing object was found", new.uid);
        return Err(Error::conflict(kind, &old.name, &detail));
    } else if !new.uid.is_empty() && new.uid != old.uid {
        errors.invalid(&Path::new("metadata").child("uid"), &new.uid, IMMUTABLE);
    }
    reject(kind, old, &errors)
}

/// Rejects an update that marks an object for deletion, which only a delete may do.
pub(super) fn forbid_deletion_mark(new: &ObjectMeta, old: &ObjectMeta, errors: &mut Errors) {
    if old.deletion_timestamp.is_some() {
        return;
    }
    if let Some(time) = &new.deletion_timestamp {
        errors.invalid(&Path::new("metadata").child("deletionTimestamp"), time, IMMUTABLE);
    }
    if let Some(seconds) = &new.deletion_grace_period_seconds {
        errors.invalid(&Path::new("metadata").child("deletionGracePeriodSeconds"), seconds, IMMUTABLE);
    }
}

/// Removes repeated owner references from a submitted object, and returns the warnings about its metadata.
pub fn clean_metadata(new: &mut Object, old: Option<&Object>) -> Vec<String> {
    let mut warnings = Vec::new();
    if new.kind().is_custom() {
        let known: HashSet<&String> = old.iter().flat_map(|old| &old.meta().finalizers).collect();
        let added = new.meta().finalizers.iter().filter(|name| !known.contains(name));
        warnings.extend(added.filter_map(|name| finalizers::warning(name)));
    }
    let owners = &mut new.meta_mut().owner_references;
    if owners.len() > 1 {
        let mut seen = HashSet::new();
        let repeated: Vec<String> =
            owners.extract_if(.., |owner| !seen.insert(owner.encode_to_vec())).map(|owner| owner.uid).collect();
        if !repeated.is_empty() {
            warnings.push(format!(
                ".metadata.ownerReferences contains duplicate entries; API server dedups owner references in 1.20+, \
                 and may reject such requests as early as 1.24; please fix your requests; duplicate UID(s) observed: {}",
                repeated.join(", ")
            ));
        }
    }
    warnings
}

fn reject(kind: Kind, metadata: &ObjectMeta, errors: &Errors) -> Result<(), Error> {
    if errors.is_empty() { Ok(()) } else { Err(Error::invalid(kind, &metadata.name, errors)) }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn object(kind: Kind, metadata: &Value) -> Object {
        Object::from_json(kind, json!({"metadata": metadata})).unwrap()
    }

    #[test]
    fn patch_cannot_change_identity() {
        for (kind, field, value, code) in [
            (Kind::ConfigMap, "name", "other", 400),
            (Kind::ConfigMap, "namespace", "other", 400),
            (Kind::ConfigMap, "namespace", "", 200),
            (Kind::Node, "namespace", "other", 200),
            (Kind::ConfigMap, "uid", "other", 422),
            (Kind::ConfigMap, "resourceVersion", "6", 409),
            (Kind::ConfigMap, "resourceVersion", "0", 200),
            (Kind::ConfigMap, "resourceVersion", "", 200),
            (Kind::Lease, "resourceVersion", "", 422),
        ] {
            let namespace = if kind.info().is_namespaced() { "n" } else { "" };
            let mut metadata = json!({"name": "x", "namespace": namespace, "uid": "u", "resourceVersion": "7"});
            let old = object(kind, &metadata);
            metadata[field] = value.into();
            let mut new = object(kind, &metadata);
            let found = keep_identity(&mut new, old.meta()).map_or_else(|error| error.status.code, |()| 200);
            assert_eq!(found, code, "{kind:?} {field}={value}");
            assert!(code != 200 || new == old, "{new:?}");
        }
    }

    #[test]
    fn only_a_delete_marks_for_deletion() {
        let marked = object(Kind::Secret, &json!({"deletionTimestamp": "2020-01-01T00:00:00Z"}));
        for (old, is_valid) in [(marked.meta(), true), (&ObjectMeta::default(), false)] {
            let mut errors = Errors::default();
            forbid_deletion_mark(marked.meta(), old, &mut errors);
            assert_eq!(errors.is_empty(), is_valid);
        }
    }

    #[test]
    fn repeated_owner_is_dropped_with_a_warning() {
        let mut new = object(Kind::Secret, &json!({"ownerReferences": [{"uid": "a"}, {"uid": "b"}, {"uid": "a"}]}));
        assert!(clean_metadata(&mut new, None)[0].ends_with("observed: a"));
        assert_eq!(new.meta().owner_references.len(), 2);
    }
}

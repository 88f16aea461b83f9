//! The fields that a write can own. A write gets no ownership of the fields that its subresource ignores, which
//! Kubernetes calls reset fields.

use super::fields::{FieldSet, PathElement};
use crate::kinds::Object;

/// The built-in kinds whose `status` subresource ignores the metadata, as that of a custom resource does.
const STATUS_WITHOUT_METADATA: [&str; 7] = [
    "APIService",
    "FlowSchema",
    "PriorityLevelConfiguration",
    "ResourceClaim",
    "ServiceCIDR",
    "ValidatingAdmissionPolicy",
    "VolumeAttachment",
];

/// Returns those of `fields` that a write to this subresource of `object` can own.
pub(super) fn ownable(mut fields: FieldSet, object: &Object, subresource: &str) -> FieldSet {
    let kind = object.kind();
    let has_status = object.version().map_or_else(|| kind.has_subresource("status"), |version| version.has_status());
    let built_in = if kind.is_custom() { "" } else { kind.info().kind };
    let ignored: &[&[&str]] = match (built_in, subresource) {
        (_, "ephemeralcontainers") => return only(&fields, &["spec", "ephemeralContainers"]),
        (_, "resize") => return resizable(&fields),
        ("CertificateSigningRequest", "") => &[&["spec"], &["status"]],
        ("CertificateSigningRequest", "status") => &[&["spec"], &["status", "conditions"]],
        (_, "approval") => &[&["spec"], &["status", "certificate"]],
        ("Deployment", "status") => &[&["spec"], &["metadata", "labels"]],
        ("Pod", "status") => &[&["spec"], &["metadata", "ownerReferences"]],
        (_, "status") if kind.is_custom() || STATUS_WITHOUT_METADATA.contains(&built_in) => &[&["spec"], &["metadata"]],
        (_, "status") => &[&["spec"]],
        _ if has_status => &[&["status"]],
        _ => &[],
    };
    for path in ignored {
        fields = fields.without(&only(&fields, path));
    }
    fields
}

fn resizable(fields: &FieldSet) -> FieldSet {
    let mut found = only(fields, &["spec", "resources"]);
    for list in ["containers", "initContainers"] {
        for field in ["resources", "resizePolicy"] {
            found = found.union(&only(fields, &["spec", list, "*", field]));
        }
    }
    found
}

/// Returns the fields at and under a path, in which `*` stands for every item of a list.
fn only(fields: &FieldSet, path: &[&str]) -> FieldSet {
    let Some((first, rest)) = path.split_first() else { return fields.clone() };
    let mut found = FieldSet::default();
    for (element, set) in &fields.children {
        if *first == "*" || matches!(element, PathElement::Field(name) if name == first) {
            found.put(element.clone(), only(set, rest));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::kinds::Kind;

    #[test]
    fn subresource_owns_only_what_it_writes() {
        let fields = FieldSet::parse(&json!({"f:status": {"f:phase": {}}, "f:spec": {"f:ephemeralContainers": {},
            "f:containers": {"k:{\"name\":\"c\"}": {"f:image": {}, "f:resources": {}}}}}));
        let pod = Object::decode(Kind::Pod, &[]).unwrap();
        for (subresource, expected) in [
            ("status", ".status.phase"),
            ("ephemeralcontainers", ".spec.ephemeralContainers"),
            ("resize", ".spec.containers[name=\"c\"].resources"),
        ] {
            assert_eq!(ownable(fields.clone(), &pod, subresource).paths(), [expected]);
        }
        assert_eq!(ownable(fields, &pod, "").paths().len(), 3);
    }
}

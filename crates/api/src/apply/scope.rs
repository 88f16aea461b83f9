//! The fields that a write can own. A write gets no ownership of the fields that its subresource ignores, which
//! Kubernetes calls reset fields.

use super::fields::{FieldSet, PathElement};
use crate::kinds::{Object, STATUS_ONLY_KINDS};

/// Returns those of `fields` that a write to this subresource of `object` can own.
pub(super) fn ownable(mut fields: FieldSet, object: &Object, subresource: &str) -> FieldSet {
    let kind = object.kind();
    let has_status = object.version().map_or_else(|| kind.has_subresource("status"), |version| version.has_status());
    let built_in = if kind.is_custom() { "" } else { kind.info().kind };
    let ignored: &[&[&str]] = match (built_in, subresource) {
        // Kubernetes records owners even for the fields that these two ignore.
        (_, "ephemeralcontainers" | "resize") => &[],
        ("CertificateSigningRequest", "") => &[&["spec"], &["status"]],
        ("CertificateSigningRequest", "status") => &[&["spec"], &["status", "conditions"]],
        (_, "approval") => &[&["spec"], &["status", "certificate"]],
        ("Deployment", "status") => &[&["spec"], &["metadata", "labels"]],
        ("Pod", "status") => &[&["spec"], &["metadata", "ownerReferences"]],
        (_, "status") if kind.is_custom() || STATUS_ONLY_KINDS.contains(&built_in) => &[&["spec"], &["metadata"]],
        (_, "status") => &[&["spec"]],
        _ if has_status => &[&["status"]],
        _ => &[],
    };
    for path in ignored {
        remove_under(&mut fields, path);
    }
    fields
}

fn remove_under(fields: &mut FieldSet, path: &[&str]) {
    let Some((first, rest)) = path.split_first() else { return };
    let element = PathElement::Field((*first).to_owned());
    if let Some(mut child) = fields.children.remove(&element).filter(|_| !rest.is_empty()) {
        remove_under(&mut child, rest);
        fields.put(element, child);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::kinds::Kind;

    #[test]
    fn subresource_owns_only_what_it_writes() {
        let fields = FieldSet::parse(&json!({"f:metadata": {"f:labels": {}}, "f:spec": {}, "f:status": {}}));
        for (kind, subresource, expected) in [
            (Kind::Pod, "", ".metadata.labels .spec"),
            (Kind::Pod, "status", ".metadata.labels .status"),
            (Kind::Deployment, "status", ".status"),
        ] {
            let object = Object::decode(kind, &[]).unwrap();
            assert_eq!(ownable(fields.clone(), &object, subresource).paths().join(" "), expected);
        }
    }
}

//! Validates access reviews.

use squall_api::Error;
use squall_api::authorization::v1::{ResourceAttributes, SubjectAccessReviewSpec};
use squall_api::field::{Errors, Path};
use squall_api::metav1::v1::ObjectMeta;

/// Validates an access review. `namespace` is that of a `LocalSubjectAccessReview`, and empty for the other kinds.
pub fn check_access_review(
    metadata: &ObjectMeta,
    spec: &SubjectAccessReviewSpec,
    namespace: &str,
) -> Result<(), Error> {
    let mut errors = Errors::default();
    let path = Path::new("spec");
    let resource_path = path.child("resourceAttributes");
    let other_path = path.child("nonResourceAttributes");
    match (&spec.resource_attributes, &spec.non_resource_attributes) {
        (None, None) => {
            let detail = "exactly one of nonResourceAttributes or resourceAttributes must be specified";
            errors.invalid(&resource_path, &(), detail);
        }
        (Some(_), Some(other)) => {
            errors.invalid(&other_path, other, "cannot be specified in combination with resourceAttributes");
        }
        (None, Some(other)) if !namespace.is_empty() => {
            errors.invalid(&other_path, other, "disallowed on this kind of request");
        }
        (Some(_), None) | (None, Some(_)) => {}
    }
    if spec.user.is_empty() && spec.groups.is_empty() {
        errors.invalid(&path.child("user"), &"", "at least one of user or group must be specified");
    }
    if let Some(resource) = &spec.resource_attributes {
        validate_selectors(resource, &resource_path, &mut errors);
        if !namespace.is_empty() && resource.namespace != namespace {
            errors.invalid(&resource_path.child("namespace"), &resource.namespace, "must match metadata.namespace");
        }
    }
    if *metadata != (ObjectMeta { namespace: namespace.to_owned(), ..ObjectMeta::default() }) {
        errors.invalid(&Path::new("metadata"), metadata, "must be empty");
    }
    if errors.is_empty() { Ok(()) } else { Err(Error::invalid_request("authorization.k8s.io", "", &errors)) }
}

fn validate_selectors(resource: &ResourceAttributes, path: &Path, errors: &mut Errors) {
    let fields = resource.field_selector.iter().map(|one| ("fieldSelector", &one.raw_selector, one.requirements.len()));
    let labels = resource.label_selector.iter().map(|one| ("labelSelector", &one.raw_selector, one.requirements.len()));
    for (name, text, requirements) in fields.chain(labels) {
        let path = path.child(name);
        if text.is_empty() && requirements == 0 {
            errors.required(&path.child("requirements"), "requirements or rawSelector is required");
        } else if !text.is_empty() && requirements > 0 {
            errors.invalid(&path.child("rawSelector"), text, "may not specified at the same time as requirements");
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn review_needs_a_subject_and_one_target() {
        for (spec, namespace, expected) in [
            (json!({"user": "a", "resourceAttributes": {}}), "", None),
            (json!({"user": "a"}), "", Some("spec.resourceAttributes")),
            (json!({"resourceAttributes": {}}), "", Some("spec.user")),
            (json!({"user": "a", "nonResourceAttributes": {}}), "n", Some("spec.nonResourceAttributes")),
            (json!({"user": "a", "resourceAttributes": {}}), "n", Some("spec.resourceAttributes.namespace")),
        ] {
            let metadata = ObjectMeta { namespace: namespace.to_owned(), ..ObjectMeta::default() };
            let error = check_access_review(&metadata, &serde_json::from_value(spec).unwrap(), namespace).err();
            assert_eq!(error.map(|error| error.status.details.unwrap().causes.remove(0).field).as_deref(), expected);
        }
    }
}

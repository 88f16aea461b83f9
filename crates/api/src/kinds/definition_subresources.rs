//! The rules that follow from the `scale` and `status` subresources of a `CustomResourceDefinition`.

use serde_json::{Map, Value};
use squall_proto::apiextensions::v1::{CustomResourceSubresourceScale, CustomResourceSubresources, JsonSchemaProps};

use crate::field::{Errors, Path};

pub(super) fn validate_subresources(subresources: &CustomResourceSubresources, path: &Path, errors: &mut Errors) {
    let Some(scale) = &subresources.scale else { return };
    let label = scale.label_selector_path.as_deref().unwrap_or_default();
    let paths: [(&str, &str, &[&str], &str); 3] = [
        ("specReplicasPath", &scale.spec_replicas_path, &[".spec."], "under .spec"),
        ("statusReplicasPath", &scale.status_replicas_path, &[".status."], "under .status"),
        ("labelSelectorPath", label, &[".spec.", ".status."], "under either .spec or .status"),
    ];
    for (field, text, prefixes, location) in paths {
        if field == "labelSelectorPath" && text.is_empty() {
            continue;
        }
        let path = path.child("scale").child(field);
        let mut found = Errors::default();
        validate_path(text, &path, &mut found);
        if found.is_empty() && !prefixes.iter().any(|prefix| text.starts_with(prefix)) {
            found.invalid(&path, &text, &format!("should be a json path {location}"));
        }
        errors.append(found);
    }
}

/// Checks a path such as `.spec.replicas`.
pub(super) fn validate_path(text: &str, path: &Path, errors: &mut Errors) {
    if text.is_empty() {
        errors.required(path, "");
    } else if !text.starts_with('.') {
        errors.invalid(path, &text, "must be a simple json path starting with .");
    }
}

/// Validates the root of a schema whose status is validated on its own. No keyword may tie the status to other fields.
pub(super) fn validate_root_with_status(schema: &JsonSchemaProps, path: &Path, errors: &mut Errors) {
    const CONDITION: &str = "at the root of the schema if the status subresource is enabled";
    const ALLOWED: &str = "Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength \
                           MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties \
                           ExternalDocs Example XPreserveUnknownFields XValidations";
    let has_other_keyword = schema.nullable
        || schema.default.is_some()
        || schema.max_properties.is_some()
        || schema.min_properties.is_some()
        || schema.not.is_some()
        || schema.additional_properties.is_some()
        || schema.x_kubernetes_map_type.is_some()
        || !schema.r#enum.is_empty()
        || !schema.all_of.is_empty()
        || !schema.one_of.is_empty()
        || !schema.any_of.is_empty()
        || !schema.definitions.is_empty()
        || !schema.pattern_properties.is_empty()
        || !schema.x_kubernetes_list_map_keys.is_empty()
        || schema.x_kubernetes_list_type.is_some()
        || schema.x_kubernetes_embedded_resource
        || schema.x_kubernetes_int_or_string;
    if !matches!(schema.r#type.as_str(), "" | "object") {
        errors.invalid(
            &path.child("type"),
            &schema.r#type,
            &format!("only \"object\" is allowed as the type {CONDITION}"),
        );
    } else if has_other_keyword {
        errors.invalid_whole(path, &format!("only [{ALLOWED}] fields are allowed {CONDITION}"));
    }
}

/// Validates the fields of a custom object that its `scale` subresource exposes.
pub(super) fn validate_scale_fields(
    fields: &Map<String, Value>,
    scale: &CustomResourceSubresourceScale,
    errors: &mut Errors,
) {
    for path in [&scale.spec_replicas_path, &scale.status_replicas_path] {
        match lookup(fields, path, Value::is_i64).map(|value| value.and_then(Value::as_i64).unwrap_or(0)) {
            Err(detail) => errors.invalid(&Path::new(path), &0, &detail),
            Ok(count @ ..0) => errors.invalid(&Path::new(path), &count, "should be a non-negative integer"),
            Ok(count) if count > i64::from(i32::MAX) => {
                errors.invalid(&Path::new(path), &count, &format!("should be less than or equal to {}", i32::MAX));
            }
            Ok(_) => {}
        }
    }
    if let Some(path) = &scale.label_selector_path
        && let Err(detail) = lookup(fields, path, Value::is_string)
    {
        errors.invalid(&Path::new(path), &"", &detail);
    }
}

/// Returns the value at a path such as `.spec.replicas`. Fails if the value or one of its parents has the wrong type.
fn lookup<'a>(
    fields: &'a Map<String, Value>,
    path: &str,
    has_type: fn(&Value) -> bool,
) -> Result<Option<&'a Value>, String> {
    let wrong_type = || format!("{path} accessor error: a value on this path has the wrong type");
    let mut names = path.trim_start_matches('.').split('.');
    let mut value = names.next().and_then(|name| fields.get(name));
    for name in names {
        let Some(parent) = value.filter(|parent| !parent.is_null()) else { return Ok(None) };
        value = parent.as_object().ok_or_else(wrong_type)?.get(name);
    }
    if value.is_none_or(has_type) { Ok(value) } else { Err(wrong_type()) }
}

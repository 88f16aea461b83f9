//! Checks that a schema uses only the supported subset of OpenAPI.

use squall_proto::apiextensions::v1::{JsonSchemaProps, ValidationRule};

use super::super::compile::compile_without_rules;
use super::super::field_path::field_path;
use super::lists;
use crate::field::{Errors, Path};

const TYPES: [&str; 6] = ["array", "boolean", "integer", "number", "object", "string"];
const REASONS: [&str; 4] = ["FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired"];

/// The context in which a schema appears.
#[derive(Clone)]
pub(super) struct Context {
    is_root: bool,
    /// Whether the schema is within an object's `apiVersion`, `kind` or `metadata`.
    in_metadata: bool,
    /// The reason why the schema may not have a default, if any.
    no_default: Option<String>,
}

impl Context {
    pub(super) fn root() -> Self {
        Self { is_root: true, in_metadata: false, no_default: None }
    }

    fn nested(&self) -> Self {
        Self { is_root: false, ..self.clone() }
    }

    fn without_default(self, reason: &str) -> Self {
        Self { no_default: Some(reason.to_owned()), ..self }
    }
}

/// Checks a schema and all nested schemas.
pub(super) fn check(schema: &JsonSchemaProps, path: &Path, context: Context, errors: &mut Errors) {
    check_parts(schema, path, &context, errors);
    check_extensions(schema, path, errors);
    lists::check(schema, path, errors);
    for (index, rule) in schema.x_kubernetes_validations.iter().enumerate() {
        check_rule(rule, schema, &path.child("x-kubernetes-validations").index(index), errors);
    }
    if let Some(more) = &schema.additional_properties {
        let additional_path = path.child("additionalProperties");
        if !schema.properties.is_empty() && (!more.allows || more.schema.is_some()) {
            errors.forbidden(&additional_path, "additionalProperties and properties are mutual exclusive");
        }
        if let Some(more) = more.schema.as_deref() {
            let nested = context.nested();
            let nested = match context.in_metadata {
                true => nested.without_default("inside additionalProperties applying to object metadata"),
                false => nested,
            };
            check(more, &additional_path, nested, errors);
        }
    }
    for (name, field) in &schema.properties {
        let mut nested = context.nested();
        let is_meta = matches!(name.as_str(), "apiVersion" | "kind" | "metadata");
        if is_meta && (context.is_root || schema.x_kubernetes_embedded_resource) {
            nested.in_metadata = true;
            if context.is_root {
                nested = nested.without_default(&format!("in top-level {name}"));
            }
        }
        check(field, &path.child("properties").key(name), nested, errors);
    }
    if let Some(items) = &schema.items {
        if let Some(one) = items.schema.as_deref() {
            check(one, &path.child("items"), context.nested(), errors);
        }
        for (index, one) in items.schemas.iter().enumerate() {
            check(one, &path.child("items").index(index), context.nested(), errors);
        }
    }
    for (name, schemas) in [("allOf", &schema.all_of), ("oneOf", &schema.one_of), ("anyOf", &schema.any_of)] {
        for (index, one) in schemas.iter().enumerate() {
            check(one, &path.child(name).index(index), context.nested(), errors);
        }
    }
    if let Some(not) = schema.not.as_deref() {
        check(not, &path.child("not"), context.nested(), errors);
    }
}

fn check_parts(schema: &JsonSchemaProps, path: &Path, context: &Context, errors: &mut Errors) {
    let schema_type = schema.r#type.as_str();
    if !schema_type.is_empty() {
        errors.one_of(&path.child("type"), schema_type, &TYPES);
    }
    if schema_type == "null" {
        errors.forbidden(&path.child("type"), "type cannot be set to null, use nullable as an alternative");
    }
    if let Some(reason) = context.no_default.as_ref().filter(|_| schema.default.is_some()) {
        errors.forbidden(&path.child("default"), &format!("must not be set {reason}"));
    }
    for (name, is_set) in [
        ("id", !schema.id.is_empty()),
        ("additionalItems", schema.additional_items.is_some()),
        ("patternProperties", !schema.pattern_properties.is_empty()),
        ("definitions", !schema.definitions.is_empty()),
        ("dependencies", !schema.dependencies.is_empty()),
        ("$ref", schema.r#ref.is_some()),
        ("$schema", !schema.schema.is_empty()),
    ] {
        if is_set {
            errors.forbidden(&path.child(name), &format!("{name} is not supported"));
        }
    }
    if schema.items.as_ref().is_some_and(|items| !items.schemas.is_empty()) {
        errors.forbidden(&path.child("items"), "items must be a schema object and not an array");
    }
    if context.in_metadata && schema.x_kubernetes_embedded_resource {
        errors.forbidden(&path.child("x-kubernetes-embedded-resource"), "must not be used inside of resource meta");
    }
    if schema.unique_items {
        let detail = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic";
        errors.forbidden(&path.child("uniqueItems"), detail);
    }
}

fn check_extensions(schema: &JsonSchemaProps, path: &Path, errors: &mut Errors) {
    if schema.x_kubernetes_preserve_unknown_fields == Some(false) {
        errors.invalid(&path.child("x-kubernetes-preserve-unknown-fields"), &false, "must be true or undefined");
    }
    let Some(map_type) = &schema.x_kubernetes_map_type else { return };
    let detail = "must be object if x-kubernetes-map-type is specified";
    match schema.r#type.as_str() {
        "object" => {}
        "" => errors.required(&path.child("type"), detail),
        schema_type => errors.invalid(&path.child("type"), &schema_type, detail),
    }
    errors.one_of(&path.child("x-kubernetes-map-type"), map_type, &["atomic", "granular"]);
}

/// Checks the fields of a CEL rule. The expression itself is compiled in the `expressions` module.
fn check_rule(rule: &ValidationRule, schema: &JsonSchemaProps, path: &Path, errors: &mut Errors) {
    let has_lines = |text: &str| text.contains(['\n', '\r']);
    let text = rule.rule.trim();
    let message = rule.message.trim();
    if text.is_empty() {
        errors.required(&path.child("rule"), "rule is not specified");
    } else if !rule.message.is_empty() && message.is_empty() {
        errors.invalid(&path.child("message"), &rule.message, "must be non-empty if specified");
    } else if has_lines(message) {
        errors.invalid(&path.child("message"), &rule.message, "must not contain line breaks");
    } else if has_lines(text) && message.is_empty() {
        errors.required(&path.child("message"), "message must be specified if rule contains line breaks");
    }
    if !rule.message_expression.is_empty() && rule.message_expression.trim().is_empty() {
        errors.required(&path.child("messageExpression"), "messageExpression must be non-empty if specified");
    }
    if let Some(reason) = &rule.reason {
        errors.one_of(&path.child("reason"), reason, &REASONS);
    }
    if !rule.field_path.is_empty() && rule.field_path.trim().is_empty() {
        errors.invalid(&path.child("fieldPath"), &rule.field_path, "must be non-empty if specified");
    }
    if has_lines(&rule.field_path) {
        errors.invalid(&path.child("fieldPath"), &rule.field_path, "must not contain line breaks");
    }
    if !rule.field_path.is_empty()
        && compile_without_rules(schema).is_ok_and(|schema| field_path(&rule.field_path, &schema).is_none())
    {
        errors.invalid(&path.child("fieldPath"), &rule.field_path, "must be a valid path");
    }
}

//! Compiles a schema.

use regex::Regex;
use serde_json::Value;
use squall_cel::go_regex;
use squall_proto::apiextensions::v1::{Json, JsonSchemaProps};

use super::expressions::attach;
use super::{Additional, Bound, Limits, ListType, Pattern, Schema, Type};

/// The maximum length of a pattern and the maximum size of its compiled program, in bytes.
const MAX_PATTERN_LEN: usize = 4096;
const MAX_PROGRAM_SIZE: usize = 1 << 17;

/// Compiles a schema with its CEL rules. Fails if the schema is not structural or a rule is invalid.
pub fn compile(props: &JsonSchemaProps) -> Result<Schema, String> {
    let mut schema = compile_without_rules(props)?;
    attach(&mut schema, props)?;
    Ok(schema)
}

/// Compiles a schema without its CEL rules.
pub(super) fn compile_without_rules(props: &JsonSchemaProps) -> Result<Schema, String> {
    reject_unsupported(props)?;
    let items = match &props.items {
        Some(items) if !items.schemas.is_empty() => {
            return Err("OpenAPIV3Schema 'items' must be a schema, but is an array".to_owned());
        }
        Some(items) => items.schema.as_deref().map(compile_without_rules).transpose()?.map(Box::new),
        None => None,
    };
    let fields = props.properties.iter().map(|(name, field)| Ok((name.clone(), compile_without_rules(field)?)));
    let mut schema = Schema {
        types: types(props)?,
        nullable: props.nullable,
        default: props.default.as_ref().map(value).transpose()?,
        properties: fields.collect::<Result<_, String>>()?,
        additional: match &props.additional_properties {
            None => None,
            Some(more) => Some(Additional {
                schema: more.schema.as_deref().map(compile_without_rules).transpose()?.map(Box::new),
                allowed: more.allows,
            }),
        },
        items,
        preserves_unknown: props.x_kubernetes_preserve_unknown_fields == Some(true),
        is_resource: props.x_kubernetes_embedded_resource,
        list: match props.x_kubernetes_list_type.as_deref() {
            Some("set") => ListType::Set,
            Some("map") => ListType::Map(props.x_kubernetes_list_map_keys.clone()),
            _ => ListType::Atomic,
        },
        is_atomic: props.x_kubernetes_map_type.as_deref() == Some("atomic"),
        has_keyed_lists: false,
        limits: limits(props)?,
        rules: None,
        has_rules: false,
    };
    schema.has_keyed_lists = schema.list != ListType::Atomic || schema.children().any(|below| below.has_keyed_lists);
    Ok(schema)
}

fn reject_unsupported(props: &JsonSchemaProps) -> Result<(), String> {
    let unsupported = [
        ("id", !props.id.is_empty()),
        ("$schema", !props.schema.is_empty()),
        ("$ref", props.r#ref.as_ref().is_some_and(|reference| !reference.is_empty())),
        ("patternProperties", !props.pattern_properties.is_empty()),
        ("dependencies", !props.dependencies.is_empty()),
        ("additionalItems", props.additional_items.is_some()),
        ("definitions", !props.definitions.is_empty()),
    ];
    match unsupported.into_iter().find(|(_, is_set)| *is_set) {
        Some((name, _)) => Err(format!("OpenAPIV3Schema '{name}' is not supported")),
        None => Ok(()),
    }
}

fn types(props: &JsonSchemaProps) -> Result<Vec<Type>, String> {
    if props.x_kubernetes_int_or_string {
        return Ok(vec![Type::Integer, Type::String]);
    }
    Ok(match props.r#type.as_str() {
        "" => Vec::new(),
        "object" => vec![Type::Object],
        "array" => vec![Type::Array],
        "string" => vec![Type::String],
        "integer" => vec![Type::Integer],
        "number" => vec![Type::Number],
        "boolean" => vec![Type::Boolean],
        other => return Err(format!("OpenAPIV3Schema type {other:?} is not supported")),
    })
}

fn limits(props: &JsonSchemaProps) -> Result<Limits, String> {
    let all = |schemas: &[JsonSchemaProps]| schemas.iter().map(compile_without_rules).collect::<Result<Vec<_>, _>>();
    let bound = |value: Option<f64>, exclusive| value.map(|value| Bound { value, exclusive });
    Ok(Limits {
        format: props.format.clone(),
        maximum: bound(props.maximum, props.exclusive_maximum),
        minimum: bound(props.minimum, props.exclusive_minimum),
        multiple_of: props.multiple_of,
        max_length: count(props.max_length),
        min_length: count(props.min_length),
        pattern: if props.pattern.is_empty() { None } else { Some(pattern(&props.pattern)?) },
        max_items: count(props.max_items),
        min_items: count(props.min_items),
        max_properties: count(props.max_properties),
        min_properties: count(props.min_properties),
        values: props.r#enum.iter().map(value).collect::<Result<_, _>>()?,
        required: props.required.clone(),
        all_of: all(&props.all_of)?,
        any_of: all(&props.any_of)?,
        one_of: all(&props.one_of)?,
        not: props.not.as_deref().map(compile_without_rules).transpose()?.map(Box::new),
    })
}

/// Converts a count limit. A negative limit is treated as zero.
fn count(limit: Option<i64>) -> Option<u64> {
    limit.map(|limit| u64::try_from(limit).unwrap_or(0))
}

/// Compiles a pattern. Matching takes linear time, and a pattern that compiles to a large program is an error.
pub(super) fn regex(text: &str) -> Result<Regex, String> {
    if text.len() > MAX_PATTERN_LEN {
        return Err(format!("the expression is longer than {MAX_PATTERN_LEN} bytes"));
    }
    go_regex::compile(text, MAX_PROGRAM_SIZE)
}

fn pattern(text: &str) -> Result<Pattern, String> {
    let regex = regex(text).map_err(|error| format!("pattern {text:?}: {error}"))?;
    Ok(Pattern { text: text.to_owned(), regex })
}

/// Parses a JSON value in a schema.
pub(super) fn value(json: &Json) -> Result<Value, String> {
    if json.raw.is_empty() {
        return Ok(Value::Null);
    }
    serde_json::from_slice(&json.raw).map_err(|error| error.to_string())
}

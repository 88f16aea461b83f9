//! Validates a value against a schema, with the messages of the Kubernetes validator (kube-openapi).

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Bound, Limits, ListType, Schema, Type, formats};
use crate::field::{Errors, Path};

pub use super::lists::check_lists;

/// Validates a value and adds each violation of the schema to `errors`.
pub fn check(value: &Value, schema: &Schema, path: &Path, errors: &mut Errors) {
    check_change(value, None, schema, path, errors);
}

/// Like [`check`], for a value that replaces `old`.
///
/// Unchanged parts are not validated again. An object that was valid under an earlier schema can therefore still be
/// updated. Kubernetes calls this `CRDValidationRatcheting`.
pub fn check_change(value: &Value, old: Option<&Value>, schema: &Schema, path: &Path, errors: &mut Errors) {
    let mut found = Vec::new();
    Validator { name: String::new() }.value(value, old, schema, &mut found);
    for problem in found {
        problem.report(path, errors);
    }
}

/// The maximum number of findings for one value. Without a limit, the errors could be much larger than the value
/// itself.
const MAX_FINDINGS: usize = 256;
/// The maximum length of a field path in an error, in bytes. Clients can send keys of any length.
const MAX_PATH_LEN: usize = 1024;

/// Truncates a path to [`MAX_PATH_LEN`] bytes.
pub(super) fn truncate_path(name: &str) -> String {
    let end = (0..=MAX_PATH_LEN.min(name.len())).rev().find(|end| name.is_char_boundary(*end)).unwrap_or(0);
    name.get(..end).unwrap_or_default().to_owned()
}

/// A violation that has not been converted to a field error yet.
struct Finding {
    name: String,
    problem: Problem,
}

enum Problem {
    Required,
    /// The value has the wrong type. `message` is the complete error detail.
    Type {
        found: String,
        message: String,
    },
    Value {
        value: Value,
        message: String,
    },
    NotSupported {
        value: Value,
        allowed: Vec<String>,
    },
    TooLong(u64),
    TooMany {
        count: usize,
        max: u64,
    },
    /// An error that is not attached to a field.
    Unattached(String),
}

impl Finding {
    fn report(self, base: &Path, errors: &mut Errors) {
        let name = self.name.trim_start_matches('.');
        let path = if name.is_empty() { base.clone() } else { base.child(name) };
        match self.problem {
            Problem::Required => errors.required(&path, ""),
            Problem::Type { found, message } => errors.type_invalid(&path, &found, &message),
            Problem::Value { value, message } => errors.invalid(&path, &value, &message),
            Problem::NotSupported { value, allowed } => {
                let allowed: Vec<&str> = allowed.iter().map(String::as_str).collect();
                errors.not_supported(&path, &value, &allowed);
            }
            Problem::TooLong(max) => {
                let bytes = if max == 1 { "byte" } else { "bytes" };
                errors.too_long(&path, &format!("may not be more than {max} {bytes}"));
            }
            Problem::TooMany { count, max } => {
                errors.too_many(&path, count, usize::try_from(max).unwrap_or(usize::MAX));
            }
            Problem::Unattached(message) => errors.invalid(base, &"", &message),
        }
    }
}

/// Walks a value and tracks the current field path.
struct Validator {
    /// The path relative to the root, such as `spec.list[0]`.
    name: String,
}

impl Validator {
    fn value(&mut self, value: &Value, old: Option<&Value>, schema: &Schema, found: &mut Vec<Finding>) {
        if old == Some(value) {
            return;
        }
        self.check_type(value, schema, found);
        if value.is_null() {
            return self.check_values(value, &schema.limits, found);
        }
        self.check_alternatives(value, &schema.limits, found);
        match value {
            Value::String(text) => self.check_text(text, value, schema, found),
            Value::Number(_) => self.check_number(value, schema, found),
            Value::Array(items) => self.check_items(items, old, schema, found),
            _ => {}
        }
        self.check_values(value, &schema.limits, found);
        if let Value::Object(fields) = value {
            self.check_fields(fields, old, schema, found);
        }
    }

    fn check_type(&self, value: &Value, schema: &Schema, found: &mut Vec<Finding>) {
        if schema.types.is_empty()
            || (value.is_null() && schema.nullable)
            || schema.types.iter().any(|of| of.matches(value))
        {
            return;
        }
        let expected: Vec<&str> = schema.types.iter().map(|expected| expected.name()).collect();
        let actual = type_name(value);
        let message = format!("{} must be of type {}: {actual:?}", self.in_body(), expected.join(","));
        self.add(found, Problem::Type { found: actual.to_owned(), message });
    }

    fn check_values(&self, value: &Value, limits: &Limits, found: &mut Vec<Finding>) {
        let is_full = found.len() >= MAX_FINDINGS;
        if is_full || limits.values.is_empty() || limits.values.iter().any(|allowed| is_same(allowed, value)) {
            return;
        }
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let allowed = limits.values.iter().map(text).collect();
        self.add(found, Problem::NotSupported { value: value.clone(), allowed });
    }

    fn check_text(&self, text: &str, value: &Value, schema: &Schema, found: &mut Vec<Finding>) {
        let limits = &schema.limits;
        let length = u64::try_from(text.chars().count()).unwrap_or(u64::MAX);
        if let Some(max) = limits.max_length.filter(|max| length > *max) {
            self.add(found, Problem::TooLong(max));
        }
        if let Some(min) = limits.min_length.filter(|min| length < *min) {
            self.invalid(found, value, &format!("should be at least {min} chars long"));
        }
        if let Some(pattern) = limits.pattern.as_ref().filter(|pattern| !pattern.regex.is_match(text)) {
            self.invalid(found, value, &format!("should match '{}'", pattern.text));
        }
        let is_text = schema.types.is_empty() || schema.types.contains(&Type::String);
        if is_text && !formats::is_valid(&limits.format, text) {
            let message = format!("{} must be of type {}: {text:?}", self.in_body(), limits.format);
            self.add(found, Problem::Type { found: text.to_owned(), message });
        }
    }

    fn check_number(&self, value: &Value, schema: &Schema, found: &mut Vec<Finding>) {
        let limits = &schema.limits;
        let Some(number) = value.as_f64() else { return };
        if let Some(problem) = multiple_of(value, number, limits.multiple_of) {
            match problem {
                MultipleOfError::InvalidFactor(factor) => {
                    let field_path = self.name.trim_start_matches('.');
                    let message = format!("factor MultipleOf declared for {field_path} must be positive: {factor}");
                    self.add(found, Problem::Value { value: factor.into(), message });
                }
                MultipleOfError::NotMultiple(factor) => {
                    self.invalid(found, value, &format!("should be a multiple of {factor}"));
                }
            }
        }
        if let Some(Bound { value: max, exclusive }) = limits.maximum
            && (number > max || (exclusive && number >= max))
        {
            let comparison = if exclusive { "less than" } else { "less than or equal to" };
            self.invalid(found, value, &format!("should be {comparison} {max}"));
        }
        if let Some(Bound { value: min, exclusive }) = limits.minimum
            && (number < min || (exclusive && number <= min))
        {
            let comparison = if exclusive { "greater than" } else { "greater than or equal to" };
            self.invalid(found, value, &format!("should be {comparison} {min}"));
        }
        let too_large = limits.format == "int32" && value.as_i64().is_none_or(|number| i32::try_from(number).is_err());
        if schema.types == [Type::Integer] && (too_large || !Type::Integer.matches(value)) {
            let format = match limits.format.as_str() {
                format @ ("int32" | "int64") => format!("with format {format}"),
                _ => "(default format)".to_owned(),
            };
            let field_path = self.name.trim_start_matches('.');
            self.add(
                found,
                Problem::Unattached(format!("Checked value must be of type integer {format} in {field_path}")),
            );
        }
    }

    fn check_items(&mut self, items: &[Value], old: Option<&Value>, schema: &Schema, found: &mut Vec<Finding>) {
        if let Some(element) = schema.items.as_deref() {
            let before = OldItems::of(old, &schema.list);
            for (index, item) in items.iter().enumerate() {
                self.within(&format!("[{index}]"), |validator| {
                    validator.value(item, before.find_match(item), element, found);
                });
            }
        }
        let count = u64::try_from(items.len()).unwrap_or(u64::MAX);
        if let Some(min) = schema.limits.min_items.filter(|min| count < *min) {
            self.invalid(found, &count.into(), &format!("should have at least {min} items"));
        }
        if let Some(max) = schema.limits.max_items.filter(|max| count > *max) {
            self.add(found, Problem::TooMany { count: items.len(), max });
        }
    }

    fn check_fields(
        &mut self,
        fields: &serde_json::Map<String, Value>,
        old: Option<&Value>,
        schema: &Schema,
        found: &mut Vec<Finding>,
    ) {
        let limits = &schema.limits;
        let count = u64::try_from(fields.len()).unwrap_or(u64::MAX);
        if let Some(min) = limits.min_properties.filter(|min| count < *min) {
            self.invalid(found, &count.into(), &format!("should have at least {min} properties"));
        }
        if let Some(max) = limits.max_properties.filter(|max| count > *max) {
            self.add(found, Problem::TooMany { count: fields.len(), max });
        }
        let forbids = schema.additional.as_ref().is_some_and(|additional| !additional.allowed);
        for (name, value) in fields {
            match schema.field(name) {
                Some(field) => {
                    let old = old.and_then(|old| old.get(name));
                    self.within(&format!(".{name}"), |validator| validator.value(value, old, field, found));
                }
                None if forbids => {
                    let message =
                        format!("{}.{name} in body is a forbidden property", self.name.trim_start_matches('.'));
                    self.add(found, Problem::Value { value: name.as_str().into(), message });
                }
                None => {}
            }
        }
        for name in limits.required.iter().filter(|name| !fields.contains_key(*name)) {
            self.within(&format!(".{name}"), |validator| validator.add(found, Problem::Required));
        }
    }

    fn check_alternatives(&mut self, value: &Value, limits: &Limits, found: &mut Vec<Finding>) {
        let mut validate_each = |schemas: &[Schema]| -> Vec<Vec<Finding>> {
            let attempt = |schema: &Schema| {
                let mut found = Vec::new();
                self.value(value, None, schema, &mut found);
                found
            };
            schemas.iter().map(attempt).collect()
        };
        let any = validate_each(&limits.any_of);
        let one = validate_each(&limits.one_of);
        let all = validate_each(&limits.all_of);
        let not = limits.not.as_deref().map(|schema| validate_each(std::slice::from_ref(schema)));
        let name = self.name.trim_start_matches('.').to_owned();
        let valid = |validate_each: &[Vec<Finding>]| validate_each.iter().filter(|found| found.is_empty()).count();
        if !any.is_empty() && valid(&any) == 0 {
            self.add(found, Problem::Unattached(format!("{name:?} must validate at least one schema (anyOf)")));
            found.extend(any.into_iter().next().unwrap_or_default());
        }
        if !one.is_empty() && valid(&one) != 1 {
            let why = match valid(&one) {
                0 => "Found none valid".to_owned(),
                count => format!("Found {count} valid alternatives"),
            };
            self.add(
                found,
                Problem::Unattached(format!("{name:?} must validate one and only one schema (oneOf). {why}")),
            );
            if valid(&one) == 0 {
                found.extend(one.into_iter().next().unwrap_or_default());
            }
        }
        if valid(&all) < all.len() {
            let none = if valid(&all) == 0 { ". None validated" } else { "" };
            found.extend(all.into_iter().flatten());
            self.add(found, Problem::Unattached(format!("{name:?} must validate all the schemas (allOf){none}")));
        }
        if not.is_some_and(|not| valid(&not) > 0) {
            self.add(found, Problem::Unattached(format!("{name:?} must not validate the schema (not)")));
        }
    }

    fn invalid(&self, found: &mut Vec<Finding>, value: &Value, rule: &str) {
        let message = format!("{} {rule}", self.in_body());
        self.add(found, Problem::Value { value: value.clone(), message });
    }

    /// Formats the current path as Kubernetes does: `spec.a in body`.
    fn in_body(&self) -> String {
        format!("{} in body", self.name.trim_start_matches('.'))
    }

    fn add(&self, found: &mut Vec<Finding>, problem: Problem) {
        if found.len() < MAX_FINDINGS {
            found.push(Finding { name: truncate_path(&self.name), problem });
        }
    }

    fn within(&mut self, segment: &str, walk: impl FnOnce(&mut Self)) {
        let length = self.name.len();
        self.name.push_str(segment);
        walk(self);
        self.name.truncate(length);
    }
}

/// The old items of an associative list, by key. For other list types this is empty, because their old items cannot be
/// matched with new items.
pub(super) struct OldItems<'a> {
    keys: &'a [String],
    by_keys: BTreeMap<Vec<Option<String>>, &'a Value>,
}

impl<'a> OldItems<'a> {
    pub(super) fn of(old: Option<&'a Value>, list: &'a ListType) -> Self {
        let ListType::Map(keys) = list else { return Self { keys: &[], by_keys: BTreeMap::new() } };
        let items = old.and_then(Value::as_array).into_iter().flatten();
        Self { keys, by_keys: items.map(|item| (identity(item, keys), item)).collect() }
    }

    pub(super) fn find_match(&self, item: &Value) -> Option<&'a Value> {
        if self.by_keys.is_empty() { None } else { self.by_keys.get(&identity(item, self.keys)).copied() }
    }
}

fn identity(item: &Value, keys: &[String]) -> Vec<Option<String>> {
    keys.iter().map(|key| item.get(key).map(Value::to_string)).collect()
}

impl Type {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Object => "object",
            Self::Array => "array",
            Self::String => "string",
            Self::Integer => "integer",
            Self::Number => "number",
            Self::Boolean => "boolean",
        }
    }

    fn matches(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Object, Value::Object(_))
            | (Self::Array, Value::Array(_))
            | (Self::String, Value::String(_))
            | (Self::Number, Value::Number(_))
            | (Self::Boolean, Value::Bool(_)) => true,
            (Self::Integer, Value::Number(number)) => {
                number.is_i64() || number.is_u64() || number.as_f64().is_some_and(|number| number.fract() == 0.0)
            }
            _ => false,
        }
    }
}

/// The reason why a number fails `multipleOf`.
enum MultipleOfError {
    /// The factor is invalid. For an integer value, Kubernetes truncates the factor to an integer, which must then be
    /// positive.
    InvalidFactor(i64),
    NotMultiple(f64),
}

fn multiple_of(value: &Value, number: f64, factor: Option<f64>) -> Option<MultipleOfError> {
    let factor = factor?;
    let Some(integer) = value.as_i64() else {
        return ((number / factor).fract() != 0.0).then_some(MultipleOfError::NotMultiple(factor));
    };
    #[expect(clippy::cast_possible_truncation, reason = "truncation is intended, and the cast saturates")]
    let by = factor as i64;
    match integer.checked_rem(by) {
        _ if by <= 0 => Some(MultipleOfError::InvalidFactor(by)),
        Some(0) | None => None,
        Some(_) => Some(MultipleOfError::NotMultiple(factor)),
    }
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Returns whether two values are equal, treating 1 and 1.0 as equal.
fn is_same(one: &Value, other: &Value) -> bool {
    one == other || (one.is_number() && one.as_f64() == other.as_f64())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::compile;
    use super::*;

    fn found(schema: Value, value: &Value) -> Vec<String> {
        let schema = compile(&serde_json::from_value(schema).unwrap()).unwrap();
        let mut errors = Errors::default();
        check(value, &schema, &Path::default(), &mut errors);
        errors.iter().map(ToString::to_string).collect()
    }

    /// Validates `value` as the field `spec.a`.
    fn of_field(schema: Value, value: Value) -> Vec<String> {
        let schema = json!({"type": "object", "properties": {"spec": {"type": "object", "properties": {"a": schema}}}});
        found(schema, &json!({"spec": {"a": value}}))
    }

    #[test]
    fn each_constraint_has_kubernetes_message() {
        for (schema, value, expected) in [
            (
                json!({"type": "integer"}),
                json!("x"),
                r#"Invalid value: "string": spec.a in body must be of type integer: "string""#,
            ),
            (
                json!({"type": "string"}),
                json!(null),
                r#"Invalid value: "null": spec.a in body must be of type string: "null""#,
            ),
            (
                json!({"x-kubernetes-int-or-string": true}),
                json!(true),
                r#"Invalid value: "boolean": spec.a in body must be of type integer,string: "boolean""#,
            ),
            (
                json!({"type": "integer", "minimum": 1}),
                json!(0),
                "Invalid value: 0: spec.a in body should be greater than or equal to 1",
            ),
            (
                json!({"type": "integer", "maximum": 10, "exclusiveMaximum": true}),
                json!(10),
                "Invalid value: 10: spec.a in body should be less than 10",
            ),
            (
                json!({"type": "number", "multipleOf": 0.5}),
                json!(0.7),
                "Invalid value: 0.7: spec.a in body should be a multiple of 0.5",
            ),
            (
                json!({"type": "string", "pattern": "^[a-z]+$"}),
                json!("A"),
                r#"Invalid value: "A": spec.a in body should match '^[a-z]+$'"#,
            ),
            (json!({"type": "string", "maxLength": 2}), json!("äbc"), "Too long: may not be more than 2 bytes"),
            (
                json!({"type": "string", "minLength": 2}),
                json!("ä"),
                r#"Invalid value: "ä": spec.a in body should be at least 2 chars long"#,
            ),
            (
                json!({"type": "string", "enum": ["x", "y"]}),
                json!("z"),
                r#"Unsupported value: "z": supported values: "x", "y""#,
            ),
            (
                json!({"type": "array", "maxItems": 1, "items": {"type": "integer"}}),
                json!([1, 2]),
                "Too many: 2: must have at most 1 item",
            ),
            (
                json!({"type": "array", "minItems": 1, "items": {"type": "integer"}}),
                json!([]),
                "Invalid value: 0: spec.a in body should have at least 1 items",
            ),
            (
                json!({"type": "string", "format": "date-time"}),
                json!("today"),
                r#"Invalid value: "today": spec.a in body must be of type date-time: "today""#,
            ),
        ] {
            assert_eq!(of_field(schema.clone(), value.clone()), [format!("spec.a: {expected}")], "{schema} {value}");
        }
    }

    #[test]
    fn values_within_constraints_pass() {
        for (schema, value) in [
            (json!({"type": "integer"}), json!(2.0)),
            (json!({"type": "number"}), json!(1)),
            (json!({"type": "string", "nullable": true}), json!(null)),
            (json!({"x-kubernetes-int-or-string": true}), json!("10%")),
            (json!({"type": "integer", "enum": [1]}), json!(1.0)),
            (json!({"type": "string", "format": "no-such-format"}), json!("x")),
            (json!({"x-kubernetes-preserve-unknown-fields": true}), json!({"any": ["thing"]})),
        ] {
            assert_eq!(of_field(schema.clone(), value.clone()), [""; 0], "{schema} {value}");
        }
    }

    #[test]
    fn errors_name_missing_fields_and_invalid_items() {
        let schema = json!({"type": "object", "required": ["spec"], "properties": {"spec": {"type": "object",
            "required": ["b"], "properties": {"list": {"type": "array", "items": {"type": "object",
            "required": ["c"], "properties": {"c": {"type": "string"}}}}}}}});
        assert_eq!(found(schema.clone(), &json!({})), ["spec: Required value"]);
        let value = json!({"spec": {"list": [{"c": "x"}, {"c": 1}, {}]}});
        assert_eq!(
            found(schema, &value),
            [
                "spec.list[1].c: Invalid value: \"integer\": spec.list[1].c in body must be of type string: \
                 \"integer\"",
                "spec.list[2].c: Required value",
                "spec.b: Required value",
            ]
        );
    }

    #[test]
    fn ratcheting_skips_unchanged_values() {
        let schema = json!({"type": "object", "properties": {
            "a": {"type": "integer"},
            "list": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"],
                "items": {"type": "object", "properties": {"k": {"type": "string"}, "v": {"type": "integer"}}}},
        }});
        let schema = compile(&serde_json::from_value(schema).unwrap()).unwrap();
        let old = json!({"a": "x", "list": [{"k": "one", "v": "x"}, {"k": "two", "v": "y"}]});
        let found = |new: &Value| {
            let mut errors = Errors::default();
            check_change(new, Some(&old), &schema, &Path::default(), &mut errors);
            errors.iter().count()
        };
        assert_eq!(found(&old), 0);
        assert_eq!(found(&json!({"a": "y", "list": [{"k": "two", "v": "y"}]})), 1);
        assert_eq!(found(&json!({"a": "x", "list": [{"k": "three", "v": "y"}, {"k": "one", "v": "z"}]})), 2);
    }

    #[test]
    fn any_of_one_of_all_of_and_not_report_errors() {
        let schema = |word: &str| {
            json!({"type": "object", "properties": {"spec": {"type": "object", "properties": {
                "a": {"type": "integer"}, "b": {"type": "integer"}},
                word: [{"required": ["a"]}, {"required": ["b"]}]}}})
        };
        assert_eq!(
            found(schema("anyOf"), &json!({"spec": {}})),
            [
                "<nil>: Invalid value: \"\": \"spec\" must validate at least one schema (anyOf)",
                "spec.a: Required value"
            ]
        );
        assert_eq!(found(schema("anyOf"), &json!({"spec": {"a": 1, "b": 2}})), [""; 0]);
        assert_eq!(
            found(schema("oneOf"), &json!({"spec": {"a": 1, "b": 2}})),
            ["<nil>: Invalid value: \"\": \"spec\" must validate one and only one schema (oneOf). Found 2 valid \
                 alternatives"]
        );
        assert_eq!(
            found(schema("allOf"), &json!({"spec": {"a": 1}})),
            ["spec.b: Required value", "<nil>: Invalid value: \"\": \"spec\" must validate all the schemas (allOf)"]
        );
        let not = json!({"type": "object", "properties": {"spec": {"type": "object", "not": {"required": ["a"]}}}});
        assert_eq!(
            found(not, &json!({"spec": {"a": 1}})),
            ["<nil>: Invalid value: \"\": \"spec\" must not validate the schema (not)"]
        );
    }
}

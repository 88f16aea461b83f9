//! Applies the defaults of a schema to missing fields.

use serde_json::Value;

use super::Schema;

/// Removes null fields that are not nullable and have no default.
pub fn drop_nulls(value: &mut Value, schema: Option<&Schema>) {
    match value {
        Value::Object(fields) => fields.retain(|name, value| {
            let field = schema.and_then(|schema| schema.field(name));
            let is_dropped = value.is_null() && field.is_some_and(|field| !field.nullable && field.default.is_none());
            if !is_dropped {
                drop_nulls(value, field);
            }
            !is_dropped
        }),
        Value::Array(items) => {
            let element = schema.and_then(|schema| schema.items.as_deref());
            items.iter_mut().for_each(|item| drop_nulls(item, element));
        }
        _ => {}
    }
}

/// The maximum number of bytes that defaulting may add. Without a limit, a long list of empty items with long defaults
/// could grow enormously.
pub const MAX_FILLED: usize = 3 << 20;

/// The error returned when the defaults would add more than [`MAX_FILLED`] bytes.
#[derive(Debug, PartialEq, Eq)]
pub struct DefaultsTooLarge;

/// Applies the default to every field that is missing, or that is null but not nullable.
pub fn fill(value: &mut Value, schema: &Schema) -> Result<(), DefaultsTooLarge> {
    fill_within(value, schema, &mut MAX_FILLED.clone())
}

/// Applies defaults and deducts their size from `budget`.
fn fill_within(value: &mut Value, schema: &Schema, budget: &mut usize) -> Result<(), DefaultsTooLarge> {
    match value {
        Value::Object(fields) => {
            for (name, field) in &schema.properties {
                if let Some(default) = &field.default
                    && fields.get(name).is_none_or(|value| value.is_null() && !field.nullable)
                {
                    spend(budget, name.len().saturating_add(approximate_size(default)))?;
                    fields.insert(name.clone(), default.clone());
                }
            }
            let mut known = fields.iter_mut().filter_map(|(name, value)| Some((value, schema.field(name)?)));
            known.try_for_each(|(value, field)| fill_nested(value, field, budget))
        }
        Value::Array(items) => match schema.items.as_deref() {
            Some(element) => items.iter_mut().try_for_each(|item| fill_nested(item, element, budget)),
            None => Ok(()),
        },
        _ => Ok(()),
    }
}

fn spend(budget: &mut usize, bytes: usize) -> Result<(), DefaultsTooLarge> {
    *budget = budget.checked_sub(bytes).ok_or(DefaultsTooLarge)?;
    Ok(())
}

/// Returns the approximate size of a value in JSON, in bytes. The result is at least 1.
fn approximate_size(value: &Value) -> usize {
    let below = match value {
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| name.len().saturating_add(approximate_size(value))).sum()
        }
        Value::Array(items) => items.iter().map(approximate_size).sum(),
        Value::String(text) => text.len(),
        _ => 0,
    };
    below.saturating_add(1)
}

/// Converts floats without a fractional part to integers, as Go does: 2.0 becomes 2.
pub fn whole_numbers(value: &mut Value) {
    match value {
        Value::Object(fields) => fields.values_mut().for_each(whole_numbers),
        Value::Array(items) => items.iter_mut().for_each(whole_numbers),
        Value::Number(number) if number.is_f64() => {
            let float = number.as_f64().unwrap_or_default();
            #[expect(clippy::cast_possible_truncation, reason = "the number is whole and within the range")]
            if float.fract() == 0.0 && float.abs() < MAX_EXACT_INTEGER {
                *number = (float as i64).into();
            }
        }
        _ => {}
    }
}

/// The magnitude (2^53) above which an `f64` cannot represent every integer.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

fn fill_nested(value: &mut Value, schema: &Schema, budget: &mut usize) -> Result<(), DefaultsTooLarge> {
    if value.is_null()
        && !schema.nullable
        && let Some(default) = &schema.default
    {
        spend(budget, approximate_size(default))?;
        value.clone_from(default);
    }
    fill_within(value, schema, budget)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::compile;
    use super::*;

    #[test]
    fn missing_fields_get_defaults_and_non_nullable_nulls_are_dropped() {
        let schema = json!({"type": "object", "properties": {
            "a": {"type": "string", "default": "x"},
            "b": {"type": "string", "nullable": true, "default": "y"},
            "c": {"type": "string"},
            "d": {"type": "object", "default": {"e": 1}, "properties": {
                "e": {"type": "integer"}, "f": {"type": "integer", "default": 2}}},
            "g": {"type": "array", "items": {"type": "object", "properties": {"h": {"type": "boolean", "default": true}}}},
            "i": {"type": "object", "properties": {"j": {"type": "string", "default": "no parent, no default"}}},
        }});
        let schema = compile(&serde_json::from_value(schema).unwrap()).unwrap();
        let mut value = json!({"a": null, "b": null, "c": null, "g": [{}, {"h": false}], "z": null});
        drop_nulls(&mut value, Some(&schema));
        assert_eq!(value, json!({"a": null, "b": null, "g": [{}, {"h": false}], "z": null}));
        assert_eq!(fill(&mut value, &schema), Ok(()));
        let expected = json!({"a": "x", "b": null, "d": {"e": 1, "f": 2}, "g": [{"h": true}, {"h": false}], "z": null});
        assert_eq!(value, expected);
        assert!(schema.has_defaults() && !Schema::default().has_defaults());
    }

    #[test]
    fn fill_stops_at_byte_budget() {
        let element = json!({"type": "object", "properties": {"h": {"type": "string", "default": "x".repeat(1000)}}});
        let schema = compile(&serde_json::from_value(json!({"type": "array", "items": element})).unwrap()).unwrap();
        let mut value = json!(vec![json!({}); 10]);
        assert_eq!(fill_within(&mut value, &schema, &mut 5100), Err(DefaultsTooLarge));
        assert_eq!(value.as_array().unwrap().iter().filter(|item| item.get("h").is_some()).count(), 5);
        assert_eq!(fill_within(&mut value, &schema, &mut 5100), Ok(()));
        assert_eq!(fill_within(&mut value, &schema, &mut 0), Ok(()));
    }
}

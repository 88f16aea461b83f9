//! Converts YAML to JSON like Kubernetes, and JSON to YAML like kubectl. The booleans and octal numbers of YAML 1.1
//! also apply to keys, so the key `y` becomes `"true"` and the key `010` becomes `"8"`.

mod lines;
mod order;
mod scalar_style;
mod writer;

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use serde_saphyr::{Budget, DuplicateKeyPolicy, MergeKeyPolicy, Options};

pub use lines::lines;
pub use writer::write;

/// The bound (2^53) below which an `f64` represents every integer exactly.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// The maximum number of out-of-range floats in one document. Such a float overflows an `f64`. Each such float is
/// quoted, and the document is then parsed again.
const MAX_TOO_LARGE: usize = 100;

/// The key whose value is merged into the mapping that contains it.
const MERGE_KEY: &str = "<<";

/// Returns the options for parsing `text`. As in Kubernetes and YAML 1.1, a number with a leading zero is octal, for
/// example `defaultMode: 0400`.
fn options(text: &str, duplicate_keys: DuplicateKeyPolicy) -> Options {
    serde_saphyr::options! { duplicate_keys: duplicate_keys, legacy_octal_numbers: true, budget: Some(budget(text)) }
}

/// Returns limits that grow with the text, so that the work stays linear and no ordinary file exceeds them. The parser
/// limits the expansion of aliases separately.
fn budget(text: &str) -> Budget {
    let mut budget = Budget::default();
    let nodes = text.len() / 4;
    budget.max_nodes = budget.max_nodes.saturating_add(nodes);
    budget.max_events = budget.max_events.saturating_add(nodes.saturating_mul(2));
    budget.max_aliases = budget.max_aliases.max(nodes);
    budget.max_merge_keys = budget.max_merge_keys.max(nodes);
    budget.enforce_alias_anchor_ratio = false;
    budget
}

/// Converts a document to JSON. If a key is duplicated, the last value wins.
pub fn to_json(text: &str) -> Result<Value, serde_saphyr::Error> {
    let mut text = Cow::Borrowed(text);
    let mut tries = MAX_TOO_LARGE;
    loop {
        let mut options = options(&text, DuplicateKeyPolicy::LastWins);
        options.merge_keys = MergeKeyPolicy::AsOrdinary;
        let result: Result<Converted, _> = serde_saphyr::from_str_with_options(&text, options);
        let error = result.as_ref().err().filter(|_| tries > 0);
        let Some(quoted) = error.and_then(|error| quote_too_large(&text, error)) else {
            return result.map(|Converted(value)| value);
        };
        text = Cow::Owned(quoted);
        tries = tries.saturating_sub(1);
    }
}

/// Quotes a float that overflows. Go reads such a value as a string, for example the commit hash `7e99999`.
fn quote_too_large(text: &str, error: &serde_saphyr::Error) -> Option<String> {
    let serde_saphyr::Error::NonFiniteFloat { value, location } = error.without_snippet() else { return None };
    let start = usize::try_from(location.span().byte_offset()?).ok()?;
    let (before, rest) = text.split_at_checked(start)?;
    let after = rest.strip_prefix(value.as_str())?;
    value.ends_with(|last: char| last.is_ascii_digit()).then(|| format!("{before}\"{value}\"{after}"))
}

/// Deserializes a document into a known type. Errors include their location.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, serde_saphyr::Error> {
    serde_saphyr::from_str_with_options(text, options(text, DuplicateKeyPolicy::Error))
}

/// Converts a float such as `3.0` to an integer, as Go does when it writes JSON.
pub fn whole_number(number: f64) -> Value {
    if number.fract() != 0.0 || number.abs() >= MAX_EXACT_INTEGER {
        return number.into();
    }
    #[expect(clippy::cast_possible_truncation, reason = "the value is an integer within range")]
    (number as i64).into()
}

struct Converted(Value);

impl<'de> Deserialize<'de> for Converted {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = deserializer.deserialize_any(Converter)?;
        Ok(Self(if value.is_f64() { whole_number(value.as_f64().unwrap_or_default()) } else { value }))
    }
}

/// A visitor that builds a JSON value from YAML.
struct Converter;

impl<'de> Visitor<'de> for Converter {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_string<E>(self, value: String) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(Converted(item)) = items.next_element()? {
            list.push(item);
        }
        Ok(list.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some((Key(key), Converted(value))) = entries.next_entry()? {
            match value {
                // Unlike the YAML specification, kubectl lets a merge overwrite the keys that come before it.
                Value::Object(merged) if key == MERGE_KEY => fields.extend(merged),
                Value::Array(list) if key == MERGE_KEY && list.iter().all(Value::is_object) => {
                    // The first mapping of the list has precedence.
                    for item in list.into_iter().rev() {
                        if let Value::Object(merged) = item {
                            fields.extend(merged);
                        }
                    }
                }
                value => drop(fields.insert(key, value)),
            }
        }
        Ok(fields.into())
    }
}

/// A mapping key, converted to a JSON string.
struct Key(String);

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let key = match deserializer.deserialize_any(Converter)? {
            Value::String(key) => key,
            Value::Number(number) if number.is_f64() => format_float_key(number.as_f64().unwrap_or_default()),
            key @ (Value::Bool(_) | Value::Number(_)) => key.to_string(),
            key => return Err(D::Error::custom(format!("unsupported map key: {key}"))),
        };
        Ok(Self(key))
    }
}

/// Formats a float like Go, with the fewest digits that identify it as an `f32`.
fn format_float_key(number: f64) -> String {
    #[expect(clippy::cast_possible_truncation, reason = "Kubernetes formats float keys with `f32` precision")]
    let number = number as f32;
    let text = format!("{number:e}");
    match text.split_once('e').and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?))) {
        Some((digits, power)) if !(-4..6).contains(&power) => {
            format!("{digits}e{}{:02}", if power < 0 { '-' } else { '+' }, power.unsigned_abs())
        }
        _ => number.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// The expected values are the results of kubectl 1.32.
    #[test]
    fn keys_follow_yaml_1_1() {
        for (key, expected) in [
            ("y", "true"),
            ("N", "false"),
            ("on", "true"),
            ("Off", "false"),
            ("TRUE", "true"),
            ("\"y\"", "y"),
            ("'no'", "no"),
            ("!!str y", "y"),
            ("yes-no", "yes-no"),
            ("1", "1"),
            ("010", "8"),
            ("0x10", "16"),
            ("1.50", "1.5"),
            ("1.0", "1"),
            ("1e3", "1000"),
            ("0.0000001", "1e-07"),
            ("1e21", "1e+21"),
            ("123456789.0", "1.2345679e+08"),
            ("2024-01-01", "2024-01-01"),
            ("1:30", "1:30"),
        ] {
            assert_eq!(to_json(&format!("{key}: x")).unwrap(), json!({expected: "x"}), "{key}");
        }
        for bad in ["~: x", "null: x", "{a: b}: x"] {
            assert!(to_json(bad).unwrap_err().to_string().contains("unsupported map key"), "{bad}");
        }
    }

    /// The expected values are the results of kubectl 1.32.
    #[test]
    fn merge_keys_apply_in_document_order() {
        for (mapping, expected) in [
            ("{k: own, <<: *a}", json!({"k": "a"})),
            ("{<<: *a, k: own}", json!({"k": "own"})),
            ("{<<: [*a, *b]}", json!({"k": "a", "more": "b"})),
            ("{<<: *b, <<: *a}", json!({"k": "a", "more": "b"})),
        ] {
            let json = to_json(&format!("a: &a {{k: a}}\nb: &b {{k: b, more: b}}\nc: {mapping}")).unwrap();
            assert_eq!(json["c"], expected, "{mapping}");
        }
    }

    #[test]
    fn many_aliases_and_nodes_are_read_but_alias_bombs_are_not() {
        let aliases: String = (0..500).map(|index| format!("k{index}: *x\n")).collect();
        assert_eq!(to_json(&format!("k: &x v\n{aliases}")).unwrap()["k499"], "v");
        assert_eq!(to_json(&"- item\n".repeat(260_000)).unwrap().as_array().unwrap().len(), 260_000);
        let level = |n: usize| format!("l{n}: &l{n} [{}]\n", vec![format!("*l{}", n - 1); 9].join(", "));
        assert!(to_json(&format!("l0: &l0 x\n{}", (1..12).map(level).collect::<String>())).is_err());
    }

    #[test]
    fn overflowing_float_is_read_as_string() {
        let json = to_json("é: 7e99999\nb: [-1e999, 7e2, \"1e999\"]\n1e999: {c: 9e400}").unwrap();
        assert_eq!(json, json!({"é": "7e99999", "b": ["-1e999", 700, "1e999"], "1e999": {"c": "9e400"}}));
        for bad in [".inf", "-.Inf", ".nan"] {
            assert!(to_json(&format!("a: {bad}")).is_err(), "{bad}");
        }
    }
}

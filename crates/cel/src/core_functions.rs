//! The standard operators and functions of CEL.

use std::cmp::Ordering;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

use crate::value::{Key, Value, exact_integer};
use crate::{NO_OVERLOAD, go, time, time_components};

type Outcome = Result<Value, String>;

/// Calls a standard function, or returns `None` if the function belongs to a library.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let outcome = match (function, args) {
        ("!_", [Value::Bool(value)]) => Ok(Value::Bool(!value)),
        ("-_", [value]) => negate(value),
        ("_+_" | "_-_" | "_*_" | "_/_" | "_%_", [left, right]) => arithmetic(function, left, right),
        ("_<_" | "_<=_" | "_>_" | "_>=_", [left, right]) => compare(function, left, right),
        ("@in", [value, Value::List(items)]) => Ok(Value::Bool(items.contains(value))),
        ("@in", [value, Value::Map(map)]) => Ok(Value::Bool(value.key().is_some_and(|key| map.contains_key(&key)))),
        ("_[?_]", [container, index]) | ("_[_]", [container @ Value::Optional(_), index]) => {
            Ok(optional_index(container, index))
        }
        ("_[_]", [container, index]) => index_into(container, index),
        ("size", [value @ (Value::String(_) | Value::Bytes(_) | Value::List(_) | Value::Map(_))]) => {
            Ok(Value::Int(i64::try_from(value.size()).unwrap_or(i64::MAX)))
        }
        ("type", [value]) => Ok(Value::Type(value.type_name())),
        ("dyn", [value]) => Ok(value.clone()),
        ("bool" | "int" | "uint" | "double" | "bytes" | "duration" | "timestamp", [value]) => convert(function, value),
        ("string", [Value::String(_)]) => args.first().cloned().ok_or_else(|| NO_OVERLOAD.to_owned()),
        ("string", [value]) if !matches!(value, Value::Library(_)) => {
            text(value).map(|text| Value::from(text.as_str()))
        }
        ("contains", [Value::String(text), Value::String(part)]) => Ok(Value::Bool(text.contains(&**part))),
        ("startsWith", [Value::String(text), Value::String(part)]) => Ok(Value::Bool(text.starts_with(&**part))),
        ("endsWith", [Value::String(text), Value::String(part)]) => Ok(Value::Bool(text.ends_with(&**part))),
        // Escapes a key for a JSON patch path (RFC 6901).
        ("jsonpatch.escapeKey", [Value::String(key)]) => {
            Ok(Value::from(key.replace('~', "~0").replace('/', "~1").as_str()))
        }
        (getter, [at @ (Value::Duration(_) | Value::Timestamp(_)), zone @ ..]) if getter.starts_with("get") => {
            let zone = if let Some(Value::String(zone)) = zone.first() { Some(&**zone) } else { None };
            time_components::component(getter, at, zone).map(Value::Int)
        }
        _ => return call_optional(function, args),
    };
    Some(outcome)
}

fn no_overload<T>() -> Result<T, String> {
    Err(NO_OVERLOAD.to_owned())
}

fn negate(value: &Value) -> Outcome {
    match value {
        Value::Int(value) => value.checked_neg().map(Value::Int).ok_or_else(|| "integer overflow".to_owned()),
        Value::Double(value) => Ok(Value::Double(-value)),
        _ => no_overload(),
    }
}

fn arithmetic(function: &str, left: &Value, right: &Value) -> Outcome {
    match (left, right) {
        (Value::Int(left), Value::Int(right)) => int_arithmetic(function, *left, *right).map(Value::Int),
        (Value::Uint(left), Value::Uint(right)) => uint_arithmetic(function, *left, *right).map(Value::Uint),
        (Value::Double(left), Value::Double(right)) => match function {
            "_+_" => Ok(Value::Double(left + right)),
            "_-_" => Ok(Value::Double(left - right)),
            "_*_" => Ok(Value::Double(left * right)),
            "_/_" => Ok(Value::Double(left / right)),
            _ => no_overload(),
        },
        (Value::String(left), Value::String(right)) if function == "_+_" => Ok(Value::from(&*format!("{left}{right}"))),
        (Value::Bytes(left), Value::Bytes(right)) if function == "_+_" => {
            Ok(Value::Bytes(left.iter().chain(right.iter()).copied().collect()))
        }
        (Value::List(left), Value::List(right)) if function == "_+_" => {
            Ok(Value::List(left.iter().chain(right.iter()).cloned().collect()))
        }
        _ => time_arithmetic(function, left, right).unwrap_or_else(no_overload),
    }
}

fn int_arithmetic(function: &str, left: i64, right: i64) -> Result<i64, String> {
    let result = match function {
        "_+_" => left.checked_add(right),
        "_-_" => left.checked_sub(right),
        "_*_" => left.checked_mul(right),
        "_/_" if right == 0 => return Err("division by zero".to_owned()),
        "_/_" => left.checked_div(right),
        _ if right == 0 => return Err("modulus by zero".to_owned()),
        _ => left.checked_rem(right),
    };
    result.ok_or_else(|| "integer overflow".to_owned())
}

fn uint_arithmetic(function: &str, left: u64, right: u64) -> Result<u64, String> {
    let result = match function {
        "_+_" => left.checked_add(right),
        "_-_" => left.checked_sub(right),
        "_*_" => left.checked_mul(right),
        "_/_" if right == 0 => return Err("division by zero".to_owned()),
        "_/_" => left.checked_div(right),
        _ if right == 0 => return Err("modulus by zero".to_owned()),
        _ => left.checked_rem(right),
    };
    result.ok_or_else(|| "unsigned integer overflow".to_owned())
}

/// Adds or subtracts timestamps and durations. Returns `None` for other operands.
fn time_arithmetic(function: &str, left: &Value, right: &Value) -> Option<Outcome> {
    let duration = |result: Option<SignedDuration>| result.map(Value::Duration).ok_or("duration overflow");
    let moved = |at: &Timestamp, by: Option<SignedDuration>| {
        by.and_then(|by| at.checked_add(by).ok()).map(Value::Timestamp).ok_or("timestamp overflow")
    };
    let result = match (function, left, right) {
        ("_+_", Value::Duration(left), Value::Duration(right)) => duration(left.checked_add(*right)),
        ("_-_", Value::Duration(left), Value::Duration(right)) => duration(left.checked_sub(*right)),
        ("_+_", Value::Timestamp(at), Value::Duration(by)) | ("_+_", Value::Duration(by), Value::Timestamp(at)) => {
            moved(at, Some(*by))
        }
        ("_-_", Value::Timestamp(at), Value::Duration(by)) => moved(at, by.checked_neg()),
        ("_-_", Value::Timestamp(left), Value::Timestamp(right)) => Ok(Value::Duration(left.duration_since(*right))),
        _ => return None,
    };
    Some(result.map_err(str::to_owned))
}

fn compare(function: &str, left: &Value, right: &Value) -> Outcome {
    let is_number = |value: &Value| matches!(value, Value::Int(_) | Value::Uint(_) | Value::Double(_));
    let order = left.compare(right);
    if order.is_none() && !(is_number(left) && is_number(right)) {
        return no_overload();
    }
    Ok(Value::Bool(match function {
        "_<_" => order == Some(Ordering::Less),
        "_<=_" => matches!(order, Some(Ordering::Less | Ordering::Equal)),
        "_>_" => order == Some(Ordering::Greater),
        _ => matches!(order, Some(Ordering::Greater | Ordering::Equal)),
    }))
}

fn index_into(container: &Value, index: &Value) -> Outcome {
    match (container, index.key()) {
        (Value::List(items), Some(Key::Int(at))) => {
            let item = usize::try_from(at).ok().and_then(|at| items.get(at)).cloned();
            item.ok_or_else(|| format!("index out of bounds: {at}"))
        }
        (Value::Map(map), Some(key)) => {
            map.get(&key).cloned().ok_or_else(|| format!("no such key: {}", key_to_string(&key)))
        }
        _ => no_overload(),
    }
}

/// Returns the element as an optional value. The list or map can itself be an optional.
fn optional_index(container: &Value, index: &Value) -> Value {
    let container = match container {
        Value::Optional(None) => return Value::Optional(None),
        Value::Optional(Some(inner)) => inner,
        other => other,
    };
    Value::Optional(index_into(container, index).ok().map(Arc::new))
}

fn key_to_string(key: &Key) -> String {
    match key {
        Key::Bool(value) => value.to_string(),
        Key::Int(value) => value.to_string(),
        Key::Uint(value) => value.to_string(),
        Key::String(text) => text.as_ref().to_owned(),
    }
}

fn convert(to: &str, value: &Value) -> Outcome {
    let name = match to {
        "duration" => "google.protobuf.Duration",
        "timestamp" => "google.protobuf.Timestamp",
        name => name,
    };
    let conversion_error = || format!("type conversion error from '{}' to '{name}'", value.type_name());
    let result = match (to, value) {
        ("bool", Value::String(text)) => match &**text {
            "1" | "t" | "T" | "TRUE" | "true" | "True" => Some(Value::Bool(true)),
            "0" | "f" | "F" | "FALSE" | "false" | "False" => Some(Value::Bool(false)),
            _ => None,
        },
        ("int", Value::String(text)) => text.parse().ok().map(Value::Int),
        ("int", Value::Uint(value)) => return i64::try_from(*value).map(Value::Int).map_err(|_| overflow()),
        ("int", Value::Double(value)) => return exact_integer(value.trunc()).map(Value::Int).ok_or_else(overflow),
        ("int", Value::Timestamp(at)) => Some(Value::Int(at.as_second())),
        ("int", Value::Duration(span)) => i64::try_from(span.as_nanos()).ok().map(Value::Int),
        ("uint", Value::String(text)) => text.parse().ok().map(Value::Uint),
        ("uint", Value::Int(value)) => return u64::try_from(*value).map(Value::Uint).map_err(|_| uint_overflow()),
        ("uint", Value::Double(value)) => {
            let value = exact_integer(value.trunc()).and_then(|value| u64::try_from(value).ok());
            return value.map(Value::Uint).ok_or_else(uint_overflow);
        }
        ("double", Value::String(text)) => text.parse().ok().map(Value::Double),
        ("double", Value::Int(_) | Value::Uint(_)) => value.as_double().map(Value::Double),
        ("bytes", Value::String(text)) => Some(Value::Bytes(text.as_bytes().into())),
        ("duration", Value::String(text)) => time::duration(text).map(Value::Duration),
        // This overload exists in cel-go, but always fails.
        ("duration", Value::Int(_)) => None,
        ("timestamp", Value::String(text)) => time::timestamp(text).map(Value::Timestamp),
        ("timestamp", Value::Int(second)) => Timestamp::from_second(*second).ok().map(Value::Timestamp),
        (_, same) if *same.type_name() == *name => Some(same.clone()),
        _ => return no_overload(),
    };
    result.ok_or_else(conversion_error)
}

fn overflow() -> String {
    "integer overflow".to_owned()
}

fn uint_overflow() -> String {
    "unsigned integer overflow".to_owned()
}

/// Converts a value to a string.
pub fn text(value: &Value) -> Result<String, String> {
    Ok(match value {
        Value::String(text) => text.as_ref().to_owned(),
        Value::Bool(value) => value.to_string(),
        Value::Int(value) => value.to_string(),
        Value::Uint(value) => value.to_string(),
        Value::Double(value) => go::number(*value),
        Value::Bytes(bytes) => {
            std::str::from_utf8(bytes).map_err(|_| "invalid UTF-8 in bytes, cannot convert to string")?.to_owned()
        }
        Value::Duration(duration) => time::display(*duration),
        Value::Timestamp(at) => at.to_string(),
        _ => return no_overload(),
    })
}

/// Calls a function on optional values, or returns `None` for any other function.
fn call_optional(function: &str, args: &[Value]) -> Option<Outcome> {
    let some = |value: &Value| Value::Optional(Some(Arc::new(value.clone())));
    Some(Ok(match (function, args) {
        ("optional.none", []) => Value::Optional(None),
        ("optional.of", [value]) => some(value),
        ("optional.ofNonZeroValue", [value]) => {
            if value.is_zero() {
                Value::Optional(None)
            } else {
                some(value)
            }
        }
        ("hasValue", [Value::Optional(inner)]) => Value::Bool(inner.is_some()),
        ("value", [Value::Optional(Some(inner))]) => inner.as_ref().clone(),
        ("value", [Value::Optional(None)]) => return Some(Err("optional.none() dereference".to_owned())),
        ("or", [Value::Optional(None), other]) => other.clone(),
        ("or", [value @ Value::Optional(_), _]) => value.clone(),
        ("orValue", [Value::Optional(inner), other]) => {
            inner.as_ref().map_or_else(|| other.clone(), |inner| inner.as_ref().clone())
        }
        ("unwrapOpt" | "optional.unwrap", [Value::List(items)]) => {
            let inner = |item: &Value| if let Value::Optional(inner) = item { inner.as_deref().cloned() } else { None };
            Value::List(items.iter().filter_map(inner).collect())
        }
        _ => return None,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overflow_error_names_the_type_of_the_result() {
        let hour = || Value::Duration(SignedDuration::from_hours(1));
        for (function, left, right, expected) in [
            ("_+_", Value::Timestamp(Timestamp::MAX), hour(), "timestamp overflow"),
            ("_+_", hour(), Value::Timestamp(Timestamp::MAX), "timestamp overflow"),
            ("_-_", Value::Timestamp(Timestamp::MIN), hour(), "timestamp overflow"),
            ("_+_", Value::Duration(SignedDuration::MAX), hour(), "duration overflow"),
            ("_-_", Value::Duration(SignedDuration::MIN), hour(), "duration overflow"),
        ] {
            let args = [left, right];
            assert_eq!(call(function, &args), Some(Err(expected.to_owned())), "{function} {args:?}");
        }
    }
}

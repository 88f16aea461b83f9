//! The standard operators and functions of CEL.

use std::cmp::Ordering;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

use crate::cel::value::{Key, Value, whole};
use crate::cel::{NO_OVERLOAD, go, time};

type Outcome = Result<Value, String>;

/// Calls a standard function, or returns `None` if the function belongs to a library.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let outcome = match (function, args) {
        ("!_", [Value::Bool(value)]) => Ok(Value::Bool(!value)),
        ("-_", [value]) => negated(value),
        ("_+_" | "_-_" | "_*_" | "_/_" | "_%_", [one, other]) => calculated(function, one, other),
        ("_<_" | "_<=_" | "_>_" | "_>=_", [one, other]) => compared(function, one, other),
        ("@in", [value, Value::List(items)]) => Ok(Value::Bool(items.contains(value))),
        ("@in", [value, Value::Map(map)]) => Ok(Value::Bool(value.key().is_some_and(|key| map.contains_key(&key)))),
        ("_[?_]", [of, index]) | ("_[_]", [of @ Value::Optional(_), index]) => Ok(found(of, index)),
        ("_[_]", [of, index]) => indexed(of, index),
        ("size", [value @ (Value::String(_) | Value::Bytes(_) | Value::List(_) | Value::Map(_))]) => {
            Ok(Value::Int(i64::try_from(value.size()).unwrap_or(i64::MAX)))
        }
        ("type", [value]) => Ok(Value::Type(value.type_name())),
        ("dyn", [value]) => Ok(value.clone()),
        ("bool" | "int" | "uint" | "double" | "bytes" | "duration" | "timestamp", [value]) => {
            converted(function, value)
        }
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
            time::part(getter, at, zone).map(Value::Int)
        }
        _ => return optional(function, args),
    };
    Some(outcome)
}

fn no_overload<T>() -> Result<T, String> {
    Err(NO_OVERLOAD.to_owned())
}

fn negated(value: &Value) -> Outcome {
    match value {
        Value::Int(value) => value.checked_neg().map(Value::Int).ok_or_else(|| "integer overflow".to_owned()),
        Value::Double(value) => Ok(Value::Double(-value)),
        _ => no_overload(),
    }
}

fn calculated(function: &str, one: &Value, other: &Value) -> Outcome {
    match (one, other) {
        (Value::Int(one), Value::Int(other)) => integer(function, *one, *other).map(Value::Int),
        (Value::Uint(one), Value::Uint(other)) => unsigned(function, *one, *other).map(Value::Uint),
        (Value::Double(one), Value::Double(other)) => match function {
            "_+_" => Ok(Value::Double(one + other)),
            "_-_" => Ok(Value::Double(one - other)),
            "_*_" => Ok(Value::Double(one * other)),
            "_/_" => Ok(Value::Double(one / other)),
            _ => no_overload(),
        },
        (Value::String(one), Value::String(other)) if function == "_+_" => Ok(Value::from(&*format!("{one}{other}"))),
        (Value::Bytes(one), Value::Bytes(other)) if function == "_+_" => {
            Ok(Value::Bytes(one.iter().chain(other.iter()).copied().collect()))
        }
        (Value::List(one), Value::List(other)) if function == "_+_" => {
            Ok(Value::List(one.iter().chain(other.iter()).cloned().collect()))
        }
        _ => shifted(function, one, other).unwrap_or_else(no_overload),
    }
}

fn integer(function: &str, one: i64, other: i64) -> Result<i64, String> {
    let result = match function {
        "_+_" => one.checked_add(other),
        "_-_" => one.checked_sub(other),
        "_*_" => one.checked_mul(other),
        "_/_" if other == 0 => return Err("division by zero".to_owned()),
        "_/_" => one.checked_div(other),
        _ if other == 0 => return Err("modulus by zero".to_owned()),
        _ => one.checked_rem(other),
    };
    result.ok_or_else(|| "integer overflow".to_owned())
}

fn unsigned(function: &str, one: u64, other: u64) -> Result<u64, String> {
    let result = match function {
        "_+_" => one.checked_add(other),
        "_-_" => one.checked_sub(other),
        "_*_" => one.checked_mul(other),
        "_/_" if other == 0 => return Err("division by zero".to_owned()),
        "_/_" => one.checked_div(other),
        _ if other == 0 => return Err("modulus by zero".to_owned()),
        _ => one.checked_rem(other),
    };
    result.ok_or_else(|| "unsigned integer overflow".to_owned())
}

/// Adds or subtracts timestamps and durations. Returns `None` for other operands.
fn shifted(function: &str, one: &Value, other: &Value) -> Option<Outcome> {
    let moved = |at: &Timestamp, by: Option<SignedDuration>| by.and_then(|by| at.checked_add(by).ok());
    let result = match (function, one, other) {
        ("_+_", Value::Duration(one), Value::Duration(other)) => one.checked_add(*other).map(Value::Duration),
        ("_-_", Value::Duration(one), Value::Duration(other)) => one.checked_sub(*other).map(Value::Duration),
        ("_+_", Value::Timestamp(at), Value::Duration(by)) | ("_+_", Value::Duration(by), Value::Timestamp(at)) => {
            moved(at, Some(*by)).map(Value::Timestamp)
        }
        ("_-_", Value::Timestamp(at), Value::Duration(by)) => moved(at, by.checked_neg()).map(Value::Timestamp),
        ("_-_", Value::Timestamp(one), Value::Timestamp(other)) => Some(Value::Duration(one.duration_since(*other))),
        _ => return None,
    };
    let overflow = if matches!(result, Some(Value::Timestamp(_))) { "timestamp overflow" } else { "duration overflow" };
    Some(result.ok_or_else(|| overflow.to_owned()))
}

fn compared(function: &str, one: &Value, other: &Value) -> Outcome {
    let is_number = |value: &Value| matches!(value, Value::Int(_) | Value::Uint(_) | Value::Double(_));
    let order = one.compare(other);
    if order.is_none() && !(is_number(one) && is_number(other)) {
        return no_overload();
    }
    Ok(Value::Bool(match function {
        "_<_" => order == Some(Ordering::Less),
        "_<=_" => matches!(order, Some(Ordering::Less | Ordering::Equal)),
        "_>_" => order == Some(Ordering::Greater),
        _ => matches!(order, Some(Ordering::Greater | Ordering::Equal)),
    }))
}

fn indexed(of: &Value, index: &Value) -> Outcome {
    match (of, index.key()) {
        (Value::List(items), Some(Key::Int(at))) => {
            let item = usize::try_from(at).ok().and_then(|at| items.get(at)).cloned();
            item.ok_or_else(|| format!("index out of bounds: {at}"))
        }
        (Value::Map(map), Some(key)) => {
            map.get(&key).cloned().ok_or_else(|| format!("no such key: {}", text_of_key(&key)))
        }
        _ => no_overload(),
    }
}

/// Returns the element as an optional value. The list or map can itself be an optional.
fn found(of: &Value, index: &Value) -> Value {
    let of = match of {
        Value::Optional(None) => return Value::Optional(None),
        Value::Optional(Some(inner)) => inner,
        other => other,
    };
    Value::Optional(indexed(of, index).ok().map(Arc::new))
}

fn text_of_key(key: &Key) -> String {
    match key {
        Key::Bool(value) => value.to_string(),
        Key::Int(value) => value.to_string(),
        Key::Uint(value) => value.to_string(),
        Key::String(text) => text.as_ref().to_owned(),
    }
}

fn converted(to: &str, value: &Value) -> Outcome {
    let name = match to {
        "duration" => "google.protobuf.Duration",
        "timestamp" => "google.protobuf.Timestamp",
        name => name,
    };
    let wrong = || format!("type conversion error from '{}' to '{name}'", value.type_name());
    let result = match (to, value) {
        ("bool", Value::String(text)) => match &**text {
            "1" | "t" | "T" | "TRUE" | "true" | "True" => Some(Value::Bool(true)),
            "0" | "f" | "F" | "FALSE" | "false" | "False" => Some(Value::Bool(false)),
            _ => None,
        },
        ("int", Value::String(text)) => text.parse().ok().map(Value::Int),
        ("int", Value::Uint(value)) => return i64::try_from(*value).map(Value::Int).map_err(|_| overflow()),
        ("int", Value::Double(value)) => return whole(value.trunc()).map(Value::Int).ok_or_else(overflow),
        ("int", Value::Timestamp(at)) => Some(Value::Int(at.as_second())),
        ("int", Value::Duration(span)) => i64::try_from(span.as_nanos()).ok().map(Value::Int),
        ("uint", Value::String(text)) => text.parse().ok().map(Value::Uint),
        ("uint", Value::Int(value)) => return u64::try_from(*value).map(Value::Uint).map_err(|_| below_zero()),
        ("uint", Value::Double(value)) => {
            let value = whole(value.trunc()).and_then(|value| u64::try_from(value).ok());
            return value.map(Value::Uint).ok_or_else(below_zero);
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
    result.ok_or_else(wrong)
}

fn overflow() -> String {
    "integer overflow".to_owned()
}

fn below_zero() -> String {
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
fn optional(function: &str, args: &[Value]) -> Option<Outcome> {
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

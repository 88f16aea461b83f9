//! Formats values for `%s`. Values inside lists and maps are formatted as CEL literals.

use crate::core_functions;
use crate::go::quoted;
use crate::library::format_clause::{Clause, type_mismatch};
use crate::library::strings::check_length;
use crate::value::{Key, Value};

/// Formats a top-level value.
pub fn format_value(value: &Value) -> Result<String, String> {
    match value {
        Value::Null => Ok("null".to_owned()),
        Value::Type(name) => Ok((**name).to_owned()),
        Value::List(items) => {
            let items = items.iter().map(format_element);
            enclosed('[', items, ']')
        }
        Value::Map(entries) => {
            let entry =
                |(key, value): (&Key, &Value)| Ok((format_element(&key.clone().into())?, format_element(value)?));
            let mut entries = entries.iter().map(entry).collect::<Result<Vec<_>, String>>()?;
            entries.sort_by(|one, other| one.0.cmp(&other.0));
            enclosed('{', entries.into_iter().map(|(key, value)| Ok(format!("{key}:{value}"))), '}')
        }
        Value::Optional(_) | Value::Library(_) => Err(type_mismatch(Clause::Any, &value.type_name())),
        value => core_functions::text(value)
            .map_err(|reason| format!("could not convert argument {} to string", quoted(reason))),
    }
}

fn enclosed(start: char, parts: impl Iterator<Item = Result<String, String>>, end: char) -> Result<String, String> {
    let mut text = String::from(start);
    for (index, part) in parts.enumerate() {
        text.push_str(if index == 0 { "" } else { ", " });
        text.push_str(&part?);
        check_length(text.len())?;
    }
    text.push(end);
    Ok(text)
}

/// Formats an element of a list or map.
fn format_element(value: &Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(quoted(&**text)),
        Value::Bytes(_) => Ok(format!("b{}", quoted(format_value(value)?))),
        Value::Duration(_) => Ok(format!("duration({})", quoted(format_value(value)?))),
        Value::Timestamp(_) => Ok(format!("timestamp({})", quoted(format_value(value)?))),
        Value::Double(value) if value.is_nan() => Ok(quoted("NaN")),
        Value::Double(value) if value.is_infinite() => Ok(quoted(if *value > 0.0 { "+Inf" } else { "-Inf" })),
        Value::Double(value) => Ok(format!("{value:.6}")),
        Value::Optional(_) | Value::Library(_) => Err(format!("no formatting function for {}", value.type_name())),
        value => format_value(value),
    }
}

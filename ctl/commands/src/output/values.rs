//! Formats JSON values as kubectl, which is written in Go, does.

use serde_json::Value;
use serde_json::ser::{PrettyFormatter, Serializer};

use crate::failure::Failure;

/// Formats JSON on one line.
pub fn compact(value: &Value) -> String {
    escape_html(&value.to_string())
}

/// Formats JSON, indented by four spaces.
pub fn indented(value: &impl serde::Serialize) -> Result<String, Failure> {
    let mut serializer = Serializer::with_formatter(Vec::new(), PrettyFormatter::with_indent(b"    "));
    value.serialize(&mut serializer).map_err(Failure::error)?;
    Ok(escape_html(&String::from_utf8(serializer.into_inner()).map_err(Failure::error)?))
}

/// Escapes the characters that Go escapes. In JSON, they occur only within strings.
pub fn escape_html(json: &str) -> String {
    json.replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026")
}

/// Formats a result of `-o jsonpath`: strings without quotes, and everything else as JSON.
pub fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| compact(value), str::to_owned)
}

/// Formats a value in a custom column, such as `map[a:[1 2]]`.
pub fn cell_of(value: &Value) -> String {
    match value {
        Value::Null => "<nil>".to_owned(),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(cell_of)).join(" ")),
        Value::Object(fields) => {
            let pairs = fields.iter().map(|(key, value)| format!("{key}:{}", cell_of(value)));
            format!("map[{}]", Vec::from_iter(pairs).join(" "))
        }
        Value::Bool(_) | Value::Number(_) | Value::String(_) => text_of(value),
    }
}

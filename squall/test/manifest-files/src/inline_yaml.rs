//! Writes a value as one line of YAML that is safe to print.

use serde_json::Value;
use squall_objects::escape::is_invisible;

/// Returns a value as YAML on one line, for example `{sleep: {seconds: 5}}`.
pub fn to_inline_yaml(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let fields: Vec<String> = fields
                .iter()
                .map(|(name, field)| format!("{}: {}", quote_if_needed(name), to_inline_yaml(field)))
                .collect();
            format!("{{{}}}", fields.join(", "))
        }
        Value::Array(items) => format!("[{}]", items.iter().map(to_inline_yaml).collect::<Vec<_>>().join(", ")),
        Value::String(text) => quote_if_needed(text),
        other => other.to_string(),
    }
}

/// Returns a string without quotes if YAML reads it back unchanged, and otherwise in double quotes.
pub fn quote_if_needed(text: &str) -> String {
    let is_word = text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
    let is_keyword =
        ["true", "false", "null", "yes", "no", "on", "off", "y", "n"].contains(&text.to_ascii_lowercase().as_str());
    if is_word && !is_keyword {
        return text.to_owned();
    }
    let quoted = Value::from(text).to_string().replace("##", "#\\u0023");
    quoted.chars().map(|c| if is_invisible(c) { format!("\\u{:04x}", u32::from(c)) } else { c.to_string() }).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::manifest;
    use squall_objects::escape::visible;

    use super::*;

    #[test]
    fn value_round_trips_through_one_line() {
        let value = json!([{"a/b": null}, "no", "8080", "a: b", "", 1.5, true, "\u{1b}\n::x ##[y]\u{9b}"]);
        assert_eq!(manifest::parse(&to_inline_yaml(&value)).unwrap(), value);
        assert_eq!(visible(&to_inline_yaml(&value)), to_inline_yaml(&value));
    }
}

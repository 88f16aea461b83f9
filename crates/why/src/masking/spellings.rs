//! The forms in which a secret value can appear in a text: its lines, its parts, and their encodings.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use squall_api::manifest;
use squall_objects::escape::visible;

use super::credentials::{MASK, is_credential_name, mask_credentials};

/// A shorter line of a file, such as `}` or `fi`, says nothing.
const MIN_LINE_LEN: usize = 6;
/// A longer line is encoded data, such as a Helm release, which nothing quotes in another spelling.
const MAX_SPELLED_LEN: usize = 4_096;
/// A file whose aliases copy more than this many times its size is masked only line by line.
const MAX_EXPANSION: usize = 256;

/// Returns the values in a file of YAML, JSON or `NAME=VALUE` lines. A chart or a program may use each on its own.
#[must_use]
pub fn values_in_file(text: &str) -> Vec<String> {
    let is_small =
        manifest::footprint(text).is_ok_and(|it| it.copied_bytes() <= text.len().saturating_mul(MAX_EXPANSION));
    let mut pending = if is_small { manifest::documents(text).unwrap_or_default() } else { Vec::new() };
    pending.retain(|document| document.is_object() || document.is_array());
    let lines = text.lines().filter(|_| pending.is_empty() && text.trim().contains('\n'));
    let mut values = BTreeSet::from_iter(
        lines.filter_map(|line| Some(line.split_once('=')?.1.trim_matches([' ', '"', '\'']).to_owned())),
    );
    while let Some(value) = pending.pop() {
        match value {
            Value::Object(fields) => pending.extend(fields.into_iter().map(|(_, field)| field)),
            Value::Array(items) => pending.extend(items),
            Value::String(text) => values.extend([text]),
            Value::Number(number) => values.extend([number.to_string()]),
            Value::Null | Value::Bool(_) => {}
        }
    }
    Vec::from_iter(values)
}

/// Returns the lines of a value, and the credentials in them. If the value is a file, leaves out lines such as `server:`
/// and `port: 8080`, which a fix may contain by chance.
pub fn parts(value: &str) -> impl Iterator<Item = &str> {
    let is_file = value.trim().contains('\n');
    let is_trivial = |line: &str| {
        line.len() < MIN_LINE_LEN
            || line.ends_with(':')
            || line.split_once(": ").is_some_and(|(_, value)| value.len() < MIN_LINE_LEN)
    };
    let lines = value.lines().map(str::trim).filter(move |line| !(is_file && is_trivial(line)));
    lines.flat_map(with_credentials).filter(|part| part.contains(char::is_alphanumeric) || part.len() > MASK.len())
}

/// Returns a line and the credentials in it, which may also appear without the rest of the line.
fn with_credentials(line: &str) -> Vec<&str> {
    if line.len() > MAX_SPELLED_LEN {
        return vec![line];
    }
    let setting = line.split_once([':', '=', ' ']).filter(|(name, _)| is_credential_name(name.trim_matches('"')));
    let mut parts = Vec::from_iter(setting.map(|(_, value)| value.trim_start_matches([' ', '='])));
    let mut rest = line;
    for kept in mask_credentials(line).split(MASK).filter(|kept| !kept.is_empty()) {
        let (hidden, after) = rest.split_once(kept).unwrap_or_default();
        parts.push(hidden);
        rest = after;
    }
    parts.into_iter().chain([rest]).map(|part| part.trim_matches(['"', '\'', ',', ';'])).chain([line]).collect()
}

/// Returns the ways in which a message, YAML, JSON, HTML and base64 write a value.
pub fn spellings(value: &str) -> Vec<String> {
    if value.len() > MAX_SPELLED_LEN {
        return vec![value.to_owned()];
    }
    let json = Value::from(value).to_string();
    let json = &json[1..json.len() - 1];
    let mut all = vec![
        value.to_owned(),
        visible(value),
        visible(&value.replace('\t', "    ")),
        visible(&Vec::from_iter(value.split_whitespace()).join(" ")),
        value.replace('\'', "''"),
        json.to_owned(),
        // Go escapes these in JSON.
        json.replace('&', "\\u0026").replace('<', "\\u003c").replace('>', "\\u003e"),
        value.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;"),
        BASE64_STANDARD.encode(value),
    ];
    // Base64 encodes groups of three bytes. Inside a longer text, such as `user:value`, only whole groups stay the same.
    let groups = (0..3).filter_map(|offset| value.as_bytes().get(offset..)).map(|rest| &rest[..rest.len() / 3 * 3]);
    all.extend(groups.filter(|bytes| !bytes.is_empty()).map(|bytes| BASE64_STANDARD.encode(bytes)));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aliases_in_a_file_add_no_values() {
        let copies = |name: &str| vec![format!("*{name}"); 40].join(", ");
        assert_eq!(values_in_file(&format!("a: &a hunter2\nb: [{}]", copies("a"))), ["hunter2"]);
        let large = format!("a: &a hunter2\nb: &b [{}]\nc: &c [{}]\nd: [{}]", copies("a"), copies("b"), copies("c"));
        assert!(values_in_file(&large).is_empty() && parts(&large).any(|part| part == "a: &a hunter2"));
    }

    #[test]
    fn json_of_go_is_a_spelling() {
        assert!(spellings("p&ss<1>").contains(&r"p\u0026ss\u003c1\u003e".to_owned()));
    }
}

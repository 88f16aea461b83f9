//! The syntax of placeholders: `${VAR}`, `${VAR:-default}`, `${VAR:=default}` and `$VAR`.

use std::ops::Range;

use serde_json::Value;
use squall_api::location::SourceLocation;
use squall_api::manifest::{self, SyntaxError};
use squall_collections::CollectMap;

/// The maximum length of a placeholder. Without a limit, searching for the closing braces could take quadratic time.
const MAX_BYTES: usize = 512;
/// Private-use Unicode characters. They replace the braces of a placeholder while a file is parsed.
const OPEN: &str = "\u{e000}";
const CLOSE: &str = "\u{e001}";

/// A placeholder in a string.
#[derive(Debug, PartialEq, Eq)]
pub struct Placeholder<'a> {
    /// The name of the variable.
    pub name: &'a str,
    /// The value to use if the variable has none.
    pub default: Option<&'a str>,
    /// Whether it is written with braces.
    pub has_braces: bool,
    /// Its position in the string.
    pub range: Range<usize>,
}

/// Returns the placeholders in a string. `$$` is an escaped dollar sign.
pub fn find(text: &str) -> Vec<Placeholder<'_>> {
    let mut found = Vec::new();
    let mut position = 0;
    while let Some(start) = text[position..].find('$').map(|offset| position + offset) {
        let placeholder = parse_at(text, start);
        let escaped_length = if text[start..].starts_with("$$") { 2 } else { 1 };
        position = placeholder.as_ref().map_or(start + escaped_length, |placeholder| placeholder.range.end);
        found.extend(placeholder);
    }
    found
}

fn parse_at(text: &str, start: usize) -> Option<Placeholder<'_>> {
    let has_braces = text[start + 1..].starts_with('{');
    let name_start = start + 1 + usize::from(has_braces);
    let name = text[name_start..].split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
    if !name.starts_with(|c: char| !c.is_ascii_digit()) {
        return None;
    }
    let name_end = name_start + name.len();
    if !has_braces {
        return Some(Placeholder { name, default: None, has_braces, range: start..name_end });
    }
    let mut depth = 1;
    let length = text[name_end..].bytes().take(MAX_BYTES).position(|byte| {
        depth += i32::from(byte == b'{') - i32::from(byte == b'}');
        depth == 0
    })?;
    let modifier = &text[name_end..name_end + length];
    let default = modifier.strip_prefix(':').unwrap_or(modifier).strip_prefix(['-', '=']);
    let default = default.filter(|default| !default.contains('$')).map(|default| default.trim_matches('"'));
    Some(Placeholder { name, default, has_braces, range: start..name_end + length + 1 })
}

/// Parses a file that is valid YAML only after `envsubst`, such as one with `labels: {app: ${APP}}`.
pub fn parse_with_placeholders(text: &str) -> (Vec<(Value, SourceLocation)>, Vec<SyntaxError>) {
    let (documents, errors) = manifest::located_documents_lenient(text);
    let Some(masked) = (!errors.is_empty()).then(|| masked(text)).flatten() else { return (documents, errors) };
    let (mut documents, errors) = manifest::located_documents_lenient(&masked);
    documents.iter_mut().for_each(|(json, _)| unmask(json));
    (documents, errors)
}

/// Hides the braces of placeholders from the YAML parser. Returns `None` if there are no such braces.
pub fn masked(text: &str) -> Option<String> {
    if !text.contains("${") {
        return None;
    }
    let mut masked = String::new();
    let mut position = 0;
    for Placeholder { range, .. } in find(text) {
        masked.push_str(&text[position..range.start]);
        position = range.end;
        masked.push_str(&text[range].replace('{', OPEN).replace('}', CLOSE));
    }
    masked.push_str(&text[position..]);
    Some(masked)
}

fn unmask(value: &mut Value) {
    let restore = |text: &str| text.replace(OPEN, "{").replace(CLOSE, "}");
    match value {
        Value::String(text) => *text = restore(text),
        Value::Array(items) => items.iter_mut().for_each(unmask),
        Value::Object(fields) => {
            *fields = std::mem::take(fields).into_iter().map(|(key, value)| (restore(&key), value)).collect_map();
            fields.values_mut().for_each(unmask);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_found() {
        for (text, expected) in [
            ("${A}/web:$B_1-x", "A B_1"),
            ("${A:-x}${B:=y}${C-z}${D:?required}", "A=x B=y C=z D"),
            ("${A:-${B}}", "A"),
            ("$(POD) $1 $${A} ${unclosed é$", ""),
        ] {
            let describe = |it: &Placeholder<'_>| {
                it.default.map_or(it.name.to_owned(), |default| format!("{}={default}", it.name))
            };
            assert_eq!(find(text).iter().map(describe).collect::<Vec<_>>().join(" "), expected);
        }
    }

    #[test]
    fn placeholders_may_be_in_flow_mappings() {
        let (documents, errors) = parse_with_placeholders("labels: {app: ${APP}}\n");
        assert_eq!(errors, []);
        assert_eq!(documents[0].0["labels"]["app"], "${APP}");
    }
}

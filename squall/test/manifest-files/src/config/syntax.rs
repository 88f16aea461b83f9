//! Finds syntax errors in JSON and YAML, and the traces that a broken template leaves in any text.

use serde_json::Value;
use squall_api::manifest;

use super::texts::{code_lines, is_name};

/// A pattern that rarely occurs in well-formed text, with a description for messages.
pub struct Flaw {
    pub problem: &'static str,
    pub is_in: fn(&str) -> bool,
}

/// The flaws that Go's templates produce when a value is missing or has the wrong type.
pub const TEMPLATE_FLAWS: &[Flaw] = &[
    Flaw {
        problem: "has a template action that was not rendered",
        is_in: |text| {
            text.contains("{{") && [".Values.", ".Release.", "{{ include \""].iter().any(|it| text.contains(it))
        },
    },
    Flaw {
        problem: "has a map in Go's own notation",
        is_in: |text| {
            let is_map = |rest: &str| rest.split(']').next().is_some_and(|it| it.is_empty() || it.contains(':'));
            text.split([' ', '"', '=', '\n'])
                .filter_map(|it| it.trim_start_matches('[').strip_prefix("map["))
                .any(is_map)
        },
    },
    Flaw {
        problem: "has a number in exponent notation",
        is_in: |text| {
            text.split([' ', '"', '=', '\n', ';', ',']).any(|it| it.contains("e+0") && it.parse::<f64>().is_ok())
        },
    },
    Flaw { problem: "has the error message of `b64dec`", is_in: |text| text.contains("illegal base64 data") },
    Flaw { problem: "has an address with an empty or a repeated part", is_in: has_broken_address },
];

/// Describes a JSON or YAML syntax error in `text`. The format is inferred from the file name `name`, or else
/// from the previous text `old`.
pub fn of_format(name: &str, text: &str, old: Option<&str>) -> Option<String> {
    let is_json = |text: &str| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let format = match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some(extension @ ("json" | "yaml" | "yml")) => extension,
        _ if old.is_some_and(|old| old.trim_start().starts_with(['{', '[']) && is_json(old)) => "json",
        _ if old.is_some_and(|old| tree(old).is_some()) => "yaml",

        _ => return None,
    };
    let error = |text: &str| match format {
        "json" => Some(format!("is not valid JSON at its line {}", serde_json::from_str::<Value>(text).err()?.line())),

        _ => match manifest::located_documents_lenient(text).1.first() {
            Some(error) if manifest::parse(text).is_err() => {
                Some(format!("is not valid YAML at its line {}", error.line))
            }
            _ => Some(format!("has a duplicate key ({})", manifest::duplicate_keys(text).first()?)),
        },
    };
    // If the file is a template that the app renders later, it does not have to be valid yet.
    let is_template = ["{{", "{%", "<%", "${"].iter().any(|mark| text.contains(mark));
    error(text).filter(|_| !text.trim().is_empty() && old.map_or(!is_template, |old| error(old).is_none()))
}

/// Parses a text that is evidently YAML or JSON.
pub fn tree(text: &str) -> Option<Value> {
    let first = code_lines(text).find(|line| *line != "---")?.trim_start_matches("- ");
    let has_key = first.split_once(':').is_some_and(|(key, _)| is_name(key.trim_matches('"'))) && text.contains('\n');
    let parsed = (has_key || first.starts_with('{')).then(|| manifest::parse(text).ok())?;
    parsed.filter(|value| value.is_object() || value.is_array())
}

fn has_broken_address(text: &str) -> bool {
    text.split([' ', '\n', ',']).filter_map(|word| word.split_once("://")).any(|(scheme, rest)| {
        let host = rest.split('/').next().and_then(|it| it.rsplit('@').next()).unwrap_or_default();
        let is_literal = host.chars().all(|c| c.is_ascii_alphanumeric() || "-.:".contains(c));
        let is_web = scheme.ends_with("http") || scheme.ends_with("https");
        let is_partial = host.starts_with([':', '.', '-']) || host.ends_with(':') || host.contains("..");
        is_literal && (is_partial || host.matches(':').count() > 1 || (is_web && host.is_empty()))
    })
}

//! Extracts text from messages and JSON, and formats values for explanations.

use std::fmt::Display;

use jiff::SignedDuration;
use serde_json::Value;
use squall_api::core::v1::Taint;
use squall_api::duration;
use squall_api::quantity::{self, Milli};

/// Returns a message without its trailing full stop.
pub fn trimmed(text: &str) -> &str {
    text.trim().trim_end_matches('.')
}

/// Formats a duration like `7s`, `1m30s` or `400ms`.
pub fn format_duration(time: SignedDuration) -> String {
    let time = time.unsigned_abs();
    let rounded = if time.as_secs() > 0 {
        std::time::Duration::from_secs(time.as_secs())
    } else {
        std::time::Duration::from_millis(u64::from(time.subsec_millis()))
    };
    duration::format(rounded)
}

/// Makes text from a cluster safe to print on one line. Line breaks and tabs become spaces, and other control
/// characters become U+FFFD.
#[must_use]
pub fn printable(text: &str) -> String {
    let replace = |character| match character {
        '\n' | '\r' | '\t' => ' ',
        _ if is_unprintable(character) => char::REPLACEMENT_CHARACTER,
        _ => character,
    };
    text.chars().map(replace).collect()
}

/// Returns whether a character can control a terminal or change the direction of text.
pub fn is_unprintable(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns the text after `start`, up to `end` or to the end of the text.
pub fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    text.split_once(start)?.1.split(end).next().filter(|found| !found.is_empty())
}

/// Returns whether a text contains one of the lowercase phrases, ignoring case.
pub fn mentions(text: &str, phrases: &[&str]) -> bool {
    let text = text.to_lowercase();
    phrases.iter().any(|phrase| text.contains(phrase))
}

/// Formats a count with its noun, like `1 pod` or `3 pods`.
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Joins the first few items, and counts the others.
pub fn listed(items: impl IntoIterator<Item = impl Display>, separator: &str) -> String {
    const MAX_LISTED: usize = 5;
    let mut items = items.into_iter();
    let mut shown: Vec<String> = items.by_ref().take(MAX_LISTED).map(|item| item.to_string()).collect();
    shown.extend(Some(items.count()).filter(|hidden| *hidden > 0).map(|hidden| format!("{hidden} more")));
    shown.join(separator)
}

/// Formats an amount of a resource, like `500m` or `2Gi`.
pub fn format_amount(resource: &str, amount: Milli) -> String {
    let is_bytes = mentions(resource, &["memory", "storage", "hugepages"]);
    if is_bytes { quantity::binary(amount) } else { quantity::decimal(amount) }
}

/// Returns the string in a JSON value, or an empty string.
pub fn string(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the items of a JSON array, or none if the value is not an array.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Formats the reason and message of a condition or status, like ` (NotFound): no such service`.
pub fn detail(value: &Value) -> String {
    let field = |name: &str| Some(trimmed(string(&value[name]))).filter(|text| !text.is_empty());
    let reason = field("reason").map(|reason| format!(" ({reason})"));
    reason
        .into_iter()
        .chain(field("message").or_else(|| field("description")).map(|message| format!(": {message}")))
        .collect()
}

pub fn format_taint(taint: &Taint) -> String {
    format!("{}={}:{}", taint.key, taint.value, taint.effect).replace("=:", ":")
}

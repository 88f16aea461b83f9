//! Phrases that several parts of a report use.

/// A sentence lists this many items by name.
const MAX_NAMED: usize = 3;

/// Returns a number followed by a noun in the singular or plural, for example `1 pod` or `2 pods`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Lists the first few items and counts the others, as in `a, b, c and 2 more`.
pub fn first_few(items: &[String]) -> String {
    first_of(items, MAX_NAMED)
}

/// Lists the first `limit` items, and counts the others. If only one more item remains, it is listed too.
pub fn first_of(items: &[String], limit: usize) -> String {
    match items.split_at_checked(limit).filter(|(_, others)| others.len() > 1) {
        Some((named, others)) => format!("{} and {} more", named.join(", "), others.len()),
        None => items.join(", "),
    }
}

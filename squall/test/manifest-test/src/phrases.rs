//! Phrases that findings and reports use.

use std::time::Duration;

/// A sentence lists this many items by name.
const MAX_NAMED: usize = 3;

/// Returns a number followed by a noun in the singular or plural, for example `1 pod` or `2 pods`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Describes a predicted time. Real nodes differ by up to 2 s or 25 %, so more digits would mislead.
pub fn rough_seconds(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    let step = match time.as_secs() {
        0 => return "less than 1 s".to_owned(),
        1..20 => 1.0,
        20..100 => 5.0,
        100.. => 10.0,
    };
    format!("about {} s", (seconds / step).round() * step)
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

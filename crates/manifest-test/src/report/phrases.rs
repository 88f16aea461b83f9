//! Phrases that several parts of a report use.

use super::data::Report;

/// The number of items that a sentence names.
const MAX_NAMED: usize = 3;

/// Returns a number followed by a noun in the singular or plural, for example `1 pod` or `2 pods`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Returns a name, followed by its target if the report has several targets.
pub fn with_target(report: &Report, name: &str, target: &str) -> String {
    if report.targets.len() > 1 { format!("{name} ({target})").trim_start().to_owned() } else { name.to_owned() }
}

/// Names the first few items, and counts the others.
pub fn first_few(items: &[String]) -> String {
    match items.split_at_checked(MAX_NAMED).filter(|(_, others)| others.len() > 1) {
        Some((named, others)) => format!("{} and {} more", named.join(", "), others.len()),
        None => items.join(", "),
    }
}

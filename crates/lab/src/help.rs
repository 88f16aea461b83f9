//! Formats the examples in command help, using the name by which the user invoked the binary.

use squall_cluster::own_name;

/// Formats examples under a heading. Each line holds the arguments after the binary's name.
#[must_use]
pub fn examples(lines: &[&str]) -> String {
    let heading = if lines.len() == 1 { "Example:" } else { "Examples:" };
    let name = own_name();
    let lines: String = lines.iter().map(|line| format!("\n  {name} {line}")).collect();
    heading.to_owned() + &lines
}

/// Returns `text` followed by the formatted examples.
#[must_use]
pub fn examples_below(text: &str, lines: &[&str]) -> String {
    format!("{text}\n\n{}", examples(lines))
}

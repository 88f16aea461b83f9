//! Escapes text from manifests, so that it cannot control a terminal or a CI system that reads the log.

/// Returns `text` on one line, with control characters and CI log commands escaped.
#[must_use]
pub fn visible(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match is_invisible(character) {
            true => escaped.extend(character.escape_default()),
            false => escaped.push(character),
        }
    }
    // GitHub Actions interprets `::` at the start of a line, even after spaces. Both GitHub Actions and Azure Pipelines
    // interpret `##[` anywhere.
    let escaped = escaped.replace("##[", "##\\[").replace("##vso[", "##vso\\[");
    if escaped.trim_start().starts_with("::") { escaped.replacen("::", "\\::", 1) } else { escaped }
}

/// Whether a character is a control character, separates lines, or changes the direction of text.
pub fn is_invisible(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_and_ci_commands_are_escaped() {
        for (text, expected) in [
            ("web é", "web é"),
            ("a\u{1b}[31m\n::warning::x", "a\\u{1b}[31m\\n::warning::x"),
            ("  ::error::x", "  \\::error::x"),
            ("x ##[error]y", "x ##\\[error]y"),
            ("\u{9b}2J\u{202e}", "\\u{9b}2J\\u{202e}"),
        ] {
            assert_eq!(visible(text), expected);
            assert_eq!(visible(expected), expected, "escaping twice changes nothing");
        }
    }
}

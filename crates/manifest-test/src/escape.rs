//! Keeps text from manifests from acting on a terminal or on a CI system that reads the log.

/// Returns text on one line, with control characters and the commands of CI systems made visible.
#[must_use]
pub fn visible(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match is_invisible(character) {
            true => escaped.extend(character.escape_default()),
            false => escaped.push(character),
        }
    }
    // GitHub Actions obeys `::` at the start of a line, even after spaces. It and Azure Pipelines obey `##[` anywhere.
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
    fn text_stays_text() {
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

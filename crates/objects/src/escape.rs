//! Escapes text from manifests, so that it cannot control a terminal or a CI system that reads the log, and
//! cannot add commands to a command that the user pastes into a shell.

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

/// Quotes `text` as one word for a POSIX shell, if it needs quotes.
///
/// The result has nothing that [`visible`] would change. It has no backtick either, because messages put commands
/// between backticks. Such characters are written in octal, as `$'\033'`.
#[must_use]
pub fn shell_word(text: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "-_=/.,:@+".contains(character);
    // zsh expands a leading `=`, and `visible` escapes a leading `::`.
    if !text.is_empty() && text.chars().all(is_plain) && !text.starts_with(['=', ':']) {
        return text.to_owned();
    }
    let mut word = String::from("'");
    for character in text.chars() {
        match character {
            '\'' => word.push_str(r"'\''"),
            '[' if word.ends_with("##") || word.ends_with("##vso") => word.push_str("''["),
            _ if character == '`' || is_invisible(character) => word.push_str(&format!("'$'{}''", octal(character))),
            _ => word.push(character),
        }
    }
    word + "'"
}

/// Returns the bytes of a character as octal escapes, which both git and shells read.
pub fn octal(character: char) -> String {
    character.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect()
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

    #[test]
    fn ordinary_words_stay_readable() {
        for (text, expected) in [("k8s/web-1.yaml", "k8s/web-1.yaml"), ("system:web", "system:web"), ("a é", "'a é'")]
        {
            assert_eq!(shell_word(text), expected);
        }
    }

    #[test]
    fn shell_reads_each_printed_word_as_the_original_text() {
        let signs = (1..=127_u8).map(|byte| char::from(byte).to_string());
        let others = ["", "##[", "##vso[", "::", "$(echo)", "{a,b}", "\u{202e}", "\u{9b}", "é"].map(str::to_owned);
        let parts: Vec<String> = signs.chain(others).collect();
        let texts: Vec<String> =
            parts.iter().flat_map(|one| parts.iter().map(move |two| format!("{one}{two}"))).collect();
        let words: Vec<String> = texts.iter().map(|text| shell_word(text)).collect();
        assert_eq!(words.iter().find(|word| visible(word) != **word || word.contains('`')), None);
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("s"), format!("printf '%s\\0' {}", words.join(" "))).unwrap();
        let output = std::process::Command::new("bash").arg("s").current_dir(directory.path()).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap().split_terminator('\0').collect::<Vec<_>>(), texts);
    }
}

//! Escapes untrusted text for GitHub Flavored Markdown, so that GitHub shows it literally.

/// The size at which a sentence is truncated.
const MAX_SENTENCE_BYTES: usize = 1_500;
/// The size at which a code block is truncated.
const MAX_BLOCK_BYTES: usize = 6_000;

/// A part of a sentence.
pub enum Span<'a> {
    /// Ordinary text.
    Text(&'a str),
    /// Text that was between backticks.
    Code(&'a str),
}

/// Splits a sentence at pairs of backticks.
#[must_use]
pub fn spans(mut text: &str) -> Vec<Span<'_>> {
    let mut spans = Vec::new();
    while let Some((before, rest)) = text.split_once('`')
        && let Some((code, after)) = rest.split_once('`').filter(|(code, _)| !code.is_empty())
    {
        spans.extend([Span::Text(before), Span::Code(code)]);
        text = after;
    }
    spans.push(Span::Text(text));
    spans
}

/// Escapes a sentence. Text between backticks becomes code. The caller must not put the result at the start of a line.
#[must_use]
pub fn inline(text: &str) -> String {
    let (shown, rest) = text.split_at(text.floor_char_boundary(MAX_SENTENCE_BYTES));
    let mut markdown = String::new();
    for span in spans(shown) {
        match span {
            Span::Code(code) => push_code(&mut markdown, code),
            Span::Text(text) => text.split_inclusive(' ').for_each(|word| push_word(&mut markdown, word)),
        }
    }
    markdown + if rest.is_empty() { "" } else { "…" }
}

/// Formats a name or a path as code.
#[must_use]
pub fn code(text: &str) -> String {
    let mut markdown = String::new();
    push_code(&mut markdown, text);
    markdown
}

/// Returns `text` as a code block, or nothing if `text` is empty. The fence is longer than any run of backticks in
/// `text`.
#[must_use]
pub fn code_block(language: &str, text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    let (shown, rest) = text.split_at(text.floor_char_boundary(MAX_BLOCK_BYTES));
    let longest = shown.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    let note = if rest.is_empty() { "" } else { "\n\n_This block is truncated. The HTML report has all of it._" };
    format!("{fence}{language}\n{}\n{fence}{note}", shown.trim_end_matches('\n'))
}

/// Appends `word`. If GitHub might turn the word into a mention, a reference, a link, a formula or an emoji, it is
/// formatted as code. Escaping is not enough, because GitHub removes escapes before it looks for these patterns.
fn push_word(markdown: &mut String, word: &str) {
    let has_marker = ["@", "#", "$", "://", "www."].iter().any(|marker| word.contains(marker));
    if has_marker || word.matches(':').count() > 1 {
        let (opening, rest) = word.split_at(usize::from(word.starts_with('(')));
        let (bare, closing) = rest.split_at(rest.trim_end_matches([' ', ')', ',', ';', ':']).len());
        markdown.push_str(opening);
        push_code(markdown, bare);
        markdown.push_str(closing);
    } else {
        word.chars().for_each(|character| push_escaped(markdown, character));
    }
}

fn push_code(markdown: &mut String, code: &str) {
    for character in code.chars() {
        // A backtick would end the code span, and `|` would end a table cell.
        if matches!(character, '`' | '|') {
            push_escaped(markdown, character);
        } else if markdown.ends_with('`') {
            markdown.insert(markdown.len() - 1, character);
        } else {
            markdown.extend(['`', character, '`']);
        }
    }
}

fn push_escaped(markdown: &mut String, character: char) {
    match character {
        '&' => markdown.push_str("&amp;"),
        '<' => markdown.push_str("&lt;"),
        '>' => markdown.push_str("&gt;"),
        '`' => markdown.push_str("&#96;"),
        '|' => markdown.push_str("&#124;"),
        '\\' | '*' | '_' | '[' | ']' | '~' => markdown.extend(['\\', character]),
        other => markdown.push(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_manifests_stays_text() {
        for (text, expected) in [
            ("a|b *c* <img> ![d](e)", "a&#124;b \\*c\\* &lt;img&gt; !\\[d\\](e)"),
            ("ask @team about #12 :tada: $x$", "ask `@team` about `#12` `:tada`: `$x$`"),
            ("see https://a.example or www.a.example", "see `https://a.example` or `www.a.example`"),
            ("set `a: <b>` or `c|d`", "set `a: <b>` or `c`&#124;`d`"),
            ("`a`@b", "`a@b`"),
            ("@a`<b>", "`@a`&#96;`<b>`"),
            ("\\`<b>`", "\\\\`<b>`"),
        ] {
            assert_eq!(inline(text), expected);
        }
        assert_eq!(code_block("yaml", "a: ```\n"), "````yaml\na: ```\n````");
    }
}

//! Extracts the links, anchors and code of a Markdown file, so that `tests/tidy` can check them.

use std::collections::BTreeSet;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// The parts of a Markdown file that refer to other files, or that other files refer to.
#[derive(Debug, Default)]
pub struct Document {
    /// The anchors that GitHub and mdBook generate for the headings.
    pub anchors: BTreeSet<String>,
    /// The text of each span in backticks.
    pub inline_code: Vec<String>,
    /// The fenced code blocks.
    pub code_blocks: Vec<CodeBlock>,
    /// The destinations of all links and images.
    links: Vec<String>,
}

/// A fenced code block.
#[derive(Debug, PartialEq, Eq)]
pub struct CodeBlock {
    /// The language after the opening fence; empty if there is none.
    pub language: String,
    /// The lines between the fences.
    pub code: String,
}

impl Document {
    /// Parses the text of a Markdown file.
    #[must_use]
    pub fn parse(markdown: &str) -> Self {
        let mut document = Self::default();
        // The text since the start of the current heading or code block.
        let mut text = String::new();
        let mut language = None;
        for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    document.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => document.add_anchor(&text),
                Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(name))) => {
                    text.clear();
                    language = Some(name.into_string());
                }
                Event::End(TagEnd::CodeBlock) => {
                    document
                        .code_blocks
                        .extend(language.take().map(|language| CodeBlock { language, code: text.clone() }));
                }
                Event::Text(part) => text.push_str(&part),
                Event::Code(code) => {
                    text.push_str(&code);
                    document.inline_code.push(code.into_string());
                }
                _ => {}
            }
        }
        document
    }

    /// Returns the destinations that have no URL scheme, such as `../page.md#anchor`.
    pub fn relative_links(&self) -> impl Iterator<Item = &str> {
        self.links.iter().map(String::as_str).filter(|link| !link.contains(':'))
    }

    /// Adds the anchor of a heading. Repeated headings get the suffixes `-1`, `-2` and so on.
    fn add_anchor(&mut self, heading: &str) {
        let mut base = heading.to_lowercase().replace(' ', "-");
        base.retain(|character| character.is_alphanumeric() || "-_".contains(character));
        let mut anchor = base.clone();
        let mut repeats = 0;
        while !self.anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{base}-{repeats}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn anchors_drop_punctuation_and_number_repeats() {
        let document = Document::parse("# 1. Run `squall test`\n## Limits\n## Limits\n```sh\n# comment\n```\n");
        assert_eq!(Vec::from_iter(document.anchors), ["1-run-squall-test", "limits", "limits-1"]);
    }

    #[test]
    fn links_exclude_urls_and_code() {
        let document = Document::parse("[a](a.md#b) ![c](c.png) [d](https://example.com) `[e](e.md)`\n");
        assert_eq!(document.relative_links().collect::<Vec<_>>(), ["a.md#b", "c.png"]);
        assert_eq!(document.inline_code, ["[e](e.md)"]);
    }

    #[test]
    fn code_blocks_keep_their_language_and_text() {
        let document = Document::parse("Text\n\n```yaml\na: 1\nb: 2\n```\n");
        assert_eq!(document.code_blocks, [CodeBlock { language: "yaml".to_owned(), code: "a: 1\nb: 2\n".to_owned() }]);
    }
}

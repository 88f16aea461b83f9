//! The ways to match a path or the value of a header or query parameter.

use regex::bytes::{Regex, RegexBuilder};

/// The limit on the memory of one compiled regular expression.
const MAX_REGEX_BYTES: usize = 1 << 17;

#[derive(Debug, Clone)]
pub enum Pattern {
    Exact(String),
    /// Whole path elements: `/a` matches `/a/b` but not `/ab`. The string has no trailing slash.
    Elements(String),
    Prefix(String),
    Suffix(String),
    /// `compiled` is `None` if the syntax is not supported, as for backreferences. Such a pattern matches nothing.
    Regex {
        source: String,
        compiled: Option<Regex>,
        lookahead: Option<Lookahead>,
    },
}

/// A lookahead that follows only literal text, as in `/(?!admin).*`. The `regex` crate has no lookaheads, so this one
/// is cut out of its expression, and matched separately.
#[derive(Debug, Clone)]
pub struct Lookahead {
    /// Matches the literal text, followed by the content of the lookahead.
    regex: Regex,
    is_negative: bool,
}

impl Pattern {
    pub fn elements(path: &str) -> Self {
        Self::Elements(path.trim_end_matches('/').to_owned())
    }

    /// Returns a regular expression that must match the whole text, as in Gateway API.
    pub fn whole_regex(source: &str) -> Self {
        Self::regex(source, "^", "$")
    }

    /// Returns a regular expression that must match the start of the text in any case, as in ingress-nginx.
    pub fn nginx_regex(source: &str) -> Self {
        Self::regex(source, "(?i)^", "")
    }

    /// Compiles `source` between the anchors `start` and `end`.
    fn regex(source: &str, start: &str, end: &str) -> Self {
        let (rest, lookahead) = Lookahead::cut(source, start).unzip();
        let compiled = compile(&format!("{start}(?:{}){end}", rest.as_deref().unwrap_or(source)));
        Self::Regex { source: source.to_owned(), compiled, lookahead }
    }

    pub fn matches(&self, text: &str) -> bool {
        match self {
            Self::Exact(exact) => text == exact,
            Self::Elements(prefix) => {
                text.strip_prefix(prefix.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            }
            Self::Prefix(prefix) => text.starts_with(prefix.as_str()),
            Self::Suffix(suffix) => text.ends_with(suffix.as_str()),
            Self::Regex { compiled, lookahead, .. } => {
                compiled.as_ref().is_some_and(|regex| regex.is_match(text.as_bytes()))
                    && lookahead.as_ref().is_none_or(|it| it.regex.is_match(text.as_bytes()) != it.is_negative)
            }
        }
    }

    /// Returns the pattern as it was written.
    pub fn source(&self) -> &str {
        match self {
            Self::Exact(source)
            | Self::Elements(source)
            | Self::Prefix(source)
            | Self::Suffix(source)
            | Self::Regex { source, .. } => source,
        }
    }

    /// Returns a text that matches. For a regular expression, this tries a few endings after its literal start.
    pub fn sample(&self) -> Option<String> {
        match self {
            Self::Elements(path) | Self::Prefix(path) if path.is_empty() => Some("/".to_owned()),
            Self::Exact(text) | Self::Elements(text) | Self::Prefix(text) => Some(text.clone()),
            Self::Suffix(suffix) => Some(format!("/a{suffix}")),
            Self::Regex { source, .. } => {
                let plain = source.trim_start_matches('^').replace("(?:", "").replace(['(', ')'], "");
                let literal: String = plain.chars().take_while(|c| is_literal(*c)).collect();
                let candidates = ["", "/", "a", "1", "/a", "/1", "a/", "1/"].map(|end| format!("{literal}{end}"));
                candidates.into_iter().find(|text| !text.is_empty() && self.matches(text))
            }
        }
    }

    /// Replaces `$1` to `$9` in `template` with the groups that this pattern captures in `text`.
    pub fn expand(&self, text: &str, template: &str) -> String {
        let captures = match self {
            Self::Regex { compiled: Some(regex), .. } => regex.captures(text.as_bytes()),
            _ => None,
        };
        let mut parts = template.split('$');
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            // No URI is longer than this, so the result will be rejected anyway.
            if expanded.len() > usize::from(u16::MAX) {
                break;
            }
            match part.split_at_checked(1).and_then(|(digit, rest)| Some((digit.parse::<usize>().ok()?, rest))) {
                Some((index, rest)) => {
                    let group = captures.as_ref().and_then(|captures| captures.get(index));
                    expanded.push_str(&String::from_utf8_lossy(group.map_or(&[][..], |group| group.as_bytes())));
                    expanded.push_str(rest);
                }
                None => expanded.extend(["$", part]),
            }
        }
        expanded
    }
}

impl Lookahead {
    /// Returns `source` without its lookahead, and that lookahead. `start` is the anchor of the whole expression.
    fn cut(source: &str, start: &str) -> Option<(String, Self)> {
        let negative = source.split_once("(?!");
        let (before, inside) = negative.or_else(|| source.split_once("(?="))?;
        let literal = before.trim_start_matches('^').replace("(?:", "").replace('(', "");
        let (content, after) = split_at_group_end(inside).filter(|_| literal.chars().all(is_literal))?;
        let regex = compile(&format!("{start}{literal}(?:{content})"))?;
        Some((format!("{before}{after}"), Self { regex, is_negative: negative.is_some() }))
    }
}

/// Splits the text after an opening parenthesis at the parenthesis that closes it.
fn split_at_group_end(text: &str) -> Option<(&str, &str)> {
    let mut depth = 0_usize;
    let mut characters = text.char_indices();
    while let Some((index, character)) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '(' => depth = depth.saturating_add(1),
            ')' if depth == 0 => return Some((&text[..index], text[index..].strip_prefix(')')?)),
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    None
}

fn is_literal(character: char) -> bool {
    character.is_alphanumeric() || "/-_".contains(character)
}

fn compile(expression: &str) -> Option<Regex> {
    RegexBuilder::new(expression).unicode(false).size_limit(MAX_REGEX_BYTES).build().ok()
}

//! JSONPath in the dialect of Kubernetes, with its errors: the templates of `-o jsonpath`, and the paths of columns.
//!
//! It differs from RFC 9535 in ways that scripts rely on. An index beyond a list is an error, a missing key is not, and
//! `$` is the current value.

mod evaluate;
mod parse;
#[cfg(test)]
mod tests;

use serde_json::Value;

/// Text with paths in braces, such as `{range .items[*]}{.metadata.name} {end}`.
#[derive(Debug, Clone)]
pub struct Template(Vec<Path>);

/// A path such as `.status.conditions[?(@.type=="Ready")].status`.
#[derive(Debug, Clone)]
pub struct Path(Vec<Step>);

/// Maps the values that the previous step has found to new ones.
#[derive(Debug, Clone)]
enum Step {
    /// `.name` or `['name']`.
    Field(String),
    /// `.*`.
    Wildcard,
    /// `..`.
    Descend,
    /// `[1]`.
    Index(i64),
    /// `[1:5:2]`, or `[*]`.
    Slice { start: i64, end: Option<i64>, stride: i64 },
    /// `[0,2]`.
    Union(Vec<Path>),
    /// `[?(@.a)]`, or with an operator and its right side, `[?(@.a=="b")]`.
    Filter(Path, Option<(String, Path)>),
    /// Text, a number or a Boolean.
    Literal(Value),
    /// `range`, `end`, or a mistake.
    Word(String),
}

impl Template {
    /// Parses a template.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse::template(text).map(Self)
    }

    /// Returns the values of each text and each path, in the order in which they are printed.
    pub fn find<'a>(&'a self, value: &'a Value) -> Result<Vec<Vec<&'a Value>>, String> {
        evaluate::template(&self.0, value, 0)
    }
}

impl Path {
    /// Parses a path in one of the forms that `--sort-by` and columns accept: `.metadata.name`, `metadata.name` or
    /// `{.metadata.name}`.
    pub fn relaxed(text: &str) -> Result<Self, String> {
        let bare = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')).unwrap_or(text);
        if bare.is_empty() || bare.contains(['{', '}']) {
            return Err(format!(
                "unexpected path {text:?}, expected 'name1.name2', '.name1.name2' or '{{.name1.name2}}'"
            ));
        }
        parse::path(&format!(".{}", bare.strip_prefix('.').unwrap_or(bare)))
    }

    /// Returns the values at the path.
    pub fn find<'a>(&'a self, value: &'a Value) -> Result<Vec<&'a Value>, String> {
        evaluate::steps(&self.0, vec![value])
    }
}

/// Returns whether a path can be evaluated in linear time. Such a path has only names, indexes, at most two
/// wildcards, at most one `..`, and at most one filter, which is not nested.
///
/// Other paths can be slow: an index list such as `[0,0]` multiplies the number of results.
#[must_use]
pub fn is_simple(text: &str) -> bool {
    let mut depth = 0usize;
    let mut filters = 0usize;
    let mut parentheses = 0usize;
    for (at, character) in outside_quotes(text) {
        match character {
            '[' => depth = depth.saturating_add(1),
            ']' => depth = depth.saturating_sub(1),
            '?' => filters = filters.saturating_add(1),
            '(' => parentheses = parentheses.saturating_add(1),
            ',' | ':' | '!' | '&' | '|' => return false,
            '$' if at > 1 => return false,
            _ => {}
        }
        if depth > 1 || filters > 1 || parentheses > 1 {
            return false;
        }
    }
    text.matches("..").count() <= 1 && text.matches('*').count() <= 2
}

/// The characters of a text that are not within quotes.
fn outside_quotes(text: &str) -> impl Iterator<Item = (usize, char)> {
    let mut quote = None;
    text.char_indices().filter(move |(_, character)| {
        match quote {
            Some(open) if open == *character => quote = None,
            None if matches!(character, '"' | '\'') => quote = Some(*character),
            None => return true,
            Some(_) => {}
        }
        false
    })
}

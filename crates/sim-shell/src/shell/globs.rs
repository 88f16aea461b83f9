//! Pathname expansion (globbing).

use super::runner::Shell;
use super::syntax::Word;
use crate::files::{LastLink, View};
use crate::tools::pattern::matches;
use crate::value::{Provenance, Value};

/// The maximum number of paths that one pattern expands to.
const MAX_MATCHES: usize = 10_000;

impl Shell<'_> {
    /// Expands each field of `word` to the matching paths. A field without matches is kept unchanged.
    pub fn expand_globs(&self, word: &Word, texts: Vec<Value>) -> Vec<Value> {
        let has_unquoted_part = word.parts.iter().any(|part| !part.is_quoted);
        let has_pattern = |value: &Value| value.provenance == Provenance::Simulated && is_pattern(&value.text);
        if !has_unquoted_part || !texts.iter().any(has_pattern) {
            return texts;
        }
        let call = self.tool_call(&[]);
        let mut all = Vec::new();
        for text in texts {
            match glob(call.files(), &text.text).filter(|paths| has_pattern(&text) && !paths.is_empty()) {
                Some(paths) => all.extend(paths.into_iter().map(Value::known)),
                None => all.push(text),
            }
        }
        all
    }
}

fn is_pattern(text: &str) -> bool {
    text.contains(['*', '?']) || text.split_once('[').is_some_and(|(_, rest)| rest.contains(']'))
}

/// Returns the paths that match a pattern. Returns `None` if a real container might have further matching files that
/// the simulation does not know about.
fn glob(files: View<'_>, pattern: &str) -> Option<Vec<String>> {
    let root = if pattern.starts_with('/') { "/" } else { "" };
    let mut paths = vec![root.to_owned()];
    for (index, name) in pattern.split('/').filter(|name| !name.is_empty()).enumerate() {
        let mut next = Vec::new();
        for path in paths {
            let start = if index == 0 { path } else { format!("{path}/") };
            if !is_pattern(name) {
                next.push(format!("{start}{name}"));
                continue;
            }
            let Ok(listing) = files.names(if start.is_empty() { "." } else { &start }) else { continue };
            if listing.provenance == Provenance::Assumed {
                return None;
            }
            let is_shown = |entry: &&String| matches(name, entry) && entry.starts_with('.') == name.starts_with('.');
            next.extend(listing.names.iter().filter(is_shown).map(|entry| format!("{start}{entry}")));
        }
        next.truncate(MAX_MATCHES);
        paths = next;
    }
    paths.retain(|path| files.info(path, LastLink::NoFollow).is_ok());
    Some(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unmatched_bracket_is_not_a_pattern() {
        assert_eq!(["[", "[[", "a]", "[ab]c", "*.conf", "a?"].map(is_pattern), [false, false, false, true, true, true]);
    }
}

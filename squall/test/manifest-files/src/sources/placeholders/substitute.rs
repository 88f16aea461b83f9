//! Substitutes variables as Flux's `postBuild` does: anywhere in the YAML text of an object.

use std::collections::BTreeMap;

use super::syntax::{self, Placeholder};

/// Replaces the placeholders that have a value or a default, and leaves the others. Returns `None` if the result would
/// exceed `max_bytes`.
pub fn substitute(text: &str, variables: &BTreeMap<String, String>, max_bytes: usize) -> Option<String> {
    let mut result = String::new();
    let mut position = 0;
    for Placeholder { name, default, range, .. } in syntax::find(text).into_iter().filter(|it| it.has_braces) {
        let written = &text[range.clone()];
        let modifier = written.get("${".len() + name.len()..written.len() - 1).unwrap_or_default();
        let given = variables.get(name).map(String::as_str);
        // Keep the quotes around a default, because they determine its YAML type.
        let value = match modifier.trim_start_matches(':').strip_prefix(['-', '=']) {
            Some(quoted) => given.filter(|value| !value.is_empty()).or(default.and(Some(quoted))),
            None => given.filter(|_| modifier.is_empty()),
        };
        result.push_str(&text[position..range.start].replace("$${", "${"));
        result.push_str(value.unwrap_or(written));
        position = range.end;
        if result.len() > max_bytes {
            return None;
        }
    }
    Some(result + &text[position..].replace("$${", "${"))
}

/// Returns the names of the variables that a text uses without a default.
pub fn required_variables(text: &str) -> impl Iterator<Item = &str> {
    let is_bare = |it: &Placeholder<'_>| it.has_braces && it.range.len() == "${}".len() + it.name.len();
    syntax::find(text).into_iter().filter(is_bare).map(|it| it.name)
}

//! Divides a file, a script or a list of arguments into single settings.

use std::collections::BTreeMap;

use super::damage::MAX_TEXT_LEN;
use super::syntax;
use super::texts::{self, code_lines, is_name, unquoted};

/// Returns the values in a text, keyed by name. If the whole text is a single value, its name is the empty string.
#[must_use]
pub fn settings(text: &str) -> BTreeMap<String, String> {
    let values = |texts: texts::Texts| texts.into_iter().map(|(name, text)| (name, text.value));
    if text.len() > MAX_TEXT_LEN || text.contains("-----BEGIN ") {
        BTreeMap::new()
    } else if let Some(tree) = syntax::tree(text) {
        let is_data = tree.get("panels").is_some() || tree["kind"] == "CustomResourceDefinition";
        values(texts::of_tree(&tree)).filter(|_| !is_data).collect()
    } else if is_script(text) {
        values(texts::of_lines(text)).filter(|(name, _)| name.starts_with("--")).collect()
    } else if text.contains('\n') || text.starts_with("--") {
        directives(text)
    } else {
        [(String::new(), text.to_owned())].into()
    }
}

fn is_script(text: &str) -> bool {
    text.starts_with("#!") || ["; then", "; do", "echo ", "exec ", " && ", "\\\n"].iter().any(|it| text.contains(it))
}

/// Reads each line as a name and an optional value. The values of a repeated name are joined in sorted order.
fn directives(text: &str) -> BTreeMap<String, String> {
    let mut all: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let mut section = String::new();
    for line in code_lines(text) {
        if line.starts_with('[') && is_name(line.trim_matches(['[', ']'])) {
            section = format!("{}.", line.trim_matches(['[', ']']));
        }
        let (name, value) =
            line.trim_start_matches('<').split_once(['=', ':', ' ', '\t', '>']).unwrap_or((line, "true"));
        let value = value.trim_start_matches(['=', ' ', '\t']).trim_end_matches([';', ',']);
        if is_name(name) {
            all.entry(format!("{section}{name}")).or_default().push(unquoted(value).unwrap_or(value));
        }
    }
    all.values_mut().for_each(|values| values.sort_unstable());
    all.into_iter().map(|(name, values)| (name, values.join("\n"))).collect()
}

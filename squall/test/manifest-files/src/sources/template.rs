//! Finds the line numbers of the objects in a Go or Jinja template, without rendering the template.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_api::location::SourceLocation;
use squall_api::manifest;

/// Stands for the output of a directive (`{{ ... }}`) while [`without_directives`] converts a template.
const OUTPUT: char = '\u{1}';
/// A directive that starts with one of these keywords produces no output.
const CONTROL_WORDS: [&str; 6] = ["if", "else", "end", "range", "with", "define"];

/// The maximum number of times that [`parse_approximately`] parses a template.
const MAX_ATTEMPTS: usize = 20;

/// An object in a template.
pub struct Outline {
    /// The object's kind; `x` if the template computes it.
    pub kind: String,
    /// The object's name, with `x` for each computed part.
    pub name: String,
    /// The object's position. The lines of its fields are known only if the template is nearly valid YAML.
    pub position: SourceLocation,
}

/// Returns the objects in a template, in order.
pub fn outlines(template: &str) -> Vec<Outline> {
    let text = without_directives(template);
    let documents = parse_approximately(&text);
    let mut outlines = BTreeMap::new();
    for (line, text) in (1_u64..).zip(text.lines()) {
        if let Some(kind) = top_level_value(text, "kind") {
            outlines.insert(line, Outline { kind: kind.to_owned(), name: String::new(), position: position_at(line) });
        }
    }
    for (json, position) in documents {
        if let Some(kind) = json["kind"].as_str() {
            let name = manifest::meta(&json, "name").to_owned();
            outlines.insert(position.line("/kind"), Outline { kind: kind.to_owned(), name, position });
        }
    }
    outlines.into_values().collect()
}

/// Parses the result of [`without_directives`]. Lines that the parser rejects, such as the second branch of a
/// condition, are left out.
fn parse_approximately(text: &str) -> Vec<(Value, SourceLocation)> {
    let mut lines: Vec<&str> = text.lines().collect();
    let mut parsed = Vec::new();
    for _ in 0..MAX_ATTEMPTS {
        let (documents, errors) = manifest::located_documents_lenient(&lines.join("\n"));
        parsed = documents;
        let mut has_changed = false;
        for error in errors {
            let index = usize::try_from(error.line.saturating_sub(1)).unwrap_or(usize::MAX);
            if let Some(line) = lines.get_mut(index) {
                has_changed |= !std::mem::take(line).is_empty();
            }
        }
        if !has_changed {
            break;
        }
    }
    parsed
}

/// Returns the value of an unindented line such as `kind: Deployment`; `None` if the line does not set `key`.
pub fn top_level_value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let value = line.strip_prefix(key)?.strip_prefix(':')?.split_whitespace().next()?;
    Some(value.trim_matches(['"', '\'']))
}

/// Returns a position that maps every field to `line`.
pub fn position_at(line: u64) -> SourceLocation {
    let text = "\n".repeat(usize::try_from(line.saturating_sub(1)).unwrap_or(0)) + "kind: Any";
    manifest::located_documents(&text).unwrap_or_default().pop().map(|(_, position)| position).unwrap_or_default()
}

/// Converts a template to approximate YAML with the same line numbers. The output of each directive becomes `x`.
pub fn without_directives(template: &str) -> String {
    let mut marked = String::new();
    let mut rest = template;
    while let Some((before, directive)) = rest.split_once("{{") {
        let start = directive.trim_start_matches(['-', ' ']);
        // A comment may contain `}}`.
        let comment_length = if start.starts_with("/*") { directive.find("*/").unwrap_or(directive.len()) } else { 0 };
        let end = directive[comment_length..].find("}}").map_or(directive.len(), |end| comment_length + end);
        let inner = &directive[..end];
        let is_control = start.split([' ', '}', '-', '\n']).next().is_some_and(|word| CONTROL_WORDS.contains(&word));
        marked.push_str(before);
        // A directive with `nindent` adds nothing to this line, because its output starts on a new line.
        if !is_control && comment_length == 0 && !inner.contains("nindent") {
            marked.push(OUTPUT);
        }
        marked.extend(inner.matches('\n'));
        rest = directive.get(end + 2..).unwrap_or_default();
    }
    marked.push_str(rest);
    let convert = |line: &str| {
        let content = line.trim_matches(|c: char| c == OUTPUT || c.is_whitespace());
        let is_directive = content.is_empty() || content.starts_with("{%");
        if is_directive { "\n".to_owned() } else { line.replace(OUTPUT, "x") + "\n" }
    };
    marked.lines().map(convert).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_have_the_lines_of_the_template() {
        for (template, expected) in [
            ("{{- if .on }}\nkind: A\nmetadata:\n  name: {{ .name }}\nspec:\n  a: b\n{{- end }}\n", vec![5]),
            ("{{/* a\n}} b */}}\nkind: A\nlabels: {{- include \"a\" . | nindent 2 }}\n  a: b\nspec: {}\n", vec![6]),
            ("{% if a %}\nkind: A\nspec: {}\n{% endif %}\n", vec![3]),
            ("apiVersion: v1\nkind: A\na: b: {{ c }}\nspec: {}\n---\nkind: B\nspec: {}\n", vec![4, 7]),
            // This template has too many YAML errors, so its fields map to the line of its `kind`.
            (&format!("apiVersion: v1\nkind: A\n{}spec: {{}}\n", "a: b: c\n".repeat(MAX_ATTEMPTS)), vec![2]),
            ("{{ include \"all\" . }} {{ unclosed", vec![]),
        ] {
            let lines: Vec<u64> = outlines(template).iter().map(|outline| outline.position.line("/spec")).collect();
            assert_eq!(lines, expected, "{template}");
        }
    }
}

//! Writes new values in the style of an existing document.

use serde_json::{Map, Value};
use squall_collections::Order;
use squall_objects::escape::is_invisible;

use super::syntax::{Node, NodeKind, column};
use crate::inline_yaml::quote_if_needed;

/// The fields that conventionally come first in a mapping.
const LEADING_FIELDS: [&str; 8] = ["apiVersion", "kind", "metadata", "name", "enabled", "create", "target", "op"];

/// How a document is formatted. All methods separate lines by `\n`.
#[derive(Debug, Clone, Copy)]
pub struct Style<'a> {
    /// The existing text.
    sample: &'a str,
    /// How far the fields of a mapping are indented from its key.
    pub mapping_indent: usize,
    /// How far the dashes of a sequence are indented from its key.
    sequence_indent: usize,
    pub is_json: bool,
}

/// Formats a mapping, or a list of mappings, as block-style YAML.
pub fn to_block_yaml(value: &Value) -> String {
    Style::default().document(value)
}

impl Default for Style<'_> {
    fn default() -> Self {
        Self { sample: "", mapping_indent: 2, sequence_indent: 0, is_json: false }
    }
}

impl<'a> Style<'a> {
    /// Returns the style of a parsed text.
    pub fn of(text: &'a str, root: &Node) -> Self {
        let first = root.entries.first().map_or(0, |entry| entry.start);
        let is_json = root.is_flow && text[first..].starts_with('"');
        let mapping_indent = if is_json { Some(column(text, first)) } else { indent_of(NodeKind::Mapping, text, root) };
        Self {
            sample: text,
            mapping_indent: mapping_indent.unwrap_or(Self::default().mapping_indent),
            sequence_indent: indent_of(NodeKind::Sequence, text, root).unwrap_or(0),
            is_json,
        }
    }

    /// Returns a whole document.
    pub fn document(self, value: &Value) -> String {
        self.block(value).unwrap_or_else(|| self.inline(value)) + "\n"
    }

    /// Returns a field of a block mapping.
    pub fn field(self, name: &str, value: &Value) -> String {
        format!("{}:{}", self.string(name), self.after_colon(value))
    }

    /// Returns an item of a block sequence.
    pub fn item(self, value: &Value) -> String {
        format!("- {}", indent(&self.block(value).unwrap_or_else(|| self.inline(value)), "  "))
    }

    /// Returns what follows the colon of a field. It starts with a space or a line break.
    pub fn after_colon(self, value: &Value) -> String {
        let spaces = " ".repeat(if value.is_array() { self.sequence_indent } else { self.mapping_indent });
        match (self.block(value), value.as_str().and_then(literal)) {
            (Some(block), _) => indent(&format!("\n{block}"), &spaces),
            (None, Some(literal)) => indent(&literal, &spaces),
            (None, None) => format!(" {}", self.inline(value)),
        }
    }

    /// Returns a value on one line.
    pub fn inline(self, value: &Value) -> String {
        match value {
            Value::Object(fields) => {
                let fields =
                    ordered(fields).map(|(name, field)| format!("{}: {}", self.string(name), self.inline(field)));
                format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
            }
            Value::Array(items) => {
                format!("[{}]", items.iter().map(|item| self.inline(item)).collect::<Vec<_>>().join(", "))
            }
            Value::String(text) => self.string(text),
            other => other.to_string(),
        }
    }

    /// Returns a value as JSON with one field per line.
    pub fn expanded_json(self, value: &Value) -> String {
        let unit = if self.sample.contains("\n\t") { "\t" } else { " " }.repeat(self.mapping_indent);
        let reindent = |line: &str| unit.repeat((line.len() - line.trim_start().len()) / 2) + line.trim_start();
        format!("{value:#}").lines().map(reindent).collect::<Vec<_>>().join("\n")
    }

    /// Formats a key or a string value, with quotes where needed.
    pub fn string(self, text: &str) -> String {
        // Keep the user's quoting of a placeholder. After substitution, `${PORT}` is a number, but `"${PORT}"` is a
        // string.
        if text.contains('$') && self.sample.contains(&format!(": {text}")) {
            return text.to_owned();
        }
        if self.is_json { Value::from(text).to_string() } else { quote_if_needed(text) }
    }

    /// Returns the lines of a collection; `None` for a value that reads better on one line.
    fn block(self, value: &Value) -> Option<String> {
        let lines: Vec<String> = match value {
            Value::Object(fields) => ordered(fields).map(|(name, field)| self.field(name, field)).collect(),
            Value::Array(items) if items.iter().any(Value::is_object) => {
                items.iter().map(|item| self.item(item)).collect()
            }
            _ => Vec::new(),
        };
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

/// Indents every non-empty line except the first line.
pub fn indent(text: &str, prefix: &str) -> String {
    let line =
        |(index, line): (usize, &str)| format!("{}{line}", if index == 0 || line.is_empty() { "" } else { prefix });
    text.split('\n').enumerate().map(line).collect::<Vec<_>>().join("\n")
}

/// Formats a multi-line string as a literal block (`|`); `None` if such a block cannot represent the string.
fn literal(text: &str) -> Option<String> {
    let lines = text.strip_suffix('\n').unwrap_or(text);
    let is_printable = !lines.chars().any(|character| character != '\n' && is_invisible(character));
    let header = if text.ends_with('\n') { "|" } else { "|-" };
    (text.contains('\n') && !lines.is_empty() && lines.trim() == lines && is_printable)
        .then(|| format!(" {header}\n{lines}"))
}

fn ordered(fields: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> {
    let mut fields: Vec<_> = fields.iter().collect();
    fields.order_by_key(|(name, _)| LEADING_FIELDS.iter().position(|leading| leading == name).unwrap_or(usize::MAX));
    fields.into_iter()
}

/// Returns how far the first nested block collection of type `kind` is indented from its key.
fn indent_of(kind: NodeKind, text: &str, node: &Node) -> Option<usize> {
    node.entries.iter().filter(|entry| entry.value.is_block()).find_map(|entry| {
        match node.kind == NodeKind::Mapping && entry.value.kind == kind {
            true => column(text, entry.value.range.start).checked_sub(column(text, entry.start)),
            false => indent_of(kind, text, &entry.value),
        }
    })
}

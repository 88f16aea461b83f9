//! Flattens an object or an embedded file into *texts*: field values, each named by its path.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use squall_objects::pointer::escape;

use crate::target::Document;

/// The maximum length of a field's path. Fields with longer paths are left out, because each nested field would store a
/// copy of the long path.
const MAX_PATH_LEN: usize = 512;

/// The texts of an object, keyed by a path such as `spec.containers[web].env[HOST].value`.
///
/// A list item is identified by its name, so reordering the list does not change the item's path. In a ConfigMap or a
/// Secret, an entry's path is just its key.
pub type Texts = BTreeMap<String, Text>;

/// A scalar, or a list of strings with one item on each line.
#[derive(Debug, Clone, Default)]
pub struct Text {
    /// The JSON pointer of the field.
    pub pointer: String,
    /// The text that a program receives. A null becomes the empty string.
    pub value: String,
    /// The type of the field.
    pub(super) shape: Shape,
}

/// The type of a [`Text`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Shape {
    #[default]
    String,
    /// A number or a boolean.
    Literal,
    List,
}

/// Returns the texts of an object.
#[must_use]
pub fn texts(document: &Document) -> Texts {
    let mut texts = Texts::new();
    let fields: &[&str] = match document.kind() {
        "ConfigMap" | "Secret" => &["/data", "/stringData"],
        "CustomResourceDefinition" => &["/spec/conversion"],
        _ => &[""],
    };
    for pointer in fields {
        if let Some(value) = document.json.pointer(pointer).filter(|value| value.is_object()) {
            collect(value, "", pointer, &mut texts);
        }
    }
    texts.retain(|_, text| !text.pointer.contains("/metadata/labels"));
    for text in texts.values_mut() {
        if (text.pointer.ends_with("/caBundle") || (document.kind() == "Secret" && text.pointer.starts_with("/data/")))
            && let Ok(bytes) = BASE64_STANDARD.decode(text.value.replace('\n', ""))
        {
            text.value = String::from_utf8_lossy(&bytes).into_owned();
        }
    }
    texts
}

/// Returns the texts of a parsed YAML or JSON file.
pub(super) fn of_tree(tree: &Value) -> Texts {
    let mut texts = Texts::new();
    collect(tree, "", "", &mut texts);
    texts
}

/// Returns the settings in `text` that have the form `--name=value`, `name = value` or `name value;`. A name that
/// occurs more than once is left out.
pub(super) fn of_lines(text: &str) -> Texts {
    let mut all: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let mut section = String::new();
    for line in code_lines(text) {
        if let Some(name) = line.strip_prefix('[').and_then(|it| it.strip_suffix(']')).filter(|it| is_name(it)) {
            section = format!("{name}.");
        }
        let line = line.trim_start_matches("export ").trim_end_matches(['\\', ' ']);
        let directive = line.strip_suffix(';').map(|line| line.split_once(' ').unwrap_or((line, "")));
        let flags = line.split(' ').skip(1).filter(|word| word.starts_with("--")).filter_map(|it| it.split_once('='));
        let pairs = line.split_once('=').or(directive).into_iter().chain(flags);
        for (name, value) in pairs.filter(|(name, _)| is_name(name.trim())) {
            let value = value.trim().trim_end_matches([';', ',']);
            all.entry(format!("{section}{}", name.trim())).or_default().push(unquoted(value).unwrap_or(value));
        }
    }
    all.retain(|_, values| values.len() == 1);
    all.into_iter().map(|(name, values)| (name, Text { value: values.concat(), ..Text::default() })).collect()
}

/// Returns the trimmed lines that are neither blank nor comments.
pub(super) fn code_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !is_comment(line))
}

pub(super) fn is_comment(line: &str) -> bool {
    ["#", "; ", "//", "-- "].iter().any(|start| line.trim_start().starts_with(start))
}

pub(super) fn is_name(text: &str) -> bool {
    (1..MAX_PATH_LEN).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

/// Removes the quotes around a text. Returns `None` if the text is not quoted.
pub(super) fn unquoted(text: &str) -> Option<&str> {
    ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote))
}

fn collect(value: &Value, path: &str, pointer: &str, texts: &mut Texts) {
    let (text, shape) = match value {
        _ if path.len() > MAX_PATH_LEN => return,
        Value::Object(fields) => {
            for (key, field) in fields {
                let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
                collect(field, &path, &format!("{pointer}/{}", escape(key)), texts);
            }
            return;
        }
        Value::Array(items) if items.iter().any(|item| item.is_object() || item.is_array()) => {
            for (index, item) in items.iter().enumerate() {
                let name = item["name"].as_str().map_or_else(|| index.to_string(), str::to_owned);
                collect(item, &format!("{path}[{name}]"), &format!("{pointer}/{index}"), texts);
            }
            return;
        }
        Value::Array(items) => (join(items), Shape::List),
        Value::Bool(_) | Value::Number(_) => (scalar(value), Shape::Literal),
        Value::Null | Value::String(_) => (scalar(value), Shape::String),
    };
    texts.insert(path.to_owned(), Text { pointer: pointer.to_owned(), value: text, shape });
}

/// Puts each item on its own line, but keeps a flag and its value together.
fn join(items: &[Value]) -> String {
    let mut text = String::new();
    let mut follows_flag = false;
    for item in items.iter().map(scalar) {
        text.extend((!text.is_empty()).then_some(if follows_flag && !item.starts_with('-') { '=' } else { '\n' }));
        follows_flag = item.strip_prefix("--").is_some_and(is_name);
        text.push_str(&item);
    }
    text
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

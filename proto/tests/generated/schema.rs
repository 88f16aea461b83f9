//! The source text of the static description of every message.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use heck::ToUpperCamelCase;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use crate::Error;
use crate::rules::{Options, Rules, extension, has_custom_json, has_rule};

/// Returns the comment before a message or a field.
fn comment(file: &prost_reflect::FileDescriptor, path: &[i32]) -> String {
    let source = file.file_descriptor_proto().source_code_info.as_ref();
    let location = source.and_then(|source| source.location.iter().find(|location| location.path == path));
    location.and_then(|location| location.leading_comments.as_deref()).unwrap_or_default().trim().replace('\n', "")
}

/// Returns the fields by which server-side apply matches list elements. These are the `list_map_keys`, or else the
/// patch merge key.
fn map_keys(rules: &Rules) -> Vec<String> {
    let merge_key = rules.patch_merge_key.clone();
    match rules.list_map_keys.as_slice() {
        [] if rules.atomic || merge_key.is_empty() => Vec::new(),
        [] => vec![merge_key],
        keys => keys.to_vec(),
    }
}

/// The source text of `schema.rs`.
#[derive(Default)]
pub struct Schema {
    messages: BTreeMap<String, String>,
    /// The schema-defined kinds, sorted by message.
    kinds: BTreeMap<String, String>,
    /// The Rust type of each message that has one, except the messages whose JSON is hand-written.
    types: BTreeMap<String, String>,
}

/// The messages whose JSON is hand-written (`src/scalars.rs`).
const HAND_WRITTEN_JSON: [&str; 8] = [
    "apiextensions.v1.JSON",
    "intstr.IntOrString",
    "meta.v1.FieldsV1",
    "meta.v1.MicroTime",
    "meta.v1.Time",
    "resource.Quantity",
    "runtime.RawExtension",
    "runtime.Unknown",
];

impl Schema {
    /// The names of the messages with Rust types.
    pub fn typed(&self) -> impl Iterator<Item = &String> {
        self.types.keys()
    }

    pub fn add(&mut self, message: &MessageDescriptor) {
        let mut fields = String::new();
        for field in message.fields() {
            let rules = Rules::of(&field);
            let json = if rules.inline { String::new() } else { field.json_name().to_owned() };
            let shape = if field.is_map() {
                "Map"
            } else if field.is_list() {
                "List"
            } else {
                "Single"
            };
            writeln!(
                fields,
                "Field {{ json: {json:?}, number: {}, shape: Shape::{shape}, kind: {}, required: {}, pointer: {}, \
                 patch_strategy: &{:?}, merge_key: {:?}, map_keys: &{:?}, set: {}, atomic: {}, default: {:?}, doc: {:?} }},",
                field.number(),
                kind(&field),
                rules.keep_zero,
                rules.pointer,
                rules.patch_strategy,
                rules.patch_merge_key,
                map_keys(&rules),
                rules.set,
                rules.atomic,
                rules.default,
                comment(&message.parent_file(), field.path()),
            )
            .expect("writing to a String cannot fail");
        }
        let custom = has_custom_json(message);
        self.messages.insert(
            message.full_name().to_owned(),
            format!(
                "Message {{ name: {:?}, custom_json: {custom}, atomic: {}, doc: {:?}, fields: &[{fields}] }}",
                message.full_name(),
                has_rule(message, "atomic"),
                comment(&message.parent_file(), message.path()),
            ),
        );
    }

    pub fn add_type(&mut self, message: &MessageDescriptor) {
        if !HAND_WRITTEN_JSON.contains(&message.full_name()) {
            let package = message.package_name().replace('.', "::");
            let path = format!("crate::{package}::{}", message.name().to_upper_camel_case());
            self.types.insert(message.full_name().to_owned(), path);
        }
    }

    /// The source text of `described.rs`.
    pub fn described(&self) -> Result<String, Error> {
        let mut text = String::from("described! {\n");
        for (index, name) in self.messages.keys().enumerate() {
            if let Some(path) = self.types.get(name) {
                writeln!(text, "    {index} => {path},")?;
            }
        }
        Ok(text + "}\n")
    }

    /// Adds the kind that a message defines, if any.
    pub fn add_kind(&mut self, message: &MessageDescriptor) {
        let Some(rules) = extension(message.options(), "squall.options.kind") else { return };
        let options = Options(Some(rules));
        let mut columns = String::new();
        for column in options.list("columns") {
            let column = Options(column.as_message().cloned());
            let name = column.text("name");
            let cell = column.text("cell");
            let wide = column.flag("wide");
            let integer = column.flag("integer");
            write!(columns, "Column {{ name: {name:?}, cell: {cell:?}, wide: {wide}, integer: {integer} }},")
                .expect("writing to a String cannot fail");
        }
        let version = message.package_name().rsplit('.').next().unwrap_or_default().to_owned();
        let flag = |name| options.flag(name);
        let text = format!(
            "Kept {{ message: @{name}@, group: {:?}, version: {version:?}, kind: {:?}, singular: {:?}, plural: {:?}, \
             short_names: &{:?}, cluster: {}, in_all: {}, status: {}, scale: {}, generation: {}, create_on_update: {}, \
             without: {:?}, selectable: &{:?}, stored_as: {:?}, columns: &[{columns}] }}",
            options.text("group"),
            message.name(),
            message.name().to_lowercase(),
            options.text("plural"),
            options.texts("short_names"),
            flag("cluster"),
            flag("in_all"),
            flag("status"),
            flag("scale"),
            flag("generation"),
            flag("create_on_update"),
            options.text("without"),
            options.texts("selectable"),
            options.text("stored_as"),
            name = message.full_name(),
        );
        self.kinds.insert(message.full_name().to_owned(), text);
    }

    pub fn finish(self) -> Result<String, Error> {
        let mut text = String::from(
            "/// Every supported Kubernetes API message, sorted by name.\npub static MESSAGES: &[Message] = &[\n",
        );
        for message in self.messages.values() {
            writeln!(text, "{message},")?;
        }
        writeln!(
            text,
            "];\n/// The number of schema-defined kinds.\npub const KEPT_COUNT: usize = {};",
            self.kinds.len()
        )?;
        text.push_str("/// Every schema-defined kind, sorted by message.\npub static KEPT: &[Kept] = &[\n");
        for kind in self.kinds.values() {
            writeln!(text, "{kind},")?;
        }
        text.push_str("];\n");
        let indexes: BTreeMap<&String, usize> = self.messages.keys().zip(0..).collect();
        // A message reference is a name between two `@` signs, which occur nowhere else.
        let parts = text.split('@').enumerate().map(|(position, part)| match position % 2 {
            0 => Ok(part.to_owned()),
            _ => indexes.get(&part.to_owned()).map(usize::to_string).ok_or(format!("{part} is not a message")),
        });
        Ok(parts.collect::<Result<String, String>>()?)
    }
}

fn kind(field: &FieldDescriptor) -> String {
    let kind = match field.kind() {
        Kind::Message(entry) if field.is_map() => entry.map_entry_value_field().kind(),
        kind => kind,
    };
    match kind {
        Kind::Message(message) => format!("Kind::Message(@{}@)", message.full_name()),
        Kind::String => "Kind::String".to_owned(),
        Kind::Bool => "Kind::Bool".to_owned(),
        Kind::Int32 => "Kind::Int32".to_owned(),
        Kind::Int64 => "Kind::Int64".to_owned(),
        Kind::Double => "Kind::Double".to_owned(),
        Kind::Bytes => "Kind::Bytes".to_owned(),
        other => panic!("{}: unsupported field type {other:?}", field.full_name()),
    }
}

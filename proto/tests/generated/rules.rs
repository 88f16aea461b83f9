//! The options that `squall_proto/options.proto` gives to fields, messages and kinds.

use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, Value};

/// The options of a field, as defined in `squall_proto/options.proto`.
pub struct Rules {
    pub inline: bool,
    pub keep_zero: bool,
    pub pointer: bool,
    pub patch_strategy: Vec<String>,
    pub patch_merge_key: String,
    pub list_map_keys: Vec<String>,
    pub atomic: bool,
    pub set: bool,
    pub default: String,
}

impl Rules {
    pub fn of(field: &FieldDescriptor) -> Self {
        let options = Options(extension(field.options(), "squall.options.field"));
        let strategy = options.texts("patch_strategy");
        let merge_key = options.text("patch_merge_key");
        let merges_values = strategy.iter().any(|item| item == "merge") && merge_key.is_empty();
        Self {
            inline: options.flag("inline"),
            keep_zero: options.flag("keep_zero"),
            pointer: options.flag("pointer"),
            set: field.is_list() && (options.flag("set") || merges_values),
            patch_strategy: strategy,
            patch_merge_key: merge_key,
            list_map_keys: options.texts("list_map_keys"),
            atomic: options.flag("atomic"),
            default: options.text("default"),
        }
    }
}

/// The fields of an option. Unset fields read as their zero value.
pub struct Options(pub Option<DynamicMessage>);

impl Options {
    pub fn get(&self, name: &str) -> Option<Value> {
        self.0.as_ref()?.get_field_by_name(name).map(std::borrow::Cow::into_owned)
    }

    pub fn flag(&self, name: &str) -> bool {
        self.get(name).and_then(|value| value.as_bool()).unwrap_or(false)
    }

    pub fn text(&self, name: &str) -> String {
        self.get(name).and_then(|value| value.as_str().map(str::to_owned)).unwrap_or_default()
    }

    pub fn list(&self, name: &str) -> Vec<Value> {
        self.get(name).and_then(|value| value.as_list().map(<[Value]>::to_vec)).unwrap_or_default()
    }

    pub fn texts(&self, name: &str) -> Vec<String> {
        self.list(name).iter().filter_map(|value| value.as_str().map(str::to_owned)).collect()
    }
}

pub fn extension(options: DynamicMessage, name: &str) -> Option<DynamicMessage> {
    options
        .extensions()
        .find(|(extension, _)| extension.full_name() == name)
        .and_then(|(_, value)| value.as_message().cloned())
}

pub fn has_custom_json(message: &MessageDescriptor) -> bool {
    has_rule(message, "custom_json")
}

pub fn has_rule(message: &MessageDescriptor, name: &str) -> bool {
    Options(extension(message.options(), "squall.options.message")).flag(name)
}

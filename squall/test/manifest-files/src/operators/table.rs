//! The format of the table of operators.

use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use squall_api::manifest;

use crate::change::unescape;
use crate::document::Document;

#[expect(clippy::expect_used, reason = "the table is a part of the program, and the tests read it")]
static KNOWN: LazyLock<Vec<Operator>> = LazyLock::new(|| {
    let table = manifest::parse(include_str!("known.yaml")).expect("known.yaml is YAML");
    serde_json::from_value(table).expect("known.yaml lists operators")
});

/// What an operator creates for each object of a custom kind.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Operator {
    /// The API group of the custom kind.
    group: String,
    /// The custom kind.
    kind: String,
    /// The objects that the operator creates. If several entries give the same object, the first one applies.
    creates: Vec<Product>,
}

/// An object that an operator creates.
///
/// A text can take a field of the custom object by its JSON pointer, as in `{/metadata/name}-rw`. In a pointer, `*` means
/// every item. A pointer to a mapping gives its keys. A condition is `POINTER` (the field is set) or `POINTER=VALUE`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Product {
    /// The kind of the object.
    pub kind: ProductKind,
    /// The name: the first of these texts whose field is set.
    pub name: Vec<String>,
    /// The keys of a Secret or a ConfigMap. Without them, it has whatever keys the pods use.
    #[serde(default)]
    pub keys: Vec<String>,
    /// The ports of a Service. Without them, it accepts any port.
    #[serde(default)]
    pub ports: Vec<u16>,
    /// The object is created only if one of these conditions holds.
    #[serde(default, rename = "if")]
    conditions: Vec<String>,
    /// The object is not created if one of these conditions holds.
    #[serde(default)]
    unless: Vec<String>,
    /// The object outlives the custom object if one of these conditions holds.
    #[serde(default)]
    pub kept_if: Vec<String>,
    /// Whether the object is created in every namespace, instead of that of the custom object.
    #[serde(default)]
    pub in_all_namespaces: bool,
    /// The pointers to the fields that narrow `inAllNamespaces`. Each holds a name, a label selector or a list of those.
    #[serde(default)]
    pub selected_by: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(super) enum ProductKind {
    ConfigMap,
    PersistentVolumeClaim,
    Secret,
    Service,
}

/// Returns whether Squall knows the operator of an API group.
#[must_use]
pub fn is_known_group(group: &str) -> bool {
    KNOWN.iter().any(|operator| operator.group == group)
}

/// Returns the entries that apply to a custom object. An operator in `added` replaces a known one for the same kind.
pub(super) fn products<'a>(custom: &'a Document, added: &'a [Operator]) -> impl Iterator<Item = &'a Product> {
    let kind = custom.kind();
    let operator = added.iter().chain(KNOWN.iter()).find(|it| it.kind == kind && it.group == custom.group());
    operator.into_iter().flat_map(|operator| &operator.creates).filter(|it| {
        (it.conditions.is_empty() || any_holds(&it.conditions, &custom.json)) && !any_holds(&it.unless, &custom.json)
    })
}

pub(super) fn any_holds(conditions: &[String], object: &Value) -> bool {
    conditions.iter().any(|condition| match condition.split_once('=') {
        Some((pointer, value)) => texts(object, pointer).iter().any(|text| text == value),
        None => texts(object, condition).iter().any(|text| text != "false"),
    })
}

/// Fills in the pointers of a text. Only the first pointer can give several results.
pub(super) fn expand(text: &str, object: &Value) -> Vec<String> {
    let mut parts = text.split('{');
    let mut results = vec![parts.next().unwrap_or_default().to_owned()];
    for (index, part) in parts.enumerate() {
        let (pointer, rest) = part.split_once('}').unwrap_or((part, ""));
        let mut values = texts(object, pointer);
        values.truncate(if index == 0 { usize::MAX } else { 1 });
        results = results
            .iter()
            .flat_map(|start| values.iter().map(move |it| format!("{start:.253}{it:.253}{rest}")))
            .collect();
    }
    results
}

fn texts(object: &Value, pointer: &str) -> Vec<String> {
    let mut found = vec![object];
    for name in pointer.split('/').skip(1) {
        let children = found.into_iter().flat_map(|value| match value {
            Value::Array(items) if name == "*" => items.iter().collect(),
            Value::Array(items) => Vec::from_iter(name.parse().ok().and_then(|index: usize| items.get(index))),
            Value::Object(fields) if name == "*" => fields.values().collect(),
            _ => Vec::from_iter(value.get(unescape(name))),
        });
        found = children.collect();
    }
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let all = found.into_iter().flat_map(|value| match value {
        Value::Null => Vec::new(),
        Value::Object(fields) => fields.keys().cloned().collect(),
        Value::Array(items) => items.iter().map(text).collect(),
        Value::String(_) | Value::Bool(_) | Value::Number(_) => vec![text(value)],
    });
    all.filter(|text| !text.is_empty()).collect()
}

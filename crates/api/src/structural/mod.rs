//! Structural schemas: prunes, defaults and validates custom resources.
//!
//! A schema is compiled once for each change to its CRD. The `rules` module defines which schemas are structural. A
//! schema that is not structural fails to compile.
//!
//! Every operation walks the value and the schema together, so its cost is proportional to the size of the value.

mod check;
mod compile;
mod declaration;
mod defaults;
mod evaluate;
mod expressions;
mod field_path;
mod formats;
mod lists;
mod prune;
mod rules;

use std::collections::BTreeMap;
use std::sync::Arc;

use regex::Regex;
use serde_json::Value;

pub use check::{check, check_change, check_lists};
pub use compile::compile;
pub use defaults::{MAX_FILLED, drop_nulls, fill, whole_numbers};
pub use evaluate::check_rules;
pub use prune::{Root, prune};
pub use rules::{Accepted, unrecognized_formats, validate, validate_again};

use check::OldItems;

/// A compiled schema.
#[derive(Debug, Clone, Default)]
pub struct Schema {
    /// The allowed types. If empty, any type is allowed.
    types: Vec<Type>,
    /// Whether null is a valid value.
    nullable: bool,
    /// The default for a missing field.
    default: Option<Value>,
    /// The schemas of an object's fields.
    properties: BTreeMap<String, Self>,
    /// The `additionalProperties` of an object.
    additional: Option<Additional>,
    /// The schema of a list's items.
    items: Option<Box<Self>>,
    /// Whether unknown fields are preserved.
    preserves_unknown: bool,
    /// Whether the value is an embedded resource, with `apiVersion`, `kind` and `metadata`.
    is_resource: bool,
    list: ListType,
    /// Whether server-side apply treats the object or map as a single value.
    is_atomic: bool,
    /// Whether this schema or a nested one is a list of type `set` or `map`.
    has_keyed_lists: bool,
    limits: Limits,
    /// The CEL rules for the value.
    rules: Option<Arc<expressions::Rules>>,
    /// Whether this schema or a nested one has CEL rules.
    has_rules: bool,
}

/// A JSON type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Type {
    Object,
    Array,
    String,
    Integer,
    Number,
    Boolean,
}

/// The constraints on fields that are not in `properties`.
#[derive(Debug, Clone)]
struct Additional {
    /// The schema of the fields, or `None` for any value.
    schema: Option<Box<Schema>>,
    /// Whether such fields are allowed.
    allowed: bool,
}

/// How the items of a list are identified (`x-kubernetes-list-type`).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
enum ListType {
    /// Items have no identity.
    #[default]
    Atomic,
    /// Items are identified by their values.
    Set,
    /// Items are identified by these fields.
    Map(Vec<String>),
}

/// The validation constraints of a value.
#[derive(Debug, Clone, Default)]
struct Limits {
    format: String,
    maximum: Option<Bound>,
    minimum: Option<Bound>,
    multiple_of: Option<f64>,
    max_length: Option<u64>,
    min_length: Option<u64>,
    pattern: Option<Pattern>,
    max_items: Option<u64>,
    min_items: Option<u64>,
    max_properties: Option<u64>,
    min_properties: Option<u64>,
    values: Vec<Value>,
    required: Vec<String>,
    all_of: Vec<Schema>,
    any_of: Vec<Schema>,
    one_of: Vec<Schema>,
    not: Option<Box<Schema>>,
}

/// A numeric maximum or minimum.
#[derive(Debug, Clone, Copy)]
struct Bound {
    value: f64,
    exclusive: bool,
}

/// A compiled regular expression and its source.
#[derive(Debug, Clone)]
struct Pattern {
    text: String,
    regex: Regex,
}

/// The parts of a value that can have separate owners in server-side apply.
#[derive(Debug)]
pub(crate) enum Parts<'a> {
    /// The value is atomic.
    Atomic,
    /// The fields of an object.
    Fields,
    /// The keys of a map, with the schema of its values.
    Keys(Option<&'a Schema>),
    /// The items of an associative list, with the key fields and the item schema.
    Elements(&'a [String], &'a Schema),
    /// The items of a set.
    Values,
}

impl Schema {
    /// Returns the parts of a value that can have separate owners in server-side apply.
    pub(crate) fn parts(&self) -> Parts<'_> {
        let is_object = self.types == [Type::Object] || (self.types.is_empty() && !self.properties.is_empty());
        match (&self.list, self.items.as_deref()) {
            _ if self.is_atomic => Parts::Atomic,
            (ListType::Map(keys), Some(item)) => Parts::Elements(keys, item),
            (ListType::Set, _) => Parts::Values,
            _ if is_object && !self.properties.is_empty() => Parts::Fields,
            _ if is_object => Parts::Keys(self.additional.as_ref().and_then(|extra| extra.schema.as_deref())),
            _ => Parts::Atomic,
        }
    }

    /// Returns whether the value is an embedded resource with its own metadata.
    pub(crate) fn is_resource(&self) -> bool {
        self.is_resource
    }

    /// Returns the default for a missing field.
    pub(crate) fn default_value(&self) -> Option<&Value> {
        self.default.as_ref()
    }

    /// Returns the schema of a field of an object.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        let additional = || self.additional.as_ref().and_then(|additional| additional.schema.as_deref());
        self.properties.get(name).or_else(additional)
    }

    /// Returns the directly nested schemas.
    fn children(&self) -> impl Iterator<Item = &Self> {
        let extra = self.additional.as_ref().and_then(|extra| extra.schema.as_deref());
        self.properties.values().chain(self.items.as_deref()).chain(extra)
    }

    /// Returns the name of the schema's type. Returns an empty string if the schema allows several types or any type.
    fn type_name(&self) -> &'static str {
        if let [kind] = self.types.as_slice() { kind.name() } else { "" }
    }

    /// Returns whether this schema or a nested one has a default.
    #[must_use]
    pub fn has_defaults(&self) -> bool {
        self.default.is_some() || self.children().any(Self::has_defaults)
    }

    /// Returns whether this schema or a nested one has CEL rules.
    #[must_use]
    pub fn has_rules(&self) -> bool {
        self.has_rules
    }

    /// Returns the schema at a path of property names, or `None` if there is no such property.
    #[must_use]
    pub fn at(&self, path: &[&str]) -> Option<&Self> {
        path.iter().try_fold(self, |schema, name| schema.properties.get(*name))
    }

    /// Returns whether the type is string, boolean or integer, which field selectors support.
    #[must_use]
    pub fn is_selectable(&self) -> bool {
        matches!(self.types.as_slice(), [Type::String | Type::Boolean | Type::Integer])
    }
}

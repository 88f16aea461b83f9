//! The types of expressions, and the declarations of data that has a schema.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::parser::RESERVED;

/// A type, as the checker infers it.
#[derive(Debug, Clone)]
pub enum Type {
    /// The type of an expression whose error has been reported. It is compatible with every type.
    Error,
    /// Any type, known only at run time.
    Dyn,
    Null,
    Bool,
    Int,
    Uint,
    Double,
    String,
    Bytes,
    Duration,
    Timestamp,
    /// The type of types.
    Metatype,
    /// A Kubernetes library type, by name.
    Library(&'static str),
    List(Arc<Self>),
    Map(Arc<Self>, Arc<Self>),
    Optional(Arc<Self>),
    /// An object with the fields of its declaration.
    Object(Arc<Declaration>),
    /// A type variable that has not been inferred yet.
    Variable(usize),
}

impl Type {
    pub fn list(element: Self) -> Self {
        Self::List(Arc::new(element))
    }

    pub fn map(key: Self, value: Self) -> Self {
        Self::Map(Arc::new(key), Arc::new(value))
    }

    pub fn optional(inner: Self) -> Self {
        Self::Optional(Arc::new(inner))
    }

    /// Returns `(inner type, true)` for an optional type, and `(self, false)` for any other type.
    pub fn unwrapped(&self) -> (&Self, bool) {
        match self {
            Self::Optional(inner) => (inner, true),
            other => (other, false),
        }
    }

    /// Returns whether the type is compatible with every type.
    pub fn is_dyn(&self) -> bool {
        matches!(self, Self::Dyn | Self::Error)
    }

    /// Returns whether this type equals `other` or is more general.
    pub fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Dyn | Self::Error | Self::Variable(_), _) => true,
            (_, Self::Dyn | Self::Error | Self::Variable(_)) => false,
            (Self::List(one), Self::List(other)) | (Self::Optional(one), Self::Optional(other)) => one.covers(other),
            (Self::Map(key, value), Self::Map(key2, value2)) => key.covers(key2) && value.covers(value2),
            (Self::Object(one), Self::Object(other)) => Arc::ptr_eq(one, other),
            (Self::Library(one), Self::Library(other)) => one == other,
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    /// Returns whether `null` is assignable to the type (cel-go's legacy rule).
    pub fn is_nullable(&self) -> bool {
        matches!(
            self,
            Self::Object(_) | Self::Library(_) | Self::Optional(_) | Self::Duration | Self::Timestamp | Self::Null
        )
    }

    /// Returns whether values of the type can be ordered.
    pub fn is_ordered(&self) -> bool {
        self.is_scalar() && !matches!(self, Self::Optional(_)) || matches!(self, Self::String | Self::Bytes)
    }

    /// Returns whether all values of the type have the same size.
    pub fn is_scalar(&self) -> bool {
        match self {
            Self::Optional(inner) => inner.is_scalar(),
            other => {
                matches!(other, Self::Bool | Self::Double | Self::Duration | Self::Int | Self::Timestamp | Self::Uint)
            }
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Error => f.write_str("!error!"),
            Self::Dyn => f.write_str("dyn"),
            Self::Null => f.write_str("null"),
            Self::Bool => f.write_str("bool"),
            Self::Int => f.write_str("int"),
            Self::Uint => f.write_str("uint"),
            Self::Double => f.write_str("double"),
            Self::String => f.write_str("string"),
            Self::Bytes => f.write_str("bytes"),
            Self::Duration => f.write_str("duration"),
            Self::Timestamp => f.write_str("timestamp"),
            Self::Metatype => f.write_str("type"),
            Self::Library(name) => f.write_str(name),
            Self::List(element) => write!(f, "list({element})"),
            Self::Map(key, value) => write!(f, "map({key}, {value})"),
            Self::Optional(inner) => write!(f, "optional_type({inner})"),
            Self::Object(_) => f.write_str("object"),
            Self::Variable(index) => write!(f, "_var{index}"),
        }
    }
}

/// The type and size limits of data that has an OpenAPI schema, as CEL expressions see them.
#[derive(Debug, Clone)]
pub struct Declaration {
    /// The type of the data.
    pub shape: Shape,
    /// The maximum number of elements, entries or characters. 0 for fixed-size data.
    pub most: u64,
    /// The minimum size of a value in JSON, in bytes.
    pub least_bytes: u64,
}

impl Declaration {
    /// Returns the declaration of a field, given its unescaped name.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&Arc<Self>> {
        let Shape::Object(fields) = &self.shape else { return None };
        fields.get(&*escape(name)?).map(|field| &field.declaration)
    }

    /// Returns the declaration of the elements of a list, or of the values of a map.
    #[must_use]
    pub fn element(&self) -> Option<&Arc<Self>> {
        match &self.shape {
            Shape::List(element, _) | Shape::Map(element) => Some(element),
            _ => None,
        }
    }
}

/// The type of schema data.
#[derive(Debug, Clone)]
pub enum Shape {
    /// An integer or a string.
    IntOrString,
    /// A boolean.
    Bool,
    /// An integer.
    Int,
    /// A floating-point number.
    Double,
    /// A string.
    String,
    /// Bytes, encoded as base64.
    Bytes,
    /// A duration.
    Duration,
    /// A date or a timestamp.
    Timestamp,
    /// A list.
    List(Arc<Declaration>, ListKind),
    /// A map with string keys.
    Map(Arc<Declaration>),
    /// An object. The keys are the escaped field names that rules use.
    Object(BTreeMap<Arc<str>, Field>),
}

/// How the elements of a list are identified (`x-kubernetes-list-type`). This determines equality and concatenation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ListKind {
    /// By position.
    #[default]
    Atomic,
    /// By value.
    Set,
    /// By the values of these key fields.
    Map(Vec<String>),
}

/// A field of an object.
#[derive(Debug, Clone)]
pub struct Field {
    /// The unescaped name, as it appears in the data.
    pub name: String,
    /// The declaration of the field's value.
    pub declaration: Arc<Declaration>,
}

/// Returns the CEL type of declared data.
pub fn type_of(declaration: &Arc<Declaration>) -> Type {
    match &declaration.shape {
        Shape::IntOrString => Type::Dyn,
        Shape::Bool => Type::Bool,
        Shape::Int => Type::Int,
        Shape::Double => Type::Double,
        Shape::String => Type::String,
        Shape::Bytes => Type::Bytes,
        Shape::Duration => Type::Duration,
        Shape::Timestamp => Type::Timestamp,
        Shape::List(element, _) => Type::list(type_of(element)),
        Shape::Map(value) => Type::map(Type::String, type_of(value)),
        Shape::Object(_) => Type::Object(declaration.clone()),
    }
}

/// Returns whether Kubernetes reserves a name. A variable cannot have such a name, and a field with such a name must be
/// escaped.
#[must_use]
pub fn is_reserved(name: &str) -> bool {
    RESERVED.contains(&name) || ["true", "false", "null", "in", "while"].contains(&name)
}

/// Escapes a field name for use in expressions, for example `a-b` becomes `a__dash__b`. Returns `None` if the name
/// cannot be escaped. As in Kubernetes, only names that match `[a-zA-Z_.-/][a-zA-Z0-9_.-/]*` are accessible.
#[must_use]
pub fn escape(name: &str) -> Option<String> {
    if is_reserved(name) {
        return Some(format!("__{name}__"));
    }
    let first = name.chars().next()?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '/');
    if first.is_ascii_digit() || !name.chars().all(is_plain) {
        return None;
    }
    let escaped = name.replace("__", "__underscores__");
    Some(escaped.replace('.', "__dot__").replace('-', "__dash__").replace('/', "__slash__"))
}

#[cfg(test)]
mod tests {
    use crate::types::*;

    #[test]
    fn field_name_escaping_matches_kubernetes() {
        for (name, expected) in [
            ("plain", Some("plain")),
            ("a-b", Some("a__dash__b")),
            ("a.b/c", Some("a__dot__b__slash__c")),
            ("a__b", Some("a__underscores__b")),
            ("_x", Some("_x")),
            ("namespace", Some("__namespace__")),
            ("1a", None),
            ("a b", None),
            ("", None),
        ] {
            assert_eq!(escape(name).as_deref(), expected, "{name}");
        }
    }
}

//! A static description of every Kubernetes message: its JSON keys, their types and how patches merge them. It is
//! generated from the `.proto` files. Strict field validation and strategic merge patches use it.

/// A message and its fields.
#[derive(Debug)]
pub struct Message {
    /// The protobuf name, such as `apps.v1.Deployment`.
    pub name: &'static str,
    /// Whether the JSON form is custom instead of an object of the message's fields. For example, a time is a string.
    pub custom_json: bool,
    /// Whether server-side apply treats the value as a whole.
    pub atomic: bool,
    /// The description that `explain` prints; may be empty.
    pub doc: &'static str,
    /// The fields, in the order of the `.proto` file.
    pub fields: &'static [Field],
}

/// One field of a message.
#[derive(Debug)]
pub struct Field {
    /// The key in JSON; empty if the fields of this message are inlined in its parent's object.
    pub json: &'static str,
    /// The protobuf field number.
    pub number: u32,
    /// Single, list or map.
    pub shape: Shape,
    /// The type of the value, or of each element.
    pub kind: Kind,
    /// Whether the field is always written to JSON, even if it has its zero value.
    pub required: bool,
    /// Whether the field is a pointer in Go, so that an absent value differs from the zero value.
    pub pointer: bool,
    /// How a strategic merge patch treats the field: `merge`, `replace`, `retainKeys`.
    pub patch_strategy: &'static [&'static str],
    /// The field by which a strategic merge patch matches list elements; empty if there is none.
    pub merge_key: &'static str,
    /// The fields by which server-side apply matches list elements. Empty if elements are not owned individually.
    pub map_keys: &'static [&'static str],
    /// Whether server-side apply matches the list elements by their values.
    pub set: bool,
    /// Whether server-side apply treats the value as a whole.
    pub atomic: bool,
    /// The default value as JSON, or empty. Only schema-defined kinds (see [`Kept`]) have defaults here.
    pub default: &'static str,
    /// The description that `explain` prints; may be empty.
    pub doc: &'static str,
}

/// The description of a schema-defined kind. Such a kind is built in, but the apiserver handles it from this
/// description instead of a Rust type.
#[derive(Debug)]
pub struct Kept {
    /// The index of the objects' message in [`MESSAGES`].
    pub message: usize,
    /// The API group; empty for the core group.
    pub group: &'static str,
    /// The API version, such as `v1`.
    pub version: &'static str,
    /// The kind in a manifest, such as `StatefulSet`.
    pub kind: &'static str,
    /// The singular in output, such as `statefulset`.
    pub singular: &'static str,
    /// The plural in URL paths, such as `statefulsets`.
    pub plural: &'static str,
    /// The abbreviations that users may type, such as `sts`.
    pub short_names: &'static [&'static str],
    /// Whether objects live outside of namespaces.
    pub cluster: bool,
    /// Whether the category `all`, as in `kubectl get all`, includes the kind.
    pub in_all: bool,
    /// Whether the kind has a `status` subresource.
    pub status: bool,
    /// Whether the kind has a `scale` subresource.
    pub scale: bool,
    /// Whether a change outside of metadata and status increments the generation.
    pub generation: bool,
    /// Whether a PUT to a missing name creates the object.
    pub create_on_update: bool,
    /// A description of the Kubernetes behavior that Squall lacks for this kind, or empty. It is shown as a warning on
    /// create.
    pub without: &'static str,
    /// The fields that field selectors can use, such as `spec.signerName`, besides the name and namespace.
    pub selectable: &'static [&'static str],
    /// If objects are converted to another kind for storage, the protobuf name of that kind. Otherwise empty.
    pub stored_as: &'static str,
    /// The columns of the table after the name.
    pub columns: &'static [Column],
}

/// A table column of a schema-defined kind.
#[derive(Debug)]
pub struct Column {
    /// The heading.
    pub name: &'static str,
    /// The template of a cell, with placeholders in braces.
    pub cell: &'static str,
    /// Whether it is only shown with `-o wide`.
    pub wide: bool,
    /// Whether cells are whole numbers.
    pub integer: bool,
}

/// How many values a field has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// A single value.
    Single,
    /// A list of values.
    List,
    /// A map from strings to values.
    Map,
}

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A string.
    String,
    /// A bool.
    Bool,
    /// A 32-bit integer.
    Int32,
    /// A 64-bit integer.
    Int64,
    /// A 64-bit floating-point number.
    Double,
    /// Bytes: base64 in JSON.
    Bytes,
    /// A message, given by its index in [`MESSAGES`].
    Message(usize),
}

impl Kept {
    /// Returns `apps/v1`, or `v1` for the core group.
    #[must_use]
    pub fn api_version(&self) -> String {
        if self.group.is_empty() { self.version.to_owned() } else { format!("{}/{}", self.group, self.version) }
    }
}

include!("generated/schema.rs");

impl Message {
    /// Returns whether this message is the type of a schema-defined kind.
    #[must_use]
    pub fn is_kind(&self) -> bool {
        KEPT.iter().any(|description| std::ptr::eq(&MESSAGES[description.message], self))
    }

    /// Returns the message with this protobuf name.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        MESSAGES.binary_search_by(|message| message.name.cmp(name)).ok().map(|index| &MESSAGES[index])
    }

    /// Returns the field with this JSON key, in this message or in an inlined one.
    #[must_use]
    pub fn field(&self, json: &str) -> Option<&'static Field> {
        if json.is_empty() {
            // An inlined message has an empty key, which must not match.
            return None;
        }
        self.fields.iter().find_map(|field| match field.kind {
            _ if field.json == json => Some(field),
            Kind::Message(index) if field.json.is_empty() => MESSAGES[index].field(json),
            _ => None,
        })
    }

    /// Returns the last part of the name, such as `Deployment`.
    #[must_use]
    pub fn short_name(&self) -> &'static str {
        self.name.rsplit('.').next().unwrap_or(self.name)
    }
}

//! An object of a schema-defined kind, which is a built-in kind without a Rust type. The metadata is typed. All other
//! fields are held as JSON, in the form that Go serializes.

use jiff::Timestamp;
use prost::Message;
use serde::Deserialize;
use serde::de::Error as _;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::Value;
use squall_proto::json::{Fields, from_protobuf, normalize, to_protobuf};
use squall_proto::meta::v1::{ObjectMeta, PartialObjectMetadata};

use super::field_ref::{FieldRef, at};
use super::{SchemaDefinedKind, cells, defaults, prepare, warnings};
use crate::labels::Selector;
use crate::warnings::Warnings;

/// The protobuf field number of the metadata in every message.
const METADATA_TAG: u32 = 1;

/// An object of a schema-defined kind.
#[derive(Debug, Clone, PartialEq)]
pub struct SchemaDefinedObject {
    kind: SchemaDefinedKind,
    /// The metadata.
    pub metadata: ObjectMeta,
    /// All other fields.
    pub(super) fields: Fields,
}

impl Serialize for SchemaDefinedObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("metadata", &self.metadata)?;
        for (name, value) in &self.fields {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

impl SchemaDefinedObject {
    /// Converts JSON, with or without `apiVersion` and `kind`.
    pub fn from_json(kind: SchemaDefinedKind, json: Value) -> Result<Self, serde_json::Error> {
        let mut fields: Fields = serde_json::from_value(json)?;
        let metadata = match fields.remove("metadata") {
            Some(metadata) => Option::<ObjectMeta>::deserialize(metadata)?.unwrap_or_default(),
            None => ObjectMeta::default(),
        };
        normalize(&mut fields, kind.message()).map_err(serde_json::Error::custom)?;
        // Ensure that every value can be encoded for storage.
        to_protobuf(&fields, kind.message()).map_err(serde_json::Error::custom)?;
        Ok(Self { kind, metadata, fields })
    }

    /// Decodes an object from protobuf, as stored or as sent by a client.
    pub fn decode(kind: SchemaDefinedKind, bytes: &[u8]) -> Result<Self, String> {
        let PartialObjectMetadata { metadata } =
            PartialObjectMetadata::decode(bytes).map_err(|error| error.to_string())?;
        Ok(Self { kind, metadata, fields: from_protobuf(bytes, kind.message())? })
    }

    /// Encodes the object as Kubernetes does.
    #[must_use]
    pub fn to_protobuf(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        prost::encoding::message::encode(METADATA_TAG, &self.metadata, &mut bytes);
        // Validation has already rejected objects that cannot be encoded.
        bytes.extend(to_protobuf(&self.fields, self.kind.message()).unwrap_or_default());
        bytes
    }

    /// Checks that every value can be encoded.
    pub fn check_form(&self) -> Result<(), String> {
        to_protobuf(&self.fields, self.kind.message()).map(drop)
    }

    /// Returns whether the object is a default class, such as the default `StorageClass`.
    #[must_use]
    pub fn is_default_class(&self) -> bool {
        cells::is_default_class(self)
    }

    /// Returns the kind of the object.
    #[must_use]
    pub fn kind(&self) -> SchemaDefinedKind {
        self.kind
    }

    /// Returns the value at a path of field names such as `.spec.replicas`. The metadata is not accessible this way.
    #[must_use]
    pub fn at(&self, path: &str) -> Option<&Value> {
        at(&self.fields, path)
    }

    /// Returns a top-level field with its path.
    pub(super) fn field(&self, name: &str) -> FieldRef<'_> {
        FieldRef::root(&self.fields, self.kind.message(), name)
    }

    /// Applies defaults to unset fields.
    pub fn set_defaults(&mut self) {
        defaults::fill(&mut self.fields, self.kind.message());
        defaults::fill_top_level(self);
    }

    /// Clears the fields that a client may not set in a new object.
    pub fn prepare_create(&mut self) {
        prepare::create(self);
    }

    /// Copies the fields that a client may not change from the old object.
    pub fn prepare_update(&mut self, old: &Self) {
        prepare::update(self, old);
    }

    /// Copies everything except the status from the old object.
    pub fn take_status(&mut self, old: &Self) {
        prepare::update_status(self, old);
    }

    /// Copies everything except the approval conditions of a `CertificateSigningRequest` from the old object.
    pub fn take_approval(&mut self, old: &Self) {
        prepare::approve(self, old);
    }

    /// Adds warnings on create, or on update if `old` is set.
    pub fn warn(&self, old: Option<&Self>, warnings: &mut Warnings) {
        warnings::warn(self, old, warnings);
    }

    /// Returns the value of a field for field selectors, or `None` if the field is not selectable.
    pub fn selectable(&self, field: &str) -> Option<String> {
        if !self.kind.description().selectable.contains(&field) {
            return None;
        }
        Some(match (self.at(field), field) {
            (Some(Value::String(text)), _) => text.clone(),
            // For Jobs, Kubernetes maps the selector field `status.successful` to the object's field
            // `status.succeeded`.
            (_, "status.successful") => self.at("status.succeeded").map_or_else(|| "0".to_owned(), ToString::to_string),
            _ => String::new(),
        })
    }

    /// Always returns `None`, because the replica count is untyped JSON here. Use [`Self::set_replicas`].
    pub fn replicas_mut(&mut self) -> Option<&mut Option<i32>> {
        None
    }

    /// Returns the desired replicas, the current replicas and the selector, or `None` if the kind has no `scale`
    /// subresource.
    #[must_use]
    pub fn scale(&self) -> Option<(i32, i32, String)> {
        if !self.kind.description().scale {
            return None;
        }
        let number = |path| self.at(path).and_then(Value::as_i64).and_then(|number| i32::try_from(number).ok());
        let selector = self.at("spec.selector").and_then(|selector| Option::deserialize(selector).ok()?);
        let selector = Selector::from_label_selector(selector.as_ref()).unwrap_or_default();
        Some((number("spec.replicas").unwrap_or(1), number("status.replicas").unwrap_or(0), selector.to_string()))
    }

    /// Sets the desired number of replicas. Returns `None` if the kind has no `scale` subresource.
    #[must_use]
    pub fn set_replicas(&mut self, replicas: i32) -> Option<()> {
        let spec = self.fields.get_mut("spec").filter(|_| self.kind.description().scale)?.as_object_mut()?;
        spec.insert("replicas".to_owned(), replicas.into());
        Some(())
    }

    /// Sets a field of the spec, creating the spec if necessary. A null value removes the field.
    pub fn set_in_spec(&mut self, name: &str, value: Value) {
        let spec = self.fields.entry("spec").or_insert_with(|| Value::Object(Fields::new()));
        if let Some(spec) = spec.as_object_mut() {
            match value {
                Value::Null => spec.remove(name),
                value => spec.insert(name.to_owned(), value),
            };
        }
    }

    /// Returns the cells of the object's row, using the columns in the kind's description.
    pub fn own_row(&self, now: Timestamp) -> Vec<String> {
        let cells = self.kind.description().columns.iter().map(|column| cells::text(self, column.cell, now));
        std::iter::once(cells::name(self)).chain(cells).collect()
    }
}

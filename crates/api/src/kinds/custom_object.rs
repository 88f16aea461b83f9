//! Custom resources: JSON with typed metadata, validated against one version of their `CustomResourceDefinition`.

use std::sync::Arc;

use jiff::Timestamp;
use prost::Message;
use serde::Deserialize;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::{Map, Value};
use squall_proto::meta::v1::ObjectMeta;
use squall_proto::squall::api::v1::CustomObject as Wire;

use super::custom_kind::CustomKind;
use super::definition::Version;
use super::definition_subresources::validate_scale_fields;
use super::{Meta, Object, StatusUpdate};
use crate::age;
use crate::field::{Errors, Path};
use crate::structural::{
    MAX_FILLED, Root, check_change, check_lists, check_rules, drop_nulls, fill, prune, whole_numbers,
};
use crate::warnings::Warnings;

/// The maximum nesting depth of an object. The JSON parser allows 127 levels, and `managedFields` adds a few levels.
const MAX_DEPTH: usize = 100;

fn exceeds_depth(value: &Value, levels: usize) -> bool {
    let below = || levels.checked_sub(1);
    match value {
        Value::Object(fields) => below().is_none_or(|left| fields.values().any(|field| exceeds_depth(field, left))),
        Value::Array(items) => below().is_none_or(|left| items.iter().any(|item| exceeds_depth(item, left))),
        _ => false,
    }
}

/// Kubernetes' message for validation rules that were skipped because of other errors.
const RULES_SKIPPED_MESSAGE: &str = "some validation rules were not checked because the object was invalid; correct \
                                     the existing errors to complete validation";

/// The top-level fields that are not stored in `fields`.
const TYPED_FIELDS: [&str; 3] = ["apiVersion", "kind", "metadata"];

/// An object of a custom kind.
#[derive(Debug, Clone)]
pub struct CustomObject {
    kind: CustomKind,
    metadata: ObjectMeta,
    /// All other fields.
    fields: Map<String, Value>,
    /// The attached version: the API version of the `CustomResourceDefinition` whose schema applies to this object. If
    /// it is `None`, nothing is validated.
    version: Option<Arc<Version>>,
    /// Whether some defaults were not applied because they exceeded the size limit.
    lacks_defaults: bool,
    /// The API version in which the object was stored. Empty if the object is not from the store, or if an earlier
    /// release stored it.
    stored_in: String,
}

/// Objects are equal if their content is equal, regardless of the attached version.
impl PartialEq for CustomObject {
    fn eq(&self, other: &Self) -> bool {
        self.kind == other.kind && self.metadata == other.metadata && self.fields == other.fields
    }
}

impl Meta for CustomObject {
    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl Serialize for CustomObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("metadata", &self.metadata)?;
        for (name, value) in &self.fields {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

impl CustomObject {
    /// Converts JSON, with or without `apiVersion` and `kind`.
    pub fn from_json(kind: CustomKind, json: Value) -> Result<Self, serde_json::Error> {
        let mut fields: Map<String, Value> = serde_json::from_value(json)?;
        let metadata = match fields.remove("metadata") {
            Some(metadata) => Option::<ObjectMeta>::deserialize(metadata)?.unwrap_or_default(),
            None => ObjectMeta::default(),
        };
        TYPED_FIELDS.iter().for_each(|name| drop(fields.remove(*name)));
        fields.values_mut().for_each(whole_numbers);
        Ok(Self { kind, metadata, fields, version: None, lacks_defaults: false, stored_in: String::new() })
    }

    /// Decodes a stored object.
    pub fn decode(kind: CustomKind, bytes: &[u8]) -> Result<Self, String> {
        let Wire { metadata, json, version } = Wire::decode(bytes).map_err(|error| error.to_string())?;
        let fields = match json.as_ref() {
            [] => Map::new(),
            json => serde_json::from_slice(json).map_err(|error| error.to_string())?,
        };
        let metadata = metadata.unwrap_or_default();
        Ok(Self { kind, metadata, fields, version: None, lacks_defaults: false, stored_in: version })
    }

    /// Checks that the bytes are a valid custom object of any kind, and returns its metadata.
    pub fn metadata_of(bytes: &[u8]) -> Result<ObjectMeta, String> {
        let Wire { metadata, json, .. } = Wire::decode(bytes).map_err(|error| error.to_string())?;
        if !json.is_empty() {
            serde_json::from_slice::<Map<String, Value>>(&json).map_err(|error| error.to_string())?;
        }
        Ok(metadata.unwrap_or_default())
    }

    /// Encodes the object into a buffer of the exact size.
    #[must_use]
    pub fn to_protobuf(&self) -> Vec<u8> {
        let json =
            if self.fields.is_empty() { Vec::new() } else { Value::Object(self.fields.clone()).to_string().into() };
        let version = self.version.as_ref().map_or(self.kind.info().version, |version| version.written_as());
        Wire { metadata: Some(self.metadata.clone()), json: json.into(), version: version.to_owned() }.encode_to_vec()
    }

    /// Returns the kind of the object.
    #[must_use]
    pub fn kind(&self) -> CustomKind {
        self.kind
    }

    /// Returns the definition's version that applies to the object, if it is known.
    #[must_use]
    pub fn version(&self) -> Option<&Arc<Version>> {
        self.version.as_ref()
    }

    /// Attaches `version` to the object and switches to that version's kind. Missing fields get their defaults, as when
    /// Kubernetes reads a stored object.
    pub fn attach_version(&mut self, version: &Arc<Version>) {
        self.kind = version.kind();
        self.version = Some(version.clone());
        // The schema may have lost fields or gained defaults since the object was stored.
        self.modify_fields(|value| drop(prune(value, version.schema(), Root::Resource)));
        if version.has_defaults() {
            self.set_defaults();
        }
    }

    /// Attaches `version` to a stored object, like [`Self::attach_version`].
    ///
    /// There is one exception. If the object was stored in another version and the kind has a conversion webhook, the
    /// object stays in its stored version. No version is attached until the webhook has converted it.
    pub(super) fn attach_version_on_read(&mut self, version: &Arc<Version>) -> Result<(), String> {
        let stored_version = match (version.webhook(), self.stored_in.as_str()) {
            (None, _) => version.kind().info().version,
            (Some(_), "") => version.guess_stored_version(&self.fields),
            (Some(_), stored) => stored,
        };
        if stored_version == version.kind().info().version {
            self.attach_version(version);
            return Ok(());
        }
        self.kind = version
            .kind()
            .in_version(stored_version)
            .ok_or("this process has reached its limit of custom kinds; restart it")?;
        self.version = None;
        Ok(())
    }

    /// Records the version in which the object was stored before its conversion.
    pub(super) fn set_stored_in(&mut self, version: &str) {
        version.clone_into(&mut self.stored_in);
    }

    /// Returns whether the object is stored in a version other than the current storage version, so that even a no-op
    /// write would migrate it.
    pub(super) fn is_outdated(&self) -> bool {
        self.version.as_ref().is_some_and(|version| version.is_outdated(&self.stored_in))
    }

    /// Returns a top-level field other than the metadata.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&Value> {
        self.fields.get(name)
    }

    /// Returns all fields except the metadata, mutably.
    pub fn fields_mut(&mut self) -> &mut Map<String, Value> {
        &mut self.fields
    }

    /// Returns the value at a path of field names such as `.spec.replicas`.
    #[must_use]
    pub fn at(&self, path: &str) -> Option<&Value> {
        let mut names = path.trim_start_matches('.').split('.');
        let first = self.fields.get(names.next()?)?;
        names.try_fold(first, |value, name| value.get(name))
    }

    fn modify_fields(&mut self, change: impl FnOnce(&mut Value)) {
        let mut value = Value::Object(std::mem::take(&mut self.fields));
        change(&mut value);
        if let Value::Object(fields) = value {
            self.fields = fields;
        }
    }

    pub(super) fn set_defaults(&mut self) {
        let Some(version) = self.version.clone() else { return };
        let mut lacks_defaults = false;
        self.modify_fields(|value| {
            drop_nulls(value, Some(version.schema()));
            lacks_defaults = fill(value, version.schema()).is_err();
        });
        self.lacks_defaults = lacks_defaults;
    }

    /// Returns the whole object as JSON, for validation against its schema.
    fn to_json_value(&self) -> Value {
        let info = self.kind.info();
        let mut fields = self.fields.clone();
        fields.insert("apiVersion".to_owned(), info.api_version().into());
        fields.insert("kind".to_owned(), info.kind.into());
        fields.insert("metadata".to_owned(), serde_json::to_value(&self.metadata).unwrap_or_default());
        Value::Object(fields)
    }

    fn check(&self, old: Option<&Self>, errors: &mut Errors) {
        let Some(version) = &self.version else { return };
        if self.fields.values().any(|value| exceeds_depth(value, MAX_DEPTH)) {
            // A deeper object could not be read back from the store.
            return errors.invalid(&Path::default(), &"", &format!("must not nest more than {MAX_DEPTH} levels deep"));
        }
        if self.lacks_defaults {
            return errors.invalid(&Path::default(), &"", &format!("the defaults take more than {MAX_FILLED} bytes"));
        }
        let value = self.to_json_value();
        let old = old.map(Self::to_json_value);
        check_change(&value, old.as_ref(), version.schema(), &Path::default(), errors);
        let mut duplicates = Errors::default();
        check_lists(&value, version.schema(), &Path::default(), &mut duplicates);
        let mut before = Errors::default();
        if let Some(old) = &old {
            check_lists(old, version.schema(), &Path::default(), &mut before);
        }
        // As in Kubernetes, an object that already had duplicate list elements may keep them.
        if before.is_empty() {
            errors.append(duplicates);
        }
        if errors.are_blocking() {
            if version.schema().has_rules() {
                errors.invalid(&Path::default(), &Value::Null, RULES_SKIPPED_MESSAGE);
            }
        } else {
            check_rules(&value, old.as_ref(), version.schema(), &Path::default(), errors);
        }
    }

    pub(super) fn validate(&self, errors: &mut Errors) {
        self.check(None, errors);
        self.check_scale(errors);
    }

    pub(super) fn validate_change(&self, old: &Self, errors: &mut Errors) {
        self.check(Some(old), errors);
        self.check_scale(errors);
    }

    fn check_scale(&self, errors: &mut Errors) {
        if let Some(scale) = self.version.as_ref().and_then(|version| version.scale()) {
            validate_scale_fields(&self.fields, scale, errors);
        }
    }

    fn has_status(&self) -> bool {
        self.version.as_ref().is_some_and(|version| version.has_status())
    }

    pub(super) fn prepare_create(&mut self) {
        if self.has_status() {
            self.fields.remove("status");
        }
        self.metadata.generation = 1;
    }

    pub(super) fn prepare_update(&mut self, old: &Self) {
        if self.has_status() {
            self.take_status(old);
        }
        if self.fields != old.fields {
            self.metadata.generation = old.metadata.generation.saturating_add(1);
        }
    }

    fn take_status(&mut self, from: &Self) {
        match from.fields.get("status") {
            Some(status) => drop(self.fields.insert("status".to_owned(), status.clone())),
            None => drop(self.fields.remove("status")),
        }
    }

    /// Takes only the status from the update. As in Kubernetes, a status update cannot change the labels or annotations
    /// of a custom resource, although it can for built-in kinds.
    pub(super) fn prepare_status_update(&mut self, old: &Self) -> StatusUpdate {
        if !self.has_status() {
            return StatusUpdate::Unsupported;
        }
        let mut updated = old.clone();
        updated.take_status(self);
        updated.metadata.managed_fields = std::mem::take(&mut self.metadata.managed_fields);
        updated.metadata.resource_version.clear();
        updated.version.clone_from(&self.version);
        *self = updated;
        StatusUpdate::Taken
    }

    pub(super) fn warn(&self, _old: Option<&Self>, warnings: &mut Warnings) {
        if let Some(text) = self.version.as_ref().and_then(|version| version.deprecation()) {
            warnings.push(text.to_owned());
        }
    }

    pub(super) fn selectable(&self, field: &str) -> Option<String> {
        let version = self.version.as_ref()?;
        if !version.can_select(field) {
            return None;
        }
        Some(match self.at(field) {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        })
    }

    pub(super) fn replicas_mut(&mut self) -> Option<&mut Option<i32>> {
        // The replica count of a custom resource is untyped JSON, at a path that `Version::scale` provides.
        None
    }

    /// Returns the cells of the object's row: the printer columns of its version, or else the default columns.
    pub(super) fn row(&self, now: Timestamp) -> Vec<String> {
        let name = self.metadata.name.clone();
        match self.version.as_ref().filter(|version| !version.columns().is_empty()) {
            Some(version) => {
                let json = self.to_json_value();
                let cells = version.columns().iter().map(|column| column.cell(&json, now));
                std::iter::once(name).chain(cells).collect()
            }
            None => vec![name, age::since(&self.metadata.creation_timestamp, now)],
        }
    }
}

impl Object {
    /// Attaches `version` to an object from the store. The exception is an object that a webhook must convert first: it
    /// keeps the kind of its stored version, and no version is attached.
    pub fn attach_version_on_read(&mut self, version: Option<&Arc<Version>>) -> Result<(), String> {
        match (self, version) {
            (Self::Custom(object), Some(version)) => object.attach_version_on_read(version),
            _ => Ok(()),
        }
    }

    /// Records the version in which a custom resource was stored before its conversion.
    pub fn set_stored_in(&mut self, version: &str) {
        if let Self::Custom(object) = self {
            object.set_stored_in(version);
        }
    }

    /// Returns whether the object is stored in a different version than a write would use.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        matches!(self, Self::Custom(object) if object.is_outdated())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_proto::apiextensions::v1::CustomResourceDefinition;

    use super::super::definition::Definition;
    use super::*;

    fn version() -> Arc<Version> {
        let definition = json!({"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com",
            "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget", "singular": "widget"},
            "versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"status": {}},
                "selectableFields": [{"jsonPath": ".spec.color"}],
                "additionalPrinterColumns": [{"name": "Size", "type": "integer", "jsonPath": ".spec.size"}],
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {
                    "spec": {"type": "object", "required": ["size"], "properties": {
                        "size": {"type": "integer", "minimum": 1}, "color": {"type": "string", "default": "red"}}},
                    "status": {"type": "object", "properties": {"ready": {"type": "boolean"}}}}}}}]}});
        let definition: CustomResourceDefinition = serde_json::from_value(definition).unwrap();
        Definition::of(&definition, 7).unwrap().version("v1").unwrap().clone()
    }

    fn widget(json: Value) -> CustomObject {
        let version = version();
        let mut object = CustomObject::from_json(version.kind(), json).unwrap();
        object.attach_version(&version);
        object
    }

    fn problems(object: &CustomObject, old: Option<&CustomObject>) -> Vec<String> {
        let mut errors = Errors::default();
        object.check(old, &mut errors);
        errors.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn object_round_trips_and_gets_defaults() {
        let object = widget(json!({"apiVersion": "x", "metadata": {"name": "a"}, "spec": {"size": 2}}));
        let decoded = CustomObject::decode(object.kind(), &object.to_protobuf()).unwrap();
        assert_eq!(decoded, object);
        assert_eq!(serde_json::to_value(&object).unwrap()["spec"], json!({"size": 2, "color": "red"}));
        assert_eq!(object.selectable(".spec.color"), None);
        assert_eq!(object.selectable("spec.color").as_deref(), Some("red"));
        assert_eq!(object.row(Timestamp::UNIX_EPOCH), ["a", "2"]);
        assert!(CustomObject::decode(object.kind(), &[1, 2, 3]).is_err());
    }

    /// The conversion strategy, the definition's stored versions, the object's stored version, and its spec.
    type Stored<'a> = (&'a str, &'a [&'a str], &'a str, &'a Value);

    /// Returns v2, which is the current storage version.
    fn version_v2(strategy: &str, stored_versions: &[&str]) -> Arc<Version> {
        let version = |name: &str, field: &str| {
            let spec = json!({"type": "object", "properties": {field: {"type": "string"}}});
            json!({"name": name, "served": true, "storage": name == "v2",
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}})
        };
        let definition = json!({"metadata": {"name": "servers.example.com"}, "spec": {"group": "example.com",
            "scope": "Namespaced", "names": {"plural": "servers", "kind": "Server", "singular": "server"},
            "versions": [version("v1", "host"), version("v2", "address")],
            "conversion": {"strategy": strategy, "webhook": {"conversionReviewVersions": ["v1"]}}},
            "status": {"storedVersions": stored_versions}});
        let definition: CustomResourceDefinition = serde_json::from_value(definition).unwrap();
        Definition::of(&definition, 7).unwrap().version("v2").unwrap().clone()
    }

    #[test]
    fn object_is_read_in_stored_version() {
        let host = json!({"host": "a"});
        let address = json!({"address": "a:80"});
        let empty = json!({});
        let both = ["v1", "v2"];
        // Columns: the stored object, the version in which it is read, its spec in that version, and whether a write
        // migrates it.
        let table: [(Stored<'_>, &str, &Value, bool); 8] = [
            (("Webhook", &both, "v1", &host), "v1", &host, true),
            (("Webhook", &both, "v2", &address), "v2", &address, false),
            (("Webhook", &["v2"], "v1", &host), "v1", &host, true),
            // Earlier releases did not store the version.
            (("Webhook", &both, "", &host), "v1", &host, true),
            (("Webhook", &both, "", &address), "v2", &address, true),
            (("Webhook", &["v2"], "", &address), "v2", &address, false),
            // Without a webhook, the object is read in the requested version.
            (("None", &both, "v1", &host), "v2", &empty, true),
            (("None", &["v2"], "", &address), "v2", &address, false),
        ];
        for ((strategy, stored, own, spec), read_in, found, migrates) in table {
            let version = version_v2(strategy, stored);
            let json = json!({"spec": spec}).to_string().into();
            let bytes = Wire { metadata: None, json, version: own.to_owned() }.encode_to_vec();
            let mut object = CustomObject::decode(version.kind(), &bytes).unwrap();
            object.attach_version_on_read(&version).unwrap();
            let case = format!("{strategy} {stored:?} {own:?} {spec}");
            assert_eq!((object.kind.info().version, object.field("spec")), (read_in, Some(found)), "{case}");
            // After conversion, the object has the storage version attached.
            object.attach_version(&version);
            assert_eq!(object.is_outdated(), migrates, "{case}");
            assert_eq!(Wire::decode(object.to_protobuf().as_slice()).unwrap().version, "v2", "{case}");
        }
    }

    #[test]
    fn too_deeply_nested_object_is_rejected() {
        let deep = |levels: usize| (0..levels).fold(json!(1), |inner, _| json!([inner]));
        assert!(!exceeds_depth(&deep(100), 100) && exceeds_depth(&deep(101), 100));
        let mut object = widget(json!({"spec": {"size": 1}}));
        object.fields_mut().insert("free".to_owned(), deep(120));
        assert!(problems(&object, None)[0].contains("must not nest more than 100 levels deep"));
    }

    #[test]
    fn spec_and_status_update_independently() {
        let mut old = widget(json!({"spec": {"size": 1}, "status": {"ready": true}}));
        old.prepare_create();
        assert_eq!((old.field("status"), old.metadata.generation), (None, 1));
        let mut status =
            widget(json!({"metadata": {"labels": {"a": "b"}}, "spec": {"size": 9}, "status": {"ready": true}}));
        assert_eq!(status.prepare_status_update(&old), StatusUpdate::Taken);
        assert_eq!((status.at(".spec.size"), status.at(".status.ready")), (Some(&json!(1)), Some(&json!(true))));
        assert!(status.metadata.labels.is_empty());
        let mut update = widget(json!({"spec": {"size": 2}, "status": {"ready": false}}));
        update.metadata.generation = 1;
        update.prepare_update(&status);
        assert_eq!((update.at(".status.ready"), update.metadata.generation), (Some(&json!(true)), 2));
    }

    #[test]
    fn validation_ratcheting_allows_unrelated_changes() {
        let wrong = widget(json!({"spec": {"size": 0}}));
        assert_eq!(problems(&wrong, None).len(), 1);
        let changed = widget(json!({"spec": {"size": 0, "color": "blue"}}));
        assert_eq!(problems(&changed, Some(&wrong)), [""; 0]);
        assert_eq!(problems(&widget(json!({})), Some(&wrong)), [""; 0]);
        assert_eq!(problems(&widget(json!({"spec": {}})), Some(&wrong)), ["spec.size: Required value"]);
    }
}

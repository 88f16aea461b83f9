//! Decodes objects from protobuf and from JSON. JSON decoding follows Kubernetes' strict decoding, which reports
//! unknown fields and values of the wrong type.
//!
//! To find them, this module walks the schema of the kind along with the JSON. Serde cannot do this, because it does
//! not detect unknown keys in a struct with flattened fields.

use std::fmt;
use std::sync::Arc;

use prost_types::Any;
use serde::Deserialize;
use serde_json::{Map, Value};
use squall_proto::intstr::IntOrString;
use squall_proto::json::{check_objects, from_base64};
use squall_proto::meta::v1::{MicroTime, Time};
use squall_proto::resource::Quantity;
use squall_proto::schema::{Field, Kind as ValueKind, MESSAGES, Message, Shape};

use crate::error::Error;
use crate::kinds::{Kind, Object, Version};
use crate::quantity;
use crate::structural::{Root, prune};

/// How to treat unknown fields (the API's `fieldValidation`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum FieldValidation {
    /// Rejects the object.
    Strict,
    /// Accepts the object with a warning.
    #[default]
    Warn,
    /// Accepts the object.
    Ignore,
}

impl FieldValidation {
    /// Parses the API's value; empty means the default.
    pub fn parse(text: &str) -> Result<Self, Error> {
        match text {
            "" | "Warn" => Ok(Self::Warn),
            "Strict" => Ok(Self::Strict),
            "Ignore" => Ok(Self::Ignore),
            other => Err(Error::bad_request(format!(
                "fieldValidation: Unsupported value: {other:?}: supported values: \"Ignore\", \"Strict\", \"Warn\""
            ))),
        }
    }
}

/// An object decoded from JSON, with warnings for the user.
#[derive(Debug, Clone)]
pub struct Decoded {
    /// The object, without its unknown fields.
    pub object: Object,
    /// Warnings about unknown and duplicate fields, such as `unknown field "spec.foo"`.
    pub warnings: Vec<String>,
}

/// Why JSON is not a valid object of a kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecodeError {
    /// A value is of the wrong type.
    Mismatch {
        /// The message that Go's JSON decoder would report.
        text: String,
        /// The message that Kubernetes' unstructured converter would report.
        found_in: String,
    },
    /// Unknown or duplicate fields, which strict validation rejects.
    Strict(Vec<String>),
    /// A value is of the right type but invalid.
    Value(String),
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mismatch { text, .. } | Self::Value(text) => f.write_str(text),
            Self::Strict(unknown) => write!(f, "strict decoding error: {}", unknown.join(", ")),
        }
    }
}

/// Replaces an empty `managedFields` list with a list of one empty entry. Both forms reset the field managers, but
/// after decoding, an empty list would look like a missing list, which resets nothing.
fn preserve_empty_managed_fields(json: &mut Value) {
    if let Some(Value::Array(owners)) = json.pointer_mut("/metadata/managedFields")
        && owners.is_empty()
    {
        owners.push(Value::Object(Map::new()));
    }
}

/// Returns Go's name for the type of a JSON value.
pub(crate) const fn go_json_type(json: &Value) -> &'static str {
    match json {
        Value::Null => "null",
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

impl Object {
    /// Decodes an object from protobuf bytes.
    pub fn decode(kind: Kind, bytes: &[u8]) -> Result<Self, Error> {
        kind.decode_object(bytes)
            .map_err(|problem| Error::bad_request(format!("{} cannot be decoded: {problem}", kind.info().kind)))
    }

    /// Decodes the object in an `Any`.
    pub fn from_any(any: &Any) -> Result<Self, Error> {
        let kind = Kind::of_type_url(&any.type_url)
            .ok_or_else(|| Error::bad_request(format!("unknown type URL {:?}", any.type_url)))?;
        Self::decode(kind, &any.value)
    }
}

/// The kind that an object must have. For a custom resource, it also holds the definition of the API version.
#[derive(Debug, Clone, Copy)]
pub struct ExpectedKind<'a> {
    /// The kind.
    pub kind: Kind,
    /// The version of a custom kind. If it is `None`, no field is treated as unknown.
    pub version: Option<&'a Arc<Version>>,
}

impl From<Kind> for ExpectedKind<'_> {
    fn from(kind: Kind) -> Self {
        Self { kind, version: None }
    }
}

/// Decodes a complete object of the expected kind.
pub fn from_json<'a>(
    expected: impl Into<ExpectedKind<'a>>,
    json: Value,
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let expected = expected.into();
    read(expected, json, validation).map_err(|error| bad_request(expected.kind, &error))
}

/// Like [`from_json`], for the body of a request that contained the duplicate fields in `duplicates`. It checks formats
/// like [`read_request`].
pub fn from_json_with<'a>(
    expected: impl Into<ExpectedKind<'a>>,
    json: Value,
    duplicates: &[String],
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let expected = expected.into();
    read_request(expected, json, duplicates, validation).map_err(|error| bad_request(expected.kind, &error))
}

fn bad_request(kind: Kind, error: &DecodeError) -> Error {
    let info = kind.info();
    match (error, kind) {
        // Kubernetes decodes custom resources as unstructured objects.
        (DecodeError::Strict(_), Kind::Custom(_)) => Error::bad_request(error.to_string()),
        _ => Error::bad_request(format!(
            "{} in version {:?} cannot be handled as a {}: {error}",
            info.kind, info.version, info.kind
        )),
    }
}

/// Checks the JSON of a message that is not a stored object, such as a `Scale`, and returns the warnings.
pub fn check_message(name: &str, json: &mut Value, validation: FieldValidation) -> Result<Vec<String>, DecodeError> {
    let mut walk = Walk::default();
    if let Some(message) = Message::find(name) {
        walk.object(json, message, &mut Vec::new());
    }
    walk.finish(&[], validation)
}

/// Returns the paths of the fields that the kind does not have.
#[must_use]
pub fn unknown_fields<'a>(expected: impl Into<ExpectedKind<'a>>, json: &Value) -> Vec<String> {
    let mut walk = Walk::default();
    walk.root(&mut json.clone(), expected.into());
    walk.unknown
}

/// Decodes an object of this kind.
pub fn read<'a>(
    expected: impl Into<ExpectedKind<'a>>,
    json: Value,
    validation: FieldValidation,
) -> Result<Decoded, DecodeError> {
    read_with(Walk::default(), expected.into(), json, &[], validation)
}

/// Like [`read`], but also rejects the quantities and times that Go cannot parse, as an apiserver does.
pub fn read_request(
    expected: ExpectedKind<'_>,
    json: Value,
    duplicates: &[String],
    validation: FieldValidation,
) -> Result<Decoded, DecodeError> {
    read_with(Walk { checks_formats: true, ..Walk::default() }, expected, json, duplicates, validation)
}

fn read_with(
    mut walk: Walk,
    ExpectedKind { kind, version }: ExpectedKind<'_>,
    mut json: Value,
    duplicates: &[String],
    validation: FieldValidation,
) -> Result<Decoded, DecodeError> {
    if kind == Kind::CustomResourceDefinition {
        check_objects([&json]).map_err(DecodeError::Value)?;
    }
    preserve_empty_managed_fields(&mut json);
    walk.root(&mut json, ExpectedKind { kind, version });
    let warnings = walk.finish(duplicates, validation)?;
    let mut object = Object::from_json(kind, json).map_err(|error| DecodeError::Value(error.to_string()))?;
    object.attach_version(version);
    Ok(Decoded { object, warnings })
}

/// Replaces a null in a list or map with the zero value of its type, as Kubernetes does.
fn replace_null(json: &mut Value, field: &'static Field) {
    if !json.is_null() {
        return;
    }
    *json = match field.kind {
        ValueKind::String | ValueKind::Bytes => "".into(),
        ValueKind::Bool => false.into(),
        ValueKind::Int32 | ValueKind::Int64 | ValueKind::Double => 0.into(),
        ValueKind::Message(index) if MESSAGES[index].custom_json => return,
        ValueKind::Message(_) => Value::Object(Map::new()),
    };
}

/// The state of a walk over the JSON, with the problems found so far. The walk also replaces nulls within lists and
/// maps.
#[derive(Default)]
struct Walk {
    /// Whether to apply [`format_problem`].
    checks_formats: bool,
    unknown: Vec<String>,
    /// The first value of the wrong type.
    mismatch: Option<DecodeError>,
}

impl Walk {
    /// Returns the warnings, or the reason to reject the input.
    fn finish(self, duplicates: &[String], validation: FieldValidation) -> Result<Vec<String>, DecodeError> {
        self.mismatch.map_or(Ok(()), Err)?;
        let duplicates = duplicates.iter().map(|path| format!("duplicate field {path:?}"));
        let unknown = self.unknown.iter().map(|path| format!("unknown field {path:?}"));
        let warnings: Vec<String> = unknown.chain(duplicates).collect();
        match validation {
            FieldValidation::Strict if !warnings.is_empty() => Err(DecodeError::Strict(warnings)),
            FieldValidation::Strict | FieldValidation::Warn => Ok(warnings),
            FieldValidation::Ignore => Ok(Vec::new()),
        }
    }

    fn root(&mut self, json: &mut Value, ExpectedKind { kind, version }: ExpectedKind<'_>) {
        if kind.is_custom() {
            self.custom_object(json, version);
        } else if let Some(message) = Message::find(kind.info().message) {
            self.object(json, message, &mut Vec::new());
        }
    }

    /// Checks the metadata and prunes the fields that are not in the custom kind's schema.
    fn custom_object(&mut self, json: &mut Value, version: Option<&Arc<Version>>) {
        if let Some((metadata, message)) = json.get_mut("metadata").zip(Message::find("meta.v1.ObjectMeta")) {
            self.object(metadata, message, &mut vec!["metadata".to_owned()]);
        }
        if let Some(version) = version {
            self.unknown.extend(prune(json, version.schema(), Root::Resource));
        }
    }

    fn object(&mut self, json: &mut Value, message: &'static Message, path: &mut Vec<String>) {
        if message.custom_json {
            return self.custom(json, message, path);
        }
        if json.is_null() {
            return;
        }
        let Value::Object(fields) = json else {
            return self.record_mismatch(json, message.short_name(), path, &go_type(message.name));
        };
        for (key, value) in fields.iter_mut() {
            // An embedded object may also have `apiVersion` and `kind`, for example a claim template in a StatefulSet.
            if matches!(key.as_str(), "apiVersion" | "kind") && (path.is_empty() || message.is_kind()) {
                continue;
            }
            path.push(key.clone());
            match message.field(key.as_str()) {
                None => self.unknown.push(dotted(path)),
                Some(field) => self.field(value, field, message, path),
            }
            path.pop();
        }
    }

    /// Checks a value that has a custom JSON form, such as a time.
    fn custom(&mut self, json: &mut Value, message: &'static Message, path: &mut Vec<String>) {
        let json = match (message.name, message.field("items")) {
            // These types are lists of strings.
            ("meta.v1.Verbs" | "certificates.v1.ExtraValue", Some(items)) => {
                return self.field(json, items, message, path);
            }
            _ => &*json,
        };
        let checked = match message.name {
            "resource.Quantity" => Quantity::deserialize(json).map(drop),
            "meta.v1.Time" => Time::deserialize(json).map(drop),
            "meta.v1.MicroTime" => MicroTime::deserialize(json).map(drop),
            "intstr.IntOrString" => IntOrString::deserialize(json).map(drop),
            _ => return,
        };
        let format = json.as_str().filter(|_| self.checks_formats).and_then(|text| format_problem(message, text));
        if let Some(error) = checked.err().map(|error| error.to_string()).as_deref().or(format) {
            self.mismatch.get_or_insert_with(|| DecodeError::Value(format!("{}: {error}", dotted(path))));
        }
    }

    fn field(&mut self, json: &mut Value, field: &'static Field, message: &'static Message, path: &mut Vec<String>) {
        match (field.shape, json) {
            (_, Value::Null) => {}
            (Shape::Single, value) => self.value(value, field, message, path),
            (Shape::List, Value::Array(items)) => {
                for (index, item) in items.iter_mut().enumerate() {
                    let name = path.pop().unwrap_or_default();
                    path.push(format!("{name}[{index}]"));
                    replace_null(item, field);
                    self.value(item, field, message, path);
                    path.pop();
                    path.push(name);
                }
            }
            (Shape::Map, Value::Object(entries)) => {
                for (key, item) in entries {
                    path.push(key.clone());
                    replace_null(item, field);
                    self.value(item, field, message, path);
                    path.pop();
                }
            }
            (Shape::List, other) => {
                self.record_mismatch(other, message.short_name(), path, &format!("[]{}", kind_name(field)));
            }
            (Shape::Map, other) => {
                self.record_mismatch(other, message.short_name(), path, &format!("map[string]{}", kind_name(field)));
            }
        }
    }

    fn value(&mut self, json: &mut Value, field: &'static Field, message: &'static Message, path: &mut Vec<String>) {
        let fits = match field.kind {
            ValueKind::Message(index) => return self.object(json, &MESSAGES[index], path),
            ValueKind::String => json.is_string(),
            ValueKind::Bytes => {
                let problem = match &*json {
                    Value::Null => return,
                    Value::String(text) => from_base64(text).err(),
                    // Baselines of `squall test` store this message, so its wording must not change.
                    _ => Some("bytes are a text in base64".to_owned()),
                };
                if let Some(problem) = problem {
                    self.mismatch.get_or_insert_with(|| DecodeError::Value(format!("{}: {problem}", dotted(path))));
                }
                return;
            }
            ValueKind::Bool => json.is_boolean(),
            ValueKind::Int32 => json.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
            ValueKind::Int64 => json.as_i64().is_some(),
            ValueKind::Double => json.is_number(),
        };
        if !fits && !json.is_null() {
            self.record_mismatch(json, message.short_name(), path, &kind_name(field));
        }
    }

    fn record_mismatch(&mut self, json: &Value, structure: &str, path: &[String], expected: &str) {
        let found = match json {
            Value::Number(number) if expected.starts_with("int") => format!("number {number}"),
            other => go_json_type(other).to_owned(),
        };
        let text = format!(
            "json: cannot unmarshal {found} into Go struct field {structure}.{} of type {expected}",
            dotted(path)
        );
        let found_in = match expected {
            list if list.starts_with("[]") => format!("cannot restore slice from {found}"),
            map if map.starts_with("map[") => format!("cannot restore map from {found}"),
            structure if structure.contains('.') => format!("cannot restore struct from: {found}"),
            simple => format!("unrecognized type: {simple}"),
        };
        self.mismatch.get_or_insert(DecodeError::Mismatch { text, found_in });
    }
}

/// Returns why Go cannot parse a string that Squall's own types can hold.
fn format_problem(message: &Message, text: &str) -> Option<&'static str> {
    let fraction = || text.split_once('.').map(|(_, rest)| rest.bytes().take_while(u8::is_ascii_digit).count());
    match message.name {
        "resource.Quantity" if quantity::parse(&Quantity { string: text.trim().to_owned() }).is_none() => {
            Some(quantity::SYNTAX)
        }
        "meta.v1.MicroTime" if fraction() != Some(6) => Some("expected a time like 2006-01-02T15:04:05.000000Z"),
        _ => None,
    }
}

fn dotted(path: &[String]) -> String {
    path.join(".")
}

fn kind_name(field: &Field) -> String {
    match field.kind {
        ValueKind::String => "string".to_owned(),
        ValueKind::Bool => "bool".to_owned(),
        ValueKind::Int32 => "int32".to_owned(),
        ValueKind::Int64 => "int64".to_owned(),
        ValueKind::Double => "float64".to_owned(),
        ValueKind::Bytes => "[]uint8".to_owned(),
        ValueKind::Message(index) => go_type(MESSAGES[index].name),
    }
}

/// Returns Go's name for a message, for example `v1.PodSpec` for `core.v1.PodSpec`.
fn go_type(name: &str) -> String {
    let parts: Vec<&str> = name.rsplitn(3, '.').collect();
    match parts.as_slice() {
        [message, package, ..] => format!("{package}.{message}"),
        _ => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use squall_proto::json::MAX_OBJECTS;

    fn error(json: Value) -> String {
        from_json(Kind::Deployment, json, FieldValidation::Strict).unwrap_err().to_string()
    }

    #[test]
    fn unknown_fields_are_reported() {
        let json =
            json!({"kind": "Deployment", "spec": {"replicaz": 3, "template": {"spec": {"containers": [{"nam": 1}]}}}});
        assert_eq!(
            error(json.clone()),
            "Deployment in version \"v1\" cannot be handled as a Deployment: strict decoding error: unknown field \
             \"spec.replicaz\", unknown field \"spec.template.spec.containers[0].nam\""
        );
        let decoded = from_json(Kind::Deployment, json, FieldValidation::Warn).unwrap();
        assert_eq!(decoded.warnings[0], "unknown field \"spec.replicaz\"");
    }

    #[test]
    fn wrong_type_reports_go_error_message() {
        assert_eq!(
            error(json!({"spec": {"replicas": "three"}})),
            "Deployment in version \"v1\" cannot be handled as a Deployment: json: cannot unmarshal string into Go \
             struct field DeploymentSpec.spec.replicas of type int32"
        );
        assert!(error(json!({"spec": {"replicas": 1e12}})).contains("of type int32"));
        assert!(error(json!({"spec": []})).contains("cannot unmarshal array"));
        assert!(error(json!({"metadata": {"labels": ["a"]}})).contains("of type map[string]string"));
    }

    #[test]
    fn null_in_map_or_list_decodes_as_zero_value() {
        let json = json!({"metadata": {"labels": {"a": null}}, "spec": {
            "nodeSelector": {"a": null}, "containers": [{"name": "a", "args": [null], "ports": [null],
            "resources": {"limits": {"cpu": null}}}]}});
        let pod = from_json(Kind::Pod, json, FieldValidation::Strict).unwrap().object.to_json();
        assert_eq!((&pod["metadata"]["labels"], &pod["spec"]["nodeSelector"]), (&json!({"a": ""}), &json!({"a": ""})));
        let container = &pod["spec"]["containers"][0];
        assert_eq!((&container["args"], &container["ports"]), (&json!([""]), &json!([{"containerPort": 0}])));
    }

    #[test]
    fn crd_with_too_many_schemas_is_rejected_before_decoding() {
        let many: Map<String, Value> = (0..MAX_OBJECTS).map(|n| (n.to_string(), json!({}))).collect();
        let schema = json!({"openAPIV3Schema": {"type": "object", "properties": many}});
        let definition = json!({"spec": {"versions": [{"name": "v1", "schema": schema}]}});
        let rejected = from_json(Kind::CustomResourceDefinition, definition, FieldValidation::Warn).unwrap_err();
        assert!(rejected.to_string().contains("at most 100000 objects"), "{rejected}");
    }

    #[test]
    fn inlined_fields_and_nulls_are_accepted() {
        let json = json!({"metadata": {"creationTimestamp": null}, "spec": {"template": {"spec": {
            "volumes": [{"name": "a", "emptyDir": {}}],
            "containers": [{"name": "a", "livenessProbe": {"httpGet": {"port": "http"}, "periodSeconds": 1}}]}}}});
        from_json(Kind::Deployment, json, FieldValidation::Strict).unwrap();
    }

    #[test]
    fn request_needs_formats_that_go_can_parse() {
        for (kind, json, is_valid) in [
            (Kind::Node, json!({"status": {"capacity": {"memory": "1G"}}}), true),
            (Kind::Node, json!({"status": {"capacity": {"memory": "1GB"}}}), false),
            (Kind::Lease, json!({"spec": {"renewTime": "2020-01-02T03:04:05.000000+02:00"}}), true),
            (Kind::Lease, json!({"spec": {"renewTime": "2020-01-02T03:04:05Z"}}), false),
        ] {
            assert_eq!(
                read_request(kind.into(), json.clone(), &[], FieldValidation::Strict).is_ok(),
                is_valid,
                "{json}"
            );
        }
    }
}

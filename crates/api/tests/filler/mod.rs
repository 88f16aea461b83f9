//! Generates an object of any kind, with every field set.

use serde_json::{Map, Value, json};
use squall_api::Kind;
use squall_proto::schema::{Field, KEPT, Kind as ValueKind, MESSAGES, Message, Shape};

/// The depth limit for recursive messages.
pub const MAX_DEPTH: usize = 12;

/// Generates a value of the right type for each field, so that no two neighboring values are equal.
struct Filler {
    count: i64,
    /// How many fields were filled in.
    filled: usize,
    /// The messages that are being filled.
    within: Vec<usize>,
}

impl Filler {
    fn object(&mut self, message: &Message, depth: usize) -> Map<String, Value> {
        let mut object = Map::new();
        for field in message.fields {
            match field.kind {
                ValueKind::Message(index) if field.json.is_empty() => {
                    object.extend(self.object(&MESSAGES[index], depth));
                }
                _ => {
                    if let Some(value) = self.field(field, depth) {
                        object.insert(field.json.to_owned(), value);
                        self.filled += 1;
                    }
                }
            }
        }
        object
    }

    fn field(&mut self, field: &Field, depth: usize) -> Option<Value> {
        let value = self.value(field.kind, depth)?;
        Some(match field.shape {
            Shape::Single => value,
            Shape::List => json!([value]),
            Shape::Map => json!({"some.key/here": value}),
        })
    }

    fn value(&mut self, kind: ValueKind, depth: usize) -> Option<Value> {
        self.count += 1;
        Some(match kind {
            ValueKind::String => json!(format!("text {}", self.count)),
            ValueKind::Bool => json!(true),
            ValueKind::Int32 => json!(self.count),
            ValueKind::Int64 => json!(self.count + (1 << 40)),
            ValueKind::Double => json!(0.5),
            ValueKind::Bytes => json!("AAEC/w=="),
            ValueKind::Message(index) if MESSAGES[index].custom_json => self.custom(MESSAGES[index].name)?,
            ValueKind::Message(_) if depth >= MAX_DEPTH => return None,
            // Stop at recursive messages, such as schemas within a schema.
            ValueKind::Message(index) if self.within.contains(&index) => return None,
            ValueKind::Message(index) => {
                self.within.push(index);
                let mut object = self.object(&MESSAGES[index], depth + 1);
                self.within.pop();
                // An embedded object includes its kind.
                if let Some(description) = KEPT.iter().find(|description| description.message == index) {
                    object.insert("apiVersion".to_owned(), description.api_version().into());
                    object.insert("kind".to_owned(), description.kind.into());
                }
                Value::Object(object)
            }
        })
    }

    fn custom(&self, name: &str) -> Option<Value> {
        Some(match name {
            "meta.v1.Time" => json!("2026-11-23T21:30:07Z"),
            "meta.v1.MicroTime" => json!("2026-11-23T21:30:07.000001Z"),
            "intstr.IntOrString" if self.count % 2 == 0 => json!(self.count),
            "intstr.IntOrString" => json!("25%"),
            "resource.Quantity" => json!("1500m"),
            "meta.v1.FieldsV1" | "runtime.RawExtension" => json!({"f:spec": {"f:replicas": {}}}),
            "meta.v1.Verbs" | "certificates.v1.ExtraValue" => json!(["get"]),
            "apiextensions.v1.JSON" => json!({"any": ["value", 1, null]}),
            "apiextensions.v1.JSONSchemaPropsOrArray" => json!({"type": "string"}),
            "apiextensions.v1.JSONSchemaPropsOrBool" => json!(true),
            "apiextensions.v1.JSONSchemaPropsOrStringArray" => json!(["name"]),
            other => unreachable!("what does the JSON of {other} look like?"),
        })
    }
}

/// Returns a document with every field of a kind, and the number of its fields. Messages are nested up to `levels` deep.
pub fn full(kind: Kind, levels: usize) -> (Value, usize) {
    let info = kind.info();
    let mut filler = Filler { count: 0, filled: 0, within: Vec::new() };
    let mut object = filler.object(Message::find(info.message).unwrap(), MAX_DEPTH - levels);
    object.insert("apiVersion".to_owned(), info.api_version().into());
    object.insert("kind".to_owned(), info.kind.into());
    (Value::Object(object), filler.filled)
}

/// Returns the paths of all values within a JSON document, as pointers.
pub fn pointers(json: &Value, at: &str, found: &mut Vec<String>) {
    let inner: Vec<(String, &Value)> = match json {
        Value::Object(fields) => fields.iter().map(|(key, value)| (key.replace('/', "~1"), value)).collect(),
        Value::Array(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
        _ => Vec::new(),
    };
    for (key, value) in inner {
        let pointer = format!("{at}/{key}");
        pointers(value, &pointer, found);
        found.push(pointer);
    }
}

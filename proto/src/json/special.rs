//! Messages whose JSON is not an object of their fields. For example, times and quantities are strings, and a schema
//! may be a list.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::apiextensions::v1::Json;
use crate::intstr::IntOrString;
use crate::meta::v1::{FieldsV1, MicroTime, Time};
use crate::resource::Quantity;
use crate::runtime::RawExtension;
use crate::schema::{Field, Kind, Message, Shape};

/// Converts a value to protobuf. Returns `None` if the message has several JSON forms (see [`form_of`]).
pub fn to_protobuf(message: &Message, value: &Value) -> Option<Result<Vec<u8>, String>> {
    fn encoded<T: prost::Message + DeserializeOwned>(value: &Value) -> Result<Vec<u8>, String> {
        T::deserialize(value).map(|value| value.encode_to_vec()).map_err(|error| error.to_string())
    }
    Some(match message.name {
        "meta.v1.Time" => encoded::<Time>(value),
        "meta.v1.MicroTime" => encoded::<MicroTime>(value),
        "meta.v1.FieldsV1" => encoded::<FieldsV1>(value),
        "resource.Quantity" => encoded::<Quantity>(value),
        "intstr.IntOrString" => encoded::<IntOrString>(value),
        "runtime.RawExtension" => encoded::<RawExtension>(value),
        "apiextensions.v1.JSON" => encoded::<Json>(value),
        _ => return None,
    })
}

/// Converts protobuf to JSON. Returns `None` if the message has several JSON forms (see [`form_of`]). The JSON of such
/// a message is the value of the last field that is set.
pub fn from_protobuf(message: &Message, bytes: &[u8]) -> Option<Result<Value, String>> {
    fn decoded<T: prost::Message + Default + Serialize>(bytes: &[u8]) -> Result<Value, String> {
        let value = T::decode(bytes).map_err(|error| error.to_string())?;
        serde_json::to_value(value).map_err(|error| error.to_string())
    }
    Some(match message.name {
        "meta.v1.Time" => decoded::<Time>(bytes),
        "meta.v1.MicroTime" => decoded::<MicroTime>(bytes),
        "meta.v1.FieldsV1" => decoded::<FieldsV1>(bytes),
        "resource.Quantity" => decoded::<Quantity>(bytes),
        "intstr.IntOrString" => decoded::<IntOrString>(bytes),
        "runtime.RawExtension" => decoded::<RawExtension>(bytes),
        "apiextensions.v1.JSON" => decoded::<Json>(bytes),
        _ => return None,
    })
}

/// Returns the field that holds `value` in a message with several JSON forms. Such a message has one field per form.
/// For example, `JSONSchemaPropsOrBool` is either a schema or a boolean.
pub fn form_of(message: &'static Message, value: &Value) -> Result<&'static Field, String> {
    let fits = |field: &&Field| match value {
        Value::Array(_) => field.shape == Shape::List,
        Value::Bool(_) => field.kind == Kind::Bool,
        Value::Object(_) => field.shape == Shape::Single && matches!(field.kind, Kind::Message(_)),
        _ => false,
    };
    message.fields.iter().find(fits).ok_or_else(|| match message.name {
        "apiextensions.v1.JSONSchemaPropsOrBool" => "boolean or JSON schema expected".to_owned(),
        _ => format!("{value} has the wrong type"),
    })
}

/// Returns whether a message is a time, which Go omits if it is zero.
pub fn is_time(message: &Message) -> bool {
    matches!(message.name, "meta.v1.Time" | "meta.v1.MicroTime")
}

//! Makes up values for the Secrets and ConfigMaps that SOPS has encrypted. Their keys are in clear text.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::invent::BASE64;
use crate::target::Document;

/// The keys of a Secret whose values must be JSON.
const JSON_KEYS: [&str; 2] = [".dockercfg", ".dockerconfigjson"];

/// Returns whether SOPS has encrypted a value.
pub fn is_encrypted(text: &str) -> bool {
    text.starts_with("ENC[")
}

/// Returns a valid text in place of an encrypted one.
pub fn stand_in(key: &str, encrypted: &str) -> String {
    if JSON_KEYS.contains(&key) { json!({"auths": {}}).to_string() } else { encrypted.to_owned() }
}

/// Makes the encrypted values of a Secret or a ConfigMap valid. Returns whether the document was such an object.
pub fn replace_encrypted_values(document: &mut Document) -> bool {
    let encoded_field = match document.kind() {
        "Secret" => "data",
        "ConfigMap" => "binaryData",
        _ => return false,
    };
    let Some(fields) = document.json.as_object_mut().filter(|fields| fields.contains_key("sops")) else { return false };
    fields.remove("sops");
    for (field, entries) in fields {
        for (key, value) in entries.as_object_mut().into_iter().flatten() {
            let Some(text) = value.as_str().filter(|text| is_encrypted(text)) else { continue };
            *value = Value::String(match field == encoded_field {
                true if JSON_KEYS.contains(&key.as_str()) => BASE64_STANDARD.encode(stand_in(key, text)),
                true => BASE64.to_owned(),
                false => stand_in(key, text),
            });
        }
    }
    true
}

//! Makes up values for SOPS-encrypted Secrets, which a real deploy would decrypt first.

use serde_json::Value;

use super::invent::BASE64;
use crate::target::Document;

/// Replaces the values of a SOPS-encrypted Secret with made-up values. Returns whether the document was such a Secret.
pub fn replace_encrypted_values(document: &mut Document) -> bool {
    if document.kind() != "Secret" || document.json.as_object_mut().and_then(|fields| fields.remove("sops")).is_none() {
        return false;
    }
    let values = document.json.get_mut("data").and_then(Value::as_object_mut).into_iter().flatten();
    for (_, value) in values.filter(|(_, value)| value.as_str().is_some_and(|text| text.starts_with("ENC["))) {
        *value = BASE64.into();
    }
    true
}

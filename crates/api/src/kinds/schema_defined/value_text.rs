//! Formats single JSON values for table cells.

use serde::Deserialize;
use serde_json::Value;
use squall_proto::resource::Quantity;

/// Formats a value without quotes.
pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Formats a quantity, or returns `0` if there is none.
pub(super) fn amount(value: Option<&Value>) -> String {
    let amount = value.and_then(|amount| Quantity::deserialize(amount).ok()).unwrap_or_default();
    if amount.string.is_empty() { "0".to_owned() } else { amount.string }
}

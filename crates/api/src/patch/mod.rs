//! Kubernetes' three patch types, and the three-way merge patch of `apply`. These are pure functions on JSON.

mod json;
mod merge;
mod strategic;
mod three_way;

use serde_json::{Map, Value};
use squall_proto::schema::Message;

use crate::decode::go_json_type;
use crate::error::Error;

pub use three_way::three_way;

/// The content type of a merge patch.
pub const MERGE: &str = "application/merge-patch+json";
/// The content type of a strategic merge patch.
pub const STRATEGIC: &str = "application/strategic-merge-patch+json";
/// The content type of a JSON patch.
pub const JSON: &str = "application/json-patch+json";
/// The content type of a configuration for server-side apply.
pub const APPLY: &str = "application/apply-patch+yaml";

/// The type of a patch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PatchType {
    /// RFC 6902: a list of operations.
    Json,
    /// RFC 7386: `null` deletes, objects merge, everything else replaces.
    Merge,
    /// Like a merge patch, but lists of objects merge by a key from the schema.
    Strategic,
}

impl PatchType {
    /// Returns the type for a content type.
    pub fn parse(content_type: &str) -> Result<Self, Error> {
        match content_type {
            JSON => Ok(Self::Json),
            MERGE => Ok(Self::Merge),
            STRATEGIC => Ok(Self::Strategic),
            _ => Err(Error::unsupported_patch_type()),
        }
    }
}

/// Why a patch fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// The patch is malformed.
    Malformed(String),
    /// The patch cannot be applied to this document.
    Inapplicable(String),
}

/// A parsed patch.
#[derive(Debug, Clone)]
pub enum Patch {
    /// A list of operations.
    Json(json::Operations),
    /// A document to merge.
    Merge(Value),
    /// A document to merge, with directives.
    Strategic(Value),
}

impl Patch {
    /// Parses a patch.
    pub fn parse(patch_type: PatchType, bytes: &[u8]) -> Result<Self, Problem> {
        if patch_type == PatchType::Json {
            return json::Operations::parse(bytes).map(Self::Json);
        }
        // Kubernetes omits the "error decoding patch" prefix only for a strategic merge patch.
        let to_problem = |problem: String| match patch_type {
            PatchType::Strategic => Problem::Malformed(problem),
            PatchType::Json | PatchType::Merge => decode_error(&problem),
        };
        match (parse_json(bytes).map_err(to_problem)?, patch_type) {
            (document @ Value::Object(_), PatchType::Merge) => Ok(Self::Merge(document)),
            (document @ Value::Object(_), _) => Ok(Self::Strategic(document)),
            (Value::Null, PatchType::Merge) => Err(Problem::Malformed("Invalid JSON Patch".to_owned())),
            (Value::Null, _) => Ok(Self::Strategic(Value::Object(Map::new()))),
            (other, _) => Err(to_problem(type_mismatch(&other, "value of type map[string]interface {}"))),
        }
    }

    /// Returns whether this is a JSON patch with no operations.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Json(operations) if operations.is_empty())
    }

    /// Applies the patch to a document with this schema. After an error, the document is unusable.
    pub fn apply(&self, target: &mut Value, schema: Option<&'static Message>) -> Result<(), Problem> {
        match self {
            Self::Json(operations) => operations.apply(target),
            Self::Merge(document) => {
                merge::apply(target, document);
                Ok(())
            }
            Self::Strategic(document) => strategic::apply(target, document, schema),
        }
    }
}

fn decode_error(problem: &str) -> Problem {
    Problem::Malformed(format!("error decoding patch: {problem}"))
}

fn parse_json(bytes: &[u8]) -> Result<Value, String> {
    serde_json::from_slice(bytes)
        .map_err(|error| if error.is_eof() { "unexpected end of JSON input".to_owned() } else { error.to_string() })
}

/// Returns Go's message for a JSON value that does not match the expected patch type.
fn type_mismatch(found: &Value, expected: &str) -> String {
    format!("json: cannot unmarshal {} into Go {expected}", go_json_type(found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merge_patch_must_be_object() {
        let parse = |patch_type, text: &str| match Patch::parse(patch_type, text.as_bytes()) {
            Ok(patch) => format!("{patch:?}"),
            Err(Problem::Malformed(text) | Problem::Inapplicable(text)) => text,
        };
        for (patch_type, text, expected) in [
            (
                PatchType::Merge,
                "[]",
                "error decoding patch: json: cannot unmarshal array into Go value of type map[string]interface {}",
            ),
            (PatchType::Merge, "{", "error decoding patch: unexpected end of JSON input"),
            (PatchType::Strategic, "{", "unexpected end of JSON input"),
            (PatchType::Merge, "null", "Invalid JSON Patch"),
            (PatchType::Strategic, "null", "Strategic(Object {})"),
            (PatchType::Merge, "{}", "Merge(Object {})"),
        ] {
            assert_eq!(parse(patch_type, text), expected);
        }
    }
}

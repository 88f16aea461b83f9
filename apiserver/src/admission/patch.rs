//! Applies a patch to an object and checks the result.

use serde_json::Value;
use squall_api::autoscaling::v1::Scale;
use squall_api::decode::{DecodeError, Decoded, ExpectedKind, FieldValidation, check_message, read_request};
use squall_api::field::{Errors, Path};
use squall_api::patch::{Patch, PatchType, Problem};
use squall_api::{Error, Object};
use squall_proto::schema::Message;

use super::metadata::keep_identity;

const SCALE: &str = "autoscaling.v1.Scale";

/// Parses a patch of the given content type.
pub fn read_patch(content_type: &str, bytes: &[u8]) -> Result<Patch, Error> {
    Patch::parse(PatchType::parse(content_type)?, bytes).map_err(patch_error)
}

/// Applies the patch to the stored object. A resource version in the patch is a precondition.
pub fn patch(stored: &Object, patch: &Patch, validation: FieldValidation) -> Result<Decoded, Error> {
    let info = stored.kind().info();
    let mut json = stored.to_json();
    patch.apply(&mut json, Message::find(info.message)).map_err(patch_error)?;
    let text = display_patch(patch, &json);
    let invalid = |rejection: DecodeError| invalid_patch_result(patch, &text, &rejection);
    for (field, expected) in [("apiVersion", info.api_version().as_str()), ("kind", info.kind)] {
        if json.get(field).is_some_and(|value| value != expected) {
            return Err(invalid(DecodeError::Value(format!("the patch must not change {field}"))));
        }
    }
    let mut decoded = read_request(expected(stored), json, &[], validation).map_err(invalid)?;
    keep_identity(&mut decoded.object, stored.meta())?;
    Ok(decoded)
}

/// Returns the kind and the schema that an updated version of `stored` must match.
pub(super) fn expected(stored: &Object) -> ExpectedKind<'_> {
    ExpectedKind { kind: stored.kind(), version: stored.version() }
}

/// Applies the patch to a scale, and returns the warnings about the result.
pub fn patch_scale(scale: &mut Scale, patch: &Patch, validation: FieldValidation) -> Result<Vec<String>, Error> {
    let mut json = serde_json::to_value(&*scale).map_err(Error::internal)?;
    patch.apply(&mut json, Message::find(SCALE)).map_err(patch_error)?;
    let text = display_patch(patch, &json);
    let warnings =
        check_message(SCALE, &mut json, validation).map_err(|error| invalid_patch_result(patch, &text, &error))?;
    *scale = serde_json::from_value(json).map_err(|error| Error::bad_request(error.to_string()))?;
    Ok(warnings)
}

fn patch_error(problem: Problem) -> Error {
    match problem {
        Problem::Malformed(text) => Error::bad_request(text),
        Problem::Inapplicable(_) => Error::inapplicable_patch(),
    }
}

/// Builds the error for a patch whose result cannot be decoded. As in Kubernetes, the error reports `text` (see
/// [`display_patch`]) as the invalid value of a field named "patch".
fn invalid_patch_result(patch: &Patch, text: &str, rejection: &DecodeError) -> Error {
    let detail = match (patch, rejection) {
        (Patch::Strategic(_), DecodeError::Mismatch { found_in, .. }) => found_in.clone(),
        (_, rejection) => rejection.to_string(),
    };
    let mut errors = Errors::default();
    errors.invalid(&Path::new("patch"), &text, &detail);
    Error::invalid_request("", "", &errors)
}

fn display_patch(patch: &Patch, patched: &Value) -> String {
    match patch {
        Patch::Strategic(document) => as_go_map(document),
        Patch::Merge(_) | Patch::Json(_) => patched.to_string(),
    }
}

/// Formats JSON as Go prints a map: `map[a:1 b:[x y]]`.
fn as_go_map(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let mut keys: Vec<&String> = fields.keys().collect();
            keys.sort();
            let texts: Vec<String> = keys.into_iter().map(|key| format!("{key}:{}", as_go_map(&fields[key]))).collect();
            format!("map[{}]", texts.join(" "))
        }
        Value::Array(items) => format!("[{}]", items.iter().map(as_go_map).collect::<Vec<_>>().join(" ")),
        Value::String(text) => text.clone(),
        Value::Null => "<nil>".to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::apps::v1::Deployment;

    fn rejection(text: &str, patch_type: PatchType) -> String {
        let stored = Object::from(Deployment::default());
        let parsed = Patch::parse(patch_type, text.as_bytes()).unwrap();
        patch(&stored, &parsed, FieldValidation::Strict).unwrap_err().to_string()
    }

    #[test]
    fn undecodable_patch_result_is_reported_with_the_patch() {
        assert_eq!(
            rejection(r#"{"spec":{"replicas":"x"}}"#, PatchType::Strategic),
            " \"\" is invalid: patch: Invalid value: \"map[spec:map[replicas:x]]\": unrecognized type: int32"
        );
        assert_eq!(
            rejection(r#"{"spec":{"nosuch":[1,null]}}"#, PatchType::Strategic),
            " \"\" is invalid: patch: Invalid value: \"map[spec:map[nosuch:[1 <nil>]]]\": strict decoding error: \
             unknown field \"spec.nosuch\""
        );
        assert!(rejection(r#"{"spec":{"replicas":"x"}}"#, PatchType::Merge).contains("cannot unmarshal string"));
        assert!(rejection(r#"[{"op":"remove","path":"/spec/x"}]"#, PatchType::Json).contains("rejected our request"));
        assert!(
            rejection(r#"{"metadata":{"name":"z"}}"#, PatchType::Merge).contains("does not match the name on the URL")
        );
    }
}

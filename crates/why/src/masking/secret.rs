//! Reads and masks the values of a Secret object.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

use super::credentials::MASK;
use super::masker::{Masker, Origin};
use super::spellings::values_in_file;

const VALUE_FIELDS: [&str; 2] = ["/data", "/stringData"];
const ANNOTATIONS: &str = "/metadata/annotations";
/// `--record` stores the command here, with its literals and its patch.
const CHANGE_CAUSE: &str = "kubernetes.io/change-cause";
/// How a copy of a whole object starts: as JSON, which kubectl writes, or as gzip in base64.
const COPY_STARTS: [&str; 2] = ["{", "H4sI"];

/// Returns the values of a Secret, as written and decoded. If a value is a file, the values in it are included.
#[must_use]
pub fn secret_values(secret: &Value) -> Vec<String> {
    let values = |field| secret[field].as_object().into_iter().flatten().filter_map(|(_, value)| value.as_str());
    let decode = |text: &str| String::from_utf8(BASE64_STANDARD.decode(text.replace('\n', "")).ok()?).ok();
    // Binary data can appear only as it is written.
    let data = values("data").map(|text| decode(text).unwrap_or_else(|| text.to_owned()));
    let plain = BTreeSet::from_iter(data.chain(values("stringData").map(str::to_owned)));
    let encoded = plain.iter().filter(|text| text.contains('\n')).map(|text| BASE64_STANDARD.encode(text));
    plain.iter().flat_map(|text| values_in_file(text)).chain(encoded).chain(plain.iter().cloned()).collect()
}

/// Returns the old and the new version of an object, without the values of a Secret. As in kubectl, a value that
/// differs becomes `*** (before)` and `*** (after)`. A version that does not exist is `Value::Null`.
#[must_use]
pub fn masked_versions(versions: [Value; 2]) -> [Value; 2] {
    if !versions.iter().any(holds_secrets) {
        return versions;
    }
    let mut masker = Masker::default();
    versions.iter().flat_map(secret_values).for_each(|value| masker.add(&value));
    let is_copy = |key: &str, text: &str| {
        key == CHANGE_CAUSE
            || COPY_STARTS.iter().any(|start| text.starts_with(start))
            || masker.find(text, Origin::Input).next().is_some()
    };
    let [before, after] = &versions;
    [(before, after, "before"), (after, before, "after")].map(|(own, other, side)| {
        let mut masked = own.clone();
        for pointer in VALUE_FIELDS.into_iter().chain([ANNOTATIONS]) {
            for (key, value) in masked.pointer_mut(pointer).and_then(Value::as_object_mut).into_iter().flatten() {
                if pointer != ANNOTATIONS || is_copy(key, value.as_str().unwrap_or_default()) {
                    let differs = other.pointer(pointer).and_then(|map| map.get(key)).is_some_and(|it| it != value);
                    *value = if differs { format!("{MASK} ({side})").into() } else { MASK.into() };
                }
            }
        }
        masked
    })
}

/// Helm can store a release, with all its Secrets, in a ConfigMap.
fn holds_secrets(object: &Value) -> bool {
    object["kind"] == "Secret" || (object["kind"] == "ConfigMap" && object["metadata"]["labels"]["owner"] == "helm")
}

#[cfg(test)]
mod tests {
    use squall_api::manifest::parse;

    use super::*;

    #[test]
    fn values_and_their_copies_are_masked_and_changes_are_marked() {
        for template in [
            "{kind: Secret, data: {a: %}}",
            "{kind: Secret, stringData: {a: %}}",
            "{kind: Secret, metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: '{%}'}}}",
            "{kind: Secret, metadata: {annotations: {kubernetes.io/change-cause: patch %}}}",
            "{kind: Secret, stringData: {a: %}, metadata: {annotations: {note: it is %}}}",
            "{kind: ConfigMap, metadata: {labels: {owner: helm}}, data: {release: %}}",
        ] {
            let masked = masked_versions(["k9Zq", "x7Wp"].map(|value| parse(&template.replace('%', value)).unwrap()));
            assert_eq!(
                masked,
                ["*** (before)", "*** (after)"].map(|mask| {
                    let whole = ["'{%}'", "patch %", "it is %"]
                        .iter()
                        .fold(template.to_owned(), |text, it| text.replace(it, "%"));
                    parse(&whole.replace('%', &format!("'{mask}'"))).unwrap()
                })
            );
        }
    }

    #[test]
    fn other_objects_and_annotations_are_kept() {
        for text in ["{kind: ConfigMap, data: {a: b}}", "{kind: Secret, metadata: {annotations: {team: shop}}}"] {
            let versions = [Value::Null, parse(text).unwrap()];
            assert_eq!(masked_versions(versions.clone()), versions);
        }
    }
}

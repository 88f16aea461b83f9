//! The difference between two versions of an object, as a unified diff of their YAML without any credential.
//!
//! Credentials are masked in the objects rather than in the diff, where a line may lack the key or the kind that marks it.

use std::time::Duration;

use serde_json::Value;
use similar::TextDiff;
use squall_api::manifest::{parse, to_yaml};
use squall_objects::escape::visible;
use squall_why::masking::{MASK, Origin, is_credential_name};

use crate::redaction::{MAX_COUNT_LEN, SecretValues};

/// After this long, the comparison settles for a longer diff.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The fields of a Secret, or of an object that generates one, whose values are all confidential.
const SECRET_FIELDS: [&str; 4] = ["data", "encryptedData", "kubectl.kubernetes.io/last-applied-configuration", "sops"];

/// How much is known to be confidential at a place in an object.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Secrecy {
    /// Only what looks like a credential.
    Ordinary,
    /// Also the [`SECRET_FIELDS`].
    InSecret,
    /// Every value.
    Total,
}

/// Returns the diff. A version that does not exist is `Value::Null`.
pub fn object_diff(old: &Value, new: &Value, secrets: &SecretValues) -> String {
    let (mut old, mut new) = (old.clone(), new.clone());
    let original = old.clone();
    let redact = |text: &str| mask_file(text, secrets);
    mask(&mut old, &Value::Null, Secrecy::Ordinary, &redact);
    mask(&mut new, &original, Secrecy::Ordinary, &redact);
    mask_keys(&mut old, secrets);
    mask_keys(&mut new, secrets);
    let [old, new] = [old, new].map(|it| if it.is_null() { String::new() } else { to_yaml(&it) });
    let diff = TextDiff::configure().timeout(TIMEOUT).diff_lines(&old, &new).unified_diff().to_string();
    diff.lines().map(|line| visible(line) + "\n").collect()
}

/// Masks the credentials in `value`. If that hides a difference from `before`, the mask says so. `redact` masks
/// those inside a text.
fn mask(value: &mut Value, before: &Value, secrecy: Secrecy, redact: &dyn Fn(&str) -> String) {
    match value {
        Value::Object(fields) => {
            let text = |key: &str| fields.get(key).and_then(Value::as_str).unwrap_or_default();
            let is_secret = secrecy == Secrecy::InSecret || text("kind").ends_with("Secret");
            let is_credential = is_confidential_name(text("name"))
                || is_credential_name(text("path"))
                || text("path").starts_with("/stringData")
                || text("path").starts_with("/data");
            for (key, field) in fields {
                let is_confidential = secrecy == Secrecy::Total
                    || (is_secret && !field.is_array() && SECRET_FIELDS.contains(&key.as_str()))
                    || (is_credential && key == "value")
                    || key == "stringData"
                    || (is_confidential_name(key) && !is_reference(field));
                let ordinary = if is_secret { Secrecy::InSecret } else { Secrecy::Ordinary };
                mask(field, &before[key], if is_confidential { Secrecy::Total } else { ordinary }, redact);
            }
        }
        Value::Array(items) => {
            let mut follows_flag = false;
            let has_same_length = before.as_array().is_some_and(|all| all.len() == items.len());
            for (index, item) in items.iter_mut().enumerate() {
                let own = if follows_flag { Secrecy::Total } else { secrecy };
                follows_flag =
                    item.as_str().is_some_and(|it| it.starts_with('-') && !it.contains('=') && is_credential_name(it));
                mask(item, if has_same_length { &before[index] } else { &Value::Null }, own, redact);
            }
        }
        Value::String(_) | Value::Number(_) => {
            let masked = |value: &Value| match value {
                _ if secrecy == Secrecy::Total => MASK.into(),
                // A chart's values may hold a whole Secret as text.
                Value::String(text) if text.contains("kind: Secret") => MASK.into(),
                Value::String(text) => Value::from(redact(text)),
                Value::Number(number) => {
                    let text = number.to_string();
                    if text.len() > MAX_COUNT_LEN && redact(&text) != text { MASK.into() } else { value.clone() }
                }
                other => other.clone(),
            };
            let shown = masked(value);
            let hides_change = !before.is_null() && before != value && masked(before) == shown;
            *value = if hides_change { format!("{} (changed)", shown.as_str().unwrap_or(MASK)).into() } else { shown };
        }
        Value::Null | Value::Bool(_) => {}
    }
}

/// Masks the secret values in the keys of all mappings.
fn mask_keys(value: &mut Value, secrets: &SecretValues) {
    value.as_array_mut().into_iter().flatten().for_each(|item| mask_keys(item, secrets));
    let Value::Object(fields) = value else { return };
    for (key, mut field) in std::mem::take(fields) {
        mask_keys(&mut field, secrets);
        let mut key = secrets.masker.mask(&key, Origin::Input);
        // Two keys may have the same mask.
        while fields.contains_key(&key) {
            key.push('*');
        }
        fields.insert(key, field);
    }
}

/// Masks a text that may be a whole file. YAML or JSON with a credential is formatted anew.
fn mask_file(text: &str, secrets: &SecretValues) -> String {
    let redact =
        |text: &str| Vec::from_iter(secrets.redacted(text, Origin::Input).split('\n').map(mask_setting)).join("\n");
    let may_be_structured = text.contains('\n') || text.starts_with(['{', '[']);
    let parsed = may_be_structured.then(|| parse(text).ok()).flatten().filter(|it| it.is_object() || it.is_array());
    let masked = parsed.and_then(|parsed| {
        let mut masked = parsed.clone();
        mask(&mut masked, &Value::Null, Secrecy::Ordinary, &redact);
        mask_keys(&mut masked, secrets);
        (masked != parsed).then(|| to_yaml(&masked))
    });
    masked.unwrap_or_else(|| redact(text))
}

/// Masks the rest of a line whose first word names a credential, whatever the syntax of the file.
fn mask_setting(line: &str) -> String {
    let start = line.trim_start_matches([' ', '\t', '<', '"']);
    match start.split_once([' ', '\t', '>', '=', '"']) {
        Some((name, rest)) if is_confidential_name(name) && !rest.is_empty() && !rest.contains(MASK) => {
            format!("{}{MASK}", &line[..line.len() - rest.len()])
        }
        Some(_) | None => line.to_owned(),
    }
}

/// A diff shows far more than a finding does, so any variable that holds a key counts too.
fn is_confidential_name(name: &str) -> bool {
    is_credential_name(name) || name.ends_with("_KEY")
}

/// Whether a field such as `secret` only names the place of a credential.
fn is_reference(field: &Value) -> bool {
    ["name", "secretName"].iter().any(|key| field.get(key).is_some())
        && ["data", "value"].iter().all(|key| field.get(key).is_none())
}

#[cfg(test)]
mod tests {

    use super::*;

    fn diff(template: &str) -> String {
        let [old, new] = ["x1", "x2"].map(|value| parse(&template.replace('%', value)).unwrap());
        object_diff(&old, &new, &SecretValues::default())
    }

    #[test]
    fn changed_credential_is_marked_but_not_shown() {
        for template in [
            "{kind: Secret, data: {a: %}}",
            "{kind: Secret, stringData: {a: \"one\\n%\"}}",
            "{kind: Secret, metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: %}}}",
            "{kind: SealedSecret, spec: {encryptedData: {a: %}}}",
            "{env: [{name: DB_PASSWORD, value: %}]}",
            "{env: [{name: DB, value: 'postgres://app:%@db'}]}",
            "{args: [--token, %]}",
            "{values: \"env:\\n- name: DB_PASSWORD\\n  value: %\\n\"}",
            "{data: {app.yaml: \"password: |\\n  %\\n\", redis.conf: requirepass %, a.xml: <password>%</password>, APP_KEY: %}}",
            "{secrets: {a: {stringData: {a: %}}}, secret: {name: a, data: {url: %}}}",
            "{patch: \"- path: /stringData/url\\n  value: %\\n\"}",
            "{args: [--token=%]}",
            "{kind: ConfigMap, data: {app.ini: \"a = b\\npassword = %\\n\"}}",
            "{values: {auth: {apiKey: %}, credentials: {admin: %}, extraObjects: [{kind: Secret, data: {a: %}}]}}",
            "{values: \"extra:\\n- kind: Secret\\n  data: {a: %}\"}",
        ] {
            let diff = diff(template);
            assert!(diff.contains("(changed)") && !diff.contains("x1") && !diff.contains("x2"), "{template}\n{diff}");
        }
    }

    #[test]
    fn ordinary_values_and_references_are_shown() {
        for template in [
            "{image: 'web:%'}",
            "{kind: ConfigMap, data: {color: %}}",
            "{volumes: [{secret: {secretName: %}}]}",
            "{env: [{name: DB_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: %}}}]}",
        ] {
            let diff = diff(template);
            assert!(diff.contains("x1") && diff.contains("x2"), "{template}\n{diff}");
        }
    }
}

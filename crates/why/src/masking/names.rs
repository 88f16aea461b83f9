//! Finds the names in an object. A report has to show them, so a secret value that is part of a name is not masked.

use serde_json::Value;

/// The fields that name an object or an image, or whose values the API defines.
const PUBLIC_FIELDS: [&str; 18] = [
    "apiVersion",
    "claimName",
    "image",
    "imagePullPolicy",
    "ingressClassName",
    "kind",
    "name",
    "namespace",
    "pathType",
    "phase",
    "protocol",
    "reason",
    "restartPolicy",
    "secretName",
    "serviceAccountName",
    "serviceName",
    "storageClassName",
    "type",
];
/// The mappings of labels and of quantities.
const PUBLIC_MAPPINGS: [&str; 5] = ["labels", "limits", "matchLabels", "requests", "selector"];
/// The name of a field ends with one of these if its number is public.
const PUBLIC_NUMBERS: [&str; 6] = ["Group", "Port", "Seconds", "User", "number", "port"];

/// Returns the field names of an object, and its names, labels, images, quantities and ports.
#[must_use]
pub fn public_names(object: &Value) -> Vec<String> {
    let mut names = Vec::new();
    let mut pending = vec![("", object)];
    while let Some((parent, value)) = pending.pop() {
        pending.extend(value.as_array().into_iter().flatten().map(|item| (parent, item)));
        for (key, field) in value.as_object().into_iter().flatten() {
            names.push(key.clone());
            let is_name = PUBLIC_MAPPINGS.contains(&parent) || PUBLIC_FIELDS.contains(&key.as_str());
            match field {
                _ if ["data", "stringData"].contains(&parent) => {}
                Value::String(text) if is_name => names.push(text.clone()),
                Value::Number(number) if PUBLIC_NUMBERS.iter().any(|end| key.ends_with(end)) => {
                    names.push(number.to_string());
                }
                _ => pending.push((key, field)),
            }
        }
    }
    names
}

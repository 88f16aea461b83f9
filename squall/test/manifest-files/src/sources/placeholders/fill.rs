//! Replaces the placeholders of documents, and records what was assumed.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_collections::CollectMap;

use super::field::{self, Expected, Field};
use super::{invent, sops, syntax};
use crate::quoted_input::REDACTED;
use crate::sources::request::Request;
use crate::target::Document;

/// The maximum number of variables that [`Assumed::describe`] lists.
const MAX_LISTED: usize = 12;

/// The values that were assumed for unset variables.
#[derive(Debug, Clone, Default)]
pub struct Assumed {
    variables: BTreeMap<String, String>,
    has_encrypted_values: bool,
}

impl Assumed {
    /// Adds the assumptions of `other`.
    pub fn extend(&mut self, other: &Self) {
        self.variables.extend(other.variables.clone());
        self.has_encrypted_values |= other.has_encrypted_values;
    }

    /// Describes the assumptions: one line for all variables, and one line for all encrypted values.
    pub fn describe(&self) -> Vec<String> {
        let listed = self.variables.iter().take(MAX_LISTED);
        let mut values: Vec<String> = listed.map(|(name, value)| format!("{name}={value}")).collect();
        if self.variables.len() > MAX_LISTED {
            values.push(format!("and {} more", self.variables.len() - MAX_LISTED));
        }
        let mut lines = Vec::new();
        if !values.is_empty() {
            lines.push(format!("placeholders were given default or made-up values: {}", values.join(", ")));
        }
        if self.has_encrypted_values {
            lines.push("the values of Secrets that SOPS encrypted were made up".to_owned());
        }
        lines
    }
}

/// Replaces each placeholder by the first available value: the user's value, the placeholder's default, or a made-up
/// value.
pub fn fill(documents: &mut [Document], request: &Request) -> Assumed {
    let mut assumed = Assumed::default();
    for document in documents {
        if document.json.get("sops").is_none() && field::containing(document, "$").is_empty() {
            continue;
        }
        let original = document.json.clone();
        assumed.has_encrypted_values |= sops::replace_encrypted_values(document);
        let fields = field::containing(document, "$");
        let replace =
            |field: Field<'_>| Some((field.pointer.clone(), expand(&field, document, request, &mut assumed)?));
        let replacements: BTreeMap<String, Value> = fields.into_iter().filter_map(replace).collect_map();
        for (pointer, value) in replacements {
            if let Some(field) = document.json.pointer_mut(&pointer) {
                *field = value;
            }
        }
        document.symbolic = document.symbolic.take().or_else(|| (original != document.json).then_some(original));
    }
    assumed
}

/// Returns the new value of a field; `None` if it has no placeholder.
fn expand(field: &Field<'_>, document: &Document, request: &Request, assumed: &mut Assumed) -> Option<Value> {
    let mut text = String::new();
    let mut position = 0;
    for placeholder in syntax::find(field.text) {
        // `$name` in the middle of a path or a regular expression may be meant literally.
        if !placeholder.has_braces && field.expected == Expected::Text && placeholder.range.len() < field.text.len() {
            continue;
        }
        let given = request.variables.get(placeholder.name);
        let value =
            given.filter(|value| !value.is_empty() || placeholder.default.is_none()).cloned().unwrap_or_else(|| {
                let invent = || invent::value(&placeholder, field, document, request.default_namespace());
                let value = placeholder.default.map_or_else(invent, str::to_owned);
                let is_password = field.expected == Expected::Base64 && placeholder.default.is_some();
                let shown = if is_password { REDACTED } else { &value };
                assumed.variables.entry(placeholder.name.to_owned()).or_insert_with(|| shown.to_owned());
                value
            });
        text.push_str(&field.text[position..placeholder.range.start]);
        text.push_str(&value);
        position = placeholder.range.end;
    }
    if position == 0 {
        return None;
    }
    text.push_str(&field.text[position..]);
    let typed = match field.expected {
        // Keep the text if it is not a number. A port may also be a name, and `maxSurge` may be a percentage.
        Expected::Port | Expected::Integer => text.parse::<i64>().ok().map(Value::from),
        Expected::Boolean => text.parse::<bool>().ok().map(Value::from),
        Expected::Name | Expected::Quantity | Expected::Base64 | Expected::Text => None,
    };
    Some(typed.unwrap_or(Value::String(text)))
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    fn filled(text: &str) -> (Value, Assumed) {
        let variables = BTreeMap::from([("GIVEN".to_owned(), "7".to_owned())]);
        let mut documents = [Document { json: manifest::parse(text).unwrap(), ..Document::default() }];
        let assumed = fill(&mut documents, &Request { variables, ..Request::default() });
        (documents[0].json.clone(), assumed)
    }

    #[test]
    fn placeholders_get_values_that_are_valid_for_their_field() {
        for (text, expected) in [
            ("image: ${REGISTRY}/web:$TAG", "image: registry/web:tag"),
            ("image: web:${GIVEN:-1}", "image: web:7"),
            ("metadata: {name: $APP_NAME, namespace: $NAMESPACE}", "metadata: {name: app-name, namespace: default}"),
            ("labels: {replicas: '${GIVEN}', command: '${A}'}", "labels: {replicas: '7', command: a}"),
            ("spec: {replicas: '${N}', maxSurge: '${S:=25%}'}", "spec: {replicas: 3, maxSurge: 25%}"),
            ("ports: [{port: $PORT, name: 'http-${PORT}'}]", "ports: [{port: 8080, name: http-8080}]"),
            (
                "r: {requests: {cpu: 2}, limits: {cpu: $C, memory: $M}}",
                "r: {requests: {cpu: 2}, limits: {cpu: '2', memory: 128Mi}}",
            ),
            ("kind: Secret\ndata: {a: 'ENC[AES256_GCM]'}\nsops: {}", "kind: Secret\ndata: {a: cGxhY2Vob2xkZXI=}"),
            ("limits: {memory: '${M}Mi'}", "limits: {memory: 128Mi}"),
            ("kind: Secret\ndata: {a: '${A}'}", "kind: Secret\ndata: {a: cGxhY2Vob2xkZXI=}"),
            (
                "a: {imagePullPolicy: $P, mountPath: '${DIR}/a', readOnly: $R}",
                "a: {imagePullPolicy: IfNotPresent, mountPath: /dir/a, readOnly: false}",
            ),
        ] {
            assert_eq!(filled(text).0, manifest::parse(expected).unwrap(), "{text}");
        }
    }

    #[test]
    fn valid_strings_are_unchanged() {
        for text in [
            "command: [sh, -c, 'echo ${HOME}']",
            "env: [{name: A, value: '${GIVEN}'}]",
            "kind: ConfigMap\ndata: {name: '${A}'}",
            "metadata: {annotations: {name: '${A}'}}",
            "kind: CustomResourceDefinition\nspec: {name: '${A}'}",
            "apiVersion: example.com/v1\nspec: {query: '${A}'}",
            "path: /a/$rest",
        ] {
            let (json, assumed) = filled(text);
            assert_eq!(json, manifest::parse(text).unwrap());
            assert!(assumed.describe().is_empty());
        }
    }

    #[test]
    fn one_line_lists_what_the_user_did_not_set() {
        let (_, assumed) = filled("image: ${REGISTRY}/${GIVEN}:${TAG:-v1}");
        assert!(assumed.describe()[0].ends_with(": REGISTRY=registry, TAG=v1"));
    }
}

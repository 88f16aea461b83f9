//! Finds the secret values in the input of a test, and masks them in a text. What only looks like a credential is
//! masked by the code of `squall why`. `report::redaction` applies both to the finished report.

use std::collections::{BTreeSet, HashMap};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use squall_api::manifest;
use squall_manifest_files::inline_yaml::quote_if_needed;
use squall_manifest_files::quoted_input::without_url_credentials;
use squall_manifest_files::target::Document;
use squall_manifest_model::{Model, secret_forms};
use squall_objects::escape::visible;
use squall_why::{MASK, is_credential_name, mask_credentials};

/// Only values of at least this length are redacted inside a text. Shorter values, such as `true` or a port, occur in any text.
const MIN_VALUE_LEN: usize = 6;
/// A longer text does not count as a name.
const MAX_NAME_LEN: usize = 1_024;
/// The fields that name an object or an image, or whose values the API defines.
const PUBLIC_FIELDS: [&str; 16] = [
    "apiVersion",
    "claimName",
    "image",
    "imagePullPolicy",
    "ingressClassName",
    "kind",
    "name",
    "namespace",
    "pathType",
    "protocol",
    "restartPolicy",
    "secretName",
    "serviceAccountName",
    "serviceName",
    "storageClassName",
    "type",
];
/// The mappings of labels and of quantities.
const PUBLIC_MAPPINGS: [&str; 5] = ["labels", "limits", "matchLabels", "requests", "selector"];

/// The secret values of a test.
#[derive(Debug, Clone, Default)]
pub struct SecretValues {
    /// Each spelling of the values, indexed by its first bytes.
    by_start: HashMap<[u8; MIN_VALUE_LEN], BTreeSet<String>>,
    /// The values that are too short for `by_start`.
    short: BTreeSet<String>,
}

/// Where secret values come from, apart from the tested objects.
#[derive(Debug, Default)]
pub struct SecretSources {
    /// The Secrets of both versions. A chart may have taken values from one that is not tested.
    pub secrets: Vec<Document>,
    /// The arguments of `--set`. Each value is secret.
    pub flags: Vec<String>,
    /// The texts of the values files that git does not track. Each value is secret.
    pub untracked_values: Vec<String>,
    /// Other `NAME=VALUE` texts, such as variables. A value is secret if it looks like a credential, or is named like one.
    pub settings: Vec<String>,
}

/// The strings in the input of a test.
#[derive(Default)]
struct Strings<'a> {
    secret: BTreeSet<String>,
    /// Reports must be able to show names, so a value such as `postgres` is not secret if it is part of one.
    names: BTreeSet<&'a str>,
}

impl SecretValues {
    /// Collects the values that are secret by their origin, and the settings in both versions that are named like a credential.
    #[must_use]
    pub fn of(models: &[Model], sources: &SecretSources) -> Self {
        let mut strings = Strings::default();
        let others = models.iter().filter_map(|model| Some(&*model.upgrade.as_ref()?.other));
        let mut documents = Vec::from_iter(&sources.secrets);
        for target in models.iter().chain(others).map(|model| &model.target) {
            strings.names.insert(&target.namespace);
            for document in target.documents.iter().chain(&target.substituted_secrets) {
                strings.names.insert(&document.file);
                strings.collect("", &document.json);
                documents.extend((document.kind() == "Secret").then_some(document));
            }
        }
        for value in BTreeSet::from_iter(documents.into_iter().flat_map(secret_forms)) {
            strings.secret.extend(values_in(&value).into_iter().chain([value]));
        }
        strings.secret.extend(sources.untracked_values.iter().flat_map(|text| values_in(text)));
        strings.secret.extend(sources.flags.iter().flat_map(|list| assignments(list)).map(|(_, value)| value));
        let settings = sources.settings.iter().flat_map(|list| assignments(list));
        let credentials =
            settings.filter(|(name, value)| is_credential_name(name) || mask_credentials(value) != *value);
        strings.secret.extend(credentials.map(|(_, value)| value));
        // A text is part of a name if a suffix of the name starts with it.
        let names = strings.names.iter().copied().filter(|name| name.len() <= MAX_NAME_LEN);
        let mut suffixes = Vec::from_iter(names.flat_map(|name| name.char_indices().map(move |(at, _)| &name[at..])));
        suffixes.sort_unstable();
        let is_in_name =
            |text: &str| suffixes.get(suffixes.partition_point(|it| *it < text)).is_some_and(|it| it.starts_with(text));
        let parts = strings.secret.iter().flat_map(|value| secret_lines(value)).flat_map(secret_parts);
        let is_short = |value: &&String| {
            (1..MIN_VALUE_LEN).contains(&value.len())
                && value.parse::<bool>().is_err()
                && !strings.names.contains(value.as_str())
        };
        let mut values = Self { short: strings.secret.iter().filter(is_short).cloned().collect(), ..Self::default() };
        for spelling in parts.filter(|part| part.len() >= MIN_VALUE_LEN && !is_in_name(part)).flat_map(spellings) {
            if let Some(start) = spelling.as_bytes().first_chunk() {
                values.by_start.entry(*start).or_default().insert(spelling);
            }
        }
        values
    }

    /// Returns `text` without the secret values, and without anything else that looks like a credential.
    pub(crate) fn redacted(&self, text: &str) -> String {
        Vec::from_iter(without_url_credentials(&self.without_values(text)).split('\n').map(mask_credentials)).join("\n")
    }

    /// Whether `text` is a secret value that is too short to be recognized inside a longer text.
    pub(crate) fn is_short_value(&self, text: &str) -> bool {
        self.short.contains(text)
    }

    /// Returns `text` without the secret values.
    pub(crate) fn without_values(&self, text: &str) -> String {
        let (mut result, mut end) = (String::new(), 0);
        for (start, value) in self.find_in(text) {
            // Overlapping values share one mask.
            if start >= end {
                result.extend([&text[end..start], MASK]);
            }
            end = end.max(start + value.len());
        }
        result + &text[end..]
    }

    /// Returns each secret value in `text` with its offset, including a value that is cut off by an ellipsis.
    pub(crate) fn find_in<'a>(&self, text: &'a str) -> impl Iterator<Item = (usize, &'a str)> {
        text.char_indices().filter_map(move |(start, _)| {
            let rest = &text[start..];
            let lengths =
                self.by_start.get(rest.as_bytes().first_chunk::<MIN_VALUE_LEN>()?)?.iter().filter_map(|value| {
                    let common = rest.chars().zip(value.chars()).take_while(|(one, other)| one == other);
                    let length: usize = common.map(|(character, _)| character.len_utf8()).sum();
                    (length == value.len() || rest[length..].starts_with('…')).then_some(length)
                });
            Some((start, &rest[..lengths.max()?]))
        })
    }
}

impl<'a> Strings<'a> {
    /// Adds the strings in `value`, which is the value of the field `parent`.
    fn collect(&mut self, parent: &str, value: &'a Value) {
        value.as_array().into_iter().flatten().for_each(|item| self.collect(parent, item));
        for (key, field) in value.as_object().into_iter().flatten() {
            self.names.insert(key);
            let setting = match (parent, key.as_str()) {
                ("data" | "stringData", key) => Some(key),
                (_, "value") => value["name"].as_str(),
                _ => None,
            };
            let is_name = PUBLIC_MAPPINGS.contains(&parent) || PUBLIC_FIELDS.contains(&key.as_str());
            match (field.as_str(), setting) {
                (Some(text), Some(name)) => self.secret.extend(is_credential_name(name).then(|| text.to_owned())),
                (Some(text), None) => self.names.extend(is_name.then_some(text)),
                (None, _) => self.collect(key, field),
            }
        }
    }
}

/// Returns the names and the values in an argument of `--set`. A comma separates two assignments, or the items of a list, unless
/// it is escaped.
fn assignments(list: &str) -> Vec<(String, String)> {
    let (list, mut name) = (list.replace("\\,", "\0"), String::new());
    let assignment = |part: &str| {
        let value = part.split_once('=').map_or(part, |(own, value)| {
            own.clone_into(&mut name);
            value
        });
        (name.clone(), value.trim_matches(['{', '}']).replace('\0', ","))
    };
    list.split(',').map(assignment).collect()
}

/// Returns the values in a file of YAML, JSON or `NAME=VALUE` lines. A chart may use each of them on its own.
fn values_in(text: &str) -> Vec<String> {
    let mut pending = manifest::documents(text).unwrap_or_default();
    pending.retain(|document| document.is_object() || document.is_array());
    let lines = text.lines().filter(|_| pending.is_empty() && text.trim().contains('\n'));
    let mut values = Vec::from_iter(
        lines.filter_map(|line| Some(line.split_once('=')?.1.trim_matches([' ', '"', '\'']).to_owned())),
    );
    while let Some(value) = pending.pop() {
        match value {
            Value::Object(fields) => pending.extend(fields.into_iter().map(|(_, field)| field)),
            Value::Array(items) => pending.extend(items),
            Value::String(text) => values.push(text),
            Value::Number(number) => values.push(number.to_string()),
            Value::Null | Value::Bool(_) => {}
        }
    }
    values
}

/// Splits a value into lines. If the value is a file, leaves out lines such as `server:` and `port: 8080`, which a fix
/// may contain by chance.
fn secret_lines(value: &str) -> impl Iterator<Item = &str> {
    let is_file = value.trim().contains('\n');
    let is_trivial =
        |line: &str| line.ends_with(':') || line.split_once(": ").is_some_and(|(_, value)| value.len() < MIN_VALUE_LEN);
    value.lines().map(str::trim).filter(move |line| line.len() >= MIN_VALUE_LEN && !(is_file && is_trivial(line)))
}

/// Returns a secret line and the credentials in it, which may also appear without the rest of the line.
fn secret_parts(line: &str) -> Vec<&str> {
    let setting = line.split_once([':', '=', ' ']).filter(|(name, _)| is_credential_name(name.trim_matches('"')));
    let mut parts = Vec::from_iter(setting.map(|(_, value)| value.trim_start_matches([' ', '='])));
    let mut rest = line;
    for kept in mask_credentials(line).split(MASK).filter(|kept| !kept.is_empty()) {
        let (hidden, after) = rest.split_once(kept).unwrap_or_default();
        parts.push(hidden);
        rest = after;
    }
    parts.into_iter().chain([rest]).map(|part| part.trim_matches(['"', '\'', ',', ';'])).chain([line]).collect()
}

/// Returns the ways in which a message, YAML, JSON, HTML and base64 write a value.
fn spellings(value: &str) -> [String; 9] {
    let unquoted = |text: &str| text.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(text).to_owned();
    [
        value.to_owned(),
        visible(value),
        visible(&value.replace('\t', "    ")),
        visible(&Vec::from_iter(value.split_whitespace()).join(" ")),
        value.replace('\'', "''"),
        unquoted(&quote_if_needed(value)),
        unquoted(&Value::from(value).to_string()),
        maud::html! { (value) }.into_string(),
        BASE64_STANDARD.encode(value),
    ]
}

#[cfg(test)]
mod tests {
    use squall_manifest_files::deploy_tool::DeployTool;

    use super::*;
    use crate::fixtures::{DATABASE, edited, upgraded};

    #[test]
    fn secret_values_are_redacted_in_each_spelling_and_names_are_kept() {
        let with_secret = |fields: &str| {
            edited(&[
                ["ports: [{c", "env: [{name: API_TOKEN, value: mackerel}]\n        ports: [{c"],
                ["+", DATABASE],
                ["+", &format!("{{apiVersion: v1, kind: Secret, metadata: {{name: a}}, {fields}}}")],
            ])
        };
        let old = with_secret(
            r#"data: {password: aHVudGVyMg==}, stringData: {name: 'pike"<é>', f: "pwd_a: herring\ndb://u:sardine@h"}"#,
        );
        let new = with_secret(
            r#"stringData: {a: swordfish, b: "line one\nswordfish2\nport: 8080", user: postgres, tls: 'true'}"#,
        );
        let sources = SecretSources {
            flags: vec!["a=haddock,b={sturgeon,anchovy},kind=Deployment".to_owned()],
            untracked_values: vec!["a: {b: [halibut]}".to_owned()],
            settings: vec![r"tag=nightly,db.password=sea\,bass".to_owned()],
            ..SecretSources::default()
        };
        let values = SecretValues::of(&[upgraded(&old, &new, DeployTool::HELM)], &sources);
        for (text, expected) in [
            ("postgres://hunter2@db?tls=true", "postgres://***@db?tls=true"),
            ("aHVudGVyMg== swordfish2 c3dvcmRmaXNo, line one", "*** *** ***, ***"),
            (r#""pike\"<é>" pike&quot;&lt;é&gt;"#, r#""***" ***"#),
            ("swordfi… swordfight", "***… swordfight"),
            ("login herring sardine", "login *** ***"),
            ("nightly sea,bass mackerel", "nightly *** ***"),
            ("haddock sturgeon anchovy halibut Deployment", "*** *** *** *** Deployment"),
            ("https://cod@a/b?ref=v1&sig=eel", "https://***@a/b?ref=v1&sig=***"),
            ("port: 8080\nurl: redis://:unknown@cache\n", "port: 8080\nurl: redis://:***@cache\n"),
        ] {
            assert_eq!(values.redacted(text), expected);
        }
    }
}

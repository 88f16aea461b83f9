//! Finds the secret values in the input of a test, and masks them in a text. What only looks like a credential is
//! masked by the code of `squall why`. `report::redaction` applies both to the finished report.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;
use squall_manifest_files::inline_yaml::quote_if_needed;
use squall_manifest_model::{Model, secret_forms};
use squall_objects::escape::visible;
use squall_why::{MASK, is_credential_name, mask_credentials};

/// Only values of at least this length are redacted. Shorter values, such as `true` or a port, occur in any text.
const MIN_VALUE_LEN: usize = 6;
/// A longer text does not count as a name.
const MAX_NAME_LEN: usize = 1_024;

/// The secret values of a test in each of their spellings, indexed by their first bytes.
#[derive(Debug, Clone, Default)]
pub struct SecretValues(HashMap<[u8; MIN_VALUE_LEN], BTreeSet<String>>);

/// The strings in the input of a test.
#[derive(Default)]
struct Strings<'a> {
    secret: BTreeSet<String>,
    /// Reports must be able to show names, so a value such as `postgres` is not secret if it is part of one.
    names: BTreeSet<&'a str>,
}

impl SecretValues {
    /// Collects the values of Secrets and of settings that are named like a credential, from the old and the new
    /// manifests. `assignments` are the `NAME=VALUE` texts from outside the manifests, such as those of `--set`.
    #[must_use]
    pub fn of(models: &[Model], assignments: &[String]) -> Self {
        let mut strings = Strings::default();
        let others = models.iter().filter_map(|model| Some(&*model.upgrade.as_ref()?.other));
        for target in models.iter().chain(others).map(|model| &model.target) {
            for document in target.documents.iter().chain(&target.substituted_secrets) {
                strings.names.extend([document.file.as_str(), &target.namespace]);
                strings.collect("", &document.json);
                if document.kind() == "Secret" {
                    strings.secret.extend(secret_forms(document));
                }
            }
        }
        for list in assignments {
            // In `--set`, a comma separates two assignments unless it is escaped.
            let list = list.replace("\\,", "\0");
            let pairs = list.split(',').filter_map(|assignment| assignment.split_once('='));
            let secret = pairs.filter(|&(name, value)| is_credential_name(name) || mask_credentials(value) != value);
            strings.secret.extend(secret.map(|(_, value)| value.replace('\0', ",")));
        }
        // A text is part of a name if a suffix of the name starts with it.
        let names = strings.names.iter().copied().filter(|name| name.len() <= MAX_NAME_LEN);
        let mut suffixes = Vec::from_iter(names.flat_map(|name| name.char_indices().map(move |(at, _)| &name[at..])));
        suffixes.sort_unstable();
        let is_in_name =
            |text: &str| suffixes.get(suffixes.partition_point(|it| *it < text)).is_some_and(|it| it.starts_with(text));
        let parts = strings.secret.iter().flat_map(|value| secret_lines(value)).flat_map(secret_parts);
        let mut values = Self::default();
        for spelling in parts.filter(|part| part.len() >= MIN_VALUE_LEN && !is_in_name(part)).flat_map(spellings) {
            if let Some(start) = spelling.as_bytes().first_chunk() {
                values.0.entry(*start).or_default().insert(spelling);
            }
        }
        values
    }

    /// Returns `text` without the secret values, and without anything else that looks like a credential.
    pub(crate) fn redacted(&self, text: &str) -> String {
        Vec::from_iter(self.without_values(text).split('\n').map(mask_credentials)).join("\n")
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
            let lengths = self.0.get(rest.as_bytes().first_chunk::<MIN_VALUE_LEN>()?)?.iter().filter_map(|value| {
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
            let is_name = parent == "labels" || matches!(key.as_str(), "name" | "namespace" | "image" | "secretName");
            match (field.as_str(), setting) {
                (Some(text), Some(name)) => self.secret.extend(is_credential_name(name).then(|| text.to_owned())),
                (Some(text), None) => self.names.extend(is_name.then_some(text)),
                (None, _) => self.collect(key, field),
            }
        }
    }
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

/// Returns the ways in which a message, YAML, JSON and HTML write a value.
fn spellings(value: &str) -> [String; 8] {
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
        let assignments = [r"tag=nightly,db.password=sea\,bass".to_owned()];
        let values = SecretValues::of(&[upgraded(&old, &new, DeployTool::HELM)], &assignments);
        for (text, expected) in [
            ("postgres://hunter2@db?tls=true", "postgres://***@db?tls=true"),
            ("aHVudGVyMg== swordfish2 c3dvcmRmaXNo, line one", "*** *** ***, ***"),
            (r#""pike\"<é>" pike&quot;&lt;é&gt;"#, r#""***" ***"#),
            ("swordfi… swordfight", "***… swordfight"),
            ("login herring sardine", "login *** ***"),
            ("nightly sea,bass mackerel", "nightly *** ***"),
            ("port: 8080\nurl: redis://:unknown@cache\n", "port: 8080\nurl: redis://:***@cache\n"),
        ] {
            assert_eq!(values.redacted(text), expected);
        }
    }
}

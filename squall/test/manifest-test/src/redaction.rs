//! Finds the secret values in the input of a test, for the [`Masker`] that all commands share.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_manifest_files::quoted_input::without_url_credentials;
use squall_manifest_files::target::Document;
use squall_manifest_model::{Model, images};
use squall_why::masking::{
    Masker, Origin, is_credential_name, mask_credentials, public_names, secret_values, values_in_file,
};

use crate::derived;

/// A number of up to this many digits, such as a number of replicas, is no credential.
pub const MAX_COUNT_LEN: usize = 3;

/// The secret values of a test.
#[derive(Debug, Clone, Default)]
pub struct SecretValues {
    pub(crate) masker: Masker,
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

impl SecretSources {
    /// Returns the values that the user passes to charts.
    fn given_values(&self) -> impl Iterator<Item = String> {
        let flags = self.flags.iter().flat_map(|list| assignments(list)).map(|(_, value)| value);
        flags.chain(self.untracked_values.iter().flat_map(|text| values_in_file(text)))
    }
}

impl SecretValues {
    /// Like [`Self::of`], but also collects what the charts of both versions derive from the user's secret values. This
    /// may render each chart once more.
    pub async fn with_derived(models: &[Model], sources: &SecretSources) -> Self {
        let literal = Self::of(models, sources);
        let is_count = |value: &str| value.len() <= MAX_COUNT_LEN && value.parse::<u16>().is_ok();
        let is_secret = |value: &String| !is_count(value) && literal.masker.mask(value, Origin::Input) != *value;
        let secrets = BTreeSet::from_iter(sources.given_values().filter(is_secret));
        if secrets.is_empty() {
            return literal;
        }
        let mut texts = BTreeSet::new();
        for model in models.iter().chain(models.iter().filter_map(Model::old_version)) {
            texts.extend(derived::texts(&model.target, &secrets).await);
        }
        Self::collect(models, sources, texts)
    }

    /// Collects the values that are secret by their origin, and the settings in both versions that are named like a credential.
    #[must_use]
    pub fn of(models: &[Model], sources: &SecretSources) -> Self {
        Self::collect(models, sources, BTreeSet::new())
    }

    fn collect(models: &[Model], sources: &SecretSources, derived: BTreeSet<String>) -> Self {
        let (mut values, mut names) = (BTreeSet::new(), BTreeSet::new());
        let others = models.iter().filter_map(|model| Some(&*model.upgrade.as_ref()?.other));
        let targets = Vec::from_iter(models.iter().chain(others).map(|model| &model.target));
        let documents = || targets.iter().flat_map(|target| target.documents.iter().chain(&target.substituted_secrets));
        names.extend(targets.iter().map(|target| target.namespace.clone()));
        for document in documents() {
            // A label or a key may be derived, but a report is useless without the names of objects and images.
            names.extend(public_names(&document.json).into_iter().filter(|name| !derived.contains(name)));
            names.extend(images(&document.json).chain([document.name(), &document.file]).map(str::to_owned));
            add_credentials("", &document.json, &mut values);
        }
        let secrets = documents().filter(|document| document.kind() == "Secret").chain(&sources.secrets);
        values.extend(secrets.flat_map(|secret| secret_values(&secret.json)));
        values.extend(sources.given_values().chain(derived));
        let settings = sources.settings.iter().flat_map(|list| assignments(list));
        let credentials =
            settings.filter(|(name, value)| is_credential_name(name) || mask_credentials(value) != *value);
        values.extend(credentials.map(|(_, value)| value));
        let mut masker = Masker::new(&values, &names);
        // A chart that cannot be rendered may repeat a value in its error.
        [&sources.flags, &sources.untracked_values].into_iter().flatten().for_each(|text| masker.add_input(text));
        documents().filter(|_| !values.is_empty()).for_each(|document| masker.add_input_fields(&document.json));
        Self { masker }
    }

    /// Returns `text` without the secret values, and without anything else that looks like a credential.
    pub(crate) fn redacted(&self, text: &str, origin: Origin) -> String {
        let text = without_url_credentials(&self.masker.mask(text, origin));
        Vec::from_iter(text.split('\n').map(mask_credentials)).join("\n")
    }
}

/// Adds the settings in `value` that are named like a credential. `value` is the value of the field `parent`.
fn add_credentials(parent: &str, value: &Value, found: &mut BTreeSet<String>) {
    value.as_array().into_iter().flatten().for_each(|item| add_credentials(parent, item, found));
    for (key, field) in value.as_object().into_iter().flatten() {
        let setting = match (parent, key.as_str()) {
            ("data" | "stringData", key) => Some(key),
            (_, "value") => value["name"].as_str(),
            _ => None,
        };
        found.extend(field.as_str().filter(|_| setting.is_some_and(is_credential_name)).map(str::to_owned));
        add_credentials(key, field, found);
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
            assert_eq!(values.redacted(text, Origin::Input), expected);
        }
    }
}

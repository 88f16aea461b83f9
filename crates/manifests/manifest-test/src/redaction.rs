//! Keeps the values of Secrets out of text that Squall copies into its output. Such text comes from the logs of real
//! containers, the fields that a finding quotes, and the old lines in the diff of a fix.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use squall_collections::Order;
use squall_lab::runner::Record;
use squall_lab::runner::measurement::Measurements;
use squall_manifest_files::quoted_input::REDACTED;
use squall_manifest_model::{Model, Pods, secret_forms};

/// Only values of at least this length are redacted. Shorter values, such as `true` or a port, occur in any text.
const MIN_VALUE_LEN: usize = 6;

/// The Secret values in the tested manifests, longest first.
#[derive(Debug, Default)]
pub struct SecretValues(Vec<String>);

impl SecretValues {
    /// Collects the Secret values from the old and new manifests, both as plain text and in base64. A value with
    /// several lines is collected line by line.
    pub fn of<'a>(models: impl IntoIterator<Item = &'a Model>) -> Self {
        let versions = |model: &'a Model| [Some(model), model.upgrade.as_ref().map(|upgrade| &*upgrade.other)];
        let mut all = BTreeSet::new();
        for model in models.into_iter().flat_map(versions).flatten() {
            let documents = &model.target.documents;
            // Do not redact a value such as `postgres` if it is also a name in the manifests. Messages must be able to
            // show names.
            let names = documents.iter().enumerate().flat_map(|(index, document)| {
                model.content(index).pods.iter().flat_map(Pods::images).chain([document.name()])
            });
            let names = names.collect::<Vec<_>>().join("\n");
            let secrets = documents.iter().filter(|document| document.kind() == "Secret");
            for text in secrets.chain(&model.target.substituted_secrets).flat_map(secret_forms) {
                // A line that ends in a colon is only a key of a YAML file.
                let lines = text.lines().map(str::trim).filter(|line| !line.ends_with(':'));
                all.extend(
                    lines.filter(|line| line.len() >= MIN_VALUE_LEN && !names.contains(line)).map(str::to_owned),
                );
            }
        }
        let mut values = Vec::from_iter(all);
        values.order_by_key(|value| Reverse(value.len()));
        Self(values)
    }

    /// Whether a text contains one of the values.
    pub fn occur_in(&self, text: &str) -> bool {
        self.0.iter().any(|value| text.contains(value))
    }

    /// Redacts a run's record wherever it may quote a container's output.
    pub fn redact_record(&self, record: &mut Record) {
        let mut texts: Vec<&mut String> = Vec::new();
        texts.extend(record.logs.iter_mut().flat_map(|log| &mut log.lines).map(|line| &mut line.text));
        texts.extend(record.notes.iter_mut().map(|note| &mut note.text));
        texts.extend(record.verdict.reasons.iter_mut().map(|reason| &mut reason.text));
        for arm in &mut record.arms {
            texts.extend(arm.stopped.iter_mut().map(|problem| &mut problem.text));
            for step in &mut arm.steps {
                texts.extend(&mut step.missed);
                if let Some(obstacle) = &mut step.obstacle {
                    texts.extend(obstacle.log.iter_mut().chain(&mut obstacle.diagnosis).chain([&mut obstacle.state]));
                }
            }
        }
        texts.into_iter().for_each(|text| self.redact(text));
    }

    /// Redacts the logs and error messages in the measurements of real containers.
    pub fn redact_measurements(&self, measurements: &mut Measurements) {
        let failures = measurements.workloads.iter_mut().filter_map(|result| result.as_mut().err());
        let texts = failures.flat_map(|failure| failure.log.iter_mut().chain([&mut failure.reason]));
        let of_jobs = measurements.failed_jobs.iter_mut().flat_map(|job| job.log.iter_mut().chain([&mut job.reason]));
        texts.chain(of_jobs).for_each(|text| self.redact(text));
    }

    /// Redacts the values that a finding quotes, including truncated ones.
    pub fn redact_details(&self, details: &mut [String]) {
        for text in details {
            self.redact(text);
            let without_start = |part: &str| {
                let is_start = |rest: &str| rest.len() >= MIN_VALUE_LEN && self.0.iter().any(|it| it.starts_with(rest));
                let cut = part.strip_suffix('…')?;
                let (start, _) = cut.char_indices().find(|(start, _)| is_start(&cut[*start..]))?;
                Some(format!("{}{REDACTED}", &cut[..start]))
            };
            *text =
                text.split_inclusive('…').map(|part| without_start(part).unwrap_or_else(|| part.to_owned())).collect();
        }
    }

    fn redact(&self, text: &mut String) {
        for value in &self.0 {
            if text.contains(value) {
                *text = text.replace(value, REDACTED);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use squall_manifest_files::deploy_tool::DeployTool;

    use super::*;
    use crate::fixtures::{DATABASE, edited, upgraded};

    #[test]
    fn values_of_both_versions_are_redacted_in_both_encodings() {
        let with_secret = |fields: &str| {
            edited(&[
                ["+", DATABASE],
                ["+", &format!("{{apiVersion: v1, kind: Secret, metadata: {{name: a}}, {fields}}}")],
            ])
        };
        let old = with_secret("data: {password: aHVudGVyMg==}");
        let new =
            with_secret(r#"stringData: {a: swordfish, b: "line one\nswordfish2\n", user: postgres, tls: 'true'}"#);
        let values = SecretValues::of([&upgraded(&old, &new, DeployTool::HELM)]);
        let mut text = "postgres://hunter2@db?tls=true aHVudGVyMg== swordfish2 c3dvcmRmaXNo, line one".to_owned();
        values.redact(&mut text);
        assert_eq!(text, "postgres://***@db?tls=true *** *** ***, ***");
    }
}

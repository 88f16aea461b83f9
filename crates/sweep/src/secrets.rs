//! Finds the secret values that a client's command line or output may contain, for the [`Masker`] that all commands
//! share.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use serde_json::json;
use squall_lab::objects::Written;
use squall_lab::runner::Record;
use squall_lab::scenario::command_line;
use squall_objects::escape::visible;
use squall_why::masking::{Masker, Origin, mask_credentials, secret_values};

/// The flags of `create secret` that have its values.
const SECRET_FLAGS: [&str; 2] = ["--from-literal", "--docker-password"];

/// The values of Secrets, and those that the user has passed to the client.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    values: BTreeSet<String>,
    /// Reports must be able to show names, labels and images, so a value that is part of one is not secret.
    names: BTreeSet<String>,
    /// The commands, their output and the fields of objects, which reports quote.
    input: BTreeSet<String>,
    /// It is built from the other fields when it is first needed.
    masker: OnceLock<Masker>,
}

impl Secrets {
    /// Adds a value.
    pub fn add(&mut self, value: &str) {
        self.values.insert(value.to_owned());
        self.masker.take();
    }

    /// Adds a command, and the values that it passes with Helm's `--set` and its variants, or to `create secret`.
    pub fn add_assignments(&mut self, words: &[String]) {
        self.input.insert(words.join(" "));
        self.masker.take();
        let creates_secret = words.iter().any(|word| word == "secret");
        let is_secret = |word: &str| {
            word.starts_with("--set") || (creates_secret && SECRET_FLAGS.iter().any(|flag| word.starts_with(flag)))
        };
        for (index, flag) in words.iter().enumerate().filter(|(_, word)| is_secret(word)) {
            let list = flag.split_once('=').map(|(_, list)| list).or(words.get(index + 1).map(String::as_str));
            let assignments = list.unwrap_or_default().split(',');
            assignments.for_each(|it| self.add(it.split_once('=').map_or(it, |(_, value)| value)));
        }
    }

    /// Returns these secrets, and those in the objects of a run.
    #[must_use]
    pub fn with_objects_of(&self, record: &Record) -> Self {
        let mut secrets = self.clone();
        let Some(client) = &record.client else { return secrets };
        let attempts = || [&client.first].into_iter().chain(&client.second);
        let failures = attempts().map(|it| &it.failure).chain(client.overlapped.iter().map(|it| &it.failure));
        secrets.input.extend(failures.flatten().map(|failure| failure.output.clone()));
        let snapshots = attempts().map(|attempt| &attempt.objects).chain([&client.before]);
        for Written { name, values } in snapshots.flat_map(|snapshot| &snapshot.objects) {
            secrets.names.insert(name.clone());
            for (path, value) in values {
                if name.starts_with("Secret ") && path.starts_with(".data.") {
                    secrets.values.extend(secret_values(&json!({"data": {path: value}})));
                } else if path.ends_with(".image") || path.contains(".labels.") {
                    secrets.names.insert(value.clone());
                } else {
                    secrets.input.insert(value.clone());
                }
            }
        }
        Self { masker: OnceLock::new(), ..secrets }
    }

    /// Returns a text without the values, without what looks like a credential, and safe to print.
    #[must_use]
    pub fn mask(&self, text: &str) -> String {
        let masker = self.masker.get_or_init(|| {
            let mut masker = Masker::new(&self.values, &self.names);
            self.input.iter().for_each(|text| masker.add_input(text));
            masker
        });
        let masked = masker.mask(text, Origin::Squall);
        Vec::from_iter(masked.lines().map(|line| visible(&mask_credentials(&line.replace('\t', "    "))))).join("\n")
    }

    /// Returns a command line for a report. It is masked before it is quoted, so that the quotes stay balanced.
    #[must_use]
    pub fn mask_command(&self, words: &[String]) -> String {
        // A credential may be recognizable only by the flag before it.
        let mask = |(index, word): (usize, &String)| {
            let before = index.checked_sub(1).map(|it| words[it].as_str());
            let flag = before.filter(|it| it.starts_with("--") && !it.contains('='));
            let prefix = flag.map(|flag| format!("{flag} ")).unwrap_or_default();
            let masked = self.mask(&format!("{prefix}{word}"));
            masked.strip_prefix(&prefix).unwrap_or(&masked).to_owned()
        };
        command_line::join(&Vec::from_iter(words.iter().enumerate().map(mask)))
    }

    /// Masks the texts of a run that quote a command or its output.
    pub fn mask_record(&self, record: &mut Record) {
        let Record { title, notes, arms, verdict, .. } = record;
        let of_arms = arms.iter_mut().flat_map(|arm| {
            arm.steps.iter_mut().map(|step| &mut step.text).chain(arm.stopped.iter_mut().map(|it| &mut it.text))
        });
        let reasons = verdict.reasons.iter_mut().map(|reason| &mut reason.text);
        for text in notes.iter_mut().map(|note| &mut note.text).chain(of_arms).chain(reasons).chain([title]) {
            *text = self.mask(text);
        }
    }
}

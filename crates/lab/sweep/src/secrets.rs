//! Masks the secret values that a client's command line or output may contain.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use squall_lab::runner::Record;
use squall_objects::escape::visible;
use squall_why::{MASK, mask_credentials};

/// Shorter values, such as `true` or a port, occur in any text.
const MIN_VALUE_LEN: usize = 6;

/// The values of Secrets, and those that the user has passed to the client.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    values: BTreeSet<String>,
    /// Reports must be able to show names, labels and images, so a value that is part of one is not secret.
    public: BTreeSet<String>,
}

impl Secrets {
    /// Adds a value.
    pub fn add(&mut self, value: &str) {
        self.values.extend(value.lines().map(str::trim).filter(|line| line.len() >= MIN_VALUE_LEN).map(str::to_owned));
    }

    /// Adds the values that the words of a command pass with Helm's `--set` and its variants.
    pub fn add_assignments(&mut self, words: &[String]) {
        for (index, flag) in words.iter().enumerate().filter(|(_, word)| word.starts_with("--set")) {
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
        let attempts = [&client.first].into_iter().chain(&client.second).map(|attempt| &attempt.objects);
        for (name, fields) in attempts.chain([&client.before]).flatten() {
            secrets.public.insert(name.clone());
            for (path, value) in fields {
                if name.starts_with("Secret ") && path.starts_with(".data.") {
                    secrets.add(value);
                    secrets.add(&String::from_utf8_lossy(&STANDARD.decode(value).unwrap_or_default()));
                } else if path.ends_with(".image") || path.contains(".labels.") {
                    secrets.public.insert(value.clone());
                }
            }
        }
        secrets
    }

    /// Returns a text without the values, without what looks like a credential, and safe to print.
    #[must_use]
    pub fn mask(&self, text: &str) -> String {
        let is_public = |value: &str| self.public.iter().any(|name| name.contains(value));
        // A value sorts after its prefixes, which must not break it up.
        let present = self.values.iter().rev().filter(|value| text.contains(*value) && !is_public(value));
        let masked = present.fold(text.to_owned(), |text, value| text.replace(value, MASK));
        Vec::from_iter(masked.lines().map(|line| visible(&mask_credentials(&line.replace('\t', "    "))))).join("\n")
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

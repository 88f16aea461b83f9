//! Replaces generated passwords and other random words in a rendered chart by fixed words. A test then has the same
//! output in every run.

use std::collections::HashMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::digest::{SHA256, digest};
use serde_json::Value;

use crate::target::Document;

/// Numbers with fewer digits are not replaced. They may have a meaning, such as a random minute in a schedule.
const MIN_DIGITS: usize = 4;

/// Replaces the words that differ between `documents` and `again`, a second rendering. A word gets the same replacement
/// wherever it occurs. The replacements differ for each `revision` of the release.
pub fn assign(documents: &mut [Document], again: &[Document], revision: u32) {
    let mut pseudonyms = Pseudonyms { revision, numbers: HashMap::new() };
    if documents.iter().map(Document::kind).eq(again.iter().map(Document::kind)) {
        for (document, again) in documents.iter_mut().zip(again) {
            for (name, field) in document.json.as_object_mut().into_iter().flatten() {
                let is_encoded = name == "data" && again.kind() == "Secret";
                let replace = if is_encoded { Pseudonyms::in_base64 } else { Pseudonyms::in_text };
                for_changed_strings(field, &again.json[name], &mut |text, again| replace(&mut pseudonyms, text, again));
            }
        }
    }
}

/// Calls `replace` for each string that differs in `again`, a second rendering of `value`.
pub fn for_changed_strings(value: &mut Value, again: &Value, replace: &mut dyn FnMut(&str, &str) -> Option<String>) {
    match (value, again) {
        (Value::Object(fields), _) => {
            fields.iter_mut().for_each(|(name, field)| for_changed_strings(field, &again[name], replace));
        }
        (Value::Array(items), Value::Array(again)) => {
            items.iter_mut().zip(again).for_each(|(item, again)| for_changed_strings(item, again, replace));
        }
        (Value::String(text), Value::String(again)) if text != again => {
            if let Some(replaced) = replace(text, again) {
                *text = replaced;
            }
        }
        _ => {}
    }
}

struct Pseudonyms {
    revision: u32,
    /// The random words, numbered in the order of their first use.
    numbers: HashMap<String, usize>,
}

impl Pseudonyms {
    fn in_base64(&mut self, text: &str, again: &str) -> Option<String> {
        let [text, again] = [text, again].map(|text| String::from_utf8(BASE64_STANDARD.decode(text).ok()?).ok());
        Some(BASE64_STANDARD.encode(self.in_text(&text?, &again?)?))
    }

    /// Returns `None` for a certificate or similar text, because real programs need it to stay valid.
    fn in_text(&mut self, text: &str, again: &str) -> Option<String> {
        let is_separator = |c: char| !c.is_ascii_alphanumeric();
        let is_key = text.contains("-----BEGIN ") || text.contains("LS0tLS1CRUdJTi") || text.contains("$2a$");
        if is_key || !text.matches(is_separator).eq(again.matches(is_separator)) {
            return None;
        }
        let mut separators = text.matches(is_separator);
        let words = text.split(is_separator).zip(again.split(is_separator));
        Some(words.map(|(word, again)| self.word(word, again) + separators.next().unwrap_or_default()).collect())
    }

    fn word(&mut self, word: &str, again: &str) -> String {
        let is_number = word.bytes().chain(again.bytes()).all(|byte| byte.is_ascii_digit());
        if word == again || (is_number && word.len() < MIN_DIGITS) {
            return word.to_owned();
        }
        let count = self.numbers.len();
        let number = *self.numbers.entry(word.to_owned()).or_insert(count);

        // If the random word has capitals, so does its replacement. Capitals can make a name invalid, and the
        // replacement must not hide that error.
        let has_capital = word.bytes().chain(again.bytes()).any(|byte| byte.is_ascii_uppercase());
        let letters = if has_capital { b"ABCDEF" } else { b"abcdef" };
        let alphabet: &[u8] = if is_number { b"12345" } else { letters };
        let hash = digest(&SHA256, format!("{} {number}", self.revision).as_bytes());
        let letters = hash.as_ref().iter().map(|byte| char::from(alphabet[usize::from(*byte) % alphabet.len()]));
        letters.cycle().take(word.len()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::target;

    #[test]
    fn result_does_not_depend_on_the_random_words_and_keeps_their_equality() {
        let render = |password: &str| {
            let encoded = BASE64_STANDARD.encode(password);
            let text =
                format!("{{kind: Secret, data: {{a: {encoded}}}, stringData: {{url: 'db://me:{password}@db'}}}}");
            target("web", &text).documents
        };
        let settled = |first, again, revision| {
            let mut documents = render(first);
            assign(&mut documents, &render(again), revision);
            documents.remove(0)
        };
        let secret = settled("x7Kq9mPz", "Lw3nB8vR", 1);
        assert_eq!(secret.json, settled("T5yHc2Js", "Qd6gN4uE", 1).json);
        assert_ne!(secret.json, settled("x7Kq9mPz", "Lw3nB8vR", 2).json);
        assert_eq!(secret.json, render(&secret.text("/stringData/url")[8..16])[0].json);
    }
}

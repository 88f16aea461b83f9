//! Masks known secret values in a text.
//!
//! A Secret often holds settings such as `unit: seconds`. Masking that word in Squall's own sentences would garble them,
//! and reveal the value. So in those sentences, a value with the [form of a word](is_word) is masked only where it may
//! have come from the input.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;

use serde_json::Value;

use super::credentials::MASK;
use super::names::public_names;
use super::shape::{is_trivial, is_word};
use super::spellings::{parts, spellings};

/// Values of at least this length are indexed by their start, and are also found inside a longer word.
const START_LEN: usize = 4;
/// A shorter value is part of many names and numbers by chance.
const DISTINCT_LEN: usize = 6;
/// A word of this length rarely is in both the input and a sentence of Squall by chance.
const RARE_WORD_LEN: usize = 8;
/// A longer text does not count as a name.
const MAX_NAME_LEN: usize = 1_024;
/// The most characters that are searched on each side of a value for the end of its word.
const MAX_CONTEXT: usize = 64;

/// A set of secret values.
#[derive(Debug, Clone, Default)]
pub struct Masker {
    /// Each spelling of the values, indexed by its first bytes.
    by_start: HashMap<[u8; START_LEN], BTreeSet<String>>,
    /// The values that are too short for `by_start`.
    short: BTreeSet<String>,
    /// The [`phrase`] of each place in the input that has a value.
    phrases: HashSet<String>,
    /// The values that the input has outside its Secrets. Squall may quote these in any layout.
    repeated: HashSet<String>,
}

/// Who wrote a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The user or a program wrote all of it. Examples are a field of a manifest, and a line of a log.
    Input,
    /// Squall wrote it, and may have quoted the input.
    Squall,
}

impl Masker {
    /// Returns a masker for those `values` that are not part of one of the public `names`.
    #[must_use]
    pub fn new(values: &BTreeSet<String>, names: &BTreeSet<String>) -> Self {
        // A text is part of a name if a suffix of the name starts with it.
        let names = names.iter().filter(|name| name.len() <= MAX_NAME_LEN && !values.is_empty());
        let mut suffixes =
            Vec::from_iter(names.flat_map(|name| name.char_indices().map(move |(at, _)| (&name[at..], name))));
        suffixes.sort_unstable();
        let is_public = |text: &str| {
            let later = &suffixes[suffixes.partition_point(|(suffix, _)| *suffix < text)..];
            later.iter().take_while(|(suffix, _)| suffix.starts_with(text)).any(|(_, name)| is_in_name(text, name))
        };
        let mut masker = Self::default();
        values.iter().flat_map(|value| parts(value)).filter(|part| !is_public(part)).for_each(|it| masker.insert(it));
        masker
    }

    /// Adds a value.
    pub fn add(&mut self, value: &str) {
        parts(value).for_each(|part| self.insert(part));
    }

    /// Notes where an input text has values, so that they are masked wherever Squall quotes that text.
    pub fn add_input(&mut self, text: &str) {
        for range in Vec::from_iter(self.find(text, Origin::Input)) {
            self.repeated.insert(text[range.clone()].to_owned());
            self.phrases.insert(phrase(text, range));
        }
    }

    /// Calls [`Self::add_input`] for the fields of an object, as YAML or a command line would show them. A Secret is
    /// skipped, because it is masked by its structure.
    pub fn add_input_fields(&mut self, object: &Value) {
        if object["kind"] == "Secret" {
            return;
        }
        object.as_array().into_iter().flatten().for_each(|item| self.add_input_fields(item));
        if let (Some(name), Some(value)) = (object["name"].as_str(), object["value"].as_str()) {
            self.add_input(&format!("{name}={value}"));
        }
        for (key, field) in object.as_object().into_iter().flatten() {
            let texts = field.as_array().into_iter().flatten().chain([field]).filter_map(Value::as_str);
            self.add_input(&Vec::from_iter([key.as_str()].into_iter().chain(texts)).join(" "));
            self.add_input_fields(field);
        }
    }

    /// Returns `text` without the values.
    #[must_use]
    pub fn mask(&self, text: &str, origin: Origin) -> String {
        let is_value = origin == Origin::Input && self.short.contains(text);
        if is_value { MASK.to_owned() } else { replaced(text, self.find(text, origin)) }
    }

    /// Masks the strings in `field`, which is a part of `object`. The names in that object stay readable.
    pub fn mask_field(&self, field: &mut Value, object: &Value) {
        let mut names = None;
        let mut pending = vec![field];
        while let Some(value) = pending.pop() {
            match value {
                Value::Object(fields) => pending.extend(fields.values_mut()),
                Value::Array(items) => pending.extend(items),
                Value::String(text) => {
                    let is_secret = |range: &Range<usize>| {
                        let names = names.get_or_insert_with(|| public_names(object));
                        !names.iter().any(|name| name == text || is_in_name(&text[range.clone()], name))
                    };
                    *text = replaced(text, self.find(text, Origin::Input).filter(is_secret));
                }
                Value::Null | Value::Bool(_) | Value::Number(_) => {}
            }
        }
    }

    /// Returns the places of the values in `text`. A value that is cut off by an ellipsis counts too.
    pub fn find<'a>(&'a self, text: &'a str, origin: Origin) -> impl Iterator<Item = Range<usize>> + 'a {
        text.char_indices().filter_map(move |(start, _)| {
            let ranges = self.lengths_at_start(&text[start..]).map(|length| start..start + length);
            let is_secret = |range: &Range<usize>| {
                !is_coincidence(text, range.clone()) && (origin == Origin::Input || !self.is_own(text, range.clone()))
            };
            ranges.filter(is_secret).max_by_key(|range| range.end)
        })
    }

    fn insert(&mut self, part: &str) {
        for spelling in spellings(part).into_iter().filter(|_| part.parse::<bool>().is_err()) {
            match spelling.as_bytes().first_chunk() {
                Some(start) => self.by_start.entry(*start).or_default().insert(spelling),
                None => self.short.insert(spelling),
            };
        }
    }

    /// Returns the length of each value that `text` starts with.
    fn lengths_at_start<'a>(&'a self, text: &'a str) -> impl Iterator<Item = usize> + 'a {
        let candidates = text.as_bytes().first_chunk::<START_LEN>().and_then(|start| self.by_start.get(start));
        let long = candidates.into_iter().flatten().filter_map(move |value| {
            let common = text.chars().zip(value.chars()).take_while(|(one, other)| one == other);
            let length: usize = common.map(|(character, _)| character.len_utf8()).sum();
            (length == value.len() || (length >= DISTINCT_LEN && text[length..].starts_with('…'))).then_some(length)
        });
        let is_short_value = |start: &str| self.short.contains(start) && !is_trivial(start);
        long.chain((1..START_LEN).filter(move |length| text.get(..*length).is_some_and(is_short_value)))
    }

    /// Returns whether the value at `range` is a word or a count that Squall wrote itself.
    fn is_own(&self, text: &str, range: Range<usize>) -> bool {
        let (before, value, after) = (&text[..range.start], &text[range.clone()], &text[range.end..]);
        let is_count = value.bytes().all(|byte| byte.is_ascii_digit())
            && (before.ends_with(" of ") || after.starts_with(" of ") || after.starts_with(" requests"));
        let word = widened(text, range.clone(), char::is_alphanumeric);
        // Squall's sentences have no word in the place of a password, as in `pin=WORD`, `"WORD"` or `user:WORD@host`.
        let (before, after) = (&text[..word.start], &text[word.end..]);
        let is_data = before.ends_with(['=', ':'])
            || after.starts_with('@')
            || ['"', '\''].into_iter().any(|quote| before.ends_with(quote) && after.starts_with(quote));
        let is_from_input = self.repeated.contains(value) && (value.len() >= RARE_WORD_LEN || value == text);
        let is_own_word = is_word(&text[word]) && !is_data && !is_from_input;
        (is_count || is_trivial(value) || is_own_word) && !self.phrases.contains(&phrase(text, range))
    }
}

/// Replaces each of the sorted `ranges`. Overlapping ranges share one mask.
fn replaced(text: &str, ranges: impl Iterator<Item = Range<usize>>) -> String {
    let (mut result, mut end) = (String::new(), 0);
    for range in ranges {
        if range.start >= end {
            result.extend([&text[end..range.start], MASK]);
        }
        end = end.max(range.end);
    }
    result + &text[end..]
}

/// Returns whether `value` is a part of `name`. A short value has to stand between separators.
fn is_in_name(value: &str, name: &str) -> bool {
    let is_apart = |start: usize| widened(name, start..start + value.len(), char::is_alphanumeric).len() == value.len();
    name.match_indices(value).any(|(start, _)| value.len() >= DISTINCT_LEN || is_apart(start))
}

/// Returns whether the text at `range` is only a piece of another word or number, like `quest` in `requests`.
fn is_coincidence(text: &str, range: Range<usize>) -> bool {
    let place = widened(text, range.clone(), char::is_alphanumeric);
    // A value may follow the letter of a flag directly, as in `mysql -pVALUE`.
    let (word, is_flag) = (&text[place.clone()], text[..place.start].ends_with('-'));
    let is_word_or_number = (is_word(word) && !is_flag) || word.bytes().all(|byte| byte.is_ascii_digit());
    word.len() > range.len() && (range.len() < START_LEN || (range.len() < DISTINCT_LEN && is_word_or_number))
}

/// Returns what identifies the place of a value in any layout: its whole word, such as `--pin=VALUE`, or else the value
/// with the word before it, such as `--pin VALUE`.
fn phrase(text: &str, range: Range<usize>) -> String {
    let is_in_word = |letter: char| !letter.is_whitespace() && !"\"'`[](){},".contains(letter);
    let trimmed = |word: Range<usize>| text[word].trim_matches(['.', ':', ';', '+']);
    let word = widened(text, range.clone(), is_in_word);
    if trimmed(word.clone()).len() > range.len() {
        return trimmed(word).to_owned();
    }
    // Skip the marks of a YAML list and of a diff too.
    let end = text[..word.start].trim_end_matches(|letter| !is_in_word(letter) || "+-".contains(letter)).len();
    format!("{} {}", trimmed(widened(text, end..end, is_in_word)), &text[range])
}

/// Extends `range` on both sides by the characters that satisfy `is_part`.
fn widened(text: &str, range: Range<usize>, is_part: impl Fn(char) -> bool) -> Range<usize> {
    let length = |letters: &mut dyn Iterator<Item = char>| -> usize {
        letters.take(MAX_CONTEXT).take_while(|letter| is_part(*letter)).map(char::len_utf8).sum()
    };
    range.start - length(&mut text[..range.start].chars().rev())..range.end + length(&mut text[range.end..].chars())
}

#[cfg(test)]
mod tests {
    use base64::prelude::{BASE64_STANDARD, Engine};
    use serde_json::json;

    use super::*;

    fn masker(values: &str, names: &str) -> Masker {
        let [values, names] = [values, names].map(|list| list.split(' ').map(str::to_owned).collect());
        Masker::new(&values, &names)
    }

    #[test]
    fn value_of_any_length_is_masked_wherever_it_stands() {
        for whole in
            ["k9Zq7xW2pL5vB8nM3cX6zA1sD4fG7hJ0qE9rT2yU", "qzjxkvwfpgqzjxkvwfpgqzjxkvwfpgqzjxkvwfpg", &"4711".repeat(10)]
        {
            for value in (4..=40).map(|length| &whole[..length]) {
                let mut masker = masker(value, "web");
                for template in ["%", "--pin=%", "mysql -p% db", "as shop/%@db", "{\"a\": \"%\"}", "with %."] {
                    masker.add_input(&template.replace('%', value));
                    for origin in [Origin::Input, Origin::Squall] {
                        assert_eq!(masker.mask(&template.replace('%', value), origin), template.replace('%', MASK));
                    }
                }
                assert_eq!(masker.mask(&BASE64_STANDARD.encode(value), Origin::Squall), MASK);
                let login = BASE64_STANDARD.encode(format!("shop:{value}\n"));
                assert!(masker.mask(&login, Origin::Squall).contains(MASK), "{value}");
            }
        }
    }

    #[test]
    fn password_of_words_is_masked_in_any_layout() {
        let mut masker = masker("swordfish herring", "web");
        masker.add("open the door");
        masker.add_input("PIN swordfish");
        for (text, expected) in [
            ("it calls swordfish, with open the door", "it calls ***, with ***"),
            ("a=herring, \"herring\", shop/herring@db", "a=***, \"***\", shop/***@db"),
        ] {
            assert_eq!(masker.mask(text, Origin::Squall), expected);
        }
    }

    #[test]
    fn ordinary_value_is_masked_only_where_the_input_is_quoted() {
        let mut masker = masker("seconds sleep ready quest 5 1200 8080 k9Z prod true", "web-prod 8080");
        masker.add_input_fields(
            &json!({"args": ["--unit=seconds", "--until", "ready"], "env": [{"name": "A", "value": "sleep"}]}),
        );
        for (text, expected) in [
            ("preStop:\n  sleep:\n    seconds: 5", None),
            ("5 of 1200 requests to web-prod:8080 fail for 5 seconds, until a pod is ready: true", None),
            ("11200 ms, k9Zz", None),
            ("args: [--unit=seconds, --until, ready]", Some("args: [--unit=***, --until, ***]")),
            ("+  - --until\n+  - \"ready\"", Some("+  - --until\n+  - \"***\"")),
            ("A=sleep, value: sleep, pin 1200, --pin=k9Z", Some("A=***, value: ***, pin ***, --pin=***")),
        ] {
            assert_eq!(masker.mask(text, Origin::Squall), expected.unwrap_or(text));
        }
        assert_eq!(masker.mask("5 requests in 5 seconds", Origin::Input), "5 requests in 5 ***");
        assert_eq!(masker.mask("5", Origin::Input), MASK);
    }

    #[test]
    fn names_of_an_object_stay_readable() {
        let mut masker = Masker::default();
        ["postgres", "hunter2"].into_iter().for_each(|value| masker.add(value));
        let object = json!({"image": "postgres:17", "args": ["postgres", "hunter2"]});
        let mut masked = object.clone();
        masker.mask_field(&mut masked, &object);
        assert_eq!(masked, json!({"image": "postgres:17", "args": ["postgres", MASK]}));
    }
}

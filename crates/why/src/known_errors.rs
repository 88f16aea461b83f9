//! Recognizes the well-known error messages of `known_errors.yaml`.

use std::ops::Range;
use std::sync::LazyLock;

use serde::Deserialize;

#[expect(clippy::expect_used, reason = "the file is compiled in, and a test parses it")]
static TABLE: LazyLock<Table> =
    LazyLock::new(|| squall_api::manifest::typed(include_str!("known_errors.yaml")).expect("the file is valid"));

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Table {
    errors: Vec<KnownError>,
    plain_errors: Vec<PlainErrors>,
}

/// The fields of an entry that a diagnosis needs. Only the test reads its source and its examples.
#[derive(Deserialize)]
struct KnownError {
    /// The lowercase phrases that a message must contain. `|` separates the alternatives of a phrase.
    phrases: Vec<String>,
    /// The usual cause, and then what to do.
    meaning: String,
}

/// Errors from one source that need no explanation.
#[derive(Deserialize)]
struct PlainErrors {
    /// The lowercase text of each error. `#` stands for a digit.
    texts: Vec<String>,
}

/// Returns the usual cause of the error in `message`, and what to do about it.
pub fn meaning_of(message: &str) -> Option<&'static str> {
    let message = message.to_ascii_lowercase();
    Some(&TABLE.errors.iter().find(|error| error.find(&message).is_some())?.meaning)
}

/// Finds the one error in `text` that comes first in the table. Returns the last line that has this error, and the
/// places of the error's phrases in that line.
pub fn recognize(text: &str) -> Option<(&str, Vec<Range<usize>>)> {
    let lines = Vec::from_iter(text.lines().rev().map(|line| (line, line.to_ascii_lowercase())));
    let explained =
        TABLE.errors.iter().find_map(|error| lines.iter().find_map(|(line, lower)| Some((*line, error.find(lower)?))));
    explained.or_else(|| {
        let without_digits = |lower: &str| lower.replace(|letter: char| letter.is_ascii_digit(), "#");
        let lines = Vec::from_iter(lines.iter().map(|(line, lower)| (*line, without_digits(lower))));
        let mut errors = TABLE.plain_errors.iter().flat_map(|group| &group.texts);
        errors.find_map(|error| lines.iter().find_map(|(line, lower)| Some((*line, vec![find_words(lower, error)?]))))
    })
}

impl KnownError {
    /// Returns the place of each phrase, if the lowercase `message` has all of them.
    fn find(&self, message: &str) -> Option<Vec<Range<usize>>> {
        let place = |text: &str| message.find(text).map(|start| start..start.saturating_add(text.len()));
        self.phrases.iter().map(|phrase| phrase.split('|').find_map(place)).collect()
    }
}

/// Finds `words` in `line`, except as a part of a longer word or number.
fn find_words(line: &str, words: &str) -> Option<Range<usize>> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '#';
    let mut places = line.match_indices(words).map(|(start, _)| start..start.saturating_add(words.len()));
    places.find(|place| !line[..place.start].ends_with(is_in_word) && !line[place.end..].starts_with(is_in_word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_has_a_source_and_matches_only_its_failing_line() {
        let table = squall_api::manifest::parse(include_str!("known_errors.yaml")).unwrap();
        for error in table["errors"].as_array().unwrap() {
            let field = |name: &str| error[name].as_str().unwrap();
            assert!(field("source").contains('/'), "{error}");
            assert_eq!(meaning_of(field("failing")), Some(field("meaning")), "{error}");
            assert_eq!(meaning_of(field("lookAlike")), None, "{error}");
        }
    }

    #[test]
    fn each_plain_error_is_recognized_as_a_whole() {
        for text in TABLE.plain_errors.iter().flat_map(|group| &group.texts) {
            let line = text.replace('#', "5");
            let whole = 0..line.len();
            assert_eq!(recognize(&line), Some((line.as_str(), vec![whole])), "an earlier entry hides {text}");
        }
    }
}

//! Reads a YAML file of settings. Each error names the key and the expected value.

use std::marker::PhantomData;

use serde::de::{self, Deserialize, DeserializeOwned, Deserializer};
use squall_api::manifest::{self, ParseError};

/// Translates the type names in the YAML parser's errors into descriptions for the user.
const EXPECTED_VALUES: [(&[&str], &str); 6] = [
    (&["sequence start", "expected a sequence"], "a list, such as `[a, b]`"),
    (&["mapping start", "expected struct"], "a mapping, such as `{key: value}`"),
    (&["invalid bool"], "`true` or `false`"),
    (
        &["invalid u8", "invalid u16", "invalid u32", "invalid u64"],
        "a whole number that is neither negative nor too large",
    ),
    (&["invalid i32", "invalid i64", "invalid f"], "a number"),
    (&["string scalar", "into string", "path string", "tagged enum"], "a single value"),
];
/// The prefix that distinguishes the error of a [`FailingKey`] from a syntax error.
const KEY_MARK: &str = "key ";

/// Finds the key at which `T` fails to deserialize. The error message is the path of that key.
struct FailingKey<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for FailingKey<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match serde_path_to_error::deserialize::<D, T>(deserializer) {
            Ok(_) => Ok(Self(PhantomData)),
            Err(error) => Err(de::Error::custom(format!("{KEY_MARK}{}", error.path()))),
        }
    }
}

/// Parses the text of the file `name`.
pub fn read<T: DeserializeOwned>(text: &str, name: &str) -> Result<T, String> {
    manifest::typed(text).map_err(|error| {
        let (position, message) = split(&error);
        let expected = EXPECTED_VALUES.iter().find(|(words, _)| words.iter().any(|word| message.contains(word)));
        let message = expected.map_or_else(
            || message.replace("unknown variant", "unknown value"),
            |(_, value)| format!("expected {value}"),
        );
        let marked = manifest::typed::<FailingKey<T>>(text).err().map(|error| split(&error).1).unwrap_or_default();
        match marked.strip_prefix(KEY_MARK).map(|key| key.trim_matches(['.', '?'])) {
            Some(key) if !message.starts_with(key) => format!("{name}{position}: {key}: {message}"),
            _ => format!("{name}{position}: {message}"),
        }
    })
}

/// Splits an error into its position and its message. The position looks like `:3:5`, or is empty.
fn split(error: &ParseError) -> (String, String) {
    let text = error.in_file("");
    let (position, message) = text.split_once(": ").unwrap_or(("", &text));
    (position.to_owned(), message.to_owned())
}

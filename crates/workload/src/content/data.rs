//! The entries of a ConfigMap or a Secret.

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

/// The entries by their keys. In a Secret, an entry of `stringData` replaces the entry of `data` with the same key.
#[derive(Debug, Clone)]
pub struct Data(BTreeMap<String, DataEntry>);

/// One value of a ConfigMap or a Secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataEntry {
    /// The field that has the entry: `data`, `binaryData` or `stringData`.
    pub field: &'static str,
    /// The value as written in the object, before any base64 decoding.
    pub written: String,
    is_encoded: bool,
}

impl Data {
    pub const EMPTY: Self = Self(BTreeMap::new());

    pub fn read(json: &Value) -> Self {
        let fields = [("data", json["kind"] == "Secret"), ("binaryData", true), ("stringData", false)];
        let entries = fields.into_iter().flat_map(|(field, is_encoded)| {
            json[field].as_object().into_iter().flatten().map(move |(key, value)| {
                let written = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                (key.clone(), DataEntry { field, written, is_encoded })
            })
        });
        Self(entries.collect())
    }

    /// Whether there are no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the entry for `key`.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&DataEntry> {
        self.0.get(key)
    }

    /// Whether an entry has this key.
    #[must_use]
    pub fn contains_key(&self, key: &str) -> bool {
        self.0.contains_key(key)
    }

    /// Returns the keys.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns the keys and the values of the entries that are text.
    pub fn texts(&self) -> impl Iterator<Item = (&str, Cow<'_, str>)> {
        self.0.iter().filter_map(|(key, entry)| Some((key.as_str(), entry.text()?)))
    }
}

impl DataEntry {
    /// Returns the value as a container sees it; `None` if it is binary.
    #[must_use]
    pub fn text(&self) -> Option<Cow<'_, str>> {
        match self.is_encoded {
            true => {
                String::from_utf8(BASE64_STANDARD.decode(self.written.replace('\n', "")).ok()?).ok().map(Cow::Owned)
            }
            false => Some(Cow::Borrowed(&self.written)),
        }
    }
}

//! A list of words or numbers, with its source. Its methods match a text against the list.

use serde::Deserialize;

/// A list with its source.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct List<T> {
    /// The document that the list comes from. If there is no such document, the value is `naming convention` or
    /// `general knowledge`.
    pub source: String,
    /// The entries.
    pub items: Vec<T>,
}

/// A list of words.
pub type Words = List<String>;

impl List<i32> {
    /// Whether the list contains `number`.
    #[must_use]
    pub fn contains(&self, number: i32) -> bool {
        self.items.contains(&number)
    }
}

impl Words {
    /// Returns the words in their order.
    pub fn iter(&self) -> impl Iterator<Item = &str> + Clone {
        self.items.iter().map(String::as_str)
    }

    /// Whether the list has exactly this word.
    #[must_use]
    pub fn contains(&self, word: &str) -> bool {
        self.iter().any(|item| item == word)
    }

    /// Whether one of the words occurs anywhere in `text`.
    #[must_use]
    pub fn occurs_in(&self, text: &str) -> bool {
        self.iter().any(|item| text.contains(item))
    }

    /// Returns the first word that is a suffix of `text`.
    #[must_use]
    pub fn suffix_of(&self, text: &str) -> Option<&str> {
        self.iter().find(|item| text.ends_with(item))
    }
}

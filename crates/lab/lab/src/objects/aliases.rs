//! Replaces the generated names and UIDs of a run, so that its objects can be matched with those of other runs.

use std::collections::HashMap;

use super::Change;
use crate::tap::name_pattern;

/// The length of a UID and the maximum length of a name.
const UID_LEN: usize = 36;
const MAX_NAME_LEN: usize = 253;

/// Maps the generated names and UIDs of a run to aliases that are the same in every run.
#[derive(Default)]
pub struct Aliases(HashMap<String, String>);

impl Aliases {
    /// Returns the aliases of the objects that `changes` create. `is_invented` gets a kind and a name, and says whether
    /// a client has made that name up for this run.
    pub fn of(changes: &[Change], is_invented: impl Fn(&'static str, &str) -> bool) -> Self {
        let mut aliases = Self::default();
        for change in changes.iter().filter(|change| change.is_new) {
            let name = change.meta("name");
            let mut alias = aliases.apply_to(&name_pattern(name, change.meta("generateName")));
            if !alias.contains('*') && is_invented(change.kind.info().kind, &alias) {
                alias = "*".to_owned();
            }
            aliases.0.extend((alias != name).then(|| (name.to_owned(), alias)));
            aliases.0.insert(change.meta("uid").to_owned(), "*".to_owned());
        }
        aliases
    }

    /// Returns a name for the object that is the same in every run, such as `Pod default/web-*`.
    pub fn object_name(&self, change: &Change) -> String {
        let qualified_name = [change.meta("namespace"), change.meta("name")].map(|name| self.apply_to(name)).join("/");
        format!("{} {}", change.kind.info().kind, qualified_name.trim_start_matches('/'))
    }

    /// Replaces the names and UIDs in `text` with their aliases. This includes a name at the start of a longer word,
    /// and a UID at the end of one.
    pub fn apply_to(&self, text: &str) -> String {
        let is_separator = |character: char| !character.is_ascii_alphanumeric() && character != '-';
        let replaced = text.split_inclusive(is_separator).map(|piece| {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let ends =
                word.match_indices('-').map(|(end, _)| end).chain([word.len()]).filter(|end| *end <= MAX_NAME_LEN);
            let prefix_replaced = ends.rev().find_map(|end| Some(self.0.get(&word[..end])?.clone() + &word[end..]));
            let suffix_replaced = || {
                let (prefix, uid) = word.split_at(word.len().checked_sub(UID_LEN)?);
                Some(format!("{prefix}{}", self.0.get(uid)?))
            };
            prefix_replaced.filter(|_| !word.is_empty()).or_else(suffix_replaced).unwrap_or_else(|| word.to_owned())
                + separator
        });
        replaced.collect()
    }
}

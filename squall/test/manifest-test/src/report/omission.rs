//! Merges the "not tested" statements that give the same reason.

use std::collections::{BTreeMap, BTreeSet};

use squall_objects::escape::visible;

use crate::phrases::first_of;

/// A merged statement lists this many objects by name.
const MAX_NAMES: usize = 12;

/// One "not tested" statement. Its objects belong to one chart, overlay or group of manifests.
#[derive(Debug, Clone)]
pub struct Omission {
    /// The whole statement, as the report lists it.
    pub sentence: String,
    pub names: Vec<String>,
    pub reason: String,
}

impl Omission {
    pub fn new(what: String, reason: &str) -> Self {
        Self { sentence: visible(&format!("{what} ({reason})")), names: vec![what], reason: reason.to_owned() }
    }
}

/// Returns a shortened copy of `sentences`. If several `omissions` have the same reason, their sentences are merged
/// into one.
pub fn merged(sentences: &[String], omissions: &[Omission]) -> Vec<String> {
    let mut by_reason: BTreeMap<&str, Vec<&Omission>> = BTreeMap::new();
    omissions.iter().for_each(|omission| by_reason.entry(&omission.reason).or_default().push(omission));
    by_reason.retain(|_, group| group.len() > 1);
    let replaced = BTreeSet::from_iter(by_reason.values().flatten().map(|omission| &omission.sentence));
    let replacements = by_reason.iter().map(|(reason, group)| {
        let names = BTreeSet::from_iter(group.iter().flat_map(|omission| omission.names.clone()));
        visible(&format!("{} ({reason})", first_of(&Vec::from_iter(names), MAX_NAMES)))
    });
    sentences.iter().filter(|sentence| !replaced.contains(sentence)).cloned().chain(replacements).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shared_reason_is_merged() {
        let omissions = [("a", "UDP"), ("b", "unknown"), ("c", "UDP")].map(|(name, reason)| Omission {
            sentence: format!("about {name}"),
            names: vec![name.to_owned()],
            reason: reason.to_owned(),
        });
        let sentences = ["a chart", "about a", "about b", "about c"].map(str::to_owned);
        assert_eq!(merged(&sentences, &omissions), ["a chart", "about b", "a, c (UDP)"]);
    }
}

//! Recognizes the names that a client makes up in each run, such as that of a Job with the time or a revision in it.

use std::collections::BTreeSet;

/// Names such as `Job default/migrate-17`.
pub type Names<'a> = BTreeSet<&'a str>;

/// Maps made-up names to patterns such as `Job default/migrate-*`.
#[derive(Debug, Default)]
pub struct InventedNames {
    stable: BTreeSet<String>,
    /// The start and the end of each pattern.
    patterns: BTreeSet<(String, String)>,
}

impl InventedNames {
    /// Learns from the names in two runs without faults.
    pub fn of_runs(one: &Names<'_>, other: &Names<'_>) -> Self {
        let patterns = one.difference(other).filter_map(|name| Some(pattern(name, twin(name, &(other - one))?)));
        Self { stable: one.intersection(other).map(|name| (*name).to_owned()).collect(), patterns: patterns.collect() }
    }

    /// Learns from the new names that an update and its repetition have created.
    pub fn add_repetition(&mut self, first: &Names<'_>, second: &Names<'_>) {
        for name in second {
            if let Some(twin) = twin(name, first).filter(|twin| common_start(name, twin).len() > scope(name).len()) {
                self.stable.remove(twin);
                self.patterns.insert(pattern(name, twin));
            }
        }
    }

    /// Returns the pattern of a made-up name.
    pub fn pattern_of(&self, name: &str) -> Option<String> {
        let fits = |(start, end): &&(String, String)| name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end));
        let fitting = self.patterns.iter().filter(|_| !self.stable.contains(name)).filter(fits);
        fitting.max_by_key(|(start, end)| start.len() + end.len()).map(|(start, end)| format!("{start}*{end}"))
    }

    /// Returns a name that is the same in every run.
    pub fn general(&self, name: &str) -> String {
        self.pattern_of(name).unwrap_or_else(|| name.to_owned())
    }
}

/// Returns a name without its kind and its namespace.
pub fn own_part(name: &str) -> &str {
    &name[scope(name).len()..]
}

/// Returns the kind and the namespace, with the separator after them.
fn scope(name: &str) -> &str {
    &name[..name.find('/').or(name.find(' ')).map_or(0, |index| index + 1)]
}

/// Returns the most similar name of the same kind and namespace.
fn twin<'a>(name: &str, candidates: &Names<'a>) -> Option<&'a str> {
    let similarity = |other: &&str| {
        let (start, end) = pattern(name, other);
        (start.len() + end.len(), common_start(name, other).len())
    };
    candidates.iter().copied().filter(|other| scope(other) == scope(name)).max_by_key(similarity)
}

/// Returns the whole words with which two names start, and those with which they end.
fn pattern(one: &str, other: &str) -> (String, String) {
    let mut start = common_start(one, other).trim_end_matches(char::is_alphanumeric);
    // The leading parts of a date change too, only more slowly.
    while start.len() > scope(one).len() {
        let rest = start.trim_end_matches(['-', '.']).trim_end_matches(|letter: char| letter.is_ascii_digit());
        if rest == start || rest.ends_with(char::is_alphanumeric) {
            break;
        }
        start = rest;
    }
    let (one, other) = (&one[start.len()..], &other[start.len()..]);
    let same = one.chars().rev().zip(other.chars().rev()).take_while(|(one, other)| one == other);
    let end = &one[one.len() - same.map(|(letter, _)| letter.len_utf8()).sum::<usize>()..];
    (start.to_owned(), end.trim_start_matches(char::is_alphanumeric).to_owned())
}

fn common_start<'a>(one: &'a str, other: &str) -> &'a str {
    let same = one.chars().zip(other.chars()).take_while(|(one, other)| one == other);
    &one[..same.map(|(letter, _)| letter.len_utf8()).sum::<usize>()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_vary_get_a_pattern() {
        let one = ["Job a/db-171-seed", "Job a/db-171-check", "Job a/db-old-seed", "Node x7", "Secret a/key-2"];
        let other = ["Job a/db-174-seed", "Job a/db-174-check", "Job a/db-old-seed", "Node y8", "Secret a/key-2"];
        let mut names = InventedNames::of_runs(&one.into(), &other.into());
        names.add_repetition(&["Secret a/key-2"].into(), &["Secret a/key-3", "Secret a/backup"].into());
        names.add_repetition(&["Job c/dump-2027-01-05-17"].into(), &["Job c/dump-2027-01-05-19"].into());
        for (name, expected) in [
            ("Job c/dump-2027-01-06-00", "Job c/dump-*"),
            ("Job a/db-180-seed", "Job a/db-*-seed"),
            ("Job a/db-180-check", "Job a/db-*-check"),
            ("Job a/db-old-seed", "Job a/db-old-seed"),
            ("Job b/db-180-seed", "Job b/db-180-seed"),
            ("Node z9", "Node *"),
            ("Secret a/key-2", "Secret a/key-*"),
            ("Secret a/backup", "Secret a/backup"),
        ] {
            assert_eq!(names.general(name), expected);
        }
    }
}

//! Shortens names and versions, keeping the part that tells them apart.

use std::collections::{BTreeMap, BTreeSet};

/// A hexadecimal word of at least this length is a digest or a commit ID.
const MIN_HASH_LENGTH: usize = 20;

/// Shortens the digests and commit IDs in a version: `1.2@sha256:0123456789…` becomes `1.2@0123456…cdef`.
pub fn short_version(version: &str) -> String {
    let is_separator = |letter: char| !letter.is_ascii_hexdigit();
    let shorten = |part: &str| match part.trim_end_matches(is_separator).len() {
        length @ MIN_HASH_LENGTH.. => format!("{}…{}", &part[..7], &part[length - 4..]),
        _ => part.to_owned(),
    };
    version.replace("sha256:", "").split_inclusive(is_separator).map(shorten).collect()
}

/// Returns a different label for each name. A label has at most `width` characters, unless that would be ambiguous.
pub fn labels(names: impl Iterator<Item = String>, width: usize) -> BTreeMap<String, String> {
    let names: Vec<String> = names.collect::<BTreeSet<_>>().into_iter().collect();
    let mut by_label: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for (index, name) in names.iter().enumerate() {
        // In a sorted list, a name shares its longest prefix with a neighbor.
        let neighbors = [index.checked_sub(1), Some(index + 1)].into_iter().filter_map(|index| names.get(index?));
        let shared = neighbors.map(|other| name.chars().zip(other.chars()).take_while(|(a, b)| a == b).count());
        by_label.entry(excerpt(name, shared.max().unwrap_or(0), width)).or_default().push(name);
    }
    let pairs = by_label.iter().flat_map(|(label, names)| {
        names.iter().map(move |&name| (name.clone(), if names.len() == 1 { label.clone() } else { name.clone() }))
    });
    pairs.collect()
}

/// Returns at most `width` characters of a name, including the character at the index `difference`.
fn excerpt(name: &str, difference: usize, width: usize) -> String {
    let letters: Vec<char> = name.chars().collect();
    if letters.len() <= width {
        return name.to_owned();
    }
    let difference = difference.min(letters.len() - 1);
    // Start at the word that differs, or else as close to it as the two ellipses allow.
    let word = letters[..difference].iter().rposition(|letter| "-_/@".contains(*letter)).map_or(0, |index| index + 1);
    let start = word.max((difference + 3).saturating_sub(width));
    let mut shown: Vec<char> = (start > 0).then_some('…').into_iter().chain(letters[start..].iter().copied()).collect();
    if shown.len() > width {
        shown.truncate(width.saturating_sub(1));
        shown.push('…');
    }
    shown.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hashes_are_shortened_in_a_version() {
        let hash = "0123456789abcdef".repeat(4);
        assert_eq!(short_version(&format!("sha256:{hash}")), "0123456…cdef");
        assert_eq!(short_version(&format!("1.2@sha256:{hash}")), "1.2@0123456…cdef");
        assert_eq!(short_version(&format!("한{hash}글")), "한0123456…cdef글");
        assert_eq!(short_version("20260101120000-debian-12"), "20260101120000-debian-12");
    }

    #[test]
    fn labels_keep_the_part_that_differs() {
        for (names, expected) in [
            ("db web", "db web"),
            ("shop-platform-api shop-platform-notifications", "…api …notificati…"),
            ("cert-manager-x cert-manager-x-webhook", "…x …x-webhook"),
            ("7.4.1-debian-12-r0 7.4.2-debian-12-r0", "7.4.1-debia… 7.4.2-debia…"),
            ("202601011200001 202601011200002", "…1011200001 …1011200002"),
            ("a-platform-api a-platform-web b-platform-api b-platform-db", "a-platform-api …web b-platform-api …db"),
        ] {
            let labels: Vec<String> = labels(names.split(' ').map(str::to_owned), 12).into_values().collect();
            assert_eq!(labels.join(" "), expected);
        }
    }
}

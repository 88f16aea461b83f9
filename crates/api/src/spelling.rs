//! Suggests the known word that is closest to a misspelled word.

/// Longer words are not compared.
const MAX_WORD_LENGTH: usize = 100;

/// Returns the known word that is closest to `word`, or `None` if no word is close enough.
///
/// The distance is the number of inserted, deleted, substituted or transposed letters.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let max_distance = match word.chars().take(MAX_WORD_LENGTH.saturating_add(1)).count() {
        0..=2 => return None,
        3..=5 => 1,
        6..=11 => 2,
        12..=MAX_WORD_LENGTH => 3,
        _ => return None,
    };
    let distance = |other: &str| {
        let other: String = other.chars().take(MAX_WORD_LENGTH).collect();
        strsim::osa_distance(word, &other)
    };
    known
        .into_iter()
        .map(|other| (distance(other), other))
        .filter(|(distance, _)| *distance <= max_distance)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, other)| other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_corrects_misspelled_words() {
        let commands = ["get", "set", "create", "delete", "describe", "rollout", "logs", "apply"];
        for (word, expected) in [
            ("gte", Some("get")),
            ("crate", Some("create")),
            ("discribe", Some("describe")),
            ("rolluot", Some("rollout")),
            ("aplly", Some("apply")),
            ("lgos", Some("logs")),
            ("frobnicate", None),
            ("g", None),
            ("", None),
        ] {
            assert_eq!(nearest(word, commands), expected, "{word}");
        }
        assert_eq!(nearest(&"x".repeat(1 << 20), commands), None);
    }
}

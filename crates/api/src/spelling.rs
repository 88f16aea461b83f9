//! Suggests the known word that is closest to a misspelled word.

/// Longer words are not compared.
const MAX_WORD_LENGTH: usize = 100;

/// Returns the known word that is closest to `word`, or `None` if no word is close enough.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let letters: Vec<char> = word.chars().take(MAX_WORD_LENGTH.saturating_add(1)).collect();
    let max_distance = match letters.len() {
        0..=2 => return None,
        3..=5 => 1,
        6..=11 => 2,
        12..=MAX_WORD_LENGTH => 3,
        _ => return None,
    };
    let distance = |other: &str| {
        let other: Vec<char> = other.chars().take(MAX_WORD_LENGTH).collect();
        edit_distance(&letters, &other)
    };
    known
        .into_iter()
        .map(|other| (distance(other), other))
        .filter(|(distance, _)| *distance <= max_distance)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, other)| other)
}

/// Returns the edit distance: the number of inserted, deleted, substituted or transposed letters.
fn edit_distance(one: &[char], other: &[char]) -> usize {
    let increment = |count: usize| count.saturating_add(1);
    let mut before: Vec<usize> = Vec::new();
    let mut above: Vec<usize> = (0..=other.len()).collect();
    for (i, letter) in one.iter().enumerate() {
        let mut row = vec![increment(i)];
        for (j, theirs) in other.iter().enumerate() {
            let changed = above[j].saturating_add(usize::from(letter != theirs));
            let mut best = changed.min(increment(above[increment(j)])).min(increment(row[j]));
            if let (Some(i), Some(j)) = (i.checked_sub(1), j.checked_sub(1))
                && (one[i], *letter) == (*theirs, other[j])
            {
                best = best.min(increment(before[j]));
            }
            row.push(best);
        }
        before = std::mem::replace(&mut above, row);
    }
    above.last().copied().unwrap_or_default()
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

//! Suggests the known word that is closest to a misspelled word.

/// Longer words are not compared.
const LONGEST: usize = 100;

/// Returns the known word that is closest to `word`, or `None` if no word is close enough.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let letters: Vec<char> = word.chars().take(LONGEST.saturating_add(1)).collect();
    let most = match letters.len() {
        0..=2 => return None,
        3..=5 => 1,
        6..=11 => 2,
        12..=LONGEST => 3,
        _ => return None,
    };
    let far = |other: &str| {
        let other: Vec<char> = other.chars().take(LONGEST).collect();
        mistakes(&letters, &other)
    };
    known
        .into_iter()
        .map(|other| (far(other), other))
        .filter(|(far, _)| *far <= most)
        .min_by_key(|(far, _)| *far)
        .map(|(_, other)| other)
}

/// Returns the edit distance: the number of inserted, deleted, substituted or transposed letters.
fn mistakes(one: &[char], other: &[char]) -> usize {
    let more = |count: usize| count.saturating_add(1);
    let mut before: Vec<usize> = Vec::new();
    let mut above: Vec<usize> = (0..=other.len()).collect();
    for (i, letter) in one.iter().enumerate() {
        let mut row = vec![more(i)];
        for (j, theirs) in other.iter().enumerate() {
            let changed = above[j].saturating_add(usize::from(letter != theirs));
            let mut least = changed.min(more(above[more(j)])).min(more(row[j]));
            if let (Some(i), Some(j)) = (i.checked_sub(1), j.checked_sub(1))
                && (one[i], *letter) == (*theirs, other[j])
            {
                least = least.min(more(before[j]));
            }
            row.push(least);
        }
        before = std::mem::replace(&mut above, row);
    }
    above.last().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_word_is_known_again() {
        let verbs = ["get", "set", "create", "delete", "describe", "rollout", "logs", "apply"];
        for (word, meant) in [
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
            assert_eq!(nearest(word, verbs), meant, "{word}");
        }
        assert_eq!(nearest(&"x".repeat(1 << 20), verbs), None);
    }
}

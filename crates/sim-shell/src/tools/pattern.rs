//! Shell patterns, as in `case` and `[[ … ]]`: `*`, `?` and `[…]`.

/// If a string or pattern is longer than this, the two are compared literally.
const MAX_LEN: usize = 2_048;

/// Returns whether `text` matches `pattern`.
pub fn matches(pattern: &str, text: &str) -> bool {
    if pattern.len() > MAX_LEN || text.len() > MAX_LEN {
        return pattern == text;
    }
    let pattern: Vec<char> = pattern.chars().collect();
    let text: Vec<char> = text.chars().collect();
    let mut pattern = pattern.as_slice();
    let mut text = text.as_slice();
    // The point to backtrack to, as a pair: the rest of the pattern after the most recent `*`, and the part of the text
    // that this `*` has not consumed yet.
    let mut star: Option<(&[char], &[char])> = None;
    loop {
        match (pattern.split_first(), text.split_first()) {
            (None, None) => return true,
            (Some(('*', rest)), _) => {
                star = Some((rest, text));
                pattern = rest;
                continue;
            }
            (Some(_), Some((next, after))) => {
                if let Some(rest) = match_char(pattern, *next) {
                    (pattern, text) = (rest, after);
                    continue;
                }
            }
            _ => {}
        }
        // Backtrack: let the last `*` consume one more character.
        let Some((rest, [_, after @ ..])) = star else { return false };
        star = Some((rest, after));
        (pattern, text) = (rest, after);
    }
}

/// Matches the first element of `pattern` against one character, and returns the remaining pattern.
fn match_char(pattern: &[char], ch: char) -> Option<&[char]> {
    let (first, rest) = pattern.split_first()?;
    let end = rest.iter().skip(1).position(|next| *next == ']').map(|at| at.saturating_add(1));
    match (first, end) {
        ('?', _) => Some(rest),
        ('[', Some(end)) => {
            let set = rest.get(..end)?;
            let rest = rest.get(end.saturating_add(1)..)?;
            let (is_negated, set) = match set.split_first() {
                Some(('!' | '^', set)) => (true, set),
                _ => (false, set),
            };
            let mut ranges = set.windows(3).filter(|range| range.get(1) == Some(&'-'));
            let is_in = set.contains(&ch)
                || ranges.any(|range| range.first().is_some_and(|from| *from <= ch) && range.last() >= Some(&ch));
            (is_in != is_negated).then_some(rest)
        }
        (first, _) => (*first == ch).then_some(rest),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_like_shell_globs() {
        for (pattern, text, expected) in [
            ("", "", true),
            ("*", "", true),
            ("a*c", "abcbc", true),
            ("a*c", "abcb", false),
            ("*.svc", "db.svc", true),
            ("?b", "ab", true),
            ("?b", "b", false),
            ("[a-c]*", "b1", true),
            ("[!a-c]*", "b1", false),
            ("2[0-9][0-9]", "204", true),
            ("[", "[", true),
        ] {
            assert_eq!(matches(pattern, text), expected, "{pattern} {text}");
        }
        assert!(!matches(&"*a".repeat(1_000), &"a".repeat(999)));
    }
}

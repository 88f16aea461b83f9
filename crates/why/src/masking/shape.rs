//! Tells by their form which texts Squall's own sentences could contain. The form never shows that a text is no password.

/// A longer number may be a PIN.
const MAX_DIGITS: usize = 3;
const UNITS: [&str; 11] = ["", "%", "Gi", "Ki", "Mi", "h", "m", "min", "ms", "s", "x"];
/// The most letters in a word of a sentence, or in a part of a name like `minReadySeconds`.
const MAX_LETTERS: usize = 15;
/// The fewest letters in an inner part of such a name. Random letters rarely have only parts of this length.
const MIN_PART_LETTERS: usize = 3;

/// Returns whether `text` has the form of one word, such as `seconds`, `Ready`, `PASS` or `preStop`.
pub fn is_word(text: &str) -> bool {
    if text.bytes().all(|byte| byte.is_ascii_uppercase()) {
        return text.len() <= MAX_LETTERS;
    }
    // The first letter of each part is cut off.
    let Some(rest) = text.strip_prefix(|letter: char| letter.is_ascii_alphabetic()) else { return false };
    let parts = Vec::from_iter(rest.split(|letter: char| letter.is_ascii_uppercase()));
    let mut inner_parts = parts.iter().skip(1).rev().skip(1);
    parts.iter().all(|part| part.len() < MAX_LETTERS && part.bytes().all(|byte| byte.is_ascii_lowercase()))
        && inner_parts.all(|part| part.len().saturating_add(1) >= MIN_PART_LETTERS)
        && !rest.ends_with(|letter: char| letter.is_ascii_uppercase())
}

/// Returns whether `text` is one character, or a small number such as `5`, `30s` or `v2`.
pub fn is_trivial(text: &str) -> bool {
    let word = text.strip_prefix('v').unwrap_or(text);
    let (number, unit) = word.split_at(word.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(word.len()));
    text.chars().nth(1).is_none() || ((1..=MAX_DIGITS).contains(&number.len()) && UNITS.contains(&unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_and_small_numbers_are_told_from_other_texts() {
        for (texts, expected) in [
            ("seconds,Ready,PASS,pullsIn,terminationGracePeriodSeconds,5,503,30s,256Mi,25%,v2,1.5", true),
            ("hunter2,open the door,my-password,qZxTw,qzjxkvwfpgqzjxkv,k9Z,4711,1.2.3,12ab", false),
        ] {
            assert_eq!(texts.split(',').find(|text| (is_word(text) || is_trivial(text)) != expected), None);
        }
    }
}

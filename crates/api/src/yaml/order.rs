//! The order of keys in Kubernetes' YAML output: symbols, then numbers by value, then letters.

/// A token of a key. The variants are in sort order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Token<'a> {
    Symbol(char),
    /// A number: the count of its significant digits, those digits, and its length with leading zeros.
    Number(usize, &'a str, usize),
    Letter(char),
}

/// Compares two keys. Kubernetes' order is not transitive for keys such as `a10`, `a1b` and `a2`, but this order is.
pub fn compare(first: &str, second: &str) -> std::cmp::Ordering {
    tokens(first).cmp(tokens(second))
}

fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let after = rest.trim_start_matches(|character: char| character.is_ascii_digit());
        let number = rest.strip_suffix(after).unwrap_or_default();
        if !number.is_empty() {
            rest = after;
            let digits = number.trim_start_matches('0');
            return Some(Token::Number(digits.len(), digits, number.len()));
        }
        let mut characters = rest.chars();
        let first = characters.next()?;
        rest = characters.as_str();
        Some(if first.is_alphabetic() { Token::Letter(first) } else { Token::Symbol(first) })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected order is that of kubectl.
    #[test]
    fn keys_sort_like_kubectl() {
        let keys = [
            "",
            "~",
            "1",
            "9",
            "10",
            "A",
            "B",
            "Z1",
            "a",
            "a\n",
            "a-1",
            "a.1",
            "a/1",
            "a: b",
            "a_1",
            "a1",
            "a1.b",
            "a01",
            "a2",
            "a10",
            "app",
            "app-x",
            "app.kubernetes.io/name",
            "appx",
            "b",
            "yes",
            "é",
        ];
        let mut sorted = keys;
        sorted.reverse();
        sorted.sort_by(|first, second| compare(first, second));
        assert_eq!(sorted, keys);
    }
}

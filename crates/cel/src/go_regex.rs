//! Regular expressions with Go's syntax, for schema patterns and CEL's `matches`.
//!
//! The `regex` crate accepts almost the same syntax. [`translate`] rewrites a pattern where the two differ:
//! - In Go, `\d`, `\w`, `\s` and `\b` match only ASCII.
//! - In Go, a brace that does not start a repetition is a literal.
//! - In Go, character classes have no set operations.
//!
//! Syntax that only the `regex` crate accepts is rejected.

use std::iter::Peekable;
use std::str::Chars;

use regex::{Regex, RegexBuilder};

/// Maximum repetition count.
const MAX_COUNT: u32 = 1000;

/// Compiles a pattern. Matching takes linear time. Fails if the compiled program exceeds `size` bytes.
pub fn compile(pattern: &str, size: usize) -> Result<Regex, String> {
    RegexBuilder::new(&translate(pattern)?).size_limit(size).build().map_err(|error| error.to_string())
}

/// The state of a translation.
struct Translator<'a> {
    rest: Peekable<Chars<'a>>,
    out: String,
}

/// The meaning of an escape sequence.
enum Escaped {
    /// A literal character.
    Literal(char),
    /// A character class, without its brackets.
    Class(String),
    /// An assertion, or quoted text.
    Other(String),
}

/// Translates a Go pattern to an equivalent pattern for the `regex` crate.
fn translate(pattern: &str) -> Result<String, String> {
    let mut translator = Translator { rest: pattern.chars().peekable(), out: String::with_capacity(pattern.len()) };
    // Whether the previous token was a repetition operator. Go rejects two in a row.
    let mut repeated = false;
    while let Some(next) = translator.rest.next() {
        let repeats = match next {
            '\\' => {
                match translator.escaped()? {
                    Escaped::Literal(literal) => translator.literal(literal),
                    Escaped::Class(class) => translator.out.push_str(&format!("[{class}]")),
                    Escaped::Other(other) => translator.out.push_str(&other),
                }
                false
            }
            '[' => {
                translator.class()?;
                false
            }
            '(' => {
                translator.group()?;
                false
            }
            '*' | '+' | '?' => {
                translator.out.push(next);
                true
            }
            '{' => translator.count()?,
            '}' | ']' => {
                translator.literal(next);
                false
            }
            other => {
                translator.out.push(other);
                false
            }
        };
        if repeats {
            if repeated {
                return Err("invalid nested repetition operator".to_owned());
            }
            if let Some(lazy) = translator.rest.next_if_eq(&'?') {
                translator.out.push(lazy);
            }
        }
        repeated = repeats;
    }
    Ok(translator.out)
}

impl Translator<'_> {
    /// Writes a literal character, in a form that is valid inside and outside a class.
    fn literal(&mut self, literal: char) {
        if literal.is_ascii() && !literal.is_ascii_alphanumeric() {
            self.out.push_str(&format!("\\x{{{:x}}}", u32::from(literal)));
        } else {
            self.out.push(literal);
        }
    }

    /// Parses an escape sequence after its backslash.
    fn escaped(&mut self) -> Result<Escaped, String> {
        let next = self.rest.next().ok_or("trailing backslash at end of expression")?;
        Ok(match next {
            'd' => Escaped::Class("0-9".to_owned()),
            'D' => Escaped::Class("^0-9".to_owned()),
            's' => Escaped::Class(r"\t\n\x0c\r ".to_owned()),
            'S' => Escaped::Class(r"^\t\n\x0c\r ".to_owned()),
            'w' => Escaped::Class("0-9A-Za-z_".to_owned()),
            'W' => Escaped::Class("^0-9A-Za-z_".to_owned()),
            'p' | 'P' => Escaped::Class(self.property(next == 'P')?),
            'b' => Escaped::Other(r"(?-u:\b)".to_owned()),
            'B' => Escaped::Other(r"(?-u:\B)".to_owned()),
            'A' | 'z' => Escaped::Other(format!("\\{next}")),
            'Q' => Escaped::Other(self.quoted()),
            'a' => Escaped::Literal('\x07'),
            'f' => Escaped::Literal('\x0c'),
            'n' => Escaped::Literal('\n'),
            'r' => Escaped::Literal('\r'),
            't' => Escaped::Literal('\t'),
            'v' => Escaped::Literal('\x0b'),
            'x' => Escaped::Literal(self.hexadecimal()?),
            '0'..='7' => Escaped::Literal(self.octal(next)?),
            other if other.is_ascii() && !other.is_ascii_alphanumeric() => Escaped::Literal(other),
            other => return Err(format!("invalid escape sequence: `\\{other}`")),
        })
    }

    /// Parses the name of a Unicode property, such as `L`, `{Greek}` or `{^Greek}`.
    fn property(&mut self, negated: bool) -> Result<String, String> {
        let name: String = match self.rest.next() {
            Some('{') => {
                let name = self.rest.by_ref().take_while(|next| *next != '}');
                name.collect()
            }
            Some(short) => short.to_string(),
            None => String::new(),
        };
        let (name, negated) = name.strip_prefix('^').map_or((name.as_str(), negated), |name| (name, !negated));
        // Go accepts only the exact names of categories and scripts, whereas the crate also accepts other spellings.
        let is_name = name.starts_with(|first: char| first.is_ascii_uppercase())
            && name.chars().all(|next| next.is_ascii_alphabetic() || next == '_');
        if !is_name {
            return Err(format!("invalid character class range: `\\p{{{name}}}`"));
        }
        Ok(format!("\\{}{{{name}}}", if negated { 'P' } else { 'p' }))
    }

    /// Parses quoted text after `\Q`, up to `\E` or the end.
    fn quoted(&mut self) -> String {
        let mut text = String::new();
        while let Some(next) = self.rest.next() {
            if next == '\\' && self.rest.next_if_eq(&'E').is_some() {
                break;
            }
            text.push(next);
        }
        regex::escape(&text)
    }

    fn hexadecimal(&mut self) -> Result<char, String> {
        let digits: String = if self.rest.next_if_eq(&'{').is_some() {
            self.rest.by_ref().take_while(|next| *next != '}').take(9).collect()
        } else {
            self.rest.by_ref().take(2).collect()
        };
        let number =
            u32::from_str_radix(&digits, 16).ok().filter(|_| !digits.starts_with('+')).and_then(char::from_u32);
        number.ok_or_else(|| format!("invalid escape sequence: `\\x{digits}`"))
    }

    /// Parses up to three octal digits. A single nonzero digit would be a backreference, which Go does not support.
    fn octal(&mut self, first: char) -> Result<char, String> {
        let mut digits = first.to_string();
        while digits.len() < 3
            && let Some(next) = self.rest.next_if(|next| ('0'..='7').contains(next))
        {
            digits.push(next);
        }
        if digits.len() == 1 && first != '0' {
            return Err(format!("invalid escape sequence: `\\{first}`"));
        }
        let number = u32::from_str_radix(&digits, 8).ok().and_then(char::from_u32);
        number.ok_or_else(|| format!("invalid escape sequence: `\\{digits}`"))
    }

    /// Translates a character class after its opening bracket.
    fn class(&mut self) -> Result<(), String> {
        self.out.push('[');
        if self.rest.next_if_eq(&'^').is_some() {
            self.out.push('^');
        }
        let mut is_first = true;
        loop {
            let next = self.rest.next().ok_or("missing closing ]")?;
            if next == ']' && !is_first {
                break;
            }
            is_first = false;
            if next == '[' && self.rest.peek() == Some(&':') && self.named() {
                continue;
            }
            let low = match self.element(next)? {
                Escaped::Literal(literal) => literal,
                Escaped::Class(class) | Escaped::Other(class) => {
                    self.out.push_str(&format!("[{class}]"));
                    continue;
                }
            };
            self.literal(low);
            // A hyphen before the closing bracket is a literal.
            let mut ahead = self.rest.clone();
            if ahead.next() == Some('-') && ahead.peek().is_some_and(|after| *after != ']') {
                self.rest = ahead;
                let high = self.rest.next().ok_or("missing closing ]")?;
                let Escaped::Literal(high) = self.element(high)? else {
                    return Err("invalid character class range".to_owned());
                };
                self.out.push('-');
                self.literal(high);
            }
        }
        self.out.push(']');
        Ok(())
    }

    /// Parses a class element that starts with `first`.
    fn element(&mut self, first: char) -> Result<Escaped, String> {
        if first != '\\' {
            return Ok(Escaped::Literal(first));
        }
        match self.escaped()? {
            Escaped::Other(_) => Err("invalid escape sequence in a character class".to_owned()),
            element => Ok(element),
        }
    }

    /// Copies a named class such as `[:alpha:]`, if one follows. Returns whether it did.
    fn named(&mut self) -> bool {
        let max_len = "[:^xdigit:]".len();
        let text: String = self.rest.clone().take(max_len).collect();
        let Some((name, _)) = text.strip_prefix(':').and_then(|text| text.split_once(":]")) else { return false };
        self.out.push_str(&format!("[:{name}:]"));
        // Skip the name, both colons and the closing bracket.
        self.rest.by_ref().take(name.chars().count().saturating_add(3)).for_each(drop);
        true
    }

    /// Translates the start of a group, and rejects the flags that the crate supports but Go does not.
    fn group(&mut self) -> Result<(), String> {
        self.out.push('(');
        let mut ahead = self.rest.clone();
        if ahead.next() != Some('?') || matches!(ahead.peek(), Some('P' | '<')) {
            return Ok(());
        }
        let flags: String = ahead.take_while(|next| !matches!(next, ':' | ')')).take(16).collect();
        if flags.is_empty() || flags.chars().all(|flag| "imsU-".contains(flag)) {
            return Ok(());
        }
        Err(format!("invalid or unsupported Perl syntax: `(?{flags}`"))
    }

    /// Translates a repetition count such as `{2,3}`, after its opening brace. If no count follows, writes the brace as
    /// a literal and returns `false`.
    fn count(&mut self) -> Result<bool, String> {
        let max_len = "1000,1000}".len();
        let text: String = self.rest.clone().take(max_len).collect();
        let numbers = text.split_once('}').map(|(count, _)| count.split_once(',').unwrap_or((count, count)));
        let number = |text: &str| text.parse::<u32>().ok().filter(|_| text.bytes().all(|digit| digit.is_ascii_digit()));
        let Some((Some(min), max)) = numbers.map(|(min, max)| (number(min), max)) else {
            self.literal('{');
            return Ok(false);
        };
        let max = match max {
            "" => min,
            max => match number(max) {
                Some(max) => max,
                None => {
                    self.literal('{');
                    return Ok(false);
                }
            },
        };
        if min > max || max > MAX_COUNT {
            return Err("invalid repeat count".to_owned());
        }
        self.out.push('{');
        self.out.extend(self.rest.by_ref().take_while(|next| *next != '}'));
        self.out.push('}');
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_semantics_match_go() {
        for (pattern, matching, other) in [
            (r"^\d+$", "123", "١٢٣"),
            (r"^\w+$", "az_09", "é"),
            (r"^[\w.-]+$", "a.b-c", "a b"),
            (r"^[^\d]$", "x", "1"),
            (r"^\S+\s$", "é ", "é\u{a0}"),
            (r"^\p{L}+$", "straße", "a1"),
            (r"^\p{^Greek}\pN$", "a1", "α1"),
            (r"^[\p{Lu}\P{L}]+$", "A1", "a"),
            (r"^[[a]$", "[", "b"),
            (r"^[a&&b]+$", "&", "c"),
            (r"^[]a]$", "]", "b"),
            (r"^[a-c-]$", "-", "d"),
            (r"^[[:alpha:]_]+$", "a_", "1"),
            (r"^[a\-z]$", "-", "b"),
            (r"^[+--]$", ",", "."),
            (r"^a{,2}$", "a{,2}", "aa"),
            (r"^{a}$", "{a}", "a"),
            (r"^a{2}$", "aa", "a{2}"),
            (r"^\<b\>$", "<b>", "b"),
            (r"^\Qa.b\E.$", "a.bc", "axbc"),
            (r"^\x41\x{42}\103$", "ABC", "abc"),
            (r"(?i)^straSSE$", "STRASSE", "STRASZE"),
            (r"^.\B.$", "éé", "é"),
            (r"\bb\b", "éb", "ab"),
            (r"^(?P<a>x)(?:y)(z)$", "xyz", "xy"),
            (r"^a+?b*?$", "aab", "c"),
        ] {
            let regex = compile(pattern, 1 << 17).unwrap_or_else(|error| panic!("{pattern}: {error}"));
            assert!(regex.is_match(matching), "{pattern} is {regex}, which does not match {matching:?}");
            assert!(!regex.is_match(other), "{pattern} is {regex}, which matches {other:?}");
        }
    }

    #[test]
    fn patterns_that_go_rejects_are_rejected() {
        for pattern in [
            "a**",
            "a{2}{3}",
            "a+*",
            "*a",
            "a{1001}",
            "a{3,2}",
            "[a",
            "(a",
            "a)",
            r"\1",
            r"\8",
            r"\y",
            r"\p{greek}",
            r"\p{}",
            r"[\b]",
            r"[a-\d]",
            "[b-a]",
            "(?x)a b",
            "(?=a)",
            "(?<!a)b",
            r"a\",
            r"\x{110000}",
            r"\xg",
            r"\é",
        ] {
            assert!(compile(pattern, 1 << 17).is_err(), "{pattern}");
        }
    }

    #[test]
    fn random_patterns_never_panic_and_translate_in_linear_size() {
        let mut random = fastrand::Rng::with_seed(1);
        let parts = [
            "\\", "[", "]", "^", "-", "{", "}", "1", ",", "(", "?", ":", "p", "L", "d", "Q", "E", "a", "é", "*", "&",
            "x",
        ];
        for _ in 0..20_000 {
            let pattern: String = (0..random.usize(..12)).map(|_| parts[random.usize(..parts.len())]).collect();
            if let Ok(text) = translate(&pattern) {
                assert!(text.len() <= 40 * pattern.len().max(1), "{pattern}: {text}");
                drop(compile(&pattern, 1 << 14));
            }
        }
    }
}

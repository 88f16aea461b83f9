//! Formats strings and numbers as Go does, so that error messages and results match Kubernetes. For example,
//! `string(1e6)` is `1e+06`.

use std::fmt::Write;

/// Quotes a string like Go's `%q`. Invalid UTF-8 is escaped in hexadecimal.
pub fn quoted(text: impl AsRef<[u8]>) -> String {
    let mut quoted = "\"".to_owned();
    for chunk in text.as_ref().utf8_chunks() {
        chunk.valid().chars().for_each(|c| push_escaped(&mut quoted, c));
        for byte in chunk.invalid() {
            let _ = write!(quoted, "\\x{byte:02x}");
        }
    }
    quoted.push('"');
    quoted
}

fn push_escaped(text: &mut String, c: char) {
    let _ = match c {
        '"' | '\\' => write!(text, "\\{c}"),
        _ if is_printable(c) => write!(text, "{c}"),
        '\x07' => write!(text, "\\a"),
        '\x08' => write!(text, "\\b"),
        '\x0c' => write!(text, "\\f"),
        '\n' => write!(text, "\\n"),
        '\r' => write!(text, "\\r"),
        '\t' => write!(text, "\\t"),
        '\x0b' => write!(text, "\\v"),
        _ if c.is_ascii() => write!(text, "\\x{:02x}", u32::from(c)),
        _ if u32::from(c) < 0x1_0000 => write!(text, "\\u{:04x}", u32::from(c)),
        _ => write!(text, "\\U{:08x}", u32::from(c)),
    };
}

/// Returns whether a character is a letter, mark, number, punctuation, symbol or space. These are the characters that
/// Rust's `escape_debug` leaves unescaped. It does escape a mark at the start of a string, so the check puts an `a` in
/// front.
fn is_printable(c: char) -> bool {
    if c.is_ascii() { (' '..='~').contains(&c) } else { format!("a{c}").escape_debug().count() == 2 }
}

/// Formats a number like Go's `%g`: with the shortest digits that round-trip, and with an exponent if the number is
/// very small or has more than six integer digits.
pub fn number(value: f64) -> String {
    if !value.is_finite() {
        let name = if value.is_nan() {
            "NaN"
        } else if value > 0.0 {
            "+Inf"
        } else {
            "-Inf"
        };
        return name.to_owned();
    }
    let scientific = format!("{value:e}");
    let parts = scientific.split_once('e').and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?)));
    match parts {
        Some((digits, exponent)) if !(-4..6).contains(&exponent) => {
            let sign = if exponent < 0 { '-' } else { '+' };
            format!("{digits}e{sign}{:02}", exponent.unsigned_abs())
        }
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use crate::go::*;

    #[test]
    fn string_quoting_matches_go() {
        for (text, expected) in [
            ("a'b\"c\\", r#""a'b\"c\\""#),
            ("\x07\x08\x0c\n\r\t\x0b\x00\x7f", r#""\a\b\f\n\r\t\v\x00\x7f""#),
            ("é 世 🐱 e\u{301}", "\"é 世 🐱 e\u{301}\""),
            ("\u{85}\u{a0}\u{200b}\u{e0001}", r#""\u0085\u00a0\u200b\U000e0001""#),
        ] {
            assert_eq!(quoted(text), expected, "{text}");
        }
        assert_eq!(quoted([b'a', 0xff, 0xc3]), r#""a\xff\xc3""#);
    }

    #[test]
    fn number_formatting_matches_go() {
        for (value, expected) in [
            (0.0, "0"),
            (-0.0, "-0"),
            (1.5, "1.5"),
            (123_456.0, "123456"),
            (1_234_567.0, "1.234567e+06"),
            (1e21, "1e+21"),
            (0.000_1, "0.0001"),
            (0.000_01, "1e-05"),
            (f64::NAN, "NaN"),
            (f64::INFINITY, "+Inf"),
            (f64::NEG_INFINITY, "-Inf"),
        ] {
            assert_eq!(number(value), expected);
        }
    }
}

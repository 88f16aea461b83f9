//! Chooses the YAML style of a string like kubectl. A string gets double quotes if it would parse as another type or
//! contains unprintable characters. It gets single quotes if it contains YAML indicators, such as `: ` or a leading
//! `*`.

use jiff::civil::Date;

/// The YAML 1.1 keywords for null, booleans, NaN and infinity. Some parsers ignore their case.
const KEYWORDS: &[&str] = &[
    "", "~", "null", "y", "yes", "true", "on", "n", "no", "false", "off", ".nan", "+.nan", "-.nan", ".inf", "+.inf",
    "-.inf",
];

/// The style of a string in a YAML document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScalarStyle {
    Plain,
    Quoted(char),
    /// A literal block scalar, introduced by `|`.
    Literal,
}

impl ScalarStyle {
    /// Returns the style for a string.
    pub fn of(text: &str) -> Self {
        let is_visible = |character: char| character == '\n' || is_printable(character);
        if !text.chars().all(is_visible) || text.contains(" \n") {
            Self::Quoted('"')
        } else if text.contains('\n') {
            if text.ends_with(' ') { Self::Quoted('"') } else { Self::Literal }
        } else if KEYWORDS.contains(&text.to_ascii_lowercase().as_str())
            || is_number(text)
            || is_base60(text)
            || is_time(text)
        {
            Self::Quoted('"')
        } else if has_indicators(text) {
            Self::Quoted('\'')
        } else {
            Self::Plain
        }
    }
}

/// Returns the escape sequence for a character in double quotes, or `None` if it needs no escape.
pub fn escaped(character: char) -> Option<String> {
    let name = match character {
        '\0' => '0',
        '\x07' => 'a',
        '\x08' => 'b',
        '\t' => 't',
        '\n' => 'n',
        '\x0b' => 'v',
        '\x0c' => 'f',
        '\r' => 'r',
        '\x1b' => 'e',
        '"' | '\\' => character,
        '\u{85}' => 'N',
        '\u{2028}' => 'L',
        '\u{2029}' => 'P',
        _ if is_printable(character) => return None,
        _ => {
            return Some(match u32::from(character) {
                code @ ..=0xff => format!("\\x{code:02X}"),
                code @ ..=0xffff => format!("\\u{code:04X}"),
                code => format!("\\U{code:08X}"),
            });
        }
    };
    Some(format!("\\{name}"))
}

fn is_printable(character: char) -> bool {
    matches!(character, ' '..='~' | '\u{a0}'..='\u{fffd}') && !matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}')
}

/// Returns whether the string contains YAML indicators that would end it or start another construct.
fn has_indicators(text: &str) -> bool {
    const LEADING_INDICATORS: &str = "#,[]{}&*!|>'\"%@`";
    text.starts_with(|first: char| first == ' ' || LEADING_INDICATORS.contains(first))
        || text.ends_with([' ', ':'])
        || text.starts_with("---")
        || text.starts_with("...")
        || matches!(text.split(' ').next(), Some("-" | "?" | ":"))
        || text.contains(": ")
        || text.contains(" #")
}

fn is_number(text: &str) -> bool {
    if !text.starts_with(|first: char| first.is_ascii_digit() || "+-.".contains(first)) {
        return false;
    }
    let text = if text.starts_with('.') { text.to_owned() } else { text.replace('_', "") };
    let digits = text.strip_prefix(['+', '-']).unwrap_or(&text);
    let radix = match digits.get(..2) {
        Some("0x" | "0X") => 16,
        Some("0o" | "0O") => 8,
        Some("0b" | "0B") => 2,
        _ => return text.parse::<f64>().is_ok_and(f64::is_finite),
    };
    digits.get(2..).is_some_and(|digits| u64::from_str_radix(digits, radix).is_ok())
}

/// Returns whether YAML 1.1 reads the string as a base-60 number, such as `12:30`.
fn is_base60(text: &str) -> bool {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let Some((first, rest)) = whole.split_once(':') else { return false };
    let first = first.strip_prefix(['+', '-']).unwrap_or(first);
    let are_digits = |text: &str| text.chars().all(|character| character.is_ascii_digit() || character == '_');
    first.starts_with(|first: char| first.is_ascii_digit())
        && are_digits(first)
        && are_digits(fraction)
        && rest.split(':').all(|part| matches!(up_to_two_digits(part), Some(0..60)))
}

/// Returns whether the string is a date or a timestamp.
fn is_time(text: &str) -> bool {
    let Some(end) = text.find(['T', 't', ' ']) else { return is_date(text) };
    let (day, time) = text.split_at(end);
    if !is_date(day) {
        return false;
    }
    if let Some(clock) = time.strip_prefix(' ') {
        return is_time_of_day(clock);
    }
    let Some(zone) = time.find(['Z', '+', '-']) else { return false };
    let (clock, zone) = time.split_at(zone);
    clock.get(1..).is_some_and(is_time_of_day) && (zone == "Z" || is_offset(zone))
}

fn is_date(text: &str) -> bool {
    let mut parts = text.split('-');
    let year = parts.next().filter(|year| year.len() == 4 && year.bytes().all(|byte| byte.is_ascii_digit()));
    let month = parts.next().and_then(up_to_two_digits);
    let day = parts.next().and_then(up_to_two_digits);
    match (year.and_then(|year| year.parse().ok()), month, day, parts.next()) {
        (Some(year), Some(month), Some(day), None) => Date::new(year, month, day).is_ok(),
        _ => false,
    }
}

/// Whether the text is a time like `15:04:05.9`.
fn is_time_of_day(text: &str) -> bool {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
    let parts: Vec<_> = whole.split(':').map(up_to_two_digits).collect();
    matches!(parts.as_slice(), [Some(0..24), Some(0..60), Some(0..60)])
        && !fraction.is_empty()
        && fraction.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether the string is a UTC offset such as `+01:00`.
fn is_offset(text: &str) -> bool {
    let parts = text.get(1..).and_then(|text| text.split_once(':'));
    parts.is_some_and(|(hours, minutes)| {
        let are_two_digits = hours.len() == 2 && minutes.len() == 2;
        are_two_digits && matches!((up_to_two_digits(hours), up_to_two_digits(minutes)), (Some(0..=24), Some(0..=60)))
    })
}

fn up_to_two_digits(text: &str) -> Option<i8> {
    let is_short = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_short)
}

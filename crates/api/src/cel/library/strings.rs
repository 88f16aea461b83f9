//! String functions. All indexes count characters, not bytes.

use crate::cel::core_functions;
use crate::cel::library::{MOST_BYTES, Outcome};
use crate::cel::value::Value;

/// Calls a string function, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    Some(match (function, args) {
        ("lowerAscii", [Value::String(text)]) => Ok(Value::from(text.to_ascii_lowercase().as_str())),
        ("upperAscii", [Value::String(text)]) => Ok(Value::from(text.to_ascii_uppercase().as_str())),
        ("trim", [Value::String(text)]) => Ok(Value::from(text.trim())),
        ("strings.quote", [Value::String(text)]) => Ok(Value::from(quoted(text).as_str())),
        ("charAt", [Value::String(text), Value::Int(at)]) => char_at(text, *at),
        ("substring", [Value::String(text), Value::Int(start)]) => part(text, *start, length(text).max(*start)),
        ("substring", [Value::String(text), Value::Int(start), Value::Int(end)]) => part(text, *start, *end),
        ("indexOf", [Value::String(text), Value::String(part)]) => first(text, part, 0),
        ("indexOf", [Value::String(text), Value::String(part), Value::Int(from)]) => first(text, part, *from),
        ("lastIndexOf", [Value::String(text), Value::String(part)]) => {
            let end = length(text);
            if part.is_empty() { Ok(Value::Int(end)) } else { last(text, part, end.saturating_sub(1).max(0)) }
        }
        ("lastIndexOf", [Value::String(text), Value::String(part), Value::Int(from)]) => last(text, part, *from),
        ("replace", [Value::String(text), Value::String(old), Value::String(new)]) => replaced(text, old, new, -1),
        ("replace", [Value::String(text), Value::String(old), Value::String(new), Value::Int(most)]) => {
            replaced(text, old, new, *most)
        }
        ("split", [Value::String(text), Value::String(separator)]) => Ok(split(text, separator, -1)),
        ("split", [Value::String(text), Value::String(separator), Value::Int(most)]) => {
            Ok(split(text, separator, *most))
        }
        ("join", [Value::List(items)]) => joined(items, ""),
        ("join", [Value::List(items), Value::String(separator)]) => joined(items, separator),
        _ => return None,
    })
}

fn length(text: &str) -> i64 {
    i64::try_from(text.chars().count()).unwrap_or(i64::MAX)
}

/// Returns the byte offset of a character index, or the length of the string if the index is past the end.
fn byte_at(text: &str, place: i64) -> usize {
    let place = usize::try_from(place).unwrap_or(0);
    text.char_indices().nth(place).map_or(text.len(), |(byte, _)| byte)
}

/// Returns the character index of a byte offset, or -1 for `None`.
fn place_of(text: &str, byte: Option<usize>) -> Value {
    Value::Int(byte.and_then(|byte| text.get(..byte)).map_or(-1, length))
}

fn outside<T>(place: i64) -> Result<T, String> {
    Err(format!("index out of range: {place}"))
}

fn char_at(text: &str, at: i64) -> Outcome {
    let length = length(text);
    if (0..=length).contains(&at) { part(text, at, at.saturating_add(1).min(length)) } else { outside(at) }
}

fn part(text: &str, start: i64, end: i64) -> Outcome {
    if start > end {
        return Err(format!("invalid substring range. start: {start}, end: {end}"));
    }
    let length = length(text);
    if let Some(place) = [start, end].into_iter().find(|place| !(0..=length).contains(place)) {
        return outside(place);
    }
    Ok(Value::from(text.get(byte_at(text, start)..byte_at(text, end)).unwrap_or_default()))
}

fn first(text: &str, part: &str, from: i64) -> Outcome {
    if part.is_empty() {
        return Ok(Value::Int(from));
    }
    if from < 0 {
        return outside(from);
    }
    let start = byte_at(text, from);
    let found = text.get(start..).and_then(|rest| rest.find(part));
    Ok(place_of(text, found.and_then(|found| found.checked_add(start))))
}

/// Returns the last index of `part` that is not after `from`.
fn last(text: &str, part: &str, from: i64) -> Outcome {
    if part.is_empty() {
        return Ok(Value::Int(from));
    }
    if from < 0 {
        return outside(from);
    }
    if from >= length(text) {
        return Ok(Value::Int(-1));
    }
    let end = byte_at(text, from.saturating_add(length(part)));
    Ok(place_of(text, text.get(..end).and_then(|before| before.rfind(part))))
}

/// Converts a count limit. A negative number means no limit.
fn limit(most: i64) -> usize {
    usize::try_from(most).unwrap_or(usize::MAX)
}

fn replaced(text: &str, old: &str, new: &str, most: i64) -> Outcome {
    let count = text.matches(old).take(limit(most)).count();
    check_length(text.len().saturating_add(count.saturating_mul(new.len())))?;
    Ok(Value::from(text.replacen(old, new, count).as_str()))
}

/// Fails if a result string would be too long.
pub fn check_length(bytes: usize) -> Result<(), String> {
    if bytes > MOST_BYTES { Err(format!("a string must have at most {MOST_BYTES} bytes")) } else { Ok(()) }
}

fn split(text: &str, separator: &str, most: i64) -> Value {
    let most = limit(most);
    if !separator.is_empty() || most == 0 {
        return Value::List(text.splitn(most, separator).map(Value::from).collect());
    }
    // An empty separator splits a string into its characters.
    let mut parts: Vec<Value> = Vec::new();
    let mut rest = text.chars();
    while parts.len().saturating_add(1) < most
        && let Some(c) = rest.next()
    {
        parts.push(Value::from(c.to_string().as_str()));
    }
    if !rest.as_str().is_empty() {
        parts.push(Value::from(rest.as_str()));
    }
    Value::List(parts.into())
}

fn joined(items: &[Value], separator: &str) -> Outcome {
    let mut joined = String::new();
    for (index, item) in items.iter().enumerate() {
        let Value::String(text) = item else {
            let item = core_functions::text(item).unwrap_or_else(|_| item.type_name().to_string());
            return Err(format!("join: invalid input: {item}"));
        };
        joined.push_str(if index == 0 { "" } else { separator });
        joined.push_str(text);
        check_length(joined.len())?;
    }
    Ok(Value::from(joined.as_str()))
}

/// Formats a string as a CEL string literal.
fn quoted(text: &str) -> String {
    let mut quoted = "\"".to_owned();
    for c in text.chars() {
        match c {
            '\x07' => quoted.push_str("\\a"),
            '\x08' => quoted.push_str("\\b"),
            '\x0c' => quoted.push_str("\\f"),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            '\x0b' => quoted.push_str("\\v"),
            '"' | '\\' => quoted.extend(['\\', c]),
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn called(function: &str, args: &[Value]) -> Outcome {
        call(function, args).unwrap()
    }

    #[test]
    fn places_count_characters() {
        let text = Value::from("tacocät ä");
        for (function, part, from, expected) in [
            ("indexOf", "ä", None, Ok(5)),
            ("indexOf", "ä", Some(6), Ok(8)),
            ("indexOf", "c", Some(99), Ok(-1)),
            ("indexOf", "c", Some(-1), Err("index out of range: -1")),
            ("indexOf", "", Some(99), Ok(99)),
            ("indexOf", "", None, Ok(0)),
            ("lastIndexOf", "ä", None, Ok(8)),
            ("lastIndexOf", "ä", Some(7), Ok(5)),
            ("lastIndexOf", "c", Some(4), Ok(4)),
            ("lastIndexOf", "co", Some(8), Ok(2)),
            ("lastIndexOf", "c", Some(9), Ok(-1)),
            ("lastIndexOf", "c", Some(-1), Err("index out of range: -1")),
            ("lastIndexOf", "", None, Ok(9)),
            ("lastIndexOf", "", Some(3), Ok(3)),
        ] {
            let args = [text.clone(), Value::from(part)].into_iter().chain(from.map(Value::Int)).collect::<Vec<_>>();
            assert_eq!(called(function, &args), expected.map(Value::Int).map_err(str::to_owned), "{args:?}");
        }
        assert_eq!(called("lastIndexOf", &[Value::from(""), Value::from("a")]), Ok(Value::Int(-1)));
    }

    #[test]
    fn parts_are_inside_of_the_text() {
        for (function, range, expected) in [
            ("charAt", vec![1], Ok("ä")),
            ("charAt", vec![3], Ok("")),
            ("charAt", vec![4], Err("index out of range: 4")),
            ("charAt", vec![-1], Err("index out of range: -1")),
            ("substring", vec![1], Ok("äc")),
            ("substring", vec![3], Ok("")),
            ("substring", vec![4], Err("index out of range: 4")),
            ("substring", vec![0, 2], Ok("aä")),
            ("substring", vec![5, 1], Err("invalid substring range. start: 5, end: 1")),
            ("substring", vec![-2, 1], Err("index out of range: -2")),
            ("substring", vec![1, 9], Err("index out of range: 9")),
        ] {
            let args = [Value::from("aäc")].into_iter().chain(range.into_iter().map(Value::Int)).collect::<Vec<_>>();
            assert_eq!(
                called(function, &args),
                expected.map(Value::from).map_err(str::to_owned),
                "{function} {args:?}"
            );
        }
    }

    #[test]
    fn texts_are_split_and_joined() {
        let list = |items: &[&str]| Value::List(items.iter().copied().map(Value::from).collect());
        for (text, separator, most, expected) in [
            ("a,b,c", ",", -1, &["a", "b", "c"][..]),
            ("a,b,c", ",", 2, &["a", "b,c"]),
            ("a,b,c", ",", 0, &[]),
            ("", ",", -1, &[""]),
            ("äbc", "", -1, &["ä", "b", "c"]),
            ("äbc", "", 2, &["ä", "bc"]),
            ("abc", "", 9, &["a", "b", "c"]),
            ("abc", "", 0, &[]),
            ("", "", -1, &[]),
        ] {
            let args = [Value::from(text), Value::from(separator), Value::Int(most)];
            assert_eq!(called("split", &args), Ok(list(expected)), "{text} {separator} {most}");
        }
        assert_eq!(called("join", &[list(&["a", "b"]), Value::from("-")]), Ok(Value::from("a-b")));
        assert_eq!(called("join", &[list(&[])]), Ok(Value::from("")));
    }

    #[test]
    fn texts_are_replaced_and_quoted() {
        for (text, old, new, most, expected) in [
            ("hello hello", "he", "we", -1, "wello wello"),
            ("hello hello", "he", "we", 1, "wello hello"),
            ("hello", "l", "", 0, "hello"),
            ("äb", "", "_", -1, "_ä_b_"),
            ("ab", "", "_", 2, "_a_b"),
        ] {
            let args = [Value::from(text), Value::from(old), Value::from(new), Value::Int(most)];
            assert_eq!(called("replace", &args), Ok(Value::from(expected)), "{text} {most}");
        }
        let quoted = called("strings.quote", &[Value::from("a\"\\\n\x07é\x00")]);
        assert_eq!(quoted, Ok(Value::from("\"a\\\"\\\\\\n\\aé\x00\"")));
        assert_eq!(called("trim", &[Value::from("\u{a0} \ta\u{200b}\n\u{2003}")]), Ok(Value::from("a\u{200b}")));
    }

    #[test]
    fn no_text_grows_without_end() {
        let long = Value::from("a".repeat(1 << 13).as_str());
        assert!(called("replace", &[long.clone(), Value::from("a"), long.clone()]).is_err());
        let list = Value::List(vec![long.clone(); 1 << 11].into());
        assert!(called("join", &[list, long]).is_err());
    }
}

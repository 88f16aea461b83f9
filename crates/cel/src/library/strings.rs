//! String functions. All indexes count characters, not bytes.

use crate::core_functions;
use crate::library::{MAX_STRING_BYTES, Outcome};
use crate::value::Value;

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
        ("indexOf", [Value::String(text), Value::String(part)]) => index_of(text, part, 0),
        ("indexOf", [Value::String(text), Value::String(part), Value::Int(from)]) => index_of(text, part, *from),
        ("lastIndexOf", [Value::String(text), Value::String(part)]) => {
            let end = length(text);
            if part.is_empty() { Ok(Value::Int(end)) } else { last_index_of(text, part, end.saturating_sub(1).max(0)) }
        }
        ("lastIndexOf", [Value::String(text), Value::String(part), Value::Int(from)]) => {
            last_index_of(text, part, *from)
        }
        ("replace", [Value::String(text), Value::String(old), Value::String(new)]) => replaced(text, old, new, -1),
        ("replace", [Value::String(text), Value::String(old), Value::String(new), Value::Int(max)]) => {
            replaced(text, old, new, *max)
        }
        ("split", [Value::String(text), Value::String(separator)]) => Ok(split(text, separator, -1)),
        ("split", [Value::String(text), Value::String(separator), Value::Int(max)]) => Ok(split(text, separator, *max)),
        ("join", [Value::List(items)]) => joined(items, ""),
        ("join", [Value::List(items), Value::String(separator)]) => joined(items, separator),
        _ => return None,
    })
}

fn length(text: &str) -> i64 {
    i64::try_from(text.chars().count()).unwrap_or(i64::MAX)
}

/// Returns the byte offset of a character index, or the length of the string if the index is past the end.
fn byte_at(text: &str, index: i64) -> usize {
    let index = usize::try_from(index).unwrap_or(0);
    text.char_indices().nth(index).map_or(text.len(), |(byte, _)| byte)
}

/// Returns the character index of a byte offset, or -1 for `None`.
fn char_index(text: &str, byte: Option<usize>) -> Value {
    Value::Int(byte.and_then(|byte| text.get(..byte)).map_or(-1, length))
}

fn out_of_range<T>(index: i64) -> Result<T, String> {
    Err(format!("index out of range: {index}"))
}

fn char_at(text: &str, at: i64) -> Outcome {
    let length = length(text);
    if (0..=length).contains(&at) { part(text, at, at.saturating_add(1).min(length)) } else { out_of_range(at) }
}

fn part(text: &str, start: i64, end: i64) -> Outcome {
    if start > end {
        return Err(format!("invalid substring range. start: {start}, end: {end}"));
    }
    let length = length(text);
    if let Some(index) = [start, end].into_iter().find(|index| !(0..=length).contains(index)) {
        return out_of_range(index);
    }
    Ok(Value::from(text.get(byte_at(text, start)..byte_at(text, end)).unwrap_or_default()))
}

fn index_of(text: &str, part: &str, from: i64) -> Outcome {
    if part.is_empty() {
        return Ok(Value::Int(from));
    }
    if from < 0 {
        return out_of_range(from);
    }
    let start = byte_at(text, from);
    let found = text.get(start..).and_then(|rest| rest.find(part));
    Ok(char_index(text, found.and_then(|found| found.checked_add(start))))
}

/// Returns the last index of `part` that is not after `from`.
fn last_index_of(text: &str, part: &str, from: i64) -> Outcome {
    if part.is_empty() {
        return Ok(Value::Int(from));
    }
    if from < 0 {
        return out_of_range(from);
    }
    if from >= length(text) {
        return Ok(Value::Int(-1));
    }
    let end = byte_at(text, from.saturating_add(length(part)));
    Ok(char_index(text, text.get(..end).and_then(|before| before.rfind(part))))
}

/// Converts a count limit. A negative number means no limit.
fn limit(max: i64) -> usize {
    usize::try_from(max).unwrap_or(usize::MAX)
}

fn replaced(text: &str, old: &str, new: &str, max: i64) -> Outcome {
    let count = text.matches(old).take(limit(max)).count();
    check_length(text.len().saturating_add(count.saturating_mul(new.len())))?;
    Ok(Value::from(text.replacen(old, new, count).as_str()))
}

/// Fails if a result string would be too long.
pub fn check_length(bytes: usize) -> Result<(), String> {
    if bytes > MAX_STRING_BYTES { Err(format!("a string must have at most {MAX_STRING_BYTES} bytes")) } else { Ok(()) }
}

fn split(text: &str, separator: &str, max: i64) -> Value {
    let max = limit(max);
    if !separator.is_empty() || max == 0 {
        return Value::List(text.splitn(max, separator).map(Value::from).collect());
    }
    // An empty separator splits a string into its characters.
    let mut parts: Vec<Value> = Vec::new();
    let mut rest = text.chars();
    while parts.len().saturating_add(1) < max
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
    use crate::library::strings::*;

    fn call_ok(function: &str, args: &[Value]) -> Outcome {
        call(function, args).unwrap()
    }

    #[test]
    fn indexes_count_characters() {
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
            assert_eq!(call_ok(function, &args), expected.map(Value::Int).map_err(str::to_owned), "{args:?}");
        }
        assert_eq!(call_ok("lastIndexOf", &[Value::from(""), Value::from("a")]), Ok(Value::Int(-1)));
    }

    #[test]
    fn char_at_and_substring_check_bounds() {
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
                call_ok(function, &args),
                expected.map(Value::from).map_err(str::to_owned),
                "{function} {args:?}"
            );
        }
    }

    #[test]
    fn split_and_join() {
        let list = |items: &[&str]| Value::List(items.iter().copied().map(Value::from).collect());
        for (text, separator, max, expected) in [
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
            let args = [Value::from(text), Value::from(separator), Value::Int(max)];
            assert_eq!(call_ok("split", &args), Ok(list(expected)), "{text} {separator} {max}");
        }
        assert_eq!(call_ok("join", &[list(&["a", "b"]), Value::from("-")]), Ok(Value::from("a-b")));
        assert_eq!(call_ok("join", &[list(&[])]), Ok(Value::from("")));
    }

    #[test]
    fn replace_quote_and_trim() {
        for (text, old, new, max, expected) in [
            ("hello hello", "he", "we", -1, "wello wello"),
            ("hello hello", "he", "we", 1, "wello hello"),
            ("hello", "l", "", 0, "hello"),
            ("äb", "", "_", -1, "_ä_b_"),
            ("ab", "", "_", 2, "_a_b"),
        ] {
            let args = [Value::from(text), Value::from(old), Value::from(new), Value::Int(max)];
            assert_eq!(call_ok("replace", &args), Ok(Value::from(expected)), "{text} {max}");
        }
        let quoted = call_ok("strings.quote", &[Value::from("a\"\\\n\x07é\x00")]);
        assert_eq!(quoted, Ok(Value::from("\"a\\\"\\\\\\n\\aé\x00\"")));
        assert_eq!(call_ok("trim", &[Value::from("\u{a0} \ta\u{200b}\n\u{2003}")]), Ok(Value::from("a\u{200b}")));
    }

    #[test]
    fn result_length_is_bounded() {
        let long = Value::from("a".repeat(1 << 13).as_str());
        assert!(call_ok("replace", &[long.clone(), Value::from("a"), long.clone()]).is_err());
        let list = Value::List(vec![long.clone(); 1 << 11].into());
        assert!(call_ok("join", &[list, long]).is_err());
    }
}

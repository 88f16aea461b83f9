//! String formatting, as in `'%s has %d'.format(['a', 1])`.

use crate::go::quoted;
use crate::library::format_clause::{Clause, type_mismatch};
use crate::library::{Outcome, format_number, format_value, strings};
use crate::value::Value;

/// Calls `format`, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let ("format", [Value::String(format), Value::List(items)]) = (function, args) else { return None };
    let write = |clause: Clause, index: usize| {
        let item = items.get(index).unwrap_or(&Value::Null);
        format_clause(clause, item).map_err(|reason| format!("error during formatting: {reason}"))
    };
    Some(expand(format, items.len(), write).map(|(text, _)| Value::from(text.as_str())))
}

/// Replaces each clause in `format` with the result of `write`, which receives the clause and the index of its
/// argument. `count` is the number of arguments. Returns the string and the number of arguments used.
pub fn expand<E: From<String>>(
    format: &str,
    count: usize,
    mut write: impl FnMut(Clause, usize) -> Result<String, E>,
) -> Result<(String, usize), E> {
    let mut text = String::new();
    let mut used = 0_usize;
    let mut rest = format;
    while let Some((before, after)) = rest.split_once('%') {
        text.push_str(before);
        if let Some(after) = after.strip_prefix('%') {
            text.push('%');
            rest = after;
            continue;
        }
        if used >= count {
            return Err(format!("index {used} out of range").into());
        }
        if after.is_empty() {
            return Err("unexpected end of string".to_owned().into());
        }
        let (clause, after) =
            parse_clause(after).map_err(|reason| format!("could not parse formatting clause: {reason}"))?;
        text.push_str(&write(clause, used)?);
        strings::check_length(text.len())?;
        used = used.saturating_add(1);
        rest = after;
    }
    text.push_str(rest);
    Ok((text, used))
}

/// Parses a clause after its `%`. Returns the clause and the remaining text.
fn parse_clause(text: &str) -> Result<(Clause, &str), String> {
    let (digits, rest) = precision(text)?;
    let mut rest = rest.chars();
    let clause = match rest.next() {
        Some('s') => Clause::Any,
        Some('d') => Clause::Decimal,
        Some('f') => Clause::Fixed(digits),
        Some('e') => Clause::Scientific(digits),
        Some('b') => Clause::Binary,
        Some('o') => Clause::Octal,
        Some('x') => Clause::Hexadecimal,
        Some('X') => Clause::UpperHexadecimal,
        // cel-go reports only the first byte of the unknown character.
        other => {
            let byte = other.map_or(0, |c| c.encode_utf8(&mut [0; 4]).bytes().next().unwrap_or(0));
            return Err(format!("unrecognized formatting clause \"{}\"", char::from(byte)));
        }
    };
    Ok((clause, rest.as_str()))
}

/// Parses an optional precision such as `.2`. Returns the precision and the remaining text.
fn precision(text: &str) -> Result<(Option<i64>, &str), String> {
    let Some(after) = text.strip_prefix('.') else { return Ok((None, text)) };
    let rest = after.trim_start_matches(|c: char| c.is_ascii_digit());
    if rest.is_empty() {
        return Err("error while parsing precision: could not find end of precision specifier".to_owned());
    }
    let digits = after.strip_suffix(rest).unwrap_or_default();
    digits.parse().map(|digits| (Some(digits), rest)).map_err(|_| {
        let reason = if digits.is_empty() { "invalid syntax" } else { "value out of range" };
        let failed = "error while parsing precision: error while converting precision to integer";
        format!("{failed}: strconv.Atoi: parsing {}: {reason}", quoted(digits))
    })
}

fn format_clause(clause: Clause, value: &Value) -> Result<String, String> {
    let mismatch = || Err(type_mismatch(clause, &value.type_name()));
    match (clause, value) {
        (Clause::Any, value) => format_value::format_value(value),
        (Clause::Decimal, Value::Int(value)) => Ok(value.to_string()),
        (Clause::Decimal, Value::Uint(value)) => Ok(value.to_string()),
        (Clause::Fixed(digits), value) => {
            double(value).map_or_else(mismatch, |value| Ok(format_number::fixed(value, digits)))
        }
        (Clause::Scientific(digits), value) => {
            double(value).map_or_else(mismatch, |value| Ok(format_number::scientific(value, digits)))
        }
        (Clause::Binary, Value::Bool(value)) => Ok(u8::from(*value).to_string()),
        (_, Value::Int(value)) => {
            let sign = if *value < 0 { "-" } else { "" };
            Ok(format!("{sign}{}", in_base(clause, value.unsigned_abs())))
        }
        (_, Value::Uint(value)) => Ok(in_base(clause, *value)),
        (Clause::Hexadecimal | Clause::UpperHexadecimal, Value::String(text)) => {
            Ok(in_hexadecimal(clause, text.as_bytes()))
        }
        (Clause::Hexadecimal | Clause::UpperHexadecimal, Value::Bytes(bytes)) => Ok(in_hexadecimal(clause, bytes)),
        _ => mismatch(),
    }
}

/// Converts a value to a double. The strings `NaN`, `Infinity` and `-Infinity` are also accepted.
fn double(value: &Value) -> Option<f64> {
    match value {
        Value::Double(value) => Some(*value),
        Value::String(text) => match &**text {
            "NaN" => Some(f64::NAN),
            "Infinity" => Some(f64::INFINITY),
            "-Infinity" => Some(f64::NEG_INFINITY),
            _ => None,
        },
        _ => None,
    }
}

fn in_base(clause: Clause, value: u64) -> String {
    match clause {
        Clause::Binary => format!("{value:b}"),
        Clause::Octal => format!("{value:o}"),
        Clause::UpperHexadecimal => format!("{value:X}"),
        _ => format!("{value:x}"),
    }
}

fn in_hexadecimal(clause: Clause, bytes: &[u8]) -> String {
    let is_upper = clause == Clause::UpperHexadecimal;
    bytes.iter().map(|byte| if is_upper { format!("{byte:02X}") } else { format!("{byte:02x}") }).collect()
}

#[cfg(test)]
mod tests {
    use crate::library::format::*;

    #[test]
    fn each_clause_formats_supported_types() {
        let list = |items: Vec<Value>| Value::List(items.into());
        let text = |text: &str| Value::from(text);
        for (format, items, expected) in [
            ("%s is %d, %%", vec![text("a"), Value::Int(-1)], Ok("a is -1, %")),
            ("%s", vec![list(vec![Value::Int(1), text("a\n"), Value::Double(0.5)])], Ok(r#"[1, "a\n", 0.500000]"#)),
            ("%s", vec![Value::Double(1e6)], Ok("1e+06")),
            ("%s", vec![Value::Null], Ok("null")),
            ("%b %b", vec![Value::Int(-5), Value::Bool(true)], Ok("-101 1")),
            ("%o %x %X", vec![Value::Uint(8), Value::Int(255), text("Az")], Ok("10 ff 417A")),
            ("%.1f %f", vec![Value::Double(2.25), text("NaN")], Ok("2.2 NaN")),
            ("%s", vec![], Err("index 0 out of range")),
            ("%", vec![Value::Null], Err("unexpected end of string")),
            (
                "%5d",
                vec![Value::Int(1)],
                Err(r#"could not parse formatting clause: unrecognized formatting clause "5""#),
            ),
            (
                "%d",
                vec![text("a")],
                Err("error during formatting: decimal clause can only be used on integers, was given string"),
            ),
        ] {
            let found = call("format", &[text(format), list(items)]).unwrap();
            assert_eq!(found, expected.map(text).map_err(str::to_owned), "{format}");
        }
    }
}

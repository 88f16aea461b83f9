//! Gives YAML scalars their types, by the rules of YAML 1.1 as kubectl applies them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

/// The bound (2^53) below which an `f64` represents every integer exactly.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// Resolves a scalar that has neither quotes nor a tag.
pub fn plain(text: &str) -> Result<Value, String> {
    Ok(match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => true.into(),
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => false.into(),
        _ if is_not_finite(text) => return Err(format!("JSON has no number {text}; quote it to make it a string")),
        _ => number(text).unwrap_or_else(|| text.into()),
    })
}

/// Resolves a scalar with a standard tag, such as `int` for `!!int`. With an unknown tag, it is a string.
pub fn tagged(tag: &str, text: &str) -> Result<Value, String> {
    let has_type: fn(&Value) -> bool = match tag {
        "null" => Value::is_null,
        "bool" => Value::is_boolean,
        "int" => |value| value.is_i64() || value.is_u64(),
        "float" => Value::is_number,
        "binary" => {
            let bytes = STANDARD.decode(text.split_whitespace().collect::<String>());
            let bytes = bytes.map_err(|_| "!!binary value contains invalid base64 data")?;
            return Ok(String::from_utf8_lossy(&bytes).into());
        }
        _ => return Ok(text.into()),
    };
    Some(plain(text)?).filter(has_type).ok_or_else(|| format!("cannot decode `{text}` as a !!{tag}"))
}

fn is_not_finite(text: &str) -> bool {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    matches!(text, ".nan" | ".NaN" | ".NAN") || matches!(unsigned, ".inf" | ".Inf" | ".INF")
}

/// Parses a number. A float that overflows is no number, for example the commit hash `7e99999`.
fn number(text: &str) -> Option<Value> {
    let float = |text: &str| text.parse::<f64>().ok().filter(|float| float.is_finite()).map(Value::from);
    match text.chars().next()? {
        '.' => float(text),
        '0'..='9' | '+' | '-' => {
            let text = text.replace('_', "");
            integer(&text).or_else(|| float(&text))
        }
        _ => None,
    }
}

/// Parses an integer. One with a leading zero is octal, for example `defaultMode: 0400`.
fn integer(text: &str) -> Option<Value> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.split_at_checked(2) {
        Some(("0x" | "0X", digits)) => (16, digits),
        Some(("0o" | "0O", digits)) => (8, digits),
        Some(("0b" | "0B", digits)) => (2, digits),
        _ if unsigned.starts_with('0') => (8, unsigned),
        _ => (10, unsigned),
    };
    let magnitude = u64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))?;
    if text.starts_with('-') { 0_i64.checked_sub_unsigned(magnitude).map(Value::from) } else { Some(magnitude.into()) }
}

/// Converts a mapping key to a JSON key. The key `y` becomes `"true"`, and the key `010` becomes `"8"`.
pub fn key(key: Value) -> Result<String, String> {
    match key {
        Value::String(key) => Ok(key),
        Value::Number(number) if number.is_f64() => Ok(format_float_key(number.as_f64().unwrap_or_default())),
        Value::Bool(_) | Value::Number(_) => Ok(key.to_string()),
        _ => Err(format!("unsupported map key: {key}")),
    }
}

/// Formats a float like Go, with the fewest digits that identify it as an `f32`.
fn format_float_key(number: f64) -> String {
    #[expect(clippy::cast_possible_truncation, reason = "Kubernetes formats float keys with `f32` precision")]
    let number = number as f32;
    let text = format!("{number:e}");
    match text.split_once('e').and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?))) {
        Some((digits, power)) if !(-4..6).contains(&power) => {
            format!("{digits}e{}{:02}", if power < 0 { '-' } else { '+' }, power.unsigned_abs())
        }
        _ => number.to_string(),
    }
}

/// Converts a float such as `3.0` to an integer, as Go does when it writes JSON.
pub fn whole_number(number: f64) -> Value {
    if number.fract() != 0.0 || number.abs() >= MAX_EXACT_INTEGER {
        return number.into();
    }
    #[expect(clippy::cast_possible_truncation, reason = "the value is an integer within range")]
    (number as i64).into()
}

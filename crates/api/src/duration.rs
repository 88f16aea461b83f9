//! Go-style durations such as `300ms` and `1m30s`. Fields in this format use `#[serde(with = "squall_api::duration")]`.

use std::time::Duration;

use serde::{Deserialize, Deserializer, Serializer, de};

/// The units and their lengths in nanoseconds.
const UNITS: [(&str, u64); 6] = [
    ("ns", 1),
    ("us", 1_000),
    ("ms", 1_000_000),
    ("s", 1_000_000_000),
    ("m", 60_000_000_000),
    ("h", 3_600_000_000_000),
];

/// The longest duration in Go, about 292 years.
const MAX_NANOS: u64 = i64::MAX.unsigned_abs();

/// Parses a Go duration: a sequence of numbers with units. A bare `0` is allowed.
pub fn parse(text: &str) -> Result<Duration, String> {
    let invalid = || format!("invalid duration {text:?}; write it like 300ms, 1.5s or 1m30s");
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let mut rest = text;
    let mut sum = 0_u64;
    while !rest.is_empty() {
        let number_end = rest.find(|c: char| !c.is_ascii_digit() && c != '.').ok_or_else(invalid)?;
        let (number, from_unit) = rest.split_at(number_end);
        let unit_end = from_unit.find(|c: char| c.is_ascii_digit() || c == '.').unwrap_or(from_unit.len());
        let (unit, after) = from_unit.split_at(unit_end);
        let (_, length) = UNITS.iter().find(|(name, _)| *name == unit).ok_or_else(invalid)?;
        sum = nanoseconds(number, *length).and_then(|part| sum.checked_add(part)).ok_or_else(invalid)?;
        rest = after;
    }
    if text.is_empty() || sum > MAX_NANOS { Err(invalid()) } else { Ok(Duration::from_nanos(sum)) }
}

/// Converts a decimal number of units to nanoseconds. The result is exact for whole numbers.
fn nanoseconds(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
        return None;
    }
    let whole: u64 = if whole.is_empty() { 0 } else { whole.parse().ok()? };
    let part = Duration::from_nanos(unit).mul_f64(format!("0.{fraction}0").parse().ok()?);
    whole.checked_mul(unit)?.checked_add(u64::try_from(part.as_nanos()).ok()?)
}

/// Formats a duration in Go's form, to the millisecond, for example `150ms`, `1.5s` or `2m40s`.
#[must_use]
pub fn format(duration: Duration) -> String {
    let millis = duration.as_millis();
    if millis < 1_000 {
        return if millis == 0 { "0s".to_owned() } else { format!("{millis}ms") };
    }
    let hours = millis / 3_600_000;
    let minutes = millis / 60_000 % 60;
    let rest = millis % 60_000;
    let mut seconds = format!("{}.{:03}", rest / 1_000, rest % 1_000);
    seconds.truncate(seconds.trim_end_matches('0').trim_end_matches('.').len());
    match (hours, minutes) {
        (0, 0) => format!("{seconds}s"),
        (0, minutes) => format!("{minutes}m{seconds}s"),
        (hours, minutes) => format!("{hours}h{minutes}m{seconds}s"),
    }
}

/// Deserializes a duration with [`parse`].
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse(&text).map_err(de::Error::custom)
}

/// Serializes a duration with [`format()`].
pub fn serialize<S: Serializer>(duration: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&format(*duration))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_matches_go() {
        for (millis, text) in [
            (0, "0s"),
            (150, "150ms"),
            (1_500, "1.5s"),
            (10_000, "10s"),
            (160_000, "2m40s"),
            (300_000, "5m0s"),
            (3_600_010, "1h0m0.01s"),
        ] {
            assert_eq!(format(Duration::from_millis(millis)), text);
        }
    }

    #[test]
    fn parse_sums_units_and_rejects_invalid_input() {
        assert_eq!(parse("1m30s"), Ok(Duration::from_secs(90)));
        assert_eq!(parse("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(parse("0"), Ok(Duration::ZERO));
        assert_eq!(parse("14402h32m13.326s").map(format), Ok("14402h32m13.326s".to_owned()), "to the millisecond");
        assert_eq!(parse(".5s"), Ok(Duration::from_millis(500)));
        assert!(parse("2562047h").is_ok());
        for bad in ["", "5", "x", "1x", "-1s", "1.s.", ".s", "1..5s", "1e999s", "2562048h", "99999999999999999999h"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}

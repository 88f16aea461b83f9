//! Parses and formats Go durations and RFC 3339 timestamps.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

/// Parses a Go duration, such as `1h30m` or `-1.5s`.
pub fn duration(text: &str) -> Option<SignedDuration> {
    let digits = text.trim_start_matches(['+', '-']);
    if digits == "0" {
        return Some(SignedDuration::ZERO);
    }
    let is_plain = digits.chars().all(|c| c.is_ascii_digit() || matches!(c, '.' | 'h' | 'm' | 's' | 'u' | 'µ' | 'n'));
    if !is_plain || text.len() > digits.len().saturating_add(1) || !digits.ends_with(['h', 'm', 's']) {
        return None;
    }
    text.parse().ok()
}

/// Parses an RFC 3339 timestamp.
pub fn timestamp(text: &str) -> Option<Timestamp> {
    // Reject the other formats that jiff accepts.
    let has_zone = text.ends_with(['Z', 'z']) || text.get(text.len().saturating_sub(6)..)?.starts_with(['+', '-']);
    let is_full = text.len() >= "2024-01-01T00:00:00Z".len() && text.get(10..11)?.eq_ignore_ascii_case("T");
    if has_zone && is_full { text.parse().ok() } else { None }
}

/// Parses a date and returns its start in UTC.
pub fn date(text: &str) -> Option<Timestamp> {
    let date: Date = text.parse().ok().filter(|_| text.len() == 10)?;
    TimeZone::UTC.to_timestamp(date.at(0, 0, 0, 0)).ok()
}

/// Formats a duration in seconds, as CEL's `string` function does.
#[must_use]
pub fn display(duration: SignedDuration) -> String {
    format!("{}s", duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use crate::time::*;

    #[test]
    fn only_go_and_rfc_3339_formats_are_accepted() {
        for (text, seconds) in [("1h30m", 5400.0), ("-1.5s", -1.5), ("0", 0.0), ("100ms", 0.1), ("2us", 0.000_002)] {
            assert_eq!(duration(text).map(|found| found.as_secs_f64()), Some(seconds), "{text}");
        }
        for text in ["", "x", "1", "1d", "1 h", "--1s", "h", "1h 2m", "PT1H"] {
            assert_eq!(duration(text), None, "{text}");
        }
        assert!(timestamp("2024-01-01T00:00:00Z").is_some() && timestamp("2024-01-01T00:00:00.5+02:00").is_some());
        for text in ["", "2024-01-01", "2024-01-01T00:00:00", "2024-01-01 00:00:00Z", "20240101T000000Z", "ä"] {
            assert_eq!(timestamp(text), None, "{text}");
        }
        assert!(date("2024-02-29").is_some() && date("2024-02-30").is_none());
    }
}

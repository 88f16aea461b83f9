//! Durations in the format of `sleep` and similar commands.

/// Parses a duration such as `5`, `0.5`, `2m` or `300ms` into milliseconds.
pub fn millis(text: &str) -> Option<u64> {
    if let Some(number) = text.strip_suffix("ms") {
        return number.parse().ok();
    }
    let (number, unit) = match text.strip_suffix(['s', 'm', 'h', 'd']) {
        Some(number) => (number, text.chars().next_back()?),
        None => (text, 's'),
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = |text: &str| text.chars().all(|c| c.is_ascii_digit());
    if (whole.is_empty() && fraction.is_empty()) || !digits(whole) || !digits(fraction) {
        return None;
    }
    let whole: u64 = if whole.is_empty() { 0 } else { whole.parse().unwrap_or(u64::MAX) };
    let fraction: u64 = format!("{fraction:0<3}").get(..3)?.parse().ok()?;
    let factor = match unit {
        'm' => 60,
        'h' => 3_600,
        'd' => 86_400,
        _ => 1,
    };
    Some(whole.saturating_mul(1_000).saturating_add(fraction).saturating_mul(factor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units() {
        let read = ["5", "0.5", ".25s", "2m", "300ms", "1d", "", "x", "-1", "1.2.3"].map(millis);
        let expected = [5_000, 500, 250, 120_000, 300, 86_400_000].map(Some);
        assert_eq!((&read[..6], &read[6..]), (expected.as_slice(), [None; 4].as_slice()));
    }
}

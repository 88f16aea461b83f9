//! Formats doubles for `%f` and `%e`. Kubernetes uses the en-US locale, which gives `1,234.50` and `1.23×10⁰³`.

/// The precision used if the clause does not specify one.
const DEFAULT_PRECISION: i64 = 6;
/// The maximum number of fractional digits that a double can have.
const MAX_FRACTION_DIGITS: usize = 1074;
/// The largest precision that Kubernetes parses.
const MAX_PARSED_PRECISION: i64 = 10_000_009;
const NO_VERB_ERROR: &str = "%!(NOVERB)";

/// Formats a number in fixed-point notation.
pub fn fixed(value: f64, digits: Option<i64>) -> String {
    if digits > Some(MAX_PARSED_PRECISION) {
        return NO_VERB_ERROR.to_owned();
    }
    signed(value, |value| {
        let digits = Digits::of(digits);
        let formatted = digits.max.map_or_else(|| value.to_string(), |precision| format!("{value:.precision$}"));
        let (integer, fraction) = formatted.split_once('.').unwrap_or((&formatted, ""));
        format!("{}{}", group_thousands(integer), digits.padded(fraction))
    })
}

/// Formats a number in scientific notation with six fractional digits. As in Kubernetes, the clause's precision is used
/// as the total width.
pub fn scientific(value: f64, digits: Option<i64>) -> String {
    if digits > Some(MAX_PARSED_PRECISION) {
        return NO_VERB_ERROR.to_owned();
    }
    let formatted = signed(value, |value| {
        let formatted = format!("{value:.6e}");
        let (mantissa, exponent) = formatted.split_once('e').unwrap_or((&formatted, "0"));
        format!("{mantissa}×10{}", superscript(exponent))
    });
    let [low, high, ..] = digits.unwrap_or(DEFAULT_PRECISION).to_le_bytes();
    format!("{formatted:>width$}", width = u16::from_le_bytes([low, high]).into())
}

fn signed(value: f64, write: impl Fn(f64) -> String) -> String {
    let size = if value.is_infinite() { "∞".to_owned() } else { write(value.abs()) };
    match value {
        _ if value.is_nan() => "NaN".to_owned(),
        _ if value < 0.0 => format!("-{size}"),
        _ => size,
    }
}

/// The minimum and maximum number of fractional digits. Both come from the clause's precision. They differ for a
/// precision above 255, because the Go library that Kubernetes uses stores the minimum in 8 bits and the maximum in 16
/// bits.
struct Digits {
    min: usize,
    /// `None` means the shortest representation that round-trips.
    max: Option<usize>,
}

impl Digits {
    fn of(digits: Option<i64>) -> Self {
        let [low, high, ..] = digits.unwrap_or(DEFAULT_PRECISION).to_le_bytes();
        let max = usize::try_from(i16::from_le_bytes([low, high])).ok();
        Self { min: low.into(), max: max.map(|max| max.min(MAX_FRACTION_DIGITS)) }
    }

    /// Returns the padded fractional digits, preceded by the decimal point if there are any.
    fn padded(&self, fraction: &str) -> String {
        let fraction = fraction.trim_end_matches('0');
        let point = if self.min == 0 && fraction.is_empty() { "" } else { "." };
        format!("{point}{fraction:0<width$}", width = self.min)
    }
}

fn group_thousands(digits: &str) -> String {
    let mut grouped = String::new();
    for (index, digit) in digits.char_indices() {
        if index > 0 && digits.len().saturating_sub(index).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// Formats an exponent in superscript, with at least two digits.
fn superscript(exponent: &str) -> String {
    let (sign, digits) = exponent.strip_prefix('-').map_or(("", exponent), |digits| ("⁻", digits));
    let superscript = |digit: char| match digit {
        '1' => '¹',
        '2' => '²',
        '3' => '³',
        '4' => '⁴',
        '5' => '⁵',
        '6' => '⁶',
        '7' => '⁷',
        '8' => '⁸',
        '9' => '⁹',
        _ => '⁰',
    };
    format!("{sign}{}", format!("{digits:0>2}").chars().map(superscript).collect::<String>())
}

#[cfg(test)]
mod tests {
    use crate::library::format_number::*;

    #[test]
    fn number_formatting_matches_kubernetes() {
        for (value, digits, expected_fixed, expected_scientific) in [
            (1234.5, None, "1,234.500000", "1.234500×10⁰³"),
            (1_234_567.891, Some(2), "1,234,567.89", "1.234568×10⁰⁶"),
            (-0.001, Some(2), "-0.00", "-1.000000×10⁻⁰³"),
            (-0.0, Some(1), "0.0", "0.000000×10⁰⁰"),
            (2.5, Some(0), "2", "2.500000×10⁰⁰"),
            (999.5, Some(0), "1,000", "9.995000×10⁰²"),
            (1.5, Some(16), "1.5000000000000000", "   1.500000×10⁰⁰"),
            (f64::NAN, None, "NaN", "   NaN"),
            (f64::NEG_INFINITY, Some(2), "-∞", "-∞"),
            (1.5, Some(10_000_010), NO_VERB_ERROR, NO_VERB_ERROR),
        ] {
            assert_eq!(fixed(value, digits), expected_fixed);
            assert_eq!(scientific(value, digits), expected_scientific);
        }
    }

    #[test]
    fn large_precision_gives_bounded_output() {
        for (digits, expected) in [(255, 257), (256, 57), (300, 57), (65_535, 257), (1_000_000, 66)] {
            assert_eq!(fixed(0.1, Some(digits)).len(), expected, "{digits}");
        }
    }
}

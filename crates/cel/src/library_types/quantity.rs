//! Resource quantities. A small quantity is stored as a 64-bit integer times a power of ten. Any other quantity is
//! stored as an arbitrary-precision decimal. As in Kubernetes, the representation is visible to expressions:
//! `isInteger()` is false for `1.0` and for a number with more than 18 digits.

use std::cmp::Ordering;

use crate::library_types::MAX_TEXT_LENGTH;
use crate::library_types::decimal::{Decimal, digits};

/// A resource quantity.
#[derive(Debug, Clone)]
pub struct Quantity {
    amount: Amount,
    /// Whether this is the result of `add` or `sub`. In Kubernetes, `==` fails with a type error if its right operand
    /// is such a result.
    pub is_sum: bool,
}

/// The numeric value of a quantity.
#[derive(Debug, Clone)]
enum Amount {
    /// An integer times a power of ten.
    Small { value: i64, exponent: i32 },
    /// Any other number, with the number of decimal places that Kubernetes stores for it.
    Large { number: Decimal, decimal_places: i32 },
}

/// The smallest unit is one billionth. Smaller amounts are rounded up.
const MAX_DECIMAL_PLACES: i32 = 9;
/// The number of digits that always fit in 64 bits.
const SAFE_DIGITS: i64 = 18;

const FORMAT_ERROR: &str =
    "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const SUFFIX_ERROR: &str = "unable to parse quantity's suffix";

/// The multiplier that a suffix denotes.
#[derive(Clone, Copy)]
enum Unit {
    /// A power of ten.
    Ten(i32),
    /// A power of two.
    Two(u32),
}

impl Quantity {
    /// Parses a quantity.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse(text).map(|amount| Self { amount, is_sum: false })
    }

    /// Adds another quantity.
    pub fn plus(&self, other: &Self) -> Result<Self, String> {
        self.amount.plus(&other.amount).map(|amount| Self { amount, is_sum: true })
    }

    /// Subtracts another quantity.
    pub fn minus(&self, other: &Self) -> Result<Self, String> {
        self.amount.minus(&other.amount).map(|amount| Self { amount, is_sum: true })
    }

    /// Returns -1, 0 or 1.
    pub fn sign(&self) -> i64 {
        self.amount.number().sign()
    }

    /// Returns the quantity as an integer, if Kubernetes considers it to be one.
    pub fn integer(&self) -> Option<i64> {
        self.amount.integer()
    }

    /// Returns the approximate value as a double.
    pub fn double(&self) -> f64 {
        self.amount.double()
    }
}

impl From<i64> for Quantity {
    fn from(value: i64) -> Self {
        Self { amount: Amount::Small { value, exponent: 0 }, is_sum: false }
    }
}

fn parse(text: &str) -> Result<Amount, String> {
    if text.is_empty() || text.len() > MAX_TEXT_LENGTH {
        return Err(FORMAT_ERROR.to_owned());
    }
    let is_digit = |c: char| c.is_ascii_digit();
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let rest = unsigned.trim_start_matches(is_digit);
    let integer_part = unsigned.strip_suffix(rest).unwrap_or_default().trim_start_matches('0');
    let (fraction, suffix) = match rest.strip_prefix('.') {
        Some(rest) => {
            let suffix = rest.trim_start_matches(is_digit);
            (rest.strip_suffix(suffix).unwrap_or_default(), suffix)
        }
        None => ("", rest),
    };
    let exponent = suffix.trim_start_matches(|c| "eEinumkKMGTP".contains(c));
    if !exponent.strip_prefix(['+', '-']).unwrap_or(exponent).chars().all(is_digit) {
        return Err(FORMAT_ERROR.to_owned());
    }
    let unit = unit(suffix).ok_or(SUFFIX_ERROR)?;
    let integer_part = if integer_part.is_empty() { "0" } else { integer_part };
    let is_negative = text.starts_with('-');
    Ok(small(is_negative, integer_part, fraction, unit)
        .unwrap_or_else(|| large(is_negative, integer_part, fraction, unit)))
}

fn unit(suffix: &str) -> Option<Unit> {
    Some(match suffix {
        "n" => Unit::Ten(-9),
        "u" => Unit::Ten(-6),
        "m" => Unit::Ten(-3),
        "" => Unit::Ten(0),
        "k" => Unit::Ten(3),
        "M" => Unit::Ten(6),
        "G" => Unit::Ten(9),
        "T" => Unit::Ten(12),
        "P" => Unit::Ten(15),
        "E" => Unit::Ten(18),
        "Ki" => Unit::Two(10),
        "Mi" => Unit::Two(20),
        "Gi" => Unit::Two(30),
        "Ti" => Unit::Two(40),
        "Pi" => Unit::Two(50),
        "Ei" => Unit::Two(60),
        _ => Unit::Ten(low_bits(suffix.strip_prefix(['e', 'E'])?.parse().ok()?)),
    })
}

/// Truncates an exponent to 32 bits, as Kubernetes does: `1e4294967296` is 1.
#[expect(clippy::cast_possible_truncation, reason = "matches Kubernetes")]
const fn low_bits(exponent: i64) -> i32 {
    exponent as i32
}

/// Returns the amount in its 64-bit form, or `None` if it has too many digits.
fn small(is_negative: bool, integer_part: &str, fraction: &str, unit: Unit) -> Option<Amount> {
    let decimal_places = i32::try_from(fraction.len()).ok()?;
    let length = i64::try_from(integer_part.len()).ok()?.checked_add(decimal_places.into())?;
    let (factor, exponent, max_digits) = match unit {
        Unit::Ten(exponent) => (1, exponent.wrapping_sub(decimal_places), SAFE_DIGITS),
        // Ten bits are about three decimal digits.
        Unit::Two(bits) if decimal_places == 0 => {
            (1_i64.checked_shl(bits)?, 0, 14_i64.checked_sub(i64::from(bits).checked_mul(3)? / 10)?)
        }
        Unit::Two(_) => return None,
    };
    if length > max_digits || exponent < -MAX_DECIMAL_PLACES {
        return None;
    }
    let value = format!("{integer_part}{fraction}").parse::<i64>().ok()?.checked_mul(factor)?;
    Some(Amount::Small { value: if is_negative { value.checked_neg()? } else { value }, exponent })
}

fn large(is_negative: bool, integer_part: &str, fraction: &str, unit: Unit) -> Amount {
    let point = i64::try_from(integer_part.len()).unwrap_or(i64::MAX);
    let number = |point| Decimal::new(is_negative, digits(&format!("{integer_part}{fraction}")), point);
    let number = match unit {
        Unit::Ten(exponent) => number(point.saturating_add(exponent.into())),
        Unit::Two(bits) => number(point).shifted(bits),
    };
    if number.sign() == 0 {
        return Amount::Large { number, decimal_places: i32::try_from(fraction.len()).unwrap_or(i32::MAX) };
    }
    let max = Decimal::scaled(i64::MAX, 0);
    let number = number.rounded(MAX_DECIMAL_PLACES.into());
    match unit {
        Unit::Two(_) if number > max => Amount::Large { number: max, decimal_places: 0 },
        Unit::Two(_) if number.clone().negated() > max => Amount::Large { number: max.negated(), decimal_places: 0 },
        _ => Amount::Large { number, decimal_places: MAX_DECIMAL_PLACES },
    }
}

impl Amount {
    fn integer(&self) -> Option<i64> {
        match self {
            Self::Small { value: 0, exponent: 0.. } => Some(0),
            Self::Small { value, exponent } => value.checked_mul(10_i64.checked_pow(u32::try_from(*exponent).ok()?)?),
            Self::Large { .. } => None,
        }
    }

    fn number(&self) -> Decimal {
        match self {
            Self::Small { value, exponent } => Decimal::scaled(*value, *exponent),
            Self::Large { number, .. } => number.clone(),
        }
    }

    /// Converts to a double by multiplying two doubles, as Kubernetes does. The last digits may differ from the nearest
    /// double.
    #[expect(clippy::cast_precision_loss, reason = "matches Kubernetes")]
    fn double(&self) -> f64 {
        match self {
            Self::Small { value, exponent: 0 } => *value as f64,
            Self::Small { value, exponent } => *value as f64 * power_of_ten(*exponent),
            Self::Large { number, decimal_places } => {
                number.to_double((*decimal_places).into()) * power_of_ten(decimal_places.saturating_neg())
            }
        }
    }

    fn plus(&self, other: &Self) -> Result<Self, String> {
        self.small_sum(other).map_or_else(|| self.large_sum(&other.number(), other.decimal_places()), Ok)
    }

    fn minus(&self, other: &Self) -> Result<Self, String> {
        let negated = match other {
            // As in Go, negating `i64::MIN` wraps around.
            Self::Small { value, exponent } => Self::Small { value: value.wrapping_neg(), exponent: *exponent },
            large @ Self::Large { .. } => large.clone(),
        };
        let sum = self.small_sum(&negated);
        sum.map_or_else(|| self.large_sum(&other.number().negated(), other.decimal_places()), Ok)
    }

    fn large_sum(&self, other: &Decimal, decimal_places: i32) -> Result<Self, String> {
        let number = self.number().plus(other).ok_or("the sum of the quantities has too many digits")?;
        Ok(Self::Large { number, decimal_places: self.decimal_places().max(decimal_places) })
    }

    fn small_sum(&self, other: &Self) -> Option<Self> {
        let (Self::Small { value, exponent }, Self::Small { value: added, exponent: unit }) = (self, other) else {
            return None;
        };
        if *added == 0 {
            return Some(self.clone());
        }
        if *value == 0 {
            return Some(other.clone());
        }
        let min_exponent = *exponent.min(unit);
        let scaled = |value: &i64, exponent: &i32| {
            value.checked_mul(10_i64.checked_pow(u32::try_from(exponent.checked_sub(min_exponent)?).ok()?)?)
        };
        Some(Self::Small { value: scaled(value, exponent)?.checked_add(scaled(added, unit)?)?, exponent: min_exponent })
    }

    fn decimal_places(&self) -> i32 {
        match self {
            Self::Small { exponent, .. } => exponent.saturating_neg(),
            Self::Large { decimal_places, .. } => *decimal_places,
        }
    }
}

/// Returns a power of ten with the same rounding as Go's `math.Pow10`. Above 10^31, Go computes the result as the
/// product of two table entries.
fn power_of_ten(exponent: i32) -> f64 {
    let power = |exponent: i32| format!("1e{exponent}").parse::<f64>().unwrap_or(0.0);
    let small = exponent.checked_rem(32).unwrap_or(0);
    match exponent {
        309.. => f64::INFINITY,
        0.. => power(exponent.saturating_sub(small)) * power(small),
        -323.. => power(exponent.saturating_sub(small)) / power(small.saturating_neg()),
        _ => 0.0,
    }
}

impl Ord for Quantity {
    fn cmp(&self, other: &Self) -> Ordering {
        self.amount.number().cmp(&other.amount.number())
    }
}

impl PartialOrd for Quantity {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Quantity {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Quantity {}

#[cfg(test)]
mod tests {
    use crate::library_types::quantity::*;

    #[test]
    fn parsing_matches_kubernetes() {
        // Columns: the input, an equal amount, and whether the input is an integer.
        for (text, equal, is_integer) in [
            ("1500m", "1.5", false),
            ("1.0", "1", false),
            ("50k", "50000", true),
            ("1Gi", "1073741824", true),
            ("0.5Gi", "536870912", false),
            ("1e3", "1k", true),
            ("1E3", "1000", true),
            ("1E", "1000000000000000000", true),
            ("1.5e-3", "1500u", false),
            ("0.0000000001", "1n", false),
            ("-0.0000000001", "-1n", false),
            ("16Ei", "9223372036854775807", false),
            ("123456789012345678", "123456789012345678000m", true),
            ("1234567890123456789", "1234567890123456789.0", false),
            ("+1", "1", true),
        ] {
            let one = parse(text).unwrap();
            let other = parse(equal).unwrap();
            assert_eq!(one.number(), other.number(), "{text}");
            assert_eq!(one.integer().is_some(), is_integer, "{text}");
        }
        for (text, reason) in [
            ("", FORMAT_ERROR),
            ("x", FORMAT_ERROR),
            ("1,5", FORMAT_ERROR),
            ("1.2.3", FORMAT_ERROR),
            ("1e5x", FORMAT_ERROR),
            (&"1".repeat(MAX_TEXT_LENGTH + 1), FORMAT_ERROR),
            ("10Mm", SUFFIX_ERROR),
            ("1K", SUFFIX_ERROR),
            ("1e", SUFFIX_ERROR),
            ("1e99999999999999999999", SUFFIX_ERROR),
        ] {
            assert_eq!(parse(text).unwrap_err(), reason, "{text}");
        }
    }

    #[test]
    fn addition_and_comparison_work_at_any_size() {
        for (one, other, sum) in [
            ("1", "2", "3"),
            ("1Gi", "-1Gi", "0"),
            ("500m", "500m", "1"),
            ("1E", "1n", "1000000000000000000.000000001"),
            ("9223372036854775807", "1", "9223372036854775808"),
            ("9999999999999999999999999999999999999G", "1", "9999999999999999999999999999999999999000000001"),
            ("-9999999999999999999999", "1", "-9999999999999999999998"),
        ] {
            let [one, other, sum] = [one, other, sum].map(|text| Quantity::parse(text).unwrap());
            assert_eq!(one.plus(&other), Ok(sum.clone()));
            assert_eq!(sum.minus(&other), Ok(one.clone()));
            assert_eq!(sum.cmp(&one), other.sign().cmp(&0));
        }
        // Negating `i64::MIN` wraps around in Go, but not when the sum uses the large form.
        let [one, min] = [Quantity::from(-1), Quantity::from(i64::MIN)];
        assert_eq!(one.minus(&min), Quantity::parse("9223372036854775807"));
    }

    #[test]
    fn double_conversion_is_approximate() {
        for (text, expected) in [
            ("50.703k", 50703.0),
            ("1Ki", 1024.0),
            ("1e400", f64::INFINITY),
            ("1e-400", 0.000_000_001),
            ("12345678901234567890", 12_345_678_901_234_567_000.0),
        ] {
            let found = parse(text).unwrap().double();
            assert!(found == expected || (found - expected).abs() < expected * 1e-15, "{text} {found}");
        }
    }
}

//! Arbitrary-precision decimals, for quantities that do not fit in 64 bits.

use std::cmp::Ordering;

/// Maximum number of digits in a sum. Kubernetes has no limit. Without one, adding 1 to a short input such as
/// `1e999999999` would need a billion digits.
const MAX_DIGITS: i64 = 4096;

/// The number `0.<digits>` times ten to the power of `point`.
#[derive(Debug, Clone)]
pub struct Decimal {
    is_negative: bool,
    /// The significant digits, without leading or trailing zeros.
    digits: Vec<u8>,
    point: i64,
}

impl Decimal {
    /// Creates a number from its digits. The first `point` digits precede the decimal point.
    pub fn new(is_negative: bool, mut digits: Vec<u8>, point: i64) -> Self {
        let zeros = digits.iter().take_while(|digit| **digit == 0).count();
        digits.drain(..zeros);
        while digits.last() == Some(&0) {
            digits.pop();
        }
        Self { is_negative, point: if digits.is_empty() { 0 } else { point.saturating_sub(length(zeros)) }, digits }
    }

    /// Creates the number `value` times ten to the power of `exponent`.
    pub fn scaled(value: i64, exponent: i32) -> Self {
        let digits = digits(&value.unsigned_abs().to_string());
        let point = length(digits.len()).saturating_add(exponent.into());
        Self::new(value < 0, digits, point)
    }

    pub fn sign(&self) -> i64 {
        match self.is_negative {
            _ if self.digits.is_empty() => 0,
            true => -1,
            false => 1,
        }
    }

    pub fn negated(self) -> Self {
        Self { is_negative: !self.is_negative, ..self }
    }

    /// Multiplies by two to the power of `bits`, which must be at most 64.
    pub fn shifted(mut self, bits: u32) -> Self {
        let mut carry = 0_u128;
        for digit in self.digits.iter_mut().rev() {
            carry = carry.saturating_add(u128::from(*digit).checked_shl(bits).unwrap_or_default());
            *digit = last_digit(&mut carry);
        }
        let mut first = Vec::new();
        while carry > 0 {
            first.push(last_digit(&mut carry));
        }
        first.reverse();
        let point = self.point.saturating_add(length(first.len()));
        first.append(&mut self.digits);
        Self::new(self.is_negative, first, point)
    }

    /// Rounds away from zero to the given number of decimal places.
    pub fn rounded(mut self, places: i64) -> Self {
        let retained_digits = self.point.saturating_add(places);
        if retained_digits >= length(self.digits.len()) {
            return self;
        }
        self.digits.truncate(usize::try_from(retained_digits).unwrap_or(0));
        while self.digits.last() == Some(&9) {
            self.digits.pop();
        }
        match self.digits.last_mut() {
            Some(last) => *last = last.saturating_add(1),
            None => {
                self.digits.push(1);
                self.point = self.point.max(places.saturating_neg()).saturating_add(1);
            }
        }
        self
    }

    /// Adds a number, or returns `None` if the sum would have too many digits.
    pub fn plus(&self, other: &Self) -> Option<Self> {
        let before = self.point.max(other.point).max(0);
        let after = self.places().max(other.places());
        let size = before.checked_add(after).filter(|size| *size <= MAX_DIGITS)?;
        let mut sum = vec![0_i16; usize::try_from(size).ok()?];
        for number in [self, other] {
            let start = usize::try_from(before.saturating_sub(number.point)).unwrap_or(usize::MAX);
            for (slot, digit) in sum.iter_mut().skip(start).zip(&number.digits) {
                let digit = i16::from(*digit);
                *slot = if number.is_negative { slot.saturating_sub(digit) } else { slot.saturating_add(digit) };
            }
        }
        let is_negative = sum.iter().find(|digit| **digit != 0).is_some_and(|digit| *digit < 0);
        let mut digits = Vec::with_capacity(sum.len().saturating_add(1));
        let mut carry = 0_i16;
        for digit in sum.into_iter().rev() {
            carry = carry.saturating_add(if is_negative { digit.saturating_neg() } else { digit });
            digits.push(u8::try_from(carry.rem_euclid(10)).unwrap_or(0));
            carry = carry.div_euclid(10);
        }
        digits.push(u8::try_from(carry).unwrap_or(0));
        digits.reverse();
        Some(Self::new(is_negative, digits, before.saturating_add(1)))
    }

    /// Returns the number of decimal places.
    fn places(&self) -> i64 {
        length(self.digits.len()).saturating_sub(self.point).max(0)
    }

    /// Returns the double nearest to this number times ten to the power of `exponent`.
    pub fn to_double(&self, exponent: i64) -> f64 {
        let digits: String = self.digits.iter().map(|digit| char::from(digit.saturating_add(b'0'))).collect();
        let exponent = self.point.saturating_add(exponent);
        let sign = if self.is_negative { "-" } else { "" };
        format!("{sign}0.{digits}e{exponent}").parse().unwrap_or(0.0)
    }
}

/// Returns the values of the digits in `text`, skipping other characters.
pub fn digits(text: &str) -> Vec<u8> {
    text.chars().filter_map(|c| u8::try_from(c.to_digit(10)?).ok()).collect()
}

fn length(length: usize) -> i64 {
    i64::try_from(length).unwrap_or(i64::MAX)
}

fn last_digit(number: &mut u128) -> u8 {
    let digit = u8::try_from(*number % 10).unwrap_or(0);
    *number /= 10;
    digit
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let size = self.point.cmp(&other.point).then_with(|| self.digits.cmp(&other.digits));
        self.sign().cmp(&other.sign()).then(match self.sign() {
            0 => Ordering::Equal,
            1 => size,
            _ => size.reverse(),
        })
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Decimal {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Decimal {}

#[cfg(test)]
mod tests {
    use crate::library_types::decimal::*;

    #[test]
    fn addition_and_ordering_match_integers() {
        let numbers = [0, 1, -1, 9, 10, 99, -100, 101, 12_345, -99_999, 1_000_000, i64::MAX / 4, i64::MIN / 4];
        for one in numbers {
            for other in numbers {
                let left = Decimal::scaled(one, 3);
                let right = Decimal::scaled(other, 3);
                assert_eq!(left.plus(&right), Some(Decimal::scaled(one + other, 3)), "{one} {other}");
                assert_eq!(left.cmp(&right), one.cmp(&other), "{one} {other}");
            }
            assert_eq!(Decimal::scaled(one, 0).shifted(10), Decimal::scaled(one, 0).shifted(4).shifted(6));
        }
        assert_eq!(Decimal::scaled(3, 0).shifted(40), Decimal::scaled(3 << 40, 0));
        assert!(Decimal::scaled(1, 1_000_000).plus(&Decimal::scaled(1, 0)).is_none());
        assert!(Decimal::scaled(1, 1_000_000) > Decimal::scaled(9, 999_999));
    }

    #[test]
    fn rounding_is_away_from_zero() {
        for (value, exponent, rounded) in [
            (1_001, -3, 2),
            (-1_001, -3, -2),
            (1_000, -3, 1),
            (9_999, -3, 10),
            (999, -3, 1),
            (1, -3, 1),
            (1, -9, 1),
            (-1, -99, -1),
            (0, -3, 0),
            (5, 1, 50),
        ] {
            assert_eq!(Decimal::scaled(value, exponent).rounded(0), Decimal::scaled(rounded, 0), "{value}e{exponent}");
        }
        assert_eq!(Decimal::scaled(12_345, -5).rounded(2), Decimal::scaled(13, -2));
    }
}

//! Ranges of sizes and costs. Costs are in cel-go's units, where one unit takes about 50 ns.

/// An inclusive lower and upper bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    pub min: u64,
    pub max: u64,
}

impl Range {
    pub const UNKNOWN: Self = Self { min: 0, max: u64::MAX };

    pub const fn of(value: u64) -> Self {
        Self { min: value, max: value }
    }

    pub const fn up_to(max: u64) -> Self {
        Self { min: 0, max }
    }

    pub fn plus(self, other: Self) -> Self {
        Self { min: self.min.saturating_add(other.min), max: self.max.saturating_add(other.max) }
    }

    pub fn times(self, other: Self) -> Self {
        Self { min: self.min.saturating_mul(other.min), max: self.max.saturating_mul(other.max) }
    }

    /// Multiplies both bounds by a factor, rounding up.
    pub fn scaled(self, factor: f64) -> Self {
        Self { min: scaled(self.min, factor), max: scaled(self.max, factor) }
    }

    /// Returns the smallest range that contains both ranges.
    pub fn union(self, other: Self) -> Self {
        Self { min: self.min.min(other.min), max: self.max.max(other.max) }
    }
}

#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "as cel-go does; the cast saturates"
)]
fn scaled(value: u64, factor: f64) -> u64 {
    (value as f64 * factor).ceil() as u64
}

#[cfg(test)]
mod tests {
    use crate::range::*;

    #[test]
    fn arithmetic_saturates() {
        let all = Range::UNKNOWN;
        assert_eq!(all.plus(Range::of(1)).max, u64::MAX);
        assert_eq!(all.times(all).max, u64::MAX);
        assert_eq!(all.scaled(2.0).max, u64::MAX);
        assert_eq!(Range::of(11).scaled(0.1), Range::of(2));
    }
}

//! Ranges of sizes and costs. Costs are in cel-go's units, where one unit takes about 50 ns.

/// An inclusive lower and upper bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    pub least: u64,
    pub most: u64,
}

impl Range {
    pub const UNKNOWN: Self = Self { least: 0, most: u64::MAX };

    pub const fn of(value: u64) -> Self {
        Self { least: value, most: value }
    }

    pub const fn up_to(most: u64) -> Self {
        Self { least: 0, most }
    }

    pub fn plus(self, other: Self) -> Self {
        Self { least: self.least.saturating_add(other.least), most: self.most.saturating_add(other.most) }
    }

    pub fn times(self, other: Self) -> Self {
        Self { least: self.least.saturating_mul(other.least), most: self.most.saturating_mul(other.most) }
    }

    /// Multiplies both bounds by a factor, rounding up.
    pub fn scaled(self, factor: f64) -> Self {
        Self { least: scaled(self.least, factor), most: scaled(self.most, factor) }
    }

    /// Returns the smallest range that contains both ranges.
    pub fn or(self, other: Self) -> Self {
        Self { least: self.least.min(other.least), most: self.most.max(other.most) }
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
    use super::*;

    #[test]
    fn nothing_wraps() {
        let all = Range::UNKNOWN;
        assert_eq!(all.plus(Range::of(1)).most, u64::MAX);
        assert_eq!(all.times(all).most, u64::MAX);
        assert_eq!(all.scaled(2.0).most, u64::MAX);
        assert_eq!(Range::of(11).scaled(0.1), Range::of(2));
    }
}

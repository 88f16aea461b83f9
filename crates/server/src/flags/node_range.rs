//! Ranges of nodes.

use std::fmt::{self, Display};
use std::ops::Range;
use std::str::FromStr;

/// A range of node indexes: `0..5000` means `node-0` to `node-4999`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeRange(pub Range<usize>);

impl FromStr for NodeRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
        let range = parsed.filter(|range: &Range<usize>| !range.is_empty());
        range.map(Self).ok_or_else(|| format!("invalid node range {text:?}: expected FROM..TO, like 0..5000"))
    }
}

impl Display for NodeRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.0.start, self.0.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_round_trips_and_rejects_invalid_input() {
        assert_eq!("3..5000".parse::<NodeRange>().unwrap().to_string(), "3..5000");
        for bad in ["", "5", "5..5", "5..3", "-1..3", "a..b", "0..=3"] {
            assert!(bad.parse::<NodeRange>().is_err(), "{bad}");
        }
    }
}

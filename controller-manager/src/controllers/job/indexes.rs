//! Sets of completion indexes, in the format that a Job's status and success policy use, for example `0,2-4`.

use std::fmt::{self, Display};

/// A set of indexes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Indexes {
    /// Sorted, non-adjacent, inclusive intervals.
    intervals: Vec<(usize, usize)>,
}

impl Indexes {
    /// Parses a set of indexes. Skips invalid entries, and drops indexes that are `end` or higher.
    pub fn parse(text: &str, end: usize) -> Self {
        let interval = |part: &str| {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let first: usize = first.parse().ok()?;
            let last: usize = last.parse().ok()?;
            let last = last.min(end.checked_sub(1)?);
            (first <= last).then_some((first, last))
        };
        Self::merged(text.split(',').filter_map(interval).collect())
    }

    fn merged(mut intervals: Vec<(usize, usize)>) -> Self {
        intervals.sort_unstable();
        let mut merged: Vec<(usize, usize)> = Vec::with_capacity(intervals.len());
        for (first, last) in intervals {
            match merged.last_mut() {
                Some((_, end)) if first <= end.saturating_add(1) => *end = last.max(*end),
                _ => merged.push((first, last)),
            }
        }
        Self { intervals: merged }
    }

    /// Returns the number of indexes.
    pub fn total(&self) -> usize {
        let lengths = self.intervals.iter().map(|(first, last)| last.saturating_sub(*first).saturating_add(1));
        lengths.fold(0, usize::saturating_add)
    }

    pub fn is_empty(&self) -> bool {
        self.intervals.is_empty()
    }

    pub fn contains(&self, index: usize) -> bool {
        let after = self.intervals.partition_point(|(first, _)| *first <= index);
        let before = after.checked_sub(1).and_then(|position| self.intervals.get(position));
        before.is_some_and(|(_, last)| index <= *last)
    }

    /// Returns the union of both sets.
    pub fn union(&self, other: &Self) -> Self {
        Self::merged(self.intervals.iter().chain(&other.intervals).copied().collect())
    }

    /// Returns the number of indexes that are in both sets.
    pub fn intersection_len(&self, other: &Self) -> usize {
        self.total().saturating_add(other.total()).saturating_sub(self.union(other).total())
    }

    /// Returns the indexes below `end` that are not in the set, in order.
    pub fn missing(&self, end: usize) -> impl Iterator<Item = usize> {
        let starts = std::iter::once(0).chain(self.intervals.iter().map(|(_, last)| last.saturating_add(1)));
        let stops = self.intervals.iter().map(|(first, _)| *first).chain(std::iter::once(end));
        starts.zip(stops).flat_map(move |(start, stop)| start..stop.min(end))
    }
}

impl FromIterator<usize> for Indexes {
    fn from_iter<I: IntoIterator<Item = usize>>(indexes: I) -> Self {
        Self::merged(indexes.into_iter().map(|index| (index, index)).collect())
    }
}

impl Display for Indexes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, (first, last)) in self.intervals.iter().enumerate() {
            let comma = if position == 0 { "" } else { "," };
            match last.saturating_sub(*first) {
                0 => write!(f, "{comma}{first}")?,
                1 => write!(f, "{comma}{first},{last}")?,
                _ => write!(f, "{comma}{first}-{last}")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parsing_and_formatting_match_kubernetes() {
        for (text, end, formatted, total) in [
            ("", 5, "", 0),
            ("0", 5, "0", 1),
            ("0,1", 5, "0,1", 2),
            ("0-1,2", 5, "0-2", 3),
            ("0,2-9", 5, "0,2-4", 4),
            ("0,7", 5, "0", 1),
            ("x,3,2-y,4", 5, "3,4", 2),
            ("0", 0, "", 0),
        ] {
            let indexes = Indexes::parse(text, end);
            assert_eq!((indexes.to_string().as_str(), indexes.total()), (formatted, total), "{text} {end}");
        }
    }

    /// Checks all pairs of sets of up to five indexes.
    #[test]
    fn set_operations_match_bit_masks() {
        let members = |bits: usize| (0..5).filter(move |index| (bits >> index) & 1 == 1);
        for bits_a in 0..32 {
            let set: Indexes = members(bits_a).collect();
            assert_eq!(Indexes::parse(&set.to_string(), 5), set);
            assert!((0..7).all(|index| set.contains(index) == members(bits_a).any(|member| member == index)), "{set}");
            let missing = (0..5).filter(|index| !set.contains(*index));
            assert_eq!(set.missing(5).collect::<Vec<_>>(), missing.collect::<Vec<_>>(), "{set}");
            for other in 0..32 {
                let other_set: Indexes = members(other).collect();
                assert_eq!(set.union(&other_set), members(bits_a | other).collect(), "{set} {other_set}");
                assert_eq!(set.intersection_len(&other_set), members(bits_a & other).count(), "{set} {other_set}");
            }
        }
    }
}

//! A series of runs that several machines may share: its shards, and how their results are merged.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The number of missing shards that a message names.
const MAX_LISTED: usize = 10;

/// One share of a series, such as `1/4`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    /// The shard's number, counted from 0 or from 1.
    pub number: u64,
    /// The number of shards.
    pub total: u64,
}

impl Shard {
    /// Returns whether the run with this index or hash belongs to the shard.
    #[must_use]
    pub const fn contains(self, index: u64) -> bool {
        index % self.total == self.number % self.total
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (number, total) = text.split_once('/')?;
            Some(Self { number: number.parse().ok()?, total: total.parse().ok()? })
        };
        parse().filter(|shard| shard.total > 0 && shard.number <= shard.total).ok_or_else(|| {
            format!("invalid shard {text:?}: expected INDEX/TOTAL, like 1/4 (numbered 0/4 to 3/4, or 1/4 to 4/4)")
        })
    }
}

/// The series that a result belongs to, and how much of it the result covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Series {
    /// A checksum of the arguments and the files that determine the runs.
    #[serde(default)]
    pub inputs: String,
    /// The number of shards.
    pub shard_count: u64,
    /// The shards in this result, counted from 0.
    pub shards: BTreeSet<u64>,
}

impl Series {
    /// Describes one shard of a series, or all of it. `inputs` is the checksum of what determines the runs.
    #[must_use]
    pub fn new(inputs: String, shard: Option<Shard>) -> Self {
        let Shard { number, total } = shard.unwrap_or(Shard { number: 0, total: 1 });
        Self { inputs, shard_count: total, shards: [number % total].into() }
    }

    /// Returns whether another result belongs to the same series.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        (&self.inputs, self.shard_count) == (&other.inputs, other.shard_count)
    }

    /// Adds the shards of another result.
    pub fn merge(&mut self, other: &Self) -> Result<(), MergeError> {
        match (self.includes(other), self.shards.is_disjoint(&other.shards)) {
            (false, _) => return Err(MergeError::OtherInputs),
            (true, false) => return Err(MergeError::SameShard),
            (true, true) => self.shards.extend(&other.shards),
        }
        Ok(())
    }

    /// Names the shards that are missing, if any are.
    #[must_use]
    pub fn missing(&self) -> Option<String> {
        let total = self.shard_count;
        let missing = (1..=total).filter(|number| !self.shards.contains(&(number % total)));
        let listed: Vec<String> = missing.take(MAX_LISTED).map(|number| format!("{number}/{total}")).collect();
        let more = if total.saturating_sub(self.shards.len() as u64) > MAX_LISTED as u64 { " and more" } else { "" };
        (!listed.is_empty())
            .then(|| format!("only {} of {total} shards, without {}{more}", self.shards.len(), listed.join(", ")))
    }
}

/// Why two results cannot be merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MergeError {
    /// They belong to different series.
    OtherInputs,
    /// They have a shard in common.
    SameShard,
}

impl Display for MergeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OtherInputs => "it belongs to another series; give every shard the same arguments and files",
            Self::SameShard => "an earlier file has the same shard",
        })
    }
}

/// The version of a format, of which this release reads those up to `LATEST`. A file without a version has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "u32")]
#[schemars(inline)]
pub struct FormatVersion<const LATEST: u32>(u32);

impl<const LATEST: u32> Default for FormatVersion<LATEST> {
    fn default() -> Self {
        Self(LATEST)
    }
}

impl<const LATEST: u32> TryFrom<u32> for FormatVersion<LATEST> {
    type Error = String;

    fn try_from(version: u32) -> Result<Self, String> {
        match version <= LATEST {
            true => Ok(Self(LATEST)),
            false => {
                Err(format!("it has format version {version}, but this release reads version {LATEST}; upgrade Squall"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_cover_each_run_once_from_0_or_1() {
        for (first, total) in [0, 1].into_iter().flat_map(|first| (1..5).map(move |total| (first, total))) {
            let shards = || (first..first + total).map(|number| Shard { number, total });
            assert!((0..12).all(|index| shards().filter(|shard| shard.contains(index)).count() == 1));
        }
        assert!(["4/3", "1/0", "2"].iter().all(|text| text.parse::<Shard>().is_err()));
    }

    #[test]
    fn merge_needs_each_shard_of_the_same_inputs_once() {
        let shard = |inputs: &str, text: &str| Series::new(inputs.to_owned(), Some(text.parse().unwrap()));
        let mut all = shard("a", "1/3");
        assert_eq!(all.missing().unwrap(), "only 1 of 3 shards, without 2/3, 3/3");
        for (other, result) in [
            (shard("b", "2/3"), Err(MergeError::OtherInputs)),
            (shard("a", "2/4"), Err(MergeError::OtherInputs)),
            (shard("a", "0/3"), Ok(())),
            (shard("a", "3/3"), Err(MergeError::SameShard)),
            (shard("a", "2/3"), Ok(())),
        ] {
            assert_eq!(all.merge(&other), result);
        }
        assert_eq!(all.missing(), None);
    }
}

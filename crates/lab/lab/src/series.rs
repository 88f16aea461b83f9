//! The results of a series of runs, as they are stored.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

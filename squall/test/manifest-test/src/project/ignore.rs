//! An entry under `ignore` in the project file.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};

use crate::rule::Rule;

/// Findings that the user has decided to accept.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ignore {
    /// The rule of the findings.
    pub rule: Rule,
    /// The name or `namespace/name` of the workload; without it, the entry matches any workload.
    pub workload: Option<String>,
    /// Why the findings are acceptable.
    #[serde(deserialize_with = "read_reason")]
    #[schemars(extend("pattern" = r"\S"))]
    pub reason: String,
}

fn read_reason<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let reason = String::deserialize(deserializer)?;
    if reason.trim().is_empty() { Err(de::Error::custom("an ignored finding needs a reason")) } else { Ok(reason) }
}

//! A duration in an optional field of a scenario.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A duration, such as `500ms` or `1m30s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DurationText(
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub Duration,
);

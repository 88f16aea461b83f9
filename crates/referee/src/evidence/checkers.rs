//! The results of the store consistency checks.

use schemars::JsonSchema;
use serde::Serialize;

/// The results of the checkers: clients that write, read and watch ConfigMaps and verify every response.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CheckerResults {
    /// The number of acknowledged writes. Each was verified to be stored.
    pub acknowledged: u64,
    /// The number of writes that got no response. A later read determined whether each one was applied.
    pub unknown: u64,
    /// The number of reads. No read may return stale data.
    pub reads: u64,
    /// The number of replies to clients that compete for the same names. Each must follow from one order of all requests.
    pub replies: u64,
    /// The number of increments of a shared counter. No increment may be lost or applied twice.
    pub steps: u64,
    /// The number of watch events. No event may be missed.
    pub watched: u64,
    /// The longest time in which no write was acknowledged, in seconds.
    pub longest_silence_seconds: f64,
    /// The descriptions of all consistency violations.
    pub violations: Vec<String>,
}

//! Parses the durations in the user's settings for an app.

use std::time::Duration;

use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de};
use squall_api::duration;

/// The longest duration that the user may state.
const MAX_DURATION: Duration = Duration::from_secs(30 * 60);

/// Parses a duration of at most 30 minutes.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let time = duration::parse(text)?;
    if time > MAX_DURATION { Err(format!("{text} is longer than the limit of 30 minutes")) } else { Ok(time) }
}

/// Reads a duration of at most 30 minutes.
pub fn read_duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    parse_duration(&String::deserialize(deserializer)?).map(Some).map_err(de::Error::custom)
}

/// Returns the schema of the values that [`read_duration`] accepts.
pub fn duration_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "string", "pattern": r"^(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|ms|s|m|h))+)$"})
}

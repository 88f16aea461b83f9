//! The clocks of a component. Timers need no replacement, because those of tokio follow the virtual clock.

use std::time::{SystemTime, UNIX_EPOCH};

use jiff::Timestamp;
/// A monotonic time. Unlike the type in `std`, it follows the virtual clock.
pub use tokio::time::Instant;

use crate::sim;

/// Returns the current date and time.
#[must_use]
pub fn now() -> Timestamp {
    sim::now().unwrap_or_else(Timestamp::now)
}

/// Returns [`now`] as the type of the standard library.
#[must_use]
pub fn system_time() -> SystemTime {
    sim::now().map_or_else(SystemTime::now, |now| UNIX_EPOCH + now.as_duration().unsigned_abs())
}

//! Formats messages and durations for use in explanations.

use jiff::SignedDuration;
use squall_api::duration;

/// Returns a message without its trailing full stop.
pub fn trimmed(text: &str) -> &str {
    text.trim().trim_end_matches('.')
}

/// Formats a duration like `7s`, `1m30s` or `400ms`.
pub fn format_duration(time: SignedDuration) -> String {
    let time = time.unsigned_abs();
    let rounded = if time.as_secs() > 0 {
        std::time::Duration::from_secs(time.as_secs())
    } else {
        std::time::Duration::from_millis(u64::from(time.subsec_millis()))
    };
    duration::format(rounded)
}

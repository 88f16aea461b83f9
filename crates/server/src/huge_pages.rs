//! Enables transparent huge pages only after the process has grown.
//!
//! Huge pages make a large process faster, but they waste memory in a small process. For example, an idle apiserver
//! uses 39 MiB without them and 66 MiB with them.

use std::time::Duration;

use rustix::param::page_size;
use rustix::thread::disable_transparent_huge_pages;

/// The resident memory at which huge pages are enabled, in bytes.
const THRESHOLD_BYTES: usize = 96 << 20;
/// The interval between checks of the resident memory.
const POLL_INTERVAL: Duration = Duration::from_secs(4);

/// Disables huge pages. Call this before the process allocates much memory.
pub fn disable() {
    // If the system does not support this, the process only uses more memory.
    disable_transparent_huge_pages(true).unwrap_or_default();
}

/// Enables huge pages once the process is large.
pub async fn enable_when_large() {
    while resident().is_some_and(|bytes| bytes < THRESHOLD_BYTES) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    disable_transparent_huge_pages(false).unwrap_or_default();
}

/// Returns the resident memory of this process in bytes, or `None` if the system does not report it.
fn resident() -> Option<usize> {
    let pages: usize = crate::files::utf8("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    pages.checked_mul(page_size())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resident_memory_is_reported() {
        assert!(resident().unwrap() > 1 << 20);
    }
}

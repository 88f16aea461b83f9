//! Huge pages make a large process faster and a small one larger: an idle apiserver has 39 MiB without them and 66 with.
//! So a process gets them when it has grown.

use std::fs;
use std::time::Duration;

use rustix::param::page_size;
use rustix::thread::disable_transparent_huge_pages;

/// The resident memory from which on a process has huge pages, in bytes.
const LARGE: usize = 96 << 20;
/// The interval between two looks at the size.
const LOOK: Duration = Duration::from_secs(4);

/// Keeps this process small. To be called before it has much memory.
pub fn begin_small() {
    // Without the system's support, nothing is lost but memory.
    disable_transparent_huge_pages(true).unwrap_or_default();
}

/// Allows huge pages once the process is large.
pub async fn grow() {
    while resident().is_some_and(|bytes| bytes < LARGE) {
        tokio::time::sleep(LOOK).await;
    }
    disable_transparent_huge_pages(false).unwrap_or_default();
}

/// Returns the resident memory of this process, in bytes; `None` where the system does not say.
fn resident() -> Option<usize> {
    let pages: usize = fs::read_to_string("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    pages.checked_mul(page_size())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_knows_its_size() {
        assert!(resident().unwrap() > 1 << 20);
    }
}

//! Kills a command after one of its steps, so that a test can show that the next command recovers from each of them. Only
//! debug builds do this.

use std::sync::atomic::{AtomicU64, Ordering};

use rustix::process::{Signal, getpid, kill_process};

/// The environment variable with the number of the last step, counted from 1.
pub const KILL_AFTER_STEP: &str = "SQUALL_KILL_AFTER_STEP";

static STEPS: AtomicU64 = AtomicU64::new(1);

/// Marks the end of a step that has changed something outside this process.
pub fn step_done() {
    let last = || std::env::var(KILL_AFTER_STEP).ok()?.parse().ok();
    if cfg!(debug_assertions) && last() == Some(STEPS.fetch_add(1, Ordering::Relaxed)) {
        // A process may always signal itself.
        kill_process(getpid(), Signal::KILL).ok();
    }
}

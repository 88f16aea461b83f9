//! Tests of `squall test`. The cases of its rules are the suite `rules`.

mod processes;
mod real_images;
mod rules_on_processes;
mod simulated;
mod watch;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb each other's timing.
static SERIAL: Mutex<()> = Mutex::const_new(());

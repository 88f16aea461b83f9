//! Tests of the commands that inject faults: `squall chaos`, `fault`, `soak` and `test`.

mod backends;
mod chaos;
mod fault_command;
mod manifests;
mod real_images;
mod rules_on_processes;
mod scenarios;
mod simulated;
mod soak;
mod watch;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static SERIAL: Mutex<()> = Mutex::const_new(());
mod without_proxy;

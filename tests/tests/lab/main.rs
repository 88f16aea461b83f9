//! Tests of the commands that inject faults: `squall chaos`, `fault`, `demo`, `soak` and `test`.

mod chaos;
mod demo;
mod fault_command;
mod manifests;
mod planted;
mod repositories;
mod scenarios;
mod soak;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static SERIAL: Mutex<()> = Mutex::const_new(());

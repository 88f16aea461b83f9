//! Tests of the crash lab through the CLI: scenarios, manual faults, the demo, the soak and manifest tests.

mod chaos;
mod demo_and_soak;
mod manifests;
mod planted;
mod repositories;
mod scenarios;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static SERIAL: Mutex<()> = Mutex::const_new(());

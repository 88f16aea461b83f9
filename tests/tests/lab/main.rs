//! Tests of the crash lab through the CLI: scenarios, manual faults, the demo, the soak and manifest tests.

mod chaos;
mod manifests;
mod planted;
mod repositories;
mod scenarios;
mod stories;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static ALONE: Mutex<()> = Mutex::const_new(());

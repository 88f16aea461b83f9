//! The crash lab as a user runs it: scenarios, faults by hand, the demo, the soak, and tests of manifests.

mod chaos;
mod manifests;
mod planted;
mod repositories;
mod scenarios;
mod stories;

use tokio::sync::Mutex;

/// Runs that need the machine for themselves take turns: on two cores, their faults would miss their moments.
static ALONE: Mutex<()> = Mutex::const_new(());

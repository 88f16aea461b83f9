//! Tests what a new user runs first, on real processes and in a simulation. This suite and `chapter` use only the
//! binary of `cargo run`.

mod busy_rollout;
mod client_interrupted;
mod demo;
mod readme;
mod simulated;
mod small_binary;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static SERIAL: Mutex<()> = Mutex::const_new(());

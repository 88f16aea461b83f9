//! Tests what a new user runs first, on real processes and in a simulation. `./check cluster` runs this suite and
//! `chapter` on the binary of `cargo run`.

mod busy_rollout;
mod client_interrupted;
mod demo;
mod lite;
mod readme;
mod simulated;

use tokio::sync::Mutex;

/// Serializes the tests that need the whole machine. On two cores, concurrent runs would disturb the timing of faults.
static SERIAL: Mutex<()> = Mutex::const_new(());

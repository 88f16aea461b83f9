//! The pause between two requests of a checking client.

use std::time::Duration;

use squall_platform::is_simulated;

/// The average extra pause in a simulation. Requests take almost no virtual time, so without this pause the clients
/// would use nearly all of a simulation's CPU time.
const SIMULATED_PAUSE: Duration = Duration::from_millis(100);

/// Waits for `pause`, or longer in a simulation. The length is then random, so that the clients' requests interleave in
/// many ways.
pub async fn pace(pause: Duration) {
    if is_simulated() {
        tokio::time::sleep(pause + SIMULATED_PAUSE.mul_f64(2.0 * fastrand::f64())).await;
    } else if !pause.is_zero() {
        tokio::time::sleep(pause).await;
    }
}

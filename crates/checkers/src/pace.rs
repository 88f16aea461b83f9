//! The pause between two requests of a checking client.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use squall_platform::{is_simulated, time};
use squall_server::until_next_tick;

/// The average extra pause in a simulation. Requests take almost no virtual time, so without this pause the clients
/// would use nearly all of a simulation's CPU time.
const SIMULATED_PAUSE: Duration = Duration::from_millis(100);

/// The period at which competing clients send their requests in a simulation.
const SIMULATED_ROUND: Duration = Duration::from_millis(500);

static HAS_NETWORK_LATENCY: AtomicBool = AtomicBool::new(false);

/// Removes the extra pauses from a simulation whose network is slow enough to limit the rate of requests.
pub fn rely_on_network_latency() {
    HAS_NETWORK_LATENCY.store(true, Ordering::Relaxed);
}

fn is_throttled() -> bool {
    is_simulated() && !HAS_NETWORK_LATENCY.load(Ordering::Relaxed)
}

/// Like [`pace`], for clients that compete for one object. In a simulation, they start each round within `pause` of one
/// another, so that a few requests still cause many conflicts.
pub async fn pace_competing(pause: Duration) {
    if is_throttled() {
        let next_round = until_next_tick(SIMULATED_ROUND, time::system_time());
        tokio::time::sleep(next_round + pause.mul_f64(2.0 * fastrand::f64())).await;
    } else {
        tokio::time::sleep(pause).await;
    }
}

/// Waits for `pause`, or longer in a simulation. The length is then random, so that the clients' requests interleave in
/// many ways.
pub async fn pace(pause: Duration) {
    if is_throttled() {
        tokio::time::sleep(pause + SIMULATED_PAUSE.mul_f64(2.0 * fastrand::f64())).await;
    } else if !pause.is_zero() {
        tokio::time::sleep(pause).await;
    }
}

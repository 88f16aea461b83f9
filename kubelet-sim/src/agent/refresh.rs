//! Decides when the volumes of a running pod are refreshed.

use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_server::Timing;

use crate::volumes::sources::needs_refresh;

/// The minimum and maximum interval between volume refreshes, in seconds (Kubernetes: `syncFrequency` plus up to 50%
/// jitter). A refresh rewrites the volume's files from the current config maps, secrets and other sources.
const REFRESH_SECONDS: (i64, i64) = (60, 90);

/// Returns the time of the next volume refresh, or `None` if the pod's volumes cannot change.
pub fn next_refresh(timing: &Timing, pod: &Pod) -> Option<tokio::time::Instant> {
    let wait = timing.seconds(fastrand::i64(REFRESH_SECONDS.0..=REFRESH_SECONDS.1));
    needs_refresh(pod).then(|| later(tokio::time::Instant::now(), wait))
}

//! Tells from its Lease whether a controller-manager runs. Without one, the status of a workload and the endpoints of a
//! Service stay as they were, whatever happens to the pods.

use squall_api::coordination::v1::Lease;
use squall_api::core::v1::Pod;
use squall_api::{Kind, Object};

use crate::finding::Finding;
use crate::reason::Reason;
use crate::snapshot::{Snapshot, typed};

/// The advice for an outdated status.
pub const CHECK_CONTROLLER: &str = "if this lasts, check that the controller-manager runs, and restart it";
/// The default duration of the Lease. A Squall cluster may have a shorter one, which a busy machine can miss.
const MIN_DURATION_SECONDS: i64 = 15;
/// A standby controller-manager takes over within about 17 seconds. After this long, there is none.
const ABANDONED_SECONDS: i64 = 60;

/// Diagnoses the Lease of the controller-manager if it has expired. `pods` are any pods that have been read anyway.
pub fn expired<'a>(snapshot: &Snapshot, pods: impl IntoIterator<Item = &'a Pod>) -> Option<Finding> {
    let object = snapshot.get(Kind::Lease, "kube-system", "kube-controller-manager")?;
    snapshot.note_examined([object.into()]);
    let duration =
        i64::from(typed::<Lease>(object)?.spec.lease_duration_seconds.unwrap_or(0)).max(MIN_DURATION_SECONDS);
    let renewed = renewal(object)?;
    let age = snapshot.now.as_second().saturating_sub(renewed);
    // A controller-manager without leader election creates pods, but leaves an old Lease alone.
    let is_created_later = |pod: &Pod| {
        !pod.metadata.owner_references.is_empty()
            && pod.metadata.creation_timestamp.seconds.saturating_sub(renewed) > duration
    };
    if age <= duration || pods.into_iter().any(is_created_later) {
        return None;
    }
    // If the latest heartbeat of all nodes seems just as old, it is the user's clock that is ahead.
    let heartbeat = snapshot.all("leases", "kube-node-lease").into_iter().filter_map(renewal).max();
    if heartbeat.is_some_and(|heartbeat| heartbeat.saturating_sub(renewed).saturating_abs() <= duration) {
        return None;
    }
    let message = format!("was last renewed {age}s ago, so no controller-manager is running");
    let finding = Finding::stuck(Reason::Controller, object, message).advise("start a controller-manager");
    Some(finding.only_if(age > ABANDONED_SECONDS).external())
}

/// Returns the time of a Lease's last renewal, in seconds since the Unix epoch.
fn renewal(lease: &Object) -> Option<i64> {
    Some(typed::<Lease>(lease)?.spec.renew_time?.timestamp().as_second())
}

//! Whether this process recovers from faults as Kubernetes' components do, which is the default of a cluster.
//!
//! `--recovery squall` is sturdier: it fences a deposed leader, repeats a write whose response was lost, fails a request at
//! once without a quorum, and reconnects at once. Each of these mechanisms asks this module whether it applies.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use squall_platform::process::ProcessLocal;

use crate::Timing;
use crate::flags::TimingProfile;

static TIMING: ProcessLocal<OnceLock<TimingProfile>> = ProcessLocal::new(OnceLock::new);
static IS_STANDBY: ProcessLocal<AtomicBool> = ProcessLocal::new(|| AtomicBool::new(false));

/// Makes this process recover as Kubernetes does, on the clock of a timing profile.
pub(crate) fn follow_kubernetes(profile: TimingProfile) {
    TIMING.get_or_init(|| profile);
}

/// Returns whether this process recovers as Kubernetes does.
#[must_use]
pub fn follows_kubernetes() -> bool {
    TIMING.get().is_some()
}

/// Returns the clock of Kubernetes' recovery, if this process follows it.
#[must_use]
pub fn timing() -> Option<Timing> {
    TIMING.get().copied().map(Timing::of)
}

/// Records whether this process waits to become the leader. kube-controller-manager starts its watches only when it is
/// elected, so those of a standby must not back off.
pub fn set_standby(is_standby: bool) {
    IS_STANDBY.store(is_standby, Ordering::Relaxed);
}

/// Returns the clock on which the watches of this process back off as those of client-go do, or `None` if they do not.
#[must_use]
pub fn watch_timing() -> Option<Timing> {
    timing().filter(|_| !IS_STANDBY.load(Ordering::Relaxed))
}

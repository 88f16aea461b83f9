//! Shared code for the rules about probes.

use squall_api::core::v1::Probe;

use super::case::Case;
use crate::check::Check;

/// The checks in which new pods start.
pub const START_CHECKS: [Check; 7] =
    [Check::Rollout, Check::NeverReady, Check::SlowStart, Check::Failover, Check::Scale, Check::Undo, Check::Drain];
/// How long the proposed startup probe waits, in seconds.
pub const STARTUP_SECONDS: u32 = 300;
/// The period of the proposed readiness probe, in seconds. With the default of 10 s, the probe would delay the
/// readiness of new pods. After an eviction, that delay can cause an outage.
pub const READINESS_PERIOD_SECONDS: u32 = 1;

pub fn depends_on_back_end(case: &Case<'_>, probe: &Probe) -> bool {
    let is_stated = probe.handler.http_get.is_some() && !case.workload.facts.probes_need.is_empty();
    is_stated || case.model.probed_dependency(case.workload, probe).is_some()
}

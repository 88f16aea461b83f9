//! How many requests per second a workload gets.

use squall_manifest_model::Model;

use crate::check::Check;

/// The full rate, in requests per second to each workload. It is high enough that a pod that exits too early loses
/// several requests, because nodes keep sending requests to a deleted pod for one second.
pub const RATE: u32 = 10;
/// The rate for checks whose failures last many seconds, such as a node failure. Most other checks use it too if the
/// manifests have more than [`FEW_WORKLOADS`] workloads. The check `rollout` keeps the full rate, so that it cannot
/// miss a pod that exits too early. The checks `upgrade` and `rollback` keep the full rate too.
pub const REDUCED_RATE: u32 = 4;
/// The rate in the check `node-lost`, whose failures last minutes.
const LOWEST_RATE: u32 = 1;
const FEW_WORKLOADS: usize = 3;
/// The rate to all workloads together if pods run local programs, whose races may last only a fraction of a second.
const PROGRAM_RATE: u32 = 100;

/// Returns the requests per second to each workload. No fix changes the rate, so the runs before and after a fix are
/// comparable.
pub fn rate(model: &Model, check: Check) -> u32 {
    let workloads = model.workloads.len();
    if !model.programs.is_empty() {
        (PROGRAM_RATE / u32::try_from(workloads.max(1)).unwrap_or(u32::MAX)).max(RATE)
    } else if (workloads <= FEW_WORKLOADS && check.is_routine()) || check == Check::Rollout || check.has_two_versions()
    {
        RATE
    } else if check == Check::NodeLost {
        LOWEST_RATE
    } else {
        REDUCED_RATE
    }
}

/// Returns the requests per second through the ingress controller or load balancer.
pub const fn edge_rate(check: Check) -> u32 {
    if matches!(check, Check::Rollout) { RATE } else { REDUCED_RATE }
}

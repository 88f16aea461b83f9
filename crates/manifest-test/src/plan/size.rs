//! Shrinks workloads to what the test cluster can run. Numbers that depend on the size, such as `maxUnavailable`, are
//! scaled to match.

use squall_lab::scenario::WorkloadKind;

use super::ZONES;
use crate::model::{Exclusion, Workload};

/// The maximum number of pods that a workload is tested with.
const MAX_REPLICAS: i32 = 8;
/// The number of pods that the `scale` and `autoscaler` checks add.
pub const ADDED_REPLICAS: i32 = 2;

/// Returns the number of pods with which a workload is tested.
#[must_use]
pub fn tested_replicas(workload: &Workload) -> i32 {
    match workload.kind {
        WorkloadKind::DaemonSet => i32::try_from(ZONES.len()).unwrap_or(MAX_REPLICAS),
        WorkloadKind::Deployment | WorkloadKind::StatefulSet => workload.replicas.min(capacity(workload)),
    }
}

/// Returns the largest size at which a workload still has a free node or zone for a rollout or a drain.
pub fn capacity(workload: &Workload) -> i32 {
    match workload.exclusion() {
        Some(Exclusion::Zone) => 2,
        Some(Exclusion::Node) => 3,
        None => MAX_REPLICAS,
    }
}

/// Scales `count` from a workload with `real` pods to one with `tested` pods. Zero maps to zero, and `real` maps to
/// `tested`. Any other count maps to a value in between.
pub fn scale(count: i32, real: i32, tested: i32) -> i32 {
    if count <= 0 || count >= real {
        return if count <= 0 { 0 } else { tested };
    }
    let proportional = i64::from(count) * i64::from(tested) / i64::from(real);
    i32::try_from(proportional).unwrap_or(tested).min(tested - 1).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scale_preserves_none_some_and_all() {
        let scaled = [0, 1, 250, 499, 500, i32::MAX].map(|count| scale(count, 500, 8));
        assert_eq!(scaled, [0, 1, 4, 7, 8, 8]);
    }
}

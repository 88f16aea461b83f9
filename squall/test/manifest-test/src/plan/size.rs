//! Shrinks workloads to what the test cluster can run. Numbers that depend on the size, such as `maxUnavailable`, are
//! scaled to match.

use std::cmp::Ordering;

use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{ClusterShape, Domains, MAX_REPLICAS, Rollout, Workload};

/// The number of pods that the `scale` and `autoscaler` checks add.
pub const ADDED_REPLICAS: i32 = 2;

/// Returns the number of pods with which a workload is tested.
#[must_use]
pub fn tested_replicas(workload: &Workload) -> i32 {
    match workload.kind {
        WorkloadKind::DaemonSet => {
            let nodes =
                workload.placement.nodes.as_ref().map_or_else(|| ClusterShape::default().node_count(), Vec::len);
            i32::try_from(nodes).unwrap_or(MAX_REPLICAS)
        }
        WorkloadKind::Deployment | WorkloadKind::StatefulSet => workload.replicas.min(capacity(workload)),
    }
}

/// Returns the largest size with which a workload is tested.
///
/// If each node or zone can hold only one pod, the size normally leaves one node or zone free. It leaves none free if
/// the workload is known to fill the user's cluster.
pub fn capacity(workload: &Workload) -> i32 {
    let Some(Domains { real, tested }) = workload.domains() else { return MAX_REPLICAS };
    let fits_twice = real.is_none_or(|real| real / 2 >= workload.replicas);
    match real.map_or(Ordering::Greater, |real| real.cmp(&workload.replicas)) {
        Ordering::Greater if workload.rollout().is_some_and(Rollout::switches_service) && fits_twice => {
            (tested / 2).clamp(2, MAX_REPLICAS)
        }
        // Test at least two pods. A test with a single pod would show outages that the real workload does not have.
        Ordering::Greater => (tested - 1).clamp(2, MAX_REPLICAS),
        Ordering::Equal => tested,
        Ordering::Less => tested + 1,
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

//! The arithmetic of a rolling update: (1) [`new_size`] scales up the new ReplicaSet, and (2) [`old_sizes`] scales down
//! the old ReplicaSets.
//!
//! For example, take 3 replicas, `maxSurge: 1` and `maxUnavailable: 0`. The total can be 3 + 1 = 4, so step (1) gives
//! the new ReplicaSet 1 replica. Step (2) can remove `total - minimum available - unavailable new` old replicas. That
//! is 4 - 3 - 1 = 0 while the new replica is unavailable, and 4 - 3 - 0 = 1 once it is available. Removing that old
//! replica lets step (1) add the next new replica.

use squall_api::counts;
pub use squall_api::limits::Limits;

/// The sizes of a ReplicaSet: its requested replicas, and how many of them are available.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sizes {
    /// `spec.replicas`.
    pub spec: i32,
    /// The available replicas, never more than `spec`.
    pub available: i32,
}

impl Sizes {
    /// Creates the sizes of a ReplicaSet with `spec` requested and `reported` available replicas. Available replicas
    /// beyond `spec` are about to be deleted, so they are not counted. Kubernetes counts them and can delete too many
    /// pods.
    #[must_use]
    pub fn of(spec: i32, reported: i32) -> Self {
        Self { spec, available: reported.min(spec) }
    }
}

/// (1) Returns the next size of the new ReplicaSet. `total` is the sum of the sizes of all ReplicaSets.
#[must_use]
pub fn new_size(limits: &Limits, new: i32, total: i32) -> i32 {
    if new > limits.desired {
        return limits.desired;
    }
    let headroom = limits.max_total().saturating_sub(total);
    if headroom <= 0 { new } else { new.saturating_add(headroom.min(limits.desired.saturating_sub(new))) }
}

/// (2) Returns the next sizes of the old ReplicaSets, oldest first.
#[must_use]
pub fn old_sizes(limits: &Limits, new: Sizes, old: &[Sizes]) -> Vec<i32> {
    let mut sizes: Vec<i32> = old.iter().map(|set| set.spec).collect();
    let unavailable_new = new.spec.saturating_sub(new.available);
    let total = counts::total(sizes.iter().copied().chain([new.spec]));
    let max_scale_down = total.saturating_sub(limits.min_available()).saturating_sub(unavailable_new);
    if max_scale_down <= 0 {
        return sizes;
    }
    // Remove unavailable replicas first, because they serve no requests.
    let mut remaining = max_scale_down;
    for (size, set) in sizes.iter_mut().zip(old) {
        let down = remaining.min(set.spec.saturating_sub(set.available)).max(0);
        *size = size.saturating_sub(down);
        remaining = remaining.saturating_sub(down);
    }
    // Then remove available replicas, as long as enough remain available.
    let available = counts::total(old.iter().map(|set| set.available).chain([new.available]));
    let mut spare = available.saturating_sub(limits.min_available());
    for size in &mut sizes {
        let down = spare.min(*size).max(0);
        *size = size.saturating_sub(down);
        spare = spare.saturating_sub(down);
    }
    sizes
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::intstr::IntOrString;

    fn limits(desired: i32, surge: &str, unavailable: &str) -> Limits {
        let amount = |text: &str| text.parse().map_or_else(|_| IntOrString::string(text), IntOrString::int);
        Limits::resolve(desired, &amount(surge), &amount(unavailable))
    }

    #[test]
    fn percentages_round_up_for_surge_and_down_for_unavailable() {
        for (desired, surge, unavailable, expected) in [
            (3, "25%", "25%", (1, 0)),
            (4, "25%", "25%", (1, 1)),
            (10, "25%", "25%", (3, 2)),
            (3, "0", "1%", (0, 1)),
            (3, "0", "5", (0, 3)),
            (0, "25%", "25%", (0, 0)),
        ] {
            let limits = limits(desired, surge, unavailable);
            assert_eq!((limits.max_surge, limits.max_unavailable), expected, "{desired} {surge} {unavailable}");
        }
    }

    #[test]
    fn replicas_pending_deletion_do_not_count_as_available() {
        // The old ReplicaSet requests 3 replicas, but its status still includes 2 that are being deleted.
        let new = Sizes::of(4, 3);
        let old = Sizes::of(3, 5);
        assert_eq!(old_sizes(&limits(6, "25%", "25%"), new, &[old]), [2], "3 new and 2 old replicas must remain");
    }

    #[test]
    fn unavailable_new_version_blocks_rollout() {
        let limits = limits(10, "25%", "25%");
        let new = Sizes { spec: 5, available: 0 };
        let old = Sizes { spec: 8, available: 8 };
        assert_eq!(old_sizes(&limits, new, &[old]), [8]);
        assert_eq!(
            old_sizes(&limits, old, &[Sizes { spec: 5, available: 0 }]),
            [0],
            "a rollback removes the bad version immediately"
        );
    }
}

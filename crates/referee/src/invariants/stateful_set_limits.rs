//! The ordinals and update limits of a StatefulSet. This module does not reuse the controller's code, so that a bug
//! there cannot also hide in the check.

use squall_api::apps::v1::StatefulSet;

/// The ordinals and update limits of a StatefulSet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StatefulSetLimits {
    /// The ordinal of the first pod.
    pub first: i64,
    /// The desired number of pods.
    pub replicas: i64,
    /// The number of pods, starting at the lowest ordinal, that an update does not replace.
    partition: i64,
    /// The number of pods that an update may make unavailable.
    max_unavailable: i64,
    /// Whether the pod management policy is `OrderedReady`.
    pub is_ordered: bool,
}

impl StatefulSetLimits {
    /// Reads the limits from a StatefulSet.
    #[must_use]
    pub fn of(set: &StatefulSet) -> Self {
        let spec = &set.spec;
        let replicas = i64::from(spec.replicas.unwrap_or(1));
        let rolling = spec.update_strategy.rolling_update.clone().unwrap_or_default();
        Self {
            first: spec.ordinals.as_ref().map_or(0, |ordinals| i64::from(ordinals.start)),
            replicas,
            partition: i64::from(rolling.partition.unwrap_or(0)),
            max_unavailable: i64::from(spec.update_strategy.r#type != "OnDelete"),
            is_ordered: spec.pod_management_policy != "Parallel",
        }
    }

    /// Returns the number of pods that must stay available during an update.
    #[must_use]
    pub fn min_available(&self) -> i32 {
        i32::try_from(self.replicas - self.max_unavailable).unwrap_or(0).max(0)
    }

    /// Returns the zero-based index of `ordinal` among the desired pods, or `None` if the ordinal is out of range.
    #[must_use]
    pub fn index(&self, ordinal: i64) -> Option<i64> {
        Some(ordinal - self.first).filter(|index| (0..self.replicas).contains(index))
    }

    /// Returns the lowest index that must be available when an update replaces the pod at `index`.
    ///
    /// In Kubernetes, a `Parallel` StatefulSet waits only for the pods that it has already replaced. Those are the pods above
    /// `index`.
    #[must_use]
    pub fn first_required_index(&self, index: i64) -> i64 {
        if self.is_ordered { 0 } else { index }
    }

    /// Returns how many pods may be unavailable when an update replaces the pod at `index`.
    #[must_use]
    pub fn max_unavailable(&self, index: i64) -> i64 {
        if index < self.partition { 0 } else { self.max_unavailable }
    }
}

/// Returns the ordinal in the name of a StatefulSet's pod, such as 2 for `db-2`.
#[must_use]
pub fn ordinal(set: &str, pod: &str) -> Option<i64> {
    pod.strip_prefix(set)?.strip_prefix('-')?.parse().ok()
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::{RollingUpdateStatefulSetStrategy, StatefulSetOrdinals};
    use squall_api::intstr::IntOrString;

    use super::*;

    #[test]
    fn one_pod_may_be_unavailable_and_none_below_partition() {
        let max_unavailable = |amount: Option<IntOrString>, strategy: &str| {
            let mut set = StatefulSet::default();
            set.spec.replicas = Some(9);
            strategy.clone_into(&mut set.spec.update_strategy.r#type);
            set.spec.update_strategy.rolling_update =
                Some(RollingUpdateStatefulSetStrategy { partition: Some(1), max_unavailable: amount });
            let limits = StatefulSetLimits::of(&set);
            [limits.max_unavailable(0), limits.max_unavailable(1)]
        };
        assert_eq!(max_unavailable(None, "RollingUpdate"), [0, 1]);
        assert_eq!(max_unavailable(Some(IntOrString::int(2)), "RollingUpdate"), [0, 1], "its feature gate is off");
        assert_eq!(max_unavailable(None, "OnDelete"), [0, 0]);
    }

    #[test]
    fn index_is_derived_from_ordinal_in_pod_name() {
        let mut set = StatefulSet::default();
        set.spec.replicas = Some(2);
        set.spec.ordinals = Some(StatefulSetOrdinals { start: 5 });
        let indexes = [4, 5, 6, 7].map(|ordinal| StatefulSetLimits::of(&set).index(ordinal));
        assert_eq!(indexes, [None, Some(0), Some(1), None]);
        assert_eq!((ordinal("db", "db-12"), ordinal("db", "db-a-1"), ordinal("db", "dbx-1")), (Some(12), None, None));
    }
}

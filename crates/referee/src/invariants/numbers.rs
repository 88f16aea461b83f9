//! The ordinals and update limits of a StatefulSet. They are computed independently, so that the referee does not share
//! the controller's bugs.

use squall_api::apps::v1::StatefulSet;

/// The ordinals and update limits of a StatefulSet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    /// The ordinal of the first pod.
    pub first: i64,
    /// The desired number of pods.
    pub replicas: i64,
    /// The number of leading pods that an update does not replace.
    partition: i64,
    /// The number of pods that an update may make unavailable.
    may_miss: i64,
    /// Whether the pod management policy is `OrderedReady`.
    pub is_ordered: bool,
    /// Whether the spec sets `maxUnavailable` explicitly.
    has_limit: bool,
}

impl Numbers {
    /// Reads the limits from a StatefulSet.
    #[must_use]
    pub fn of(set: &StatefulSet) -> Self {
        let spec = &set.spec;
        let replicas = i64::from(spec.replicas.unwrap_or(1));
        let rolling = spec.update_strategy.rolling_update.clone().unwrap_or_default();
        let has_limit = rolling.max_unavailable.is_some();
        let most = rolling.max_unavailable.map_or(1, |amount| {
            let percent = amount.as_str().and_then(|text| text.trim_end_matches('%').parse::<i64>().ok());
            // As in Kubernetes, a percentage rounds down, but at least one pod may be unavailable.
            percent.map_or_else(|| i64::from(amount.as_int().unwrap_or(1)), |percent| replicas * percent / 100)
        });
        Self {
            first: spec.ordinals.as_ref().map_or(0, |ordinals| i64::from(ordinals.start)),
            replicas,
            partition: i64::from(rolling.partition.unwrap_or(0)),
            may_miss: if spec.update_strategy.r#type == "OnDelete" { 0 } else { most.max(1) },
            is_ordered: spec.pod_management_policy != "Parallel",
            has_limit,
        }
    }

    /// Returns the number of pods that must stay available during an update.
    #[must_use]
    pub fn least(&self) -> i32 {
        i32::try_from(self.replicas - self.may_miss).unwrap_or(0).max(0)
    }

    /// Returns the zero-based index of `ordinal` among the desired pods, or `None` if the ordinal is out of range.
    #[must_use]
    pub fn place(&self, ordinal: i64) -> Option<i64> {
        Some(ordinal - self.first).filter(|place| (0..self.replicas).contains(place))
    }

    /// Returns the lowest index that must be available when an update replaces the pod at `index`.
    ///
    /// In Kubernetes, a `Parallel` StatefulSet without `maxUnavailable` only waits for the pods that it has already
    /// replaced.
    #[must_use]
    pub fn counts_from(&self, place: i64) -> i64 {
        if self.is_ordered || self.has_limit { 0 } else { place }
    }

    /// Returns how many pods may be unavailable when an update replaces the pod at `index`.
    #[must_use]
    pub fn may_miss(&self, place: i64) -> i64 {
        if place < self.partition { 0 } else { self.may_miss }
    }
}

/// Returns the ordinal in the name of a StatefulSet's pod: 2 for `db-2`.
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
    fn an_update_may_take_at_least_one_pod_but_none_below_the_partition() {
        let may_miss = |replicas, amount: Option<IntOrString>, how: &str| {
            let mut set = StatefulSet::default();
            set.spec.replicas = Some(replicas);
            how.clone_into(&mut set.spec.update_strategy.r#type);
            set.spec.update_strategy.rolling_update =
                Some(RollingUpdateStatefulSetStrategy { partition: Some(1), max_unavailable: amount });
            let numbers = Numbers::of(&set);
            [numbers.may_miss(0), numbers.may_miss(1)]
        };
        assert_eq!(may_miss(3, None, "RollingUpdate"), [0, 1]);
        assert_eq!(may_miss(9, Some(IntOrString::int(2)), "RollingUpdate"), [0, 2]);
        assert_eq!(may_miss(9, Some(IntOrString::string("25%")), "RollingUpdate"), [0, 2]);
        assert_eq!(may_miss(3, Some(IntOrString::string("10%")), "RollingUpdate"), [0, 1]);
        assert_eq!(may_miss(3, None, "OnDelete"), [0, 0]);
    }

    #[test]
    fn a_pod_has_its_place_by_its_name() {
        let mut set = StatefulSet::default();
        set.spec.replicas = Some(2);
        set.spec.ordinals = Some(StatefulSetOrdinals { start: 5 });
        let places = [4, 5, 6, 7].map(|ordinal| Numbers::of(&set).place(ordinal));
        assert_eq!(places, [None, Some(0), Some(1), None]);
        assert_eq!((ordinal("db", "db-12"), ordinal("db", "db-a-1"), ordinal("db", "dbx-1")), (Some(12), None, None));
    }
}

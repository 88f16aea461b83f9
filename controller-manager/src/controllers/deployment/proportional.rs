//! Proportional scaling: when a Deployment is scaled during a rollout, each ReplicaSet changes in proportion to its
//! size.

use squall_api::counts::total;

/// A ReplicaSet whose requested size is not 0. Callers pass the ReplicaSets sorted by size, largest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActiveSet {
    /// `spec.replicas`.
    pub spec: i32,
    /// The Deployment's maximum total of replicas (`replicas + maxSurge`) when this ReplicaSet was last resized, or 0
    /// if unknown.
    pub max_before: i32,
}

/// Returns the new size of each ReplicaSet. `allowed` is the Deployment's current maximum total of replicas. As in
/// Kubernetes, it does not matter which replicas are available (Kubernetes issue 119536).
#[must_use]
pub fn scale(sets: &[ActiveSet], allowed: i32) -> Vec<i32> {
    let to_add = allowed.saturating_sub(total(sets.iter().map(|set| set.spec)));
    let mut added = 0_i32;
    let mut sizes = Vec::new();
    for set in sets {
        let remaining = to_add.saturating_sub(added);
        let fraction = if allowed == 0 { set.spec.saturating_neg() } else { fraction(set, allowed) };
        let share = match to_add {
            0 => 0,
            _ if set.spec == 0 || remaining == 0 => 0,
            1.. => fraction.min(remaining),
            _ => fraction.max(remaining),
        };
        added = added.saturating_add(share);
        sizes.push(set.spec.saturating_add(share));
    }
    if let Some(largest) = sizes.first_mut() {
        *largest = largest.saturating_add(to_add.saturating_sub(added)).max(0);
    }
    sizes
}

/// Returns the proportional change of a ReplicaSet's size, rounded half away from zero as in Kubernetes.
fn fraction(set: &ActiveSet, allowed: i32) -> i32 {
    if set.max_before == 0 {
        return 0;
    }
    let numerator = i64::from(set.spec).saturating_mul(allowed.into());
    let denominator = i64::from(set.max_before);
    let doubled = numerator.saturating_mul(2).saturating_add(denominator);
    let rounded = doubled.checked_div(denominator.saturating_mul(2)).unwrap_or(0);
    i32::try_from(rounded).unwrap_or(i32::MAX).saturating_sub(set.spec)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sets(sizes: &[i32], max_before: i32) -> Vec<ActiveSet> {
        sizes.iter().map(|spec| ActiveSet { spec: *spec, max_before }).collect()
    }

    #[test]
    fn scaling_preserves_proportions() {
        assert_eq!(scale(&sets(&[8, 5], 13), 18), [11, 7], "10 to 15 replicas in the middle of a rollout");
        assert_eq!(scale(&sets(&[3, 1], 4), 13), [10, 3], "3 to 10, paused");
        assert_eq!(scale(&sets(&[3, 1], 4), 4), [3, 1]);
        assert_eq!(scale(&sets(&[8, 5], 13), 0), [0, 0]);
        assert_eq!(scale(&sets(&[8, 5], 13), 7), [4, 3]);
    }

    /// Kubernetes issues 28145 and 29357: a rollout that was scaled midway misbehaved when it was resumed.
    #[test]
    fn all_small_scalings_sum_to_allowed_total() {
        for before in all_triples() {
            for allowed in 0..=12 {
                check(&before, allowed);
            }
        }
    }

    /// Returns all combinations of three ReplicaSets, largest first.
    fn all_triples() -> Vec<[ActiveSet; 3]> {
        let mut all = Vec::new();
        for (first, second, third) in (0..=6).flat_map(|a| (0..=a).flat_map(move |b| (0..=b).map(move |c| (a, b, c)))) {
            let total = first + second + third;
            // The annotated totals can differ if `maxSurge` changed after one of the ReplicaSets was resized.
            let annotated = [total, total + 1, total + 3].into_iter().filter(|max| *max > 0);
            let low = (total - 4).max(1);
            let differing = [[low, total, low], [total, low, low]].into_iter().filter(|_| total > 0);
            let similar = annotated.flat_map(|max| [[max; 3], [max, total + 4, max], [total, max, max]]);
            for [one, two, three] in similar.chain(differing) {
                let set = |(spec, max_before)| ActiveSet { spec, max_before };
                all.push([(first, one), (second, two), (third, three)].map(set));
            }
        }
        all
    }

    fn check(before: &[ActiveSet; 3], allowed: i32) {
        let after = scale(before, allowed);
        let context = || format!("{before:?} {allowed}: {after:?}");
        let total: i32 = before.iter().map(|set| set.spec).sum();
        assert!(after.iter().all(|size| *size >= 0), "{}", context());
        let annotations_match = before.iter().all(|set| set.max_before == total);
        let has_smaller_annotation = before.iter().any(|set| set.max_before < total);
        assert!(has_smaller_annotation || after.iter().sum::<i32>() == allowed, "{}", context());
        if !annotations_match {
            // If the annotated totals differ from the actual total, Kubernetes' algorithm shrinks some ReplicaSets
            // while it grows others. If the annotated totals are smaller, the sum can even exceed the limit. The
            // remaining check does not apply to these cases.
            return;
        }
        let moves_in_right_direction =
            |(set, size): (&ActiveSet, &i32)| if allowed >= total { *size >= set.spec } else { *size <= set.spec };
        assert!(before.iter().zip(&after).all(moves_in_right_direction), "{}", context());
    }
}

//! Distributes checks across clusters so that the clusters finish at about the same time.

use crate::check::Check;

/// Splits checks into at most `clusters` groups of similar duration. Within a group, the checks are in report order.
pub fn distribute(checks: &[Check], clusters: usize) -> Vec<Vec<Check>> {
    let mut groups: Vec<Vec<Check>> = vec![Vec::new(); clusters.max(1)];
    let mut longest_first = checks.to_vec();
    longest_first.sort_by_key(|check| std::cmp::Reverse(check.estimated_seconds()));
    for check in longest_first {
        let duration = |group: &&mut Vec<Check>| group.iter().map(|check| check.estimated_seconds()).sum::<u32>();
        if let Some(shortest) = groups.iter_mut().min_by_key(duration) {
            shortest.push(check);
        }
    }
    groups.retain(|group| !group.is_empty());
    groups.iter_mut().for_each(|group| group.sort());
    groups.sort();
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_runs_exactly_once_and_the_rollout_comes_first() {
        for clusters in [0, 1, 4, 40] {
            let groups = distribute(Check::ALL, clusters);
            let mut all = groups.concat();
            assert_eq!((all[0], groups.len()), (Check::Rollout, clusters.clamp(1, Check::ALL.len())));
            all.sort();
            assert_eq!(all, Check::ALL);
        }
    }
}

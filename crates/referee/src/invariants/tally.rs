//! Reads the successes that a Job's status counts, independently of the Job controller's code.

use std::ops::RangeInclusive;

use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;

/// The pod annotation that holds the completion index.
const INDEX_ANNOTATION: &str = "batch.kubernetes.io/job-completion-index";

/// The successes that a Job's status counts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of succeeded pods. It is 0 for an indexed Job, which is counted by `indexes`.
    number: usize,
    indexes: Vec<RangeInclusive<i64>>,
    /// The UIDs of the succeeded pods in `uncountedTerminatedPods`.
    uncounted: Vec<String>,
}

impl Tally {
    pub fn of(job: &Job) -> Self {
        let status = &job.status;
        let indexes = ranges(&status.completed_indexes);
        let number = if indexes.is_empty() { usize::try_from(status.succeeded).unwrap_or(0) } else { 0 };
        let uncounted = status.uncounted_terminated_pods.as_ref().map(|pods| pods.succeeded.clone());
        Self { number, indexes, uncounted: uncounted.unwrap_or_default() }
    }

    /// Returns the total number of successes.
    pub fn count(&self) -> usize {
        let range_len = |range: &RangeInclusive<i64>| usize::try_from(range.end() - range.start() + 1).unwrap_or(0);
        self.number + self.uncounted.len() + self.indexes.iter().map(range_len).sum::<usize>()
    }

    /// Returns whether `index` is recorded as completed.
    pub fn has_index(&self, index: i64) -> bool {
        self.indexes.iter().any(|range| range.contains(&index))
    }

    /// Returns whether the status has recorded this succeeded pod.
    pub fn has_pod(&self, pod: &Pod) -> bool {
        self.uncounted.contains(&pod.metadata.uid) || index(pod).is_some_and(|index| self.has_index(index))
    }
}

/// Returns the completion index of a pod, if its Job is indexed.
pub fn index(pod: &Pod) -> Option<i64> {
    pod.metadata.annotations.get(INDEX_ANNOTATION)?.parse().ok()
}

/// Parses indexes in the Kubernetes format, such as `1,3-5`.
fn ranges(text: &str) -> Vec<RangeInclusive<i64>> {
    let range = |part: &str| -> Option<RangeInclusive<i64>> {
        let (from, to) = part.split_once('-').unwrap_or((part, part));
        Some(from.parse().ok()?..=to.parse().ok()?)
    };
    text.split(',').filter_map(range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn completed_indexes_are_parsed_and_counted() {
        let mut job = Job::default();
        job.status.succeeded = 4;
        assert_eq!(Tally::of(&job).count(), 4);
        "1,3-5".clone_into(&mut job.status.completed_indexes);
        let tally = Tally::of(&job);
        assert_eq!(tally.count(), 4);
        assert_eq!([0, 1, 2, 3, 5, 6].map(|index| tally.has_index(index)), [false, true, false, true, true, false]);
    }
}

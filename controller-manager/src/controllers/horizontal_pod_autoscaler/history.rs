//! The state that an autoscaler keeps between reconciliations: its recent recommendations and scale events.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::timing::left;

/// The history of one autoscaler. As in Kubernetes, it is not persisted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScalingHistory {
    recommendations: Vec<(Timestamp, i32)>,
    /// The time of each change, and the number of replicas that it added. The number is negative for a scale-down.
    changes: Vec<(Timestamp, i32)>,
    /// The last requested change. It is added to `changes` once the target has the new size.
    pending_change: Option<PendingChange>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct PendingChange {
    at: Timestamp,
    old_size: i32,
    new_size: i32,
}

impl ScalingHistory {
    /// Records the target's current size at the start of a reconciliation. If the history is empty, the size becomes
    /// the first recommendation.
    pub fn observe_size(&mut self, size: i32, now: Timestamp) {
        if let Some(change) = self.pending_change.take().filter(|change| change.new_size == size) {
            self.changes.push((change.at, size.saturating_sub(change.old_size)));
        }
        if self.recommendations.is_empty() {
            self.recommendations.push((now, size));
        }
    }

    /// Records a recommendation, and drops entries older than `max_age`.
    pub fn recommend(&mut self, size: i32, now: Timestamp, max_age: Duration) {
        self.recommendations.retain(|(at, _)| !left(max_age, *at, now).is_zero());
        self.changes.retain(|(at, _)| !left(max_age, *at, now).is_zero());
        self.recommendations.push((now, size));
    }

    /// Records a change that is about to be requested.
    pub fn request_change(&mut self, old: i32, new: i32, now: Timestamp) {
        self.pending_change = Some(PendingChange { at: now, old_size: old, new_size: new });
    }

    /// Returns the recommendations within the last `window`.
    pub fn recent_recommendations(&self, window: Duration, now: Timestamp) -> impl Iterator<Item = i32> {
        self.recommendations.iter().filter(move |(at, _)| !left(window, *at, now).is_zero()).map(|(_, size)| *size)
    }

    /// Returns the net change in size within the last `period`.
    pub fn net_change(&self, period: Duration, now: Timestamp) -> i32 {
        let recent = self.changes.iter().filter(|(at, _)| !left(period, *at, now).is_zero());
        recent.fold(0, |sum, (_, change)| sum.saturating_add(*change))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_counts_only_after_it_is_observed() {
        let mut history = ScalingHistory::default();
        let at = |second| Timestamp::from_second(second).unwrap();
        let minute = Duration::from_secs(60);
        history.observe_size(2, at(0));
        history.request_change(2, 6, at(0));
        assert_eq!(history.net_change(minute, at(1)), 0);
        history.observe_size(6, at(15));
        history.request_change(6, 9, at(15));
        history.observe_size(6, at(30));
        assert_eq!(history.net_change(minute, at(30)), 4, "the second change failed");
        assert_eq!(history.net_change(minute, at(60)), 0);
        assert_eq!(history.recent_recommendations(minute, at(30)).collect::<Vec<_>>(), [2]);
        history.recommend(5, at(70), minute);
        assert_eq!(history.recent_recommendations(minute, at(70)).collect::<Vec<_>>(), [5]);
    }
}

//! The timing of a cluster: Kubernetes' constants, or all of them divided by ten.

use std::time::{Duration, SystemTime};

use crate::flags::TimingProfile;

/// The intervals and timeouts of controllers and kubelets, in wall-clock time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The factor by which durations in objects are shortened, such as probe periods, grace periods and
    /// `minReadySeconds`.
    pub divisor: u32,
    /// How long a leader's Lease lasts.
    pub leader_lease: Duration,
    /// How often a leader renews its Lease. Candidates check the Lease at the same interval.
    pub leader_retry: Duration,
    /// How long a node's Lease lasts.
    pub node_lease: Duration,
    /// How often a kubelet renews its node's Lease.
    pub node_renew: Duration,
    /// How often a kubelet reports a status that has not changed.
    pub node_status: Duration,
    /// How often the node controller checks for silent nodes.
    pub node_monitor: Duration,
    /// How long a node may be silent before its state is unknown.
    pub node_grace: Duration,
    /// The first delay before a crashed container restarts or a failed pull is retried. The delay doubles with each
    /// failure.
    pub backoff_first: Duration,
    /// The maximum delay before such a restart or retry.
    pub backoff_max: Duration,
}

impl Timing {
    /// Kubernetes' constants.
    pub const KUBERNETES: Self = Self {
        divisor: 1,
        leader_lease: Duration::from_secs(15),
        leader_retry: Duration::from_secs(2),
        node_lease: Duration::from_secs(40),
        node_renew: Duration::from_secs(10),
        node_status: Duration::from_secs(300),
        node_monitor: Duration::from_secs(5),
        node_grace: Duration::from_secs(50),
        backoff_first: Duration::from_secs(10),
        backoff_max: Duration::from_secs(300),
    };

    /// Returns the constants of a profile.
    #[must_use]
    pub fn of(profile: TimingProfile) -> Self {
        match profile {
            TimingProfile::K8s => Self::KUBERNETES,
            TimingProfile::Fast => Self::KUBERNETES.divided_by(10),
        }
    }

    fn divided_by(self, divisor: u32) -> Self {
        let shorter = |constant: Duration| constant.checked_div(divisor).unwrap_or(constant);
        Self {
            divisor: self.divisor.saturating_mul(divisor),
            leader_lease: shorter(self.leader_lease),
            leader_retry: shorter(self.leader_retry),
            node_lease: shorter(self.node_lease),
            node_renew: shorter(self.node_renew),
            node_status: shorter(self.node_status),
            node_monitor: shorter(self.node_monitor),
            node_grace: shorter(self.node_grace),
            backoff_first: shorter(self.backoff_first),
            backoff_max: shorter(self.backoff_max),
        }
    }

    /// Converts seconds from an object to real time in this profile. Negative numbers count as 0.
    #[must_use]
    pub fn seconds(&self, seconds: i64) -> Duration {
        self.real_time(Duration::from_secs(u64::try_from(seconds).unwrap_or(0)))
    }

    /// Converts cluster time to real time.
    #[must_use]
    pub fn real_time(&self, cluster_time: Duration) -> Duration {
        cluster_time.checked_div(self.divisor).unwrap_or(cluster_time)
    }
}

/// Returns the time until the clock reaches the next multiple of `period`. Processes use this to renew their Leases at
/// the same moments, so that the apiservers need fewer wake-ups and disk syncs.
#[must_use]
pub fn until_next_tick(period: Duration, now: SystemTime) -> Duration {
    let now = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let past = now.as_nanos().checked_rem(period.as_nanos()).and_then(|past| u64::try_from(past).ok());
    period.saturating_sub(Duration::from_nanos(past.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fast_profile_keeps_ratios() {
        let fast = Timing::of(TimingProfile::Fast);
        let slow = Timing::of(TimingProfile::K8s);
        assert_eq!(fast.leader_lease * 10, slow.leader_lease);
        assert_eq!(fast.node_grace * 10, slow.node_grace);
        assert_eq!(fast.seconds(30), Duration::from_secs(3));
        assert_eq!(slow.seconds(-1), Duration::ZERO);
    }

    #[test]
    fn ticks_align_to_multiples_of_period() {
        let ms = Duration::from_millis;
        for (period, now, wait) in [(200, 7_950, 50), (1_000, 7_950, 50), (200, 8_000, 200), (0, 1, 0)] {
            assert_eq!(until_next_tick(ms(period), SystemTime::UNIX_EPOCH + ms(now)), ms(wait));
        }
    }
}

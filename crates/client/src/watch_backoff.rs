//! The delays before a watch is opened again.
//!
//! With Kubernetes' recovery, they are those of client-go's `Reflector`. An apiserver of Kubernetes that has restarted
//! also has no history to resume from (`getAllEventsSinceLocked` in `watch_cache.go`), which costs one more delay.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_server::Timing;
use tokio::time::Instant;

/// The bounds of Squall's own backoff.
const INITIAL_DELAY: Duration = Duration::from_millis(20);
const MAX_DELAY: Duration = Duration::from_secs(1);
/// The bounds of client-go's backoff, to which it adds up to as much again, and the time after which it starts over.
const REFLECTOR_INITIAL_DELAY: Duration = Duration::from_millis(800);
const REFLECTOR_MAX_DELAY: Duration = Duration::from_secs(30);
const REFLECTOR_RESET: Duration = Duration::from_mins(2);

/// Why an attempt to open a watch has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The apiserver has responded with an error, such as that it has no quorum.
    Response,
    /// The apiserver with this index has not responded.
    Silence(usize),
    /// No apiserver runs at the address with this index.
    Down(usize),
}

/// The failed attempts of one watch.
#[derive(Debug, Default)]
pub struct WatchBackoff {
    /// The number of failures since the last message.
    failures: u32,
    /// The apiservers that have not responded in this round of attempts, and those of them that were not running. All
    /// watches of a client move on together, so one of them may meet the same apiserver again and again.
    unanswered: BTreeSet<usize>,
    down: BTreeSet<usize>,
    /// Whether a whole round has got no response.
    is_cut_off: bool,
    /// Whether all apiservers were down since the watch was last open.
    has_restarted: bool,
    /// When client-go's backoff was last used, and its next delay.
    reflector: Option<(Instant, Duration)>,
}

impl WatchBackoff {
    /// Records that the watch has received a message.
    pub fn succeed(&mut self) {
        *self = Self { has_restarted: self.has_restarted, reflector: self.reflector, ..Self::default() };
    }

    /// Records a failed attempt at one of several apiservers, and returns the delay before the next attempt. `kubernetes`
    /// is the clock of client-go's backoff, if that applies.
    pub fn fail(&mut self, cause: Cause, apiservers: usize, kubernetes: Option<Timing>) -> Duration {
        let own = INITIAL_DELAY.saturating_mul(2_u32.saturating_pow(self.failures)).min(MAX_DELAY);
        self.failures = self.failures.saturating_add(1);
        match cause {
            Cause::Response => (self.unanswered, self.down, self.is_cut_off) = Default::default(),
            Cause::Silence(index) => self.unanswered.extend([index]),
            Cause::Down(index) => {
                self.unanswered.insert(index);
                self.down.insert(index);
            }
        }
        // kube-apiserver serves watches from its cache, and a load balancer would choose one that runs.
        let Some(timing) = kubernetes else { return own };
        if self.unanswered.len() < apiservers {
            return if self.is_cut_off { INITIAL_DELAY } else { own };
        }
        self.has_restarted |= self.down.len() >= apiservers;
        (self.unanswered, self.down, self.is_cut_off) = (BTreeSet::new(), BTreeSet::new(), true);
        self.next_reflector_delay(timing)
    }

    /// Records that the watch could be opened. Returns a delay if Kubernetes would have expired it instead.
    pub fn expiry(&mut self, kubernetes: Option<Timing>) -> Option<Duration> {
        let has_restarted = std::mem::take(&mut self.has_restarted);
        kubernetes.filter(|_| has_restarted).map(|timing| self.next_reflector_delay(timing))
    }

    fn next_reflector_delay(&mut self, timing: Timing) -> Duration {
        let scaled = |duration: Duration| duration.checked_div(timing.divisor).unwrap_or(duration);
        let recent = self.reflector.filter(|(used, _)| used.elapsed() <= scaled(REFLECTOR_RESET));
        let delay = recent.map_or(REFLECTOR_INITIAL_DELAY, |(_, delay)| delay);
        self.reflector = Some((Instant::now(), delay.saturating_mul(2).min(REFLECTOR_MAX_DELAY)));
        scaled(delay).mul_f64(1.0 + fastrand::f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KUBERNETES: Option<Timing> = Some(Timing::KUBERNETES);

    fn is_jittered(delay: Duration, millis: u64) -> bool {
        (millis..=2 * millis).contains(&u64::try_from(delay.as_millis()).unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn kubernetes_backs_off_after_each_round_and_once_more_after_a_restart() {
        let mut backoff = WatchBackoff::default();
        for millis in [800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000] {
            assert_eq!(backoff.fail(Cause::Down(0), 2, KUBERNETES), INITIAL_DELAY);
            assert!(is_jittered(backoff.fail(Cause::Down(1), 2, KUBERNETES), millis), "{millis}");
        }
        assert!(is_jittered(backoff.expiry(KUBERNETES).unwrap(), 30_000));
        assert_eq!(backoff.expiry(KUBERNETES), None);

        backoff.succeed();
        tokio::time::advance(REFLECTOR_RESET * 2).await;
        assert!(is_jittered(backoff.fail(Cause::Silence(0), 1, KUBERNETES), 800));
        assert_eq!(backoff.expiry(KUBERNETES), None, "a cut restarts no apiserver");
        for cause in [Cause::Response, Cause::Down(1), Cause::Down(2), Cause::Down(1)].repeat(10) {
            assert!(backoff.fail(cause, 3, KUBERNETES) <= MAX_DELAY, "one apiserver still runs");
        }
    }

    #[test]
    fn squall_waits_at_most_a_second() {
        let mut backoff = WatchBackoff::default();
        let delays = Vec::from_iter((0..40).map(|_| backoff.fail(Cause::Down(0), 3, None)));
        assert_eq!((delays[0], delays[1], delays[39]), (INITIAL_DELAY, INITIAL_DELAY * 2, MAX_DELAY));
        assert_eq!(backoff.expiry(None), None);
    }
}

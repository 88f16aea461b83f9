//! Tracks which pods an edge uses. The edge lags behind the Service's endpoints, by the delays of its profile.
//!
//! ```text
//! endpoint added -> Registering -> Active -> endpoint removed -> Leaving -> Draining -> forgotten
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use squall_api::timing::later;
use squall_platform::time::Instant;

/// The delays of a profile, in real time.
#[derive(Debug, Clone, Copy)]
pub struct Delays {
    pub registration: Duration,
    pub removal: Duration,
    pub drain: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Receives nothing until the registration delay ends.
    Registering(Instant),
    /// Receives requests until its endpoint is removed.
    Active,
    /// Still receives requests until the removal delay ends.
    Leaving(Instant),
    /// Receives nothing new. Open requests may continue until the drain timeout ends.
    Draining(Instant),
}

/// What the edge must do after an update.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// Close the kept connections to a pod once they are idle.
    Retire(SocketAddr),
    /// Abort the open requests to a pod.
    Cut(SocketAddr),
}

/// The targets of one port of a Service.
#[derive(Debug)]
pub struct TargetSet {
    delays: Delays,
    phases: BTreeMap<SocketAddr, Phase>,
    /// The target of the latest request. Until there is one, targets register at once: the first pods of a Service
    /// stand for a deployment that has been running for a long time.
    last_picked: Option<SocketAddr>,
}

impl TargetSet {
    pub fn new(delays: Delays) -> Self {
        Self { delays, phases: BTreeMap::new(), last_picked: None }
    }

    /// Applies the current endpoints, and ends the delays that are over.
    pub fn update(&mut self, endpoints: &BTreeSet<SocketAddr>, now: Instant) -> Vec<Effect> {
        let delays = self.delays;
        let registered_at = if self.last_picked.is_some() { later(now, delays.registration) } else { now };
        for endpoint in endpoints {
            let phase = self.phases.entry(*endpoint).or_insert(Phase::Registering(registered_at));
            *phase = match *phase {
                Phase::Registering(until) if until > now => Phase::Registering(until),
                Phase::Draining(_) if registered_at > now => Phase::Registering(registered_at),
                Phase::Registering(_) | Phase::Active | Phase::Leaving(_) | Phase::Draining(_) => Phase::Active,
            };
        }
        let mut effects = Vec::new();
        self.phases.retain(|target, phase| {
            if endpoints.contains(target) {
                return true;
            }
            loop {
                *phase = match *phase {
                    Phase::Registering(_) => return false,
                    Phase::Active => Phase::Leaving(later(now, delays.removal)),
                    Phase::Leaving(until) | Phase::Draining(until) if until > now => return true,
                    Phase::Leaving(until) => {
                        effects.push(Effect::Retire(*target));
                        let Some(drain) = delays.drain else { return false };
                        Phase::Draining(later(until, drain))
                    }
                    Phase::Draining(_) => {
                        effects.push(Effect::Cut(*target));
                        return false;
                    }
                };
            }
        });
        effects
    }

    /// Returns when [`TargetSet::update`] must be called again.
    pub fn next_change(&self) -> Option<Instant> {
        let end = |phase: &Phase| match *phase {
            Phase::Registering(until) | Phase::Leaving(until) | Phase::Draining(until) => Some(until),
            Phase::Active => None,
        };
        self.phases.values().filter_map(end).min()
    }

    pub fn contains(&self, target: SocketAddr) -> bool {
        self.phases.contains_key(&target)
    }

    /// Returns whether a target receives new requests.
    pub fn is_used(&self, target: SocketAddr) -> bool {
        matches!(self.phases.get(&target), Some(Phase::Active | Phase::Leaving(_)))
    }

    /// Picks the next target in round-robin order. A target in `tried` is picked only if there is no other.
    pub fn pick(&mut self, tried: &[SocketAddr]) -> Option<SocketAddr> {
        let used = || self.phases.keys().copied().filter(|target| self.is_used(*target));
        let in_turn = || used().filter(|target| Some(*target) > self.last_picked).chain(used());
        let picked = in_turn().find(|target| !tried.contains(target)).or_else(|| in_turn().next())?;
        self.last_picked = Some(picked);
        Some(picked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAYS: Delays = Delays {
        registration: Duration::from_secs(25),
        removal: Duration::from_secs(15),
        drain: Some(Duration::from_secs(30)),
    };

    fn pod(number: u8) -> SocketAddr {
        SocketAddr::from(([127, 64, 64, number], 8080))
    }

    fn pods(numbers: &[u8]) -> BTreeSet<SocketAddr> {
        numbers.iter().copied().map(pod).collect()
    }

    #[test]
    fn replacement_without_gates_leaves_a_gap() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut targets = TargetSet::new(DELAYS);
        // Time, endpoints, effects, the picked pod, and the time of the next change.
        for (time, endpoints, effects, picked, next) in [
            (0, [1], vec![], Some(1), None),
            (10, [2], vec![], Some(1), Some(25)),
            (25, [2], vec![Effect::Retire(pod(1))], None, Some(35)),
            (35, [2], vec![], Some(2), Some(55)),
            (55, [2], vec![Effect::Cut(pod(1))], Some(2), None),
        ] {
            assert_eq!(targets.update(&pods(&endpoints), at(time)), effects, "at {time}");
            assert_eq!((targets.pick(&[]), targets.next_change()), (picked.map(pod), next.map(at)), "at {time}");
        }
    }

    #[test]
    fn endpoint_that_returns_in_time_is_never_unused() {
        let now = Instant::now();
        let mut targets = TargetSet::new(DELAYS);
        for endpoints in [&[1][..], &[], &[1]] {
            targets.update(&pods(endpoints), now);
            assert_eq!(targets.pick(&[]), Some(pod(1)));
        }
        assert_eq!(targets.next_change(), None);
    }

    #[test]
    fn retry_prefers_another_target() {
        let mut targets = TargetSet::new(DELAYS);
        targets.update(&pods(&[1, 2, 3]), Instant::now());
        assert_eq!([(); 4].map(|()| targets.pick(&[]).unwrap()), [1, 2, 3, 1].map(pod));
        assert_eq!(targets.pick(&[pod(2), pod(3)]), Some(pod(1)));
        assert_eq!(targets.pick(&[pod(1), pod(2), pod(3)]), Some(pod(2)));
    }
}

//! Turns the measured behavior of a real container into settings for its simulation. Times are sorted into fixed
//! ranges, called *classes*, so that timing noise does not change the simulation.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_lab::runner::measurement::{ContainerTrace, Exit, Failure, OpenRequest};
use squall_lab::scenario::Protocol;
use squall_workload::fact::Evidence;

use super::facts::Shutdown;
use super::profile::known_shutdown::KnownShutdown;
use super::spec::WorkloadSpec;

/// The bounds between the classes of start times, in seconds.
const START_CLASSES: [u64; 6] = [2, 5, 15, 30, 60, 120];
/// The simulated start time of the fastest class.
const FAST_START: Duration = Duration::from_millis(500);
/// The shortest shutdown delay that is recognized. A busy machine can take this long just to deliver the signal.
const MIN_DELAY: Duration = Duration::from_secs(2);
/// The measurement error of a shutdown delay. The last successful connection may start this long before the delay ends.
const DELAY_TOLERANCE: Duration = Duration::from_millis(300);
/// The lower and upper bounds of [`stop_timeout`], in seconds.
const STOP_TIMEOUT_SECONDS: [i64; 2] = [8, 60];

/// The result of running a workload's real images: each measured container by name, or why the pods did not work.
pub type Measurement = Result<BTreeMap<String, Measured>, Failure>;

/// What a real container was measured to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// The protocol of its port; `None` if no port responded.
    pub protocol: Option<Protocol>,
    /// How long it takes to start, rounded down to its class. It is rounded down because a busy machine can only make
    /// the measured time too long.
    pub starts_in: Option<Duration>,
    /// After the container starts, its liveness probe fails for at least this long. If there is no liveness probe, the
    /// startup probe is measured instead.
    pub fails_probe_for: Duration,
    /// The minimum time for which it keeps running after its stop signal.
    pub runs_for: Duration,
    /// Whether it exits by itself after its stop signal.
    pub exits: bool,
    /// What it does on its stop signal; `None` if it has no port. The value is also `None` if the container stops
    /// accepting connections, but the measurement did not show what happens to open requests.
    behavior: Option<Shutdown>,
    delay: Duration,
    closes_idle: Option<bool>,
}

/// Returns how long a measurement waits for the containers of a workload to exit.
#[must_use]
pub fn stop_timeout(workload: &WorkloadSpec) -> Duration {
    let [least, most] = STOP_TIMEOUT_SECONDS;
    Duration::from_secs(workload.grace_seconds().clamp(least, most).unsigned_abs())
}

impl Measured {
    /// Classifies what a container of a workload did.
    #[must_use]
    pub fn new(trace: &ContainerTrace, workload: &WorkloadSpec) -> Self {
        let waited = stop_timeout(workload);
        let delay = Duration::from_secs((trace.accepts_for + DELAY_TOLERANCE).as_secs());
        let keeps_accepting = trace.accepts_for >= waited / 2;
        // A container that outlasts the measurement might still exit within a longer grace period.
        let has_waited_out_grace = workload.grace_seconds().unsigned_abs() <= waited.as_secs();
        let behavior = match (trace.exit, trace.held.request) {
            (Exit::Never, _) if keeps_accepting && has_waited_out_grace => Some(Shutdown::Ignore),
            (Exit::Never | Exit::WhenQuiet, _) if keeps_accepting => Some(Shutdown::Drain),
            _ if delay >= MIN_DELAY => Some(Shutdown::Delay),
            (_, OpenRequest::Cut) => Some(Shutdown::Immediate),
            (_, OpenRequest::Finished) => Some(Shutdown::Finish),
            (_, OpenRequest::KeptAlive) => Some(Shutdown::Linger),
            (_, OpenRequest::Unknown) => None,
        };
        let class = |time: Duration| START_CLASSES.map(Duration::from_secs).into_iter().rfind(|bound| *bound <= time);
        Self {
            protocol: trace.protocol,
            starts_in: trace.start.map(|time| class(time).unwrap_or(FAST_START)),
            fails_probe_for: trace.probed_start.unwrap_or_default().saturating_sub(MIN_DELAY),
            runs_for: if trace.exit == Exit::Never { waited } else { trace.runs_for.saturating_sub(MIN_DELAY) },
            exits: trace.exit != Exit::Never,
            behavior,
            delay: if behavior == Some(Shutdown::Delay) { delay } else { Duration::ZERO },
            closes_idle: trace.held.closes_idle,
        }
    }

    /// Returns the shutdown to simulate. `expected` is the shutdown that the user stated or Squall inferred. It
    /// supplies the details that a measurement cannot show.
    #[must_use]
    pub fn shutdown(&self, signal: &str, expected: Option<KnownShutdown>) -> Option<KnownShutdown> {
        if self.protocol.is_none() {
            return expected;
        }
        let measured = format!("your image, measured: {}", self.describe_stop(signal));
        let Some(behavior) = self.behavior else {
            let stops_accepting = [Shutdown::Immediate, Shutdown::Finish, Shutdown::Linger];
            return Some(match expected.filter(|known| stops_accepting.contains(&known.behavior)) {
                Some(known) => KnownShutdown { basis: format!("{measured}; {}", known.basis), ..known },
                None => KnownShutdown::new(Shutdown::ASSUMED, measured),
            });
        };
        Some(KnownShutdown {
            behavior,
            delay: self.delay,
            timeout: expected.as_ref().and_then(|known| known.timeout),
            closes_silently: expected.is_some_and(|known| known.closes_silently),
            basis: measured,
            evidence: Evidence::Measured,
        })
    }

    /// Whether the container serves HTTP, but the measurement failed to hold a request open during the stop signal.
    #[must_use]
    pub fn misses_open_requests(&self) -> bool {
        self.behavior.is_none() && self.protocol.is_some_and(|protocol| protocol != Protocol::Tcp)
    }

    /// Describes the class of the start time: "it serves within 2 s".
    #[must_use]
    pub fn describe_start(&self) -> Option<String> {
        let lower = self.starts_in?.as_secs();
        Some(match START_CLASSES.into_iter().find(|bound| *bound > lower) {
            Some(upper) if lower == 0 => format!("it serves within {upper} s"),
            Some(upper) => format!("it serves after {lower} to {upper} s"),
            None => format!("it serves after more than {lower} s"),
        })
    }

    /// Describes the reaction to the stop signal: "on SIGTERM, it stops accepting connections and cuts open requests".
    #[must_use]
    pub fn describe_stop(&self, signal: &str) -> String {
        let delayed = format!("serves for {} more seconds", self.delay.as_secs());
        let refuses = "stops accepting connections";
        let mut parts = match self.behavior {
            None if self.protocol.is_none() => Vec::from_iter(self.exits.then_some("exits")),
            None => vec![refuses],
            Some(Shutdown::Immediate) => vec![refuses, "cuts open requests"],
            Some(Shutdown::Finish) => vec![refuses, "finishes open requests"],
            Some(Shutdown::Linger) => vec![refuses, "keeps serving busy connections"],
            Some(Shutdown::Delay) => vec![delayed.as_str()],
            Some(Shutdown::Drain) if self.exits => vec!["serves until no requests arrive"],
            Some(Shutdown::Drain | Shutdown::Ignore) => vec!["keeps serving"],
        };
        let idle = |closes| if closes { "closes idle connections" } else { "leaves idle connections open" };
        parts.extend(self.closes_idle.map(idle));
        parts.extend((!self.exits).then_some("does not exit"));
        match parts.as_slice() {
            [first @ .., last] if !first.is_empty() => format!("on {signal}, it {} and {last}", first.join(", ")),
            _ => format!("on {signal}, it {}", parts.concat()),
        }
    }
}

#[cfg(test)]
mod tests {
    use squall_lab::runner::measurement::HeldConnections;

    use super::*;
    use crate::fixtures::{GOOD, model};

    fn measured(trace: ContainerTrace) -> Measured {
        Measured::new(&ContainerTrace { protocol: Some(Protocol::Http1), ..trace }, &model(GOOD).workloads[0])
    }

    #[test]
    fn noise_does_not_change_the_class_of_a_shutdown() {
        for (milliseconds, exit, request, behavior, delay) in [
            ([0, 1_500], Exit::UnderLoad, OpenRequest::Cut, Shutdown::Immediate, 0),
            ([0, 1_500], Exit::UnderLoad, OpenRequest::Finished, Shutdown::Finish, 0),
            ([0, 1_500], Exit::Never, OpenRequest::KeptAlive, Shutdown::Linger, 0),
            ([4_800, 5_600], Exit::UnderLoad, OpenRequest::Finished, Shutdown::Delay, 5),
            ([19_900, 20_500], Exit::UnderLoad, OpenRequest::Unknown, Shutdown::Delay, 20),
            ([22_000, 27_000], Exit::WhenQuiet, OpenRequest::Unknown, Shutdown::Drain, 0),
            ([22_000, 27_000], Exit::Never, OpenRequest::Unknown, Shutdown::Ignore, 0),
        ] {
            for accepts_for in milliseconds.map(Duration::from_millis) {
                let held = HeldConnections { request, closes_idle: None };
                let trace = ContainerTrace { accepts_for, exit, held, ..ContainerTrace::default() };
                let known = measured(trace).shutdown("SIGTERM", None).unwrap();
                assert_eq!(
                    (known.behavior, known.delay.as_secs(), known.evidence),
                    (behavior, delay, Evidence::Measured)
                );
            }
        }
    }

    #[test]
    fn expectation_fills_in_only_what_the_measurement_does_not_contradict() {
        let simulated = |expected| {
            let expected = KnownShutdown::new(expected, String::new());
            measured(ContainerTrace::default()).shutdown("SIGTERM", Some(expected)).unwrap().behavior
        };
        assert_eq!([Shutdown::Immediate, Shutdown::Drain].map(simulated), [Shutdown::Immediate, Shutdown::Finish]);
    }

    #[test]
    fn start_time_is_rounded_down_to_its_class() {
        for (milliseconds, simulated, text) in [
            (1_900, 500, "it serves within 2 s"),
            (14_000, 5_000, "it serves after 5 to 15 s"),
            (500_000, 120_000, "it serves after more than 120 s"),
        ] {
            let start = Some(Duration::from_millis(milliseconds));
            let measured = measured(ContainerTrace { start, ..ContainerTrace::default() });
            assert_eq!(measured.starts_in, Some(Duration::from_millis(simulated)));
            assert_eq!(measured.describe_start().unwrap(), text);
        }
    }
}

//! Probes: checks a container periodically, and reports a verdict (success or failure) once enough consecutive results
//! agree.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Probe;
use squall_api::timing::later;
use tokio::sync::Notify;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, timeout};

use super::hooks::{Target, with_timeout};
use super::runtime_faults::wait_while_hung;
use super::runtime_health::REQUEST_TIMEOUT_SECONDS;
use crate::lifecycle::{HandlerError, ProbeKind};

/// The minimum probe period and timeout. Without it, both could become too short when cluster time runs faster than
/// real time.
const MIN_PERIOD: Duration = Duration::from_millis(100);

/// The result of one attempt.
pub type ProbeResult = Result<(), HandlerError>;

/// Counts consecutive results until they reach a threshold.
#[derive(Debug, Clone)]
pub struct Counter {
    success_threshold: i32,
    failure_threshold: i32,
    successes: i32,
    failures: i32,
}

impl Counter {
    /// Creates a counter with the thresholds of a probe.
    pub fn new(probe: &Probe) -> Self {
        Self {
            success_threshold: probe.success_threshold,
            failure_threshold: probe.failure_threshold,
            successes: 0,
            failures: 0,
        }
    }

    /// Counts one result, and returns the verdict once a threshold is reached. As in Kubernetes, an attempt that could
    /// not be run at all counts as neither a success nor a failure.
    pub fn count(&mut self, result: &ProbeResult) -> Option<bool> {
        match result {
            Ok(()) => {
                self.failures = 0;
                self.successes = self.successes.saturating_add(1);
                (self.successes >= self.success_threshold).then_some(true)
            }
            Err(HandlerError::Failed(_)) => {
                self.successes = 0;
                self.failures = self.failures.saturating_add(1);
                (self.failures >= self.failure_threshold).then_some(false)
            }
            Err(HandlerError::Error(_)) => None,
        }
    }
}

/// What determines the times of a probe's attempts, besides the probe's own settings.
pub struct Schedule {
    /// When the kubelet began to run the pod. The periods count from here, even after a restart of the container.
    pub origin: Instant,
    /// When the container started.
    pub started_at: Timestamp,
    /// Requests an attempt at once. The next period counts from that attempt.
    pub trigger: Arc<Notify>,
}

/// The times of a probe's attempts (Kubernetes: `worker.run`). The period is measured from start to start, and attempts
/// are skipped until the initial delay has passed. If several ticks occur during a slow attempt, only one is kept.
struct Ticks {
    ticker: Interval,
    not_before: Instant,
    trigger: Arc<Notify>,
}

impl Ticks {
    fn new(period: Duration, delay: Duration, schedule: Schedule) -> Self {
        let mut ticker = interval_at(schedule.origin, period.max(MIN_PERIOD));
        ticker.set_missed_tick_behavior(MissedTickBehavior::Skip);
        Self { ticker, not_before: later(Instant::now(), delay), trigger: schedule.trigger }
    }

    async fn next(&mut self) {
        loop {
            let at = tokio::select! {
                biased;
                () = self.trigger.notified() => {
                    self.ticker.reset();
                    Instant::now()
                }
                at = self.ticker.tick() => at,
            };
            if at >= self.not_before {
                return;
            }
        }
    }
}

/// Probes a container, starting `initialDelaySeconds` after the container started. Calls `report` with each result and
/// the verdict, if any. As in Kubernetes, a startup probe stops at its first verdict and a liveness probe stops when it
/// fails.
pub async fn run(
    kind: ProbeKind,
    probe: Probe,
    target: Target,
    schedule: Schedule,
    mut report: impl FnMut(ProbeResult, Option<bool>),
) {
    let seconds = |seconds: i32| target.timing.seconds(seconds.into());
    let started_at = schedule.started_at;
    let running = Duration::try_from(squall_server::faults::now().duration_since(started_at)).unwrap_or_default();
    // Kubernetes reads the start from the pod's status, which rounds it down to a whole second.
    let rounding = started_at.as_nanosecond().unsigned_abs().checked_rem(seconds(1).as_nanos());
    let rounding = Duration::from_nanos_u128(rounding.unwrap_or_default());
    let delay = seconds(probe.initial_delay_seconds).saturating_sub(running).saturating_sub(rounding);
    let mut ticks = Ticks::new(seconds(probe.period_seconds), delay, schedule);
    // A real program does not run faster when cluster time is scaled, so it gets the full timeout.
    let min_timeout =
        if target.is_process { Duration::from_secs(probe.timeout_seconds.unsigned_abs().into()) } else { MIN_PERIOD };
    let mut counter = Counter::new(&probe);
    let limit = seconds(probe.timeout_seconds).max(min_timeout);
    let mut previous_verdict = None;
    loop {
        ticks.next().await;
        if probe.handler.exec.is_some() {
            // In Kubernetes, the runtime enforces the probe's timeout. The kubelet itself waits longer.
            drop(timeout(target.timing.seconds(REQUEST_TIMEOUT_SECONDS), wait_while_hung()).await);
        }
        let result = with_timeout(limit, attempt(&probe, &target)).await;
        let verdict = counter.count(&result);
        if verdict == Some(true) && verdict != previous_verdict {
            target.sync_ports().await;
        }
        previous_verdict = verdict;
        report(result, verdict);
        if matches!((kind, verdict), (ProbeKind::Startup, Some(_)) | (ProbeKind::Liveness, Some(false))) {
            return;
        }
    }
}

async fn attempt(probe: &Probe, target: &Target) -> ProbeResult {
    let handler = &probe.handler;
    match (&handler.http_get, &handler.tcp_socket, &handler.exec, &handler.grpc) {
        (Some(get), _, _, _) => target.get(get).await,
        (_, Some(tcp), _, _) => target.connect(tcp).await,
        (_, _, Some(exec), _) => target.exec(exec).await,
        (_, _, _, Some(grpc)) => target.health(grpc).await,
        _ => Err(HandlerError::Error("missing probe handler".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn period_is_measured_from_start_to_start() {
        for (period, delay, attempts, starts) in [
            (5, 0, [1, 1, 1, 1], [0, 5, 10, 15]),
            // Each attempt times out after a whole period.
            (5, 0, [5, 5, 5, 5], [0, 5, 10, 15]),
            (5, 0, [7, 1, 1, 1], [0, 7, 10, 15]),
            (5, 0, [12, 12, 1, 1], [0, 12, 24, 25]),
            (10, 5, [1, 1, 1, 1], [10, 20, 30, 40]),
            (1, 20, [1, 1, 1, 1], [20, 21, 22, 23]),
        ] {
            let seconds = Duration::from_secs;
            let start = Instant::now();
            let mut ticks = Ticks::new(seconds(period), seconds(delay), schedule(start));
            let mut actual = Vec::new();
            for attempt in attempts {
                ticks.next().await;
                actual.push(start.elapsed().as_secs());
                tokio::time::sleep(seconds(attempt)).await;
            }
            assert_eq!(actual, starts, "{period} {delay} {attempts:?}");
        }
    }

    fn schedule(origin: Instant) -> Schedule {
        Schedule { origin, started_at: Timestamp::UNIX_EPOCH, trigger: Arc::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn periods_count_from_the_pod_start_or_from_a_trigger() {
        let seconds = Duration::from_secs;
        for (is_triggered, delay, expected) in [(false, 0, [10, 20]), (true, 0, [3, 13]), (true, 2, [13, 23])] {
            let origin = Instant::now();
            tokio::time::sleep(seconds(3)).await;
            let mut ticks = Ticks::new(seconds(10), seconds(delay), schedule(origin));
            if is_triggered {
                ticks.trigger.notify_one();
            }
            for second in expected {
                ticks.next().await;
                assert_eq!(origin.elapsed().as_secs(), second, "{is_triggered} {delay}");
            }
        }
    }

    #[test]
    fn verdict_requires_threshold() {
        let probe = Probe { success_threshold: 2, failure_threshold: 3, ..Probe::default() };
        let mut counter = Counter::new(&probe);
        let failure = || Err(HandlerError::Failed(String::new()));
        let outcomes = [Ok(()), Ok(()), failure(), failure(), Ok(()), failure(), failure(), failure(), failure()];
        let verdicts: Vec<_> = outcomes.iter().map(|outcome| counter.count(outcome)).collect();
        assert_eq!(verdicts, [None, Some(true), None, None, None, None, None, Some(false), Some(false)]);
    }

    #[test]
    fn probe_errors_are_not_counted() {
        let mut counter = Counter::new(&Probe { success_threshold: 1, failure_threshold: 2, ..Probe::default() });
        let failure = Err(HandlerError::Failed(String::new()));
        let error = Err(HandlerError::Error(String::new()));
        assert_eq!([&failure, &error, &failure].map(|result| counter.count(result)), [None, None, Some(false)]);
    }
}

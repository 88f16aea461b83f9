//! The resource usage of a container. A simulated container uses a fixed CPU time per request, plus a little while
//! idle. Usage is counted in consecutive windows, the first of which starts with the container. Windows are measured in
//! cluster time, which may run faster than real time.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

/// The length of a window in seconds of cluster time (the `--metric-resolution` of the Kubernetes metrics server).
const WINDOW_SECONDS: u32 = 15;
/// The CPU usage of an idle container, in nanocores.
const IDLE_NANOS: u128 = 1_000_000;
/// The memory usage of a simulated container.
const MEMORY_BYTES: i64 = 32 << 20;

/// Measures the CPU and memory usage of a container.
pub struct Meter {
    start: Instant,
    window: Duration,
    counted: Mutex<WindowState>,
    memory: AtomicI64,
}

#[derive(Debug, Default)]
struct WindowState {
    /// The zero-based number of the current window.
    number: u64,
    used: Duration,
    /// The CPU time used in the previous window.
    previous: Duration,
}

impl WindowState {
    fn advance_to(&mut self, number: u64) {
        // A request on another thread may already have advanced to a later window.
        if number > self.number {
            let is_next = self.number.checked_add(1) == Some(number);
            let previous = if is_next { self.used } else { Duration::ZERO };
            *self = Self { number, used: Duration::ZERO, previous };
        }
    }
}

impl Meter {
    /// Creates a meter. `second` is the real duration of one second of cluster time.
    pub fn new(second: Duration, now: Instant) -> Self {
        Self {
            start: now,
            window: second.saturating_mul(WINDOW_SECONDS),
            counted: Mutex::default(),
            memory: MEMORY_BYTES.into(),
        }
    }

    /// Adds CPU time.
    pub fn add(&self, cost: Duration, now: Instant) {
        let mut counted = self.counted(now);
        counted.used = counted.used.saturating_add(cost);
    }

    /// Records the current memory usage of a real container.
    pub fn set_memory(&self, bytes: u64) {
        self.memory.store(i64::try_from(bytes).unwrap_or(i64::MAX), Ordering::Relaxed);
    }

    fn counted(&self, now: Instant) -> MutexGuard<'_, WindowState> {
        let age = now.saturating_duration_since(self.start).as_nanos();
        let number = age.checked_div(self.window.as_nanos()).unwrap_or(0);
        let mut counted = self.counted.lock();
        counted.advance_to(u64::try_from(number).unwrap_or(u64::MAX));
        counted
    }

    /// Returns the usage in the last complete window, or `None` if there is none yet.
    pub fn usage(&self, container: &cri::Container, now: Instant) -> Option<cri::ContainerUsage> {
        let counted = self.counted(now);
        let number = counted.number;
        let used = counted.previous;
        drop(counted);
        let window = self.window.as_nanos();
        let of_requests = used.as_nanos().saturating_mul(1_000_000_000).checked_div(window)?;
        let until = window.saturating_mul(number.into());
        let nanos = |value: u128| i64::try_from(value).unwrap_or(i64::MAX);
        (number > 0).then(|| cri::ContainerUsage {
            pod_uid: container.pod_uid.clone(),
            name: container.name.clone(),
            measured_at: container.started_at.saturating_add(nanos(until)),
            window_nanos: nanos(window),
            cpu_nanos: nanos(of_requests.saturating_add(IDLE_NANOS)),
            memory_bytes: self.memory.load(Ordering::Relaxed),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds a request that costs 30 ms at each time in `requests`, and reads the usage at time `at`. Times are seconds
    /// of cluster time, each of which lasts 100 ms. Returns the end of the measured window and the usage in millicores.
    fn used(requests: &[u64], at: u64) -> Option<(i64, i64)> {
        let start = Instant::now();
        let second = Duration::from_millis(100);
        let meter = Meter::new(second, start);
        let instant = |tenths: u64| start + Duration::from_millis(100 * tenths);
        requests.iter().for_each(|tenths| meter.add(Duration::from_millis(30), instant(*tenths)));
        let usage = meter.usage(&cri::Container { name: "web".to_owned(), ..Default::default() }, instant(at))?;
        assert_eq!((usage.window_nanos, usage.name.as_str()), (1_500_000_000, "web"));
        Some((usage.measured_at / 100_000_000, usage.cpu_nanos / 1_000_000))
    }

    #[test]
    fn cpu_rate_comes_from_last_complete_window() {
        for (requests, at, expected) in [
            (&[][..], 14, None),
            (&[], 15, Some((15, 1))),
            (&[0, 14], 15, Some((15, 41))),
            (&[0, 14], 29, Some((15, 41))),
            (&[0, 15, 16, 29], 30, Some((30, 61))),
            (&[0, 14], 30, Some((30, 1))),
            (&[0, 14], 300, Some((300, 1))),
            (&[0, 14, 299], 300, Some((300, 21))),
        ] {
            assert_eq!(used(requests, at), expected, "{requests:?} at {at}");
        }
    }

    #[test]
    fn late_request_counts_in_current_window() {
        let start = Instant::now();
        let meter = Meter::new(Duration::from_secs(1), start);
        meter.add(Duration::from_secs(3), start + Duration::from_secs(15));
        meter.add(Duration::from_secs(3), start + Duration::from_secs(14));
        let usage = meter.usage(&cri::Container::default(), start + Duration::from_secs(30)).unwrap();
        assert_eq!(usage.cpu_nanos, 401_000_000);
    }

    #[test]
    fn zero_length_window_reports_no_usage() {
        let meter = Meter::new(Duration::ZERO, Instant::now());
        meter.add(Duration::from_secs(1), Instant::now());
        assert_eq!(meter.usage(&cri::Container::default(), Instant::now()), None);
    }
}

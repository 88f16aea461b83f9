//! A closed-loop load generator: each client sends its next request as soon as it receives the previous response.

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::join_all;
use hdrhistogram::Histogram;
use serde::Serialize;
use squall_api::timing::later;
use squall_checkers::closed_loop::closed_loop;
use squall_collections::Order;
use tokio::time::Instant;

/// The size and duration of the load.
#[derive(Debug, Clone, Copy)]
pub struct Load {
    /// The number of concurrent clients.
    pub clients: usize,
    /// Requests that start during this period are not counted.
    pub warm_up: Duration,
    /// How long requests are counted.
    pub duration: Duration,
}

/// Throughput and latency statistics. Latencies cover successful operations only.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Stats {
    /// The number of successful operations.
    pub operations: u64,
    /// The number of failed operations.
    pub errors: u64,
    /// The error of the first failed operation.
    pub first_error: Option<String>,
    /// The measured time in seconds.
    pub seconds: f64,
    /// The number of successful operations per second.
    pub per_second: f64,
    /// The median latency, in milliseconds.
    pub p50_ms: f64,
    /// The 90th percentile of the latency, in milliseconds.
    pub p90_ms: f64,
    /// The 99th percentile of the latency, in milliseconds.
    pub p99_ms: f64,
    /// The 99.9th percentile of the latency, in milliseconds.
    pub p999_ms: f64,
    /// The longest latency, in milliseconds.
    pub max_ms: f64,
}

/// The highest recordable latency: one minute. Latencies are recorded in microseconds with three significant digits.
const MAX_MICROS: u64 = 60_000_000;

/// Accumulates the latencies and errors of operations.
pub struct Recorder {
    latencies: Histogram<u64>,
    errors: u64,
    first_error: Option<String>,
}

impl Recorder {
    pub fn new() -> anyhow::Result<Self> {
        Ok(Self { latencies: Histogram::new_with_max(MAX_MICROS, 3)?, errors: 0, first_error: None })
    }

    /// Records the result of one operation.
    pub fn record(&mut self, result: anyhow::Result<()>, latency: Duration) {
        match result {
            Ok(()) => self.latencies.saturating_record(u64::try_from(latency.as_micros()).unwrap_or(MAX_MICROS)),
            Err(error) => {
                self.errors += 1;
                self.first_error.get_or_insert_with(|| format!("{error:#}"));
            }
        }
    }

    /// Returns the statistics for a measurement that lasted `seconds`.
    #[expect(clippy::cast_precision_loss, reason = "counts are far below 2^52")]
    #[must_use]
    pub fn stats(&self, seconds: f64) -> Stats {
        let latencies = &self.latencies;
        let quantile = |quantile| latencies.value_at_quantile(quantile) as f64 / 1_000.0;
        Stats {
            operations: latencies.len(),
            errors: self.errors,
            first_error: self.first_error.clone(),
            seconds,
            per_second: latencies.len() as f64 / seconds,
            p50_ms: quantile(0.5),
            p90_ms: quantile(0.9),
            p99_ms: quantile(0.99),
            p999_ms: quantile(0.999),
            max_ms: latencies.max() as f64 / 1_000.0,
        }
    }
}

/// A client that can send requests repeatedly.
pub trait Client {
    /// Sends one request.
    fn send(&mut self) -> impl Future<Output = anyhow::Result<()>>;
}

/// Runs all clients for the duration of `load`. Calls `on_warmed_up` after the warm-up.
pub async fn run<C: Client>(load: &Load, clients: Vec<C>, on_warmed_up: impl AsyncFnOnce()) -> anyhow::Result<Stats> {
    let recorder = RefCell::new(Recorder::new()?);
    let measure_start = later(Instant::now(), load.warm_up);
    let measure_end = later(measure_start, load.duration);
    let send = |mut client: C| async move {
        let result = client.send().await;
        (client, result)
    };
    let record = |start: Instant, result: anyhow::Result<()>| {
        if start >= measure_start {
            recorder.borrow_mut().record(result, start.elapsed());
        }
    };
    let work = clients
        .into_iter()
        .map(|client| closed_loop(client, Duration::ZERO, move || Instant::now() < measure_end, send, record));
    let warm_up_timer = async {
        tokio::time::sleep_until(measure_start).await;
        on_warmed_up().await;
    };
    tokio::join!(join_all(work), warm_up_timer);
    let seconds = measure_start.elapsed().as_secs_f64();
    Ok(recorder.into_inner().stats(seconds))
}

/// Returns the median of `values`, or NaN if there are none.
#[must_use]
pub fn median(mut values: Vec<f64>) -> f64 {
    values.order_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    struct FailsEveryThird(u64);

    impl Client for FailsEveryThird {
        async fn send(&mut self) -> anyhow::Result<()> {
            tokio::time::sleep(Duration::from_millis(1)).await;
            self.0 += 1;
            anyhow::ensure!(!self.0.is_multiple_of(3), "every third fails");
            Ok(())
        }
    }

    #[tokio::test]
    async fn run_counts_successes_and_failures_after_warm_up() {
        let load = Load { clients: 2, warm_up: Duration::from_millis(20), duration: Duration::from_millis(200) };
        let on_warmed_up = std::cell::Cell::new(false);
        let stats =
            run(&load, vec![FailsEveryThird(0), FailsEveryThird(0)], async || on_warmed_up.set(true)).await.unwrap();
        assert!(on_warmed_up.get());
        assert!(stats.operations > 10 && stats.errors > 5, "{stats:?}");
        assert!(stats.operations < 3 * stats.errors && stats.errors < stats.operations, "{stats:?}");
        assert_eq!(stats.first_error.as_deref(), Some("every third fails"));
        assert!(stats.p50_ms >= 1.0 && stats.p50_ms <= stats.p99_ms && stats.p99_ms <= stats.max_ms);
    }
}

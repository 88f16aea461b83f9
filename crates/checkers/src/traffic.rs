//! Load clients for a Service. Each request uses a new connection, and all results are counted.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;

use crate::closed_loop::closed_loop;
use crate::destination::{Destination, RequestError};

/// The default delay between a response and the client's next request.
pub const DEFAULT_PAUSE: Duration = Duration::from_millis(5);
/// The maximum number of failures whose errors are stored. Further failures are only counted.
const MAX_STORED_FAILURES: usize = 20;

/// The results of the requests.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    /// The number of successful requests, by the version in the response (see [`version_of`]).
    pub by_version: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed: usize,
    /// The errors of the first failed requests.
    pub failures: Vec<String>,
    /// The slowest response time.
    pub slowest: Duration,
}

impl Tally {
    /// Returns the number of successful requests.
    #[must_use]
    pub fn succeeded(&self) -> usize {
        self.by_version.values().sum()
    }

    fn count(&mut self, response: &Result<String, RequestError>, duration: Duration) {
        match response {
            Ok(body) => {
                *self.by_version.entry(version_of(body).to_owned()).or_default() += 1;
                self.slowest = self.slowest.max(duration);
            }
            Err(error) => {
                self.failed += 1;
                if self.failures.len() < MAX_STORED_FAILURES {
                    self.failures.push(error.to_string());
                }
            }
        }
    }
}

/// Returns the version in a response body. It is the third word, as in `This is v1 running in pod kubia-x`.
#[must_use]
pub fn version_of(response: &str) -> &str {
    response.split(' ').nth(2).unwrap_or_default()
}

/// One request and its result.
#[derive(Debug, Clone)]
pub struct Request {
    /// When the request started.
    pub at: Instant,
    /// The time until the response or the error.
    pub duration: Duration,
    /// The response body or the error.
    pub response: Result<String, RequestError>,
}

/// Clients that send requests until they are stopped.
pub struct Traffic {
    log: Arc<Mutex<RequestLog>>,
    clients: JoinSet<()>,
}

#[derive(Default)]
struct RequestLog {
    tally: Tally,
    /// Every request, if recording is enabled.
    requests: Option<Vec<Request>>,
    /// Whether the clients must stop sending requests.
    is_stopped: bool,
}

impl Traffic {
    /// Starts `clients` clients that send requests to `to`.
    #[must_use]
    pub fn start(to: impl Into<Destination>, clients: usize) -> Self {
        Self::spawn(&to.into(), clients, DEFAULT_PAUSE, RequestLog::default())
    }

    /// Like [`Self::start`], but records every request and waits for `pause` after each response.
    #[must_use]
    pub fn recorded(to: impl Into<Destination>, clients: usize, pause: Duration) -> Self {
        Self::spawn(&to.into(), clients, pause, RequestLog { requests: Some(Vec::new()), ..RequestLog::default() })
    }

    /// Sends `rate` evenly spaced requests per second, without waiting for responses. Records every request.
    #[must_use]
    pub fn at_rate(to: Destination, rate: u32) -> Self {
        let log = Arc::new(Mutex::new(RequestLog { requests: Some(Vec::new()), ..RequestLog::default() }));
        let mut clients = JoinSet::new();
        clients.spawn(open_loop(to, Duration::from_secs(1) / rate.max(1), log.clone()));
        Self { log, clients }
    }

    fn spawn(to: &Destination, clients: usize, pause: Duration, log: RequestLog) -> Self {
        let log = Arc::new(Mutex::new(log));
        let mut tasks = JoinSet::new();
        for _ in 0..clients {
            let to = to.clone();
            let read = log.clone();
            let write = log.clone();
            tasks.spawn(closed_loop(
                to,
                pause,
                move || !read.lock().is_stopped,
                |to: Destination| async move {
                    let response = to.get().await;
                    (to, response)
                },
                move |at, response| write.lock().record(at, response),
            ));
        }
        Self { log, clients: tasks }
    }

    /// Returns the results so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.log.lock().tally.clone()
    }

    /// Stops the clients after their current requests.
    pub async fn stop(self) -> Tally {
        self.stop_with_requests().await.0
    }

    /// Like [`Self::stop`], but also returns every recorded request.
    pub async fn stop_with_requests(mut self) -> (Tally, Vec<Request>) {
        self.log.lock().is_stopped = true;
        // This cannot hang, because each request has its own timeout.
        while self.clients.join_next().await.is_some() {}
        let mut log = self.log.lock();
        (log.tally.clone(), log.requests.take().unwrap_or_default())
    }
}

impl RequestLog {
    fn record(&mut self, at: Instant, response: Result<String, RequestError>) {
        let duration = at.elapsed();
        self.tally.count(&response, duration);
        if let Some(requests) = &mut self.requests {
            requests.push(Request { at, duration, response });
        }
    }
}

/// Starts a request every `period` until the traffic is stopped, and then waits for the requests in flight.
async fn open_loop(to: Destination, period: Duration, log: Arc<Mutex<RequestLog>>) {
    let send = || async {
        let at = Instant::now();
        let response = to.get().await;
        log.lock().record(at, response);
    };
    let mut ticks = tokio::time::interval(period);
    let mut in_flight = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some(()) = in_flight.next() => {}
            _ = ticks.tick() => {
                if log.lock().is_stopped {
                    break;
                }
                in_flight.push(send());
            }
        }
    }
    while in_flight.next().await.is_some() {}
}

/// Sends one request to `address`. Any status other than 2xx is an error.
pub async fn get(address: SocketAddr) -> anyhow::Result<String> {
    Ok(Destination::from(address).get().await?)
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;
    use squall_platform::sim;

    use super::*;

    /// Runs the traffic for 1.05 virtual seconds.
    fn requests_of(start: impl FnOnce(SocketAddr) -> Traffic) -> Vec<Request> {
        let run = async {
            // The listener never accepts, so each request times out.
            let silent = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
            let traffic = start(silent.local_addr().unwrap());
            tokio::time::sleep(Duration::from_millis(1_050)).await;
            traffic.stop_with_requests().await.1
        };
        sim::run(1, |_| None, run).unwrap()
    }

    #[test]
    fn rate_does_not_depend_on_responses() {
        let requests = requests_of(|address| Traffic::at_rate(address.into(), 10));
        let gaps: Vec<Duration> = requests.windows(2).map(|pair| pair[1].at - pair[0].at).collect();
        assert_eq!(gaps, [Duration::from_millis(100); 10]);
    }

    #[test]
    fn client_without_pause_lets_the_virtual_clock_advance() {
        let requests = requests_of(|_| Traffic::recorded(Destination::new(|| None, "web", "/"), 1, Duration::ZERO));
        assert!((500..=1_051).contains(&requests.len()), "{} requests", requests.len());
    }
}

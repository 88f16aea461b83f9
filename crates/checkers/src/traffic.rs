//! Load clients for a Service. They repeat the request of a [`Plan`], and count all results.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use squall_platform::is_simulated;
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::load::{Client, Connections, Destination, Plan, Pods, RequestError, RequestSpec};

/// The default delay between a response and the client's next request.
pub const DEFAULT_PAUSE: Duration = Duration::from_millis(5);
/// The minimum delay after a failure, for a client that would otherwise reconnect in a tight loop.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// The maximum number of failures whose errors are stored. Further failures are only counted.
const MAX_STORED_FAILURES: usize = 20;
/// The version of a pod that is not known.
const UNKNOWN: &str = "unknown";

/// The results of the requests.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    /// The number of successful requests, by the version of the pod that served them. Without [`Pods`], that is the
    /// version that the response names.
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
}

/// Returns the version that the page of a simulated app names, as in `This is v1 running in pod kubia-x`.
#[must_use]
pub fn version_of(page: &str) -> &str {
    page.strip_prefix("This is ").and_then(|rest| rest.split_whitespace().next()).unwrap_or(UNKNOWN)
}

/// One request and its result.
#[derive(Debug, Clone)]
pub struct Request {
    /// When the request started.
    pub at: Instant,
    /// The time until the response or the error.
    pub duration: Duration,
    /// The pod that got the request.
    pub pod: Option<IpAddr>,
    /// The version that responded, or the error.
    pub response: Result<String, RequestError>,
}

/// Clients that send requests until they are stopped.
pub struct Traffic {
    log: Arc<Mutex<RequestLog>>,
    clients: JoinSet<()>,
    /// Tells the clients to start no more requests.
    stop: CancellationToken,
    /// Whether stopping abandons the requests in flight instead of waiting for them.
    abandons_requests: bool,
}

struct RequestLog {
    tally: Tally,
    pods: Option<Arc<dyn Pods>>,
    /// For each pod that was not known when it responded, the positions of its requests. They are not in the tally yet.
    unplaced: BTreeMap<IpAddr, Vec<usize>>,
    /// Every request, if recording is enabled.
    requests: Option<Vec<Request>>,
}

impl Traffic {
    /// Starts `clients` clients that send `GET` requests to `to`, each on a new connection.
    #[must_use]
    pub fn start(to: impl Into<Destination>, clients: usize) -> Self {
        let plan = Plan::new(to.into(), RequestSpec::default());
        Self::new(&plan, None).with_clients(plan, clients, DEFAULT_PAUSE)
    }

    /// Starts `clients` clients that wait for `pause` after each response. Records every request.
    #[must_use]
    pub fn recorded(plan: Plan, clients: usize, pause: Duration) -> Self {
        Self::new(&plan, Some(Vec::new())).with_clients(plan, clients, pause)
    }

    /// Sends `rate` evenly spaced requests per second, without waiting for responses. Records every request.
    #[must_use]
    pub fn at_rate(plan: Plan, rate: u32) -> Self {
        let mut traffic = Self::new(&plan, Some(Vec::new()));
        let period = Duration::from_secs(1) / rate.max(1);
        traffic.clients.spawn(open_loop(Arc::new(plan), period, traffic.log.clone(), traffic.stop.clone()));
        traffic
    }

    fn new(plan: &Plan, requests: Option<Vec<Request>>) -> Self {
        let log =
            RequestLog { tally: Tally::default(), pods: plan.to.pods.clone(), unplaced: BTreeMap::new(), requests };
        Self {
            log: Arc::new(Mutex::new(log)),
            clients: JoinSet::new(),
            stop: CancellationToken::new(),
            abandons_requests: plan.spec().is_long(),
        }
    }

    fn with_clients(mut self, plan: Plan, clients: usize, pause: Duration) -> Self {
        let plan = Arc::new(plan);
        for _ in 0..clients {
            self.clients.spawn(closed_loop(plan.clone(), pause, self.log.clone(), self.stop.clone()));
        }
        self
    }

    /// Returns the results so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.log.lock().tally()
    }

    /// Returns the response time of each successful request so far, if the requests are recorded.
    #[must_use]
    pub fn response_times(&self) -> Vec<Duration> {
        let log = self.log.lock();
        log.requests
            .iter()
            .flatten()
            .filter(|request| request.response.is_ok())
            .map(|request| request.duration)
            .collect()
    }

    /// Stops the clients after their current requests. Long requests and streams are abandoned, and not counted.
    pub async fn stop(self) -> Tally {
        self.stop_with_requests().await.0
    }

    /// Like [`Self::stop`], but also returns every recorded request.
    pub async fn stop_with_requests(mut self) -> (Tally, Vec<Request>) {
        self.stop.cancel();
        if self.abandons_requests {
            self.clients.abort_all();
        }
        // This cannot hang, because each request has its own timeout.
        while self.clients.join_next().await.is_some() {}
        let mut log = self.log.lock();
        (log.tally(), log.requests.take().unwrap_or_default())
    }
}

impl RequestLog {
    fn record(&mut self, at: Instant, (response, pod): (Result<String, RequestError>, Option<IpAddr>)) {
        let duration = at.elapsed();
        let response = response.map(|page| self.count_success(&page, pod));
        match &response {
            Ok(_) => self.tally.slowest = self.tally.slowest.max(duration),
            Err(error) => {
                self.tally.failed += 1;
                if self.tally.failures.len() < MAX_STORED_FAILURES {
                    self.tally.failures.push(error.to_string());
                }
            }
        }
        if let Some(requests) = &mut self.requests {
            requests.push(Request { at, duration, pod, response });
        }
    }

    /// Counts the next request, and returns its version.
    fn count_success(&mut self, page: &str, pod: Option<IpAddr>) -> String {
        let (version, position) = match self.pods.as_ref().zip(pod) {
            Some((pods, pod)) => (pods.version(pod).ok_or(pod), self.requests.as_ref().map_or(0, Vec::len)),
            None => (Ok(version_of(page).to_owned()), 0),
        };
        match &version {
            Ok(version) => *self.tally.by_version.entry(version.clone()).or_default() += 1,
            Err(pod) => self.unplaced.entry(*pod).or_default().push(position),
        }
        // The pod may be gone when the tally is read.
        self.place();
        version.unwrap_or_else(|_| UNKNOWN.to_owned())
    }

    /// Counts the requests whose pods have become known.
    fn place(&mut self) {
        let Self { tally, pods, unplaced, requests } = self;
        unplaced.retain(|pod, positions| {
            let Some(version) = pods.as_ref().and_then(|pods| pods.version(*pod)) else { return true };
            for position in &*positions {
                if let Some(request) = requests.as_mut().and_then(|requests| requests.get_mut(*position)) {
                    request.response = Ok(version.clone());
                }
            }
            *tally.by_version.entry(version).or_default() += positions.len();
            false
        });
    }

    fn tally(&mut self) -> Tally {
        self.place();
        let mut tally = self.tally.clone();
        for positions in self.unplaced.values() {
            *tally.by_version.entry(UNKNOWN.to_owned()).or_default() += positions.len();
        }
        tally
    }
}

/// Sends one request at a time until the traffic is stopped.
async fn closed_loop(plan: Arc<Plan>, pause: Duration, log: Arc<Mutex<RequestLog>>, stop: CancellationToken) {
    // Short requests on new connections keep their pace, so that their failures measure the length of an outage.
    let keeps_pace = plan.spec().connections == Connections::New && !plan.spec().is_long() && !pause.is_zero();
    let failure_pause = if keeps_pace { pause } else { pause.max(FAILURE_PAUSE) };
    let mut client = Client::new(plan);
    while !stop.is_cancelled() {
        let at = Instant::now();
        let response = client.send_with_pod().await;
        let mut delay = if response.0.is_ok() { pause } else { failure_pause };
        log.lock().record(at, response);
        if is_simulated() && at.elapsed().is_zero() {
            // Repeating the request at once would stop the virtual clock.
            delay = delay.max(Duration::from_millis(1));
        }
        if !delay.is_zero() {
            stop.run_until_cancelled(tokio::time::sleep(delay)).await;
        }
    }
}

/// Starts a request every `period` until the traffic is stopped, and then waits for the requests in flight.
async fn open_loop(plan: Arc<Plan>, period: Duration, log: Arc<Mutex<RequestLog>>, stop: CancellationToken) {
    let send = || async {
        let at = Instant::now();
        let response = Client::new(plan.clone()).send_with_pod().await;
        log.lock().record(at, response);
    };
    let mut ticks = tokio::time::interval(period);
    let mut in_flight = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some(()) = in_flight.next() => {}
            _ = ticks.tick() => {
                if stop.is_cancelled() {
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
        let requests = requests_of(|address| Traffic::at_rate(Plan::new(address.into(), RequestSpec::default()), 10));
        let gaps: Vec<Duration> = requests.windows(2).map(|pair| pair[1].at - pair[0].at).collect();
        assert_eq!(gaps, [Duration::from_millis(100); 10]);
    }

    #[test]
    fn client_without_pause_waits_after_a_failure() {
        let plan = Plan::new(Destination::new(|| None, "web", "/"), RequestSpec::default());
        assert_eq!(requests_of(|_| Traffic::recorded(plan, 1, Duration::ZERO)).len(), 11);
    }

    #[test]
    fn stopping_abandons_long_requests() {
        let spec = RequestSpec { hold: Some(Duration::from_secs(60)), ..RequestSpec::default() };
        let requests = requests_of(|address| Traffic::recorded(Plan::new(address.into(), spec), 2, DEFAULT_PAUSE));
        assert!(requests.is_empty(), "{requests:?}");
    }
}

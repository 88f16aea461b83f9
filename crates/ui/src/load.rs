//! Sends requests to a Service at a steady rate, and records the outcomes.
//!
//! Each request is sent on schedule, even if earlier ones are still pending. Clients that waited for responses would
//! send few requests during an outage, and understate it.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_checkers::Destination;
use squall_client::Client;
use squall_lab::runner::OutsideClient;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use crate::view::{ClusterView, Pod, PodState};

/// The number of requests per second.
pub const RATE: u32 = 100;
/// The length of a period in milliseconds. Requests are counted per period.
pub const PERIOD: i64 = 500;
/// The number of periods that count as recent. One of the newest `GRACE_PERIODS` counts only once its requests have ended.
/// In the others, a pending request is lost.
pub const RECENT_PERIODS: usize = 6;
const GRACE_PERIODS: usize = 2;
/// The maximum number of distinct pods and failure reasons tracked per period.
const MAX_TRACKED: usize = 48;
/// How long the first request waits for the NetworkPolicies. The requests must also start while no apiserver responds.
const POLICY_TIMEOUT: Duration = Duration::from_secs(2);

/// The requests sent in one period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Period {
    /// The start time, in Unix milliseconds.
    pub start: i64,
    /// The number of requests sent, including pending ones.
    pub sent: usize,
    /// The number of successful responses by version. The key is empty if the version is unknown.
    pub succeeded: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed: usize,
    /// The number of failures by error and responding version.
    pub reasons: BTreeMap<(String, String), usize>,
    /// For each pod that has responded, whether its last response succeeded.
    pub pods: BTreeMap<String, bool>,
    /// A problem with the Service's pods during the period.
    pub trouble: Option<Trouble>,
}

/// A state of a service's pods in which requests may fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trouble {
    /// No pod is ready.
    NoPod,
    /// The named node is down, but one of its pods still counts as ready.
    DeadNode(String),
    /// A pod is terminating.
    Terminating,
}

impl Period {
    /// Returns the number of pending requests.
    pub fn waiting(&self) -> usize {
        self.sent.saturating_sub(self.succeeded.values().sum::<usize>() + self.failed)
    }

    /// Counts the outcome of one request. `pods` are the Service's pods, which are used to find the version that
    /// responded.
    pub fn count(&mut self, (response, address): &Outcome, pods: &Backends<'_>) {
        let has_response = response.as_ref().err().is_none_or(|problem| problem.starts_with("HTTP"));
        let pod = address.filter(|_| has_response).and_then(|address| pods.by_address.get(&address));
        if let Some(pod) = pod.filter(|pod| self.pods.len() < MAX_TRACKED || self.pods.contains_key(&pod.name)) {
            self.pods.insert(pod.name.clone(), response.is_ok());
        }
        let version = pod.map_or(pods.version, |pod| &pod.version).to_owned();
        match response {
            Ok(_) => *self.succeeded.entry(version).or_default() += 1,
            Err(problem) => {
                self.failed += 1;
                let reason = match problem.split_once(':') {
                    Some((status, _)) if status.starts_with("HTTP") => (status.to_owned(), version),
                    // Without a response, the target pod is unknown.
                    _ => {
                        let root = problem.rsplit(": ").next().and_then(|root| root.split(" (os error").next());
                        (root.unwrap_or_default().to_owned(), String::new())
                    }
                };
                if self.reasons.len() < MAX_TRACKED || self.reasons.contains_key(&reason) {
                    *self.reasons.entry(reason).or_default() += 1;
                }
            }
        }
    }
}

/// The pods of a service.
pub struct Backends<'a> {
    all: Vec<&'a Pod>,
    by_address: BTreeMap<IpAddr, &'a Pod>,
    /// The version of all serving pods, or empty if their versions differ.
    version: &'a str,
}

impl<'a> Backends<'a> {
    /// Finds the pods of the service `namespace/name`.
    pub fn of(view: &'a ClusterView, service: &str) -> Self {
        let service = view.service(service);
        let pods = view.pods.values().filter(|pod| service.is_some_and(|service| service.selects(pod)));
        let all: Vec<&Pod> = pods.collect();
        let by_address = all.iter().filter_map(|pod| Some((pod.address?, *pod))).collect();
        let serving = all.iter().filter(|pod| matches!(pod.state, PodState::Ready | PodState::Terminating));
        let mut versions = serving.map(|pod| pod.version.as_str());
        let version = versions.next().filter(|first| versions.all(|other| other == *first)).unwrap_or_default();
        Self { all, by_address, version }
    }

    /// Returns a problem with the pods that can make requests fail.
    pub fn trouble(&self, is_down: impl Fn(&str) -> bool) -> Option<Trouble> {
        let of_state = |state| self.all.iter().filter(move |pod| pod.state == state);
        match of_state(PodState::Ready).find(|pod| is_down(&pod.node)) {
            Some(pod) => Some(Trouble::DeadNode(pod.node.clone())),
            None if of_state(PodState::Ready).next().is_none() => Some(Trouble::NoPod),
            None => of_state(PodState::Terminating).next().map(|_| Trouble::Terminating),
        }
    }
}

/// The requests of the last few seconds.
#[derive(Debug, Default)]
pub struct Recent<'a> {
    /// The number of successful responses by version.
    pub succeeded: BTreeMap<&'a str, usize>,
    /// The number of error responses by version.
    pub failed: BTreeMap<&'a str, usize>,
    /// The number of requests that failed, or that have waited too long.
    pub lost: usize,
    /// For each pod that has responded, whether its last response succeeded.
    pub pods: BTreeMap<&'a str, bool>,
}

impl<'a> Recent<'a> {
    /// Aggregates the latest periods.
    pub fn of(periods: &'a VecDeque<Period>) -> Self {
        let mut recent = Self::default();
        for (age, period) in periods.iter().rev().take(RECENT_PERIODS).enumerate().rev() {
            if age < GRACE_PERIODS && period.waiting() > 0 {
                continue;
            }
            recent.lost += period.failed + period.waiting();
            for (version, count) in &period.succeeded {
                *recent.succeeded.entry(version).or_default() += count;
            }
            for ((_, version), count) in period.reasons.iter().filter(|((_, version), _)| !version.is_empty()) {
                *recent.failed.entry(version).or_default() += count;
            }
            recent.pods.extend(period.pods.iter().map(|(pod, is_good)| (pod.as_str(), *is_good)));
        }
        recent
    }

    /// Returns the number of successful responses.
    pub fn served(&self) -> usize {
        self.succeeded.values().sum()
    }

    /// Returns the percentage of lost requests. It is 0 only if none were lost, and 100 only if all were.
    pub fn percent_lost(&self) -> usize {
        match (self.lost, self.served()) {
            (0, _) => 0,
            (_, 0) => 100,
            (lost, served) => (lost * 100 / (lost + served)).clamp(1, 99),
        }
    }

    /// Returns the percentage of the requests that each version served. With the lost ones, they add up to 100.
    pub fn percent_served(&self) -> impl Iterator<Item = (&'a str, usize)> {
        let (all, percent, mut sum) = (self.served().max(1), 100 - self.percent_lost(), 0);
        let rounded = move |count: usize| (count * percent + all / 2) / all;
        self.succeeded.iter().map(move |(version, count)| {
            sum += count;
            (*version, rounded(sum) - rounded(sum - count))
        })
    }
}

/// The time at which a request was sent, in Unix milliseconds, and its outcome. Each request is recorded twice: with
/// `None` when it is sent, and with its outcome when it finishes.
pub type RequestRecord = (i64, Option<Outcome>);
/// Success or the error, and the pod that got the request.
pub type Outcome = (Result<(), String>, Option<IpAddr>);

/// Sends requests to a Service until it is dropped.
pub struct LoadGenerator {
    /// The service: `namespace/name`.
    pub service: String,
    address: Arc<Mutex<Option<SocketAddr>>>,
    records: Arc<Mutex<Vec<RequestRecord>>>,
    _sending: JoinSet<()>,
}

impl LoadGenerator {
    /// Starts sending requests to a Service, as a client outside the cluster.
    pub fn start(client: &Client, service: String, address: SocketAddr) -> Self {
        let address = Arc::new(Mutex::new(Some(address)));
        let records = Arc::default();
        let known = address.clone();
        let (namespace, host) = service.split_once('/').unwrap_or_default();
        let mut sending = JoinSet::new();
        sending.spawn(send(OutsideClient::start(client, namespace), known, host.to_owned(), Arc::clone(&records)));
        Self { service, address, records, _sending: sending }
    }

    /// Returns the records since the last call, and resolves the Service's address again, as DNS would.
    pub fn records(&self, view: &ClusterView) -> Vec<RequestRecord> {
        *self.address.lock() = view.service(&self.service).and_then(|service| service.address.clone().ok());
        std::mem::take(&mut self.records.lock())
    }
}

/// Sends requests forever. The request timeout bounds the number in flight.
async fn send(
    outside: Arc<OutsideClient>,
    address: Arc<Mutex<Option<SocketAddr>>>,
    host: String,
    records: Arc<Mutex<Vec<RequestRecord>>>,
) {
    drop(tokio::time::timeout(POLICY_TIMEOUT, outside.synced()).await);
    let mut tick = interval(Duration::from_secs(1) / RATE);
    let mut requests = JoinSet::new();
    tick.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        tick.tick().await;
        while requests.try_join_next().is_some() {}
        let sent = Timestamp::now().as_millisecond();
        let to = address
            .lock()
            .map_or_else(|| Destination::new(|| None, &host, "/"), |at| Destination::service(at, &host, "/"))
            .with_pods(outside.clone());
        let records = records.clone();
        records.lock().push((sent, None));
        requests.spawn(async move {
            let (response, pod) = to.get_with_pod().await;
            records.lock().push((sent, Some((response.map(drop).map_err(|lost| lost.to_string()), pod))));
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_request_counts_as_lost_after_one_second() {
        let period = |succeeded, failed| Period {
            sent: 50,
            succeeded: BTreeMap::from([("v1".to_owned(), succeeded)]),
            failed,
            ..Period::default()
        };
        let percent = |periods: &[Period]| Recent::of(&periods.iter().cloned().collect()).percent_lost();
        assert_eq!(percent(&[period(50, 0), period(25, 0), period(25, 0)]), 0);
        assert_eq!(percent(&[period(25, 0), period(25, 0), period(50, 0)]), 25);
        assert_eq!(percent(&[period(25, 0), period(25, 0), period(25, 0)]), 50, "as in the chart");
        assert_eq!(percent(&[period(49, 1), period(50, 0), period(50, 0)]), 1, "a single failure is visible");
        assert_eq!(percent(&[period(1, 49), period(0, 50), period(0, 50)]), 99, "a single success is visible");
        assert_eq!(percent(&[period(0, 50)]), 100);
    }

    #[test]
    fn percentages_add_up() {
        for (v1, v2, lost) in
            (1..20).flat_map(|v1| (0..20).flat_map(move |v2| [0, 1, 7, 500].map(|lost| (v1, v2, lost))))
        {
            let recent = Recent { succeeded: [("v1", v1), ("v2", v2)].into(), lost, ..Recent::default() };
            let served: usize = recent.percent_served().map(|(_, percent)| percent).sum();
            assert_eq!(served + recent.percent_lost(), 100, "{recent:?}");
        }
    }
}

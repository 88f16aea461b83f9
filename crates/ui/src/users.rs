//! Sends requests to a Service at a steady rate, and records the outcomes.
//!
//! Each request is sent on schedule, even if earlier ones are still pending. Clients that waited for responses would
//! send few requests during an outage, and understate it.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_checkers::Destination;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use crate::picture::{Picture, Pod, PodState};

/// The number of requests per second.
pub const RATE: u32 = 100;
/// The length of a period in milliseconds.
pub const PERIOD: i64 = 500;
/// The number of periods that count as recent, and the number of those in which a pending request is not yet lost.
const RECENT: usize = 6;
const FRESH: usize = 2;
/// The maximum number of distinct pods and failure reasons tracked per period.
const NAMED: usize = 48;
/// How many words of a response are searched for a pod name.
const WORDS: usize = 32;

/// The requests sent in one period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Period {
    /// The start time, in Unix milliseconds.
    pub start: i64,
    /// The number of requests sent, including pending ones.
    pub sent: usize,
    /// The number of successful responses by version. The key is empty if the version is unknown.
    pub answered: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed: usize,
    /// The number of failures by error and responding version.
    pub reasons: BTreeMap<(String, String), usize>,
    /// For each pod that named itself in a response, whether its last response succeeded.
    pub pods: BTreeMap<String, bool>,
    /// A problem with the Service's pods during the period.
    pub meanwhile: Option<Trouble>,
}

/// A state of a service's pods in which requests may fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trouble {
    /// No pod is ready.
    NoPod,
    /// A pod that counts as ready is on this node, which is down.
    DeadNode(String),
    /// A pod is terminating.
    Ending,
}

impl Period {
    /// Returns the number of pending requests.
    pub fn waiting(&self) -> usize {
        self.sent.saturating_sub(self.answered.values().sum::<usize>() + self.failed)
    }

    /// Counts the outcome of a request to these pods.
    pub fn count(&mut self, answer: &Result<String, String>, pods: &Backends<'_>) {
        let (Ok(text) | Err(text)) = answer;
        let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '-').take(WORDS);
        let pod = words.filter_map(|word| pods.by_name.get(word)).next();
        if let Some(pod) = pod.filter(|pod| self.pods.len() < NAMED || self.pods.contains_key(&pod.name)) {
            self.pods.insert(pod.name.clone(), answer.is_ok());
        }
        let version = pod.map_or(pods.version, |pod| &pod.version).to_owned();
        match answer {
            Ok(_) => *self.answered.entry(version).or_default() += 1,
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
                if self.reasons.len() < NAMED || self.reasons.contains_key(&reason) {
                    *self.reasons.entry(reason).or_default() += 1;
                }
            }
        }
    }
}

/// The pods of a service.
pub struct Backends<'a> {
    by_name: BTreeMap<&'a str, &'a Pod>,
    /// The version of all serving pods, or empty if their versions differ.
    version: &'a str,
}

impl<'a> Backends<'a> {
    /// Finds the pods of the service `namespace/name`.
    pub fn of(picture: &'a Picture, service: &str) -> Self {
        let service = picture.service(service);
        let pods = picture.pods.values().filter(|pod| service.is_some_and(|service| service.selects(pod)));
        let by_name: BTreeMap<_, _> = pods.map(|pod| (pod.name.as_str(), pod)).collect();
        let serving = by_name.values().filter(|pod| matches!(pod.state, PodState::Ready | PodState::Leaving));
        let mut versions = serving.map(|pod| pod.version.as_str());
        let version = versions.next().filter(|first| versions.all(|other| other == *first)).unwrap_or_default();
        Self { by_name, version }
    }

    /// Returns a problem with the pods that can make requests fail.
    pub fn trouble(&self, is_down: impl Fn(&str) -> bool) -> Option<Trouble> {
        let of_state = |state| self.by_name.values().filter(move |pod| pod.state == state);
        match of_state(PodState::Ready).find(|pod| is_down(&pod.node)) {
            Some(pod) => Some(Trouble::DeadNode(pod.node.clone())),
            None if of_state(PodState::Ready).next().is_none() => Some(Trouble::NoPod),
            None => of_state(PodState::Leaving).next().map(|_| Trouble::Ending),
        }
    }
}

/// The requests of the last few seconds.
#[derive(Debug, Default)]
pub struct Recent<'a> {
    /// The number of successful responses by version.
    pub answered: BTreeMap<&'a str, usize>,
    /// The number of error responses by version.
    pub refused: BTreeMap<&'a str, usize>,
    /// The number of requests that failed, or that have waited too long.
    pub lost: usize,
    /// For each pod that named itself in a response, whether its last response succeeded.
    pub pods: BTreeMap<&'a str, bool>,
}

impl<'a> Recent<'a> {
    /// Aggregates the latest periods.
    pub fn of(periods: &'a VecDeque<Period>) -> Self {
        let mut recent = Self::default();
        for (age, period) in periods.iter().rev().take(RECENT).enumerate().rev() {
            recent.lost += period.failed + if age < FRESH { 0 } else { period.waiting() };
            for (version, count) in &period.answered {
                *recent.answered.entry(version).or_default() += count;
            }
            for ((_, version), count) in period.reasons.iter().filter(|((_, version), _)| !version.is_empty()) {
                *recent.refused.entry(version).or_default() += count;
            }
            recent.pods.extend(period.pods.iter().map(|(pod, is_good)| (pod.as_str(), *is_good)));
        }
        recent
    }

    /// Returns the number of successful responses.
    pub fn served(&self) -> usize {
        self.answered.values().sum()
    }

    /// Returns the percentage of lost requests. It is 0 only if none were lost, and 100 only if all were.
    pub fn percent_lost(&self) -> usize {
        match (self.lost, self.served()) {
            (0, _) => 0,
            (_, 0) => 100,
            (lost, served) => (lost * 100 / (lost + served)).max(1),
        }
    }
}

/// The time at which a request was sent, and its outcome once it is known.
pub type Note = (i64, Option<Result<String, String>>);

/// Sends requests to a Service until it is dropped.
pub struct Users {
    /// The service: `namespace/name`.
    pub service: String,
    address: Arc<Mutex<Option<SocketAddr>>>,
    notes: Arc<Mutex<Vec<Note>>>,
    _sending: JoinSet<()>,
}

impl Users {
    /// Starts sending requests to a Service.
    pub fn of(service: String, address: SocketAddr) -> Self {
        let (address, notes) = (Arc::new(Mutex::new(Some(address))), Arc::default());
        let (known, host) = (address.clone(), service.rsplit('/').next().unwrap_or_default());
        let mut sending = JoinSet::new();
        sending.spawn(send(Destination::new(move || *known.lock(), host, "/"), Arc::clone(&notes)));
        Self { service, address, notes, _sending: sending }
    }

    /// Returns the records since the last call, and resolves the Service's address again, as DNS would.
    pub fn notes(&self, picture: &Picture) -> Vec<Note> {
        *self.address.lock() = picture.service(&self.service).and_then(|service| service.address.clone().ok());
        std::mem::take(&mut self.notes.lock())
    }
}

/// Sends requests forever. The request timeout bounds the number in flight.
async fn send(to: Destination, notes: Arc<Mutex<Vec<Note>>>) {
    let (mut tick, mut requests) = (interval(Duration::from_secs(1) / RATE), JoinSet::new());
    tick.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        tick.tick().await;
        while requests.try_join_next().is_some() {}
        let (sent, to, notes) = (Timestamp::now().as_millisecond(), to.clone(), notes.clone());
        notes.lock().push((sent, None));
        requests.spawn(async move {
            let answer = to.get().await.map_err(|lost| lost.to_string());
            notes.lock().push((sent, Some(answer)));
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_that_hangs_is_lost_after_a_second() {
        let period = |answered, failed| Period {
            sent: 50,
            answered: BTreeMap::from([("v1".to_owned(), answered)]),
            failed,
            ..Period::default()
        };
        let percent = |periods: &[Period]| Recent::of(&periods.iter().cloned().collect()).percent_lost();
        assert_eq!(percent(&[period(50, 0), period(25, 0), period(25, 0)]), 0);
        assert_eq!(percent(&[period(25, 0), period(25, 0), period(50, 0)]), 20);
        assert_eq!(percent(&[period(49, 1), period(50, 0), period(50, 0)]), 1, "a single failure is visible");
        assert_eq!(percent(&[period(1, 49), period(0, 50), period(0, 50)]), 99, "a single success is visible");
        assert_eq!(percent(&[period(0, 50)]), 100);
    }
}

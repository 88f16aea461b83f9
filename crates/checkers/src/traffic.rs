//! Load clients for a Service. Each client sends requests one at a time, each on a new connection, and all results are
//! counted.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::task::JoinSet;

use crate::closed_loop::closed_loop;
use crate::destination::{Destination, Lost};

/// The default delay between a response and the client's next request.
pub const PAUSE: Duration = Duration::from_millis(5);
/// The maximum number of failures whose errors are stored. Further failures are only counted.
const KEPT_FAILURES: usize = 20;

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
    pub fn answered(&self) -> usize {
        self.by_version.values().sum()
    }

    fn count(&mut self, answer: Result<String, Lost>, took: Duration) {
        match answer {
            Ok(body) => {
                *self.by_version.entry(version_of(&body).to_owned()).or_default() += 1;
                self.slowest = self.slowest.max(took);
            }
            Err(error) => {
                self.failed += 1;
                if self.failures.len() < KEPT_FAILURES {
                    self.failures.push(error.to_string());
                }
            }
        }
    }
}

/// Returns the version in a response body, which is its third word.
#[must_use]
pub fn version_of(answer: &str) -> &str {
    answer.split(' ').nth(2).unwrap_or_default()
}

/// One request and its result.
#[derive(Debug, Clone)]
pub struct Request {
    /// When the request started.
    pub at: Instant,
    /// The time until the response or the error.
    pub took: Duration,
    /// The response body or the error.
    pub answer: Result<String, String>,
    /// The local and remote address of the connection of a failed request, if it had one.
    pub connection: Option<(SocketAddr, SocketAddr)>,
}

/// Clients that send requests until they are stopped.
pub struct Traffic {
    book: Arc<Mutex<Book>>,
    clients: JoinSet<()>,
}

#[derive(Default)]
struct Book {
    tally: Tally,
    /// Every request, if recording is enabled.
    requests: Option<Vec<Request>>,
    /// Whether the clients must stop sending requests.
    is_over: bool,
}

impl Traffic {
    /// Starts `clients` clients that send requests to `to`.
    #[must_use]
    pub fn start(to: impl Into<Destination>, clients: usize) -> Self {
        Self::begin(&to.into(), clients, PAUSE, Book::default())
    }

    /// Like [`Self::start`], but records every request and waits for `pause` after each response.
    #[must_use]
    pub fn recorded(to: impl Into<Destination>, clients: usize, pause: Duration) -> Self {
        Self::begin(&to.into(), clients, pause, Book { requests: Some(Vec::new()), ..Book::default() })
    }

    fn begin(to: &Destination, clients: usize, pause: Duration, book: Book) -> Self {
        let book = Arc::new(Mutex::new(book));
        let mut tasks = JoinSet::new();
        for _ in 0..clients {
            let (to, read, write) = (to.clone(), book.clone(), book.clone());
            tasks.spawn(closed_loop(
                to,
                pause,
                move || !read.lock().is_over,
                |to: Destination| async move {
                    let answer = to.get().await;
                    (to, answer)
                },
                move |at, answer| write.lock().note(at, answer),
            ));
        }
        Self { book, clients: tasks }
    }

    /// Returns the results so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.book.lock().tally.clone()
    }

    /// Stops the clients after their current requests.
    pub async fn end(self) -> Tally {
        self.end_with_requests().await.0
    }

    /// Like [`Self::stop`], but also returns every recorded request.
    pub async fn end_with_requests(mut self) -> (Tally, Vec<Request>) {
        self.book.lock().is_over = true;
        // Each request has its own timeout.
        while self.clients.join_next().await.is_some() {}
        let mut book = self.book.lock();
        (book.tally.clone(), book.requests.take().unwrap_or_default())
    }
}

impl Book {
    fn note(&mut self, at: Instant, answer: Result<String, Lost>) {
        let took = at.elapsed();
        if let Some(requests) = &mut self.requests {
            let connection = answer.as_ref().err().and_then(|lost| lost.connection);
            let answer = answer.as_ref().map(Clone::clone).map_err(ToString::to_string);
            requests.push(Request { at, took, answer, connection });
        }
        self.tally.count(answer, took);
    }
}

/// Sends one request to `address`. Any status other than 2xx is an error.
pub async fn get(address: SocketAddr) -> anyhow::Result<String> {
    Ok(Destination::from(address).get().await?)
}

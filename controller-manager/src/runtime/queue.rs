//! The work queue. It deduplicates keys, never gives a key to two workers at once, and retries failures with
//! exponential backoff.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::fmt::{self, Display};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use squall_api::timing::later;
use squall_platform::time::Instant;
use tokio::sync::Notify;

/// Backoff after the first failure (Kubernetes: 5 ms, doubled each time).
const INITIAL_BACKOFF: Duration = Duration::from_millis(5);
/// The usual maximum backoff. Kubernetes waits longer, but most of its controllers also retry on a timer.
const MAX_BACKOFF: Duration = Duration::from_secs(10);

/// Identifies an object to reconcile, by namespace and name.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Key {
    /// Empty for cluster-scoped objects.
    pub namespace: String,
    /// Name of the object. The garbage collector prefixes it with the kind.
    pub name: String,
}

impl Key {
    /// Creates a key; the namespace is empty for cluster-scoped objects.
    pub fn new(namespace: impl Into<String>, name: impl Into<String>) -> Self {
        Self { namespace: namespace.into(), name: name.into() }
    }
}

impl Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// The outcome of reconciling a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attempt {
    /// The reconciliation succeeded or had nothing to do.
    Succeeded,
    /// The reconciliation failed and must be retried.
    Failed,
}

/// The queue of one controller.
#[derive(Debug, Default)]
pub struct Queue {
    state: Mutex<State>,
    notify: Notify,
    /// Replaces the usual maximum backoff.
    max_backoff: Option<Duration>,
}

#[derive(Debug, Default)]
struct State {
    ready: VecDeque<Key>,
    queued: HashSet<Key>,
    /// Keys that a worker is processing.
    processing: HashSet<Key>,
    /// Keys that were added again while they were being processed.
    dirty: HashSet<Key>,
    waiting: BTreeSet<(Instant, Key)>,
    /// When each waiting key is due: the earliest of the requested times.
    due: HashMap<Key, Instant>,
    failures: HashMap<Key, u32>,
    /// The end of each key's cooldown. A key is not handed out before then.
    cooldown_until: HashMap<Key, Instant>,
}

impl State {
    fn add(&mut self, key: Key) {
        if let Some(until) = self.cooldown_until.get(&key) {
            if *until > Instant::now() {
                let until = *until;
                self.schedule(key, until);
                return;
            }
            self.cooldown_until.remove(&key);
        }
        if self.processing.contains(&key) {
            self.dirty.insert(key);
        } else if self.queued.insert(key.clone()) {
            self.ready.push_back(key);
        }
    }

    /// Schedules a key for this time, unless it is already scheduled earlier.
    fn schedule(&mut self, key: Key, at: Instant) {
        match self.due.get(&key) {
            Some(due) if *due <= at => return,
            Some(due) => {
                self.waiting.remove(&(*due, key.clone()));
            }
            None => {}
        }
        self.due.insert(key.clone(), at);
        self.waiting.insert((at, key));
    }

    fn wake_due(&mut self, now: Instant) {
        while self.waiting.first().is_some_and(|(due, _)| *due <= now)
            && let Some((_, key)) = self.waiting.pop_first()
        {
            self.due.remove(&key);
            self.add(key);
        }
    }
}

impl Queue {
    /// Creates a queue with its own maximum backoff, or with the usual one.
    pub fn new(max_backoff: Option<Duration>) -> Self {
        Self { max_backoff, ..Self::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Queues a key. It is handed out once it is neither being processed nor in its cooldown.
    pub fn add(&self, key: Key) {
        let mut state = self.state();
        let waiting = |state: &State| (state.ready.len(), state.waiting.first().map(|(due, _)| *due));
        let before = waiting(&state);
        state.add(key);
        // Most changes affect a key that is already queued, so avoid needless wakeups.
        if waiting(&state) != before {
            self.notify.notify_one();
        }
    }

    /// Queues a key after a delay.
    pub fn add_after(&self, key: Key, after: Duration) {
        self.state().schedule(key, later(Instant::now(), after));
        self.notify.notify_one();
    }

    /// Waits for the next key. The caller must call [`Self::done`] after processing it.
    pub async fn next(&self) -> Key {
        loop {
            let due = {
                let mut state = self.state();
                state.wake_due(Instant::now());
                if let Some(key) = state.ready.pop_front() {
                    state.queued.remove(&key);
                    state.processing.insert(key.clone());
                    if !state.ready.is_empty() {
                        self.notify.notify_one();
                    }
                    return key;
                }
                state.waiting.first().map(|(due, _)| *due)
            };
            match due {
                Some(due) => {
                    tokio::select! { () = tokio::time::sleep_until(due) => {}, () = self.notify.notified() => {} }
                }
                None => self.notify.notified().await,
            }
        }
    }

    /// Marks a key as processed, and requeues it with backoff after a failure. The key is not handed out again within
    /// `cooldown`.
    pub fn done(&self, key: Key, attempt: Attempt, cooldown: Duration) {
        let mut state = self.state();
        state.processing.remove(&key);
        if !cooldown.is_zero() {
            state.cooldown_until.insert(key.clone(), later(Instant::now(), cooldown));
        }
        match attempt {
            Attempt::Succeeded => drop(state.failures.remove(&key)),
            Attempt::Failed => {
                let failures = state.failures.entry(key.clone()).or_default();
                let backoff = INITIAL_BACKOFF
                    .saturating_mul(1 << (*failures).min(20))
                    .min(self.max_backoff.unwrap_or(MAX_BACKOFF));
                *failures = failures.saturating_add(1);
                state.schedule(key.clone(), later(Instant::now(), backoff));
            }
        }
        if state.dirty.remove(&key) {
            state.add(key);
        }
        drop(state);
        self.notify.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> Key {
        Key::new("default", name)
    }

    #[tokio::test(start_paused = true)]
    async fn key_is_deduplicated_and_requeued_if_added_while_processing() {
        let queue = Queue::default();
        queue.add(key("a"));
        queue.add(key("a"));
        queue.add(key("b"));
        assert_eq!(queue.next().await, key("a"));
        queue.add(key("a"));
        assert_eq!(queue.next().await, key("b"), "a is busy");
        queue.done(key("b"), Attempt::Succeeded, Duration::ZERO);
        queue.done(key("a"), Attempt::Succeeded, Duration::ZERO);
        assert_eq!(queue.next().await, key("a"));
        queue.done(key("a"), Attempt::Succeeded, Duration::ZERO);
        let nothing = tokio::time::timeout(Duration::from_secs(60), queue.next());
        assert!(nothing.await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn backoff_doubles_after_each_failure() {
        let queue = Queue::default();
        queue.add(key("a"));
        let mut waits = Vec::new();
        for _ in 0..4 {
            let start = Instant::now();
            queue.next().await;
            waits.push(start.elapsed().as_millis());
            queue.done(key("a"), Attempt::Failed, Duration::ZERO);
        }
        assert_eq!(waits, [0, 5, 10, 20]);
    }

    #[tokio::test(start_paused = true)]
    async fn key_is_delivered_once_after_cooldown() {
        let queue = Queue::default();
        queue.add(key("a"));
        queue.next().await;
        queue.add(key("a"));
        queue.done(key("a"), Attempt::Succeeded, Duration::from_millis(20));
        queue.add(key("a"));
        let start = Instant::now();
        assert_eq!(queue.next().await, key("a"));
        assert_eq!(start.elapsed().as_millis(), 20);
        queue.done(key("a"), Attempt::Succeeded, Duration::ZERO);
        assert!(tokio::time::timeout(Duration::from_secs(60), queue.next()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn delayed_key_is_delivered_once_at_earliest_time() {
        let queue = Queue::default();
        for seconds in [9, 5, 7] {
            queue.add_after(key("a"), Duration::from_secs(seconds));
        }
        let start = Instant::now();
        queue.next().await;
        assert_eq!(start.elapsed().as_secs(), 5);
        queue.done(key("a"), Attempt::Succeeded, Duration::ZERO);
        assert!(tokio::time::timeout(Duration::from_secs(60), queue.next()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn add_after_delays_key() {
        let queue = Queue::default();
        queue.add_after(key("a"), Duration::from_secs(5));
        let start = Instant::now();
        queue.next().await;
        assert_eq!(start.elapsed().as_secs(), 5);
    }
}

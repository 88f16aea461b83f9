//! The clients that test the store's consistency. Each *key* is a ConfigMap that holds a number. A writer updates its
//! own keys, a reader reads any key, and a watcher watches all keys.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use squall_api::core::v1::ConfigMap;
use squall_api::meta::parse_resource_version;
use squall_api::{Kind, Object};
use squall_client::{Api, Client, Error, Event, Reason, Selection, Watch};
use tokio_util::sync::CancellationToken;

use crate::contention;
use crate::ledger::{Ledger, Segment};
use crate::marker::mark;
use crate::pace::pace;

/// The number of keys of each writer.
pub const KEYS_PER_WRITER: usize = 4;
/// The timeout for watches to deliver the last writes. It is longer than the bookmark interval.
const WATCH_CATCH_UP_TIMEOUT: Duration = Duration::from_secs(6);
const NAMESPACE: &str = "default";
const VALUE_KEY: &str = "value";
/// The pause between two reads of one reader.
const READ_PAUSE: Duration = Duration::from_millis(2);
/// How often the progress of watches is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The delay before retrying a read, or the write that makes watches report their progress.
const RETRY_DELAY: Duration = Duration::from_millis(50);

fn name(key: usize) -> String {
    format!("soak-{key:06}")
}

fn key_of(name: &str) -> Option<usize> {
    name.strip_prefix("soak-")?.parse().ok()
}

fn map(key: usize, value: u64) -> ConfigMap {
    let mut map = ConfigMap::default();
    map.metadata.name = name(key);
    map.data.insert(VALUE_KEY.to_owned(), value.to_string());
    map
}

fn value_of(map: &ConfigMap) -> u64 {
    map.data.get(VALUE_KEY).and_then(|text| text.parse().ok()).unwrap_or(0)
}

fn revision_of(map: &ConfigMap) -> anyhow::Result<u64> {
    Ok(parse_resource_version(&map.metadata.resource_version)?)
}

/// Returns the writers of a soak test.
pub fn writers(client: &Client, count: usize) -> impl Iterator<Item = Writer> {
    let connections = client.endpoints().len();
    (0..count).map(move |number| Writer {
        maps: Api::new(client.with_first_endpoint(number % connections), NAMESPACE),
        first_key: number * KEYS_PER_WRITER,
    })
}

/// A client that is the only writer of its keys.
pub struct Writer {
    maps: Api<ConfigMap>,
    first_key: usize,
}

/// The last known state of a key.
#[derive(Debug, Clone, Copy)]
struct KeyState {
    revision: u64,
    value: u64,
}

impl Writer {
    fn keys(&self) -> std::ops::Range<usize> {
        self.first_key..self.first_key + KEYS_PER_WRITER
    }

    /// Creates the keys.
    pub async fn prepare(&self, ledger: &RefCell<Ledger>) -> anyhow::Result<()> {
        for key in self.keys() {
            let created = self.maps.create(map(key, 0)).await?;
            ledger.borrow_mut().record_write(key, revision_of(&created)?, 0);
        }
        Ok(())
    }

    /// Writes the keys in turn until `done` is cancelled. Each write is conditional on the key's last revision.
    pub async fn run(self, ledger: &RefCell<Ledger>, done: CancellationToken) {
        let mut states: Vec<KeyState> = Vec::new();
        for key in self.keys() {
            states.push(KeyState { revision: ledger.borrow().floor(key), value: 0 });
        }
        while !done.is_cancelled() {
            for (key, last) in self.keys().zip(&mut states) {
                *last = self.write(key, *last, ledger).await;
                done.run_until_cancelled(pace(Duration::ZERO)).await;
            }
        }
    }

    async fn write(&self, key: usize, last: KeyState, ledger: &RefCell<Ledger>) -> KeyState {
        let value = last.value + 1;
        let mut next = map(key, value);
        next.metadata.resource_version = last.revision.to_string();
        let (rejected, error) = match self.maps.update(next).await {
            Ok(stored) => match revision_of(&stored) {
                Ok(revision) => {
                    ledger.borrow_mut().record_write(key, revision, value);
                    return KeyState { revision, value };
                }
                Err(error) => (false, format!("{error:#}")),
            },
            Err(error) => {
                let is_ambiguous =
                    [Reason::ServiceUnavailable, Reason::Timeout, Reason::Expired].iter().any(|it| error.is(*it));
                (matches!(error, Error::Api(_)) && !is_ambiguous, error.to_string())
            }
        };
        // Read the key back to learn whether the write was applied. No other client writes this key, so a rejection
        // such as a conflict means that an earlier write was lost or applied late.
        let now = read_with_retry(&self.maps, key).await;
        let mut ledger = ledger.borrow_mut();
        ledger.unknown += u64::from(!rejected);
        let was_applied = now.value == value && now.revision > last.revision;
        let is_unchanged = now.value == last.value && now.revision == last.revision;
        match (was_applied, is_unchanged) {
            (true, _) => ledger.record_write(key, now.revision, value),
            (false, true) if !rejected => {}
            _ => ledger.record_violation(format!(
                "key {key} was {last:?}, a write of {value} failed with {error:?}, and the key is now {now:?}"
            )),
        }
        now
    }
}

/// Reads a key, retrying until the read succeeds.
async fn read_with_retry(maps: &Api<ConfigMap>, key: usize) -> KeyState {
    loop {
        if let Ok(map) = maps.get(&name(key)).await
            && let Ok(revision) = revision_of(&map)
        {
            return KeyState { revision, value: value_of(&map) };
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// The number of readers and the number of watchers.
#[derive(Debug, Clone, Copy)]
pub struct ReadClients {
    /// The number of clients that read any key.
    pub readers: usize,
    /// The number of watches of all keys.
    pub watchers: usize,
}

/// Runs all clients until `cancel` is cancelled. The watches then keep running until they have delivered the last
/// writes.
pub async fn run(
    client: &Client,
    writers: Vec<Writer>,
    read_clients: ReadClients,
    ledger: &RefCell<Ledger>,
    cancel: CancellationToken,
) {
    let stop_watches = CancellationToken::new();
    let writing = join_all(writers.into_iter().map(|writer| writer.run(ledger, cancel.clone())));
    let reading = join_all((0..read_clients.readers).map(|_| read(client, ledger, cancel.clone())));
    let progress = RefCell::new(vec![0; read_clients.watchers]);
    let watches = (0..read_clients.watchers).map(|index| watch(client, index, ledger, &progress, stop_watches.clone()));
    let watching = join_all(watches);
    let requests = async {
        tokio::join!(writing, reading, contention::run(client, ledger, &cancel));
        // The watches must deliver the last writes too.
        drop(tokio::time::timeout(WATCH_CATCH_UP_TIMEOUT, wait_for_watches(client, &progress)).await);
        stop_watches.cancel();
    };
    tokio::join!(requests, watching);
}

/// Waits until every watch has reached the current revision.
async fn wait_for_watches(client: &Client, progress: &RefCell<Vec<u64>>) {
    while let Err(error) = mark_and_wait(client, progress).await {
        // Retry indefinitely: the caller applies a timeout.
        drop(error);
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

async fn mark_and_wait(client: &Client, progress: &RefCell<Vec<u64>>) -> Result<(), Error> {
    let now = mark(client).await?;
    while progress.borrow().iter().any(|reached| *reached < now) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Reads random keys until `done` is cancelled.
async fn read(client: &Client, ledger: &RefCell<Ledger>, done: CancellationToken) {
    let keys = ledger.borrow().keys();
    let members = client.endpoints().len();
    while !done.is_cancelled() {
        let index = fastrand::usize(..members);
        let maps: Api<ConfigMap> = Api::new(client.with_first_endpoint(index), NAMESPACE);
        let key = fastrand::usize(..keys);
        let floor = ledger.borrow().floor(key);
        // Without a response there is nothing to check.
        if let Ok(map) = maps.get(&name(key)).await
            && let Ok(revision) = revision_of(&map)
        {
            ledger.borrow_mut().record_read(key, floor, revision, &format!("sent to apiserver-{index} first"));
        }
        pace(READ_PAUSE).await;
    }
}

/// Watches all keys until `done` is cancelled, connecting to the apiserver at `index` first.
async fn watch(
    client: &Client,
    index: usize,
    ledger: &RefCell<Ledger>,
    progress: &RefCell<Vec<u64>>,
    done: CancellationToken,
) {
    let mut watch = Watch::new(client.with_first_endpoint(index), Selection::all(Kind::ConfigMap));
    let mut segment: Option<Segment> = None;
    loop {
        progress.borrow_mut()[index] = segment.as_ref().map_or(0, Segment::end);
        let event = tokio::select! {
            event = watch.next() => event,
            () = done.cancelled() => break,
        };
        match event {
            // A relist delivers the current state, not the changes that led to it. It therefore ends the current
            // segment, which is a gapless sequence of events.
            Ok(Event::Begin) => {
                segment.take().into_iter().for_each(|finished| ledger.borrow_mut().record_segment(finished));
            }
            Ok(Event::Complete(revision)) => segment = Some(Segment::starting_at(revision)),
            Ok(Event::Progress(revision)) => segment.iter_mut().for_each(|segment| segment.advance_to(revision)),
            Ok(Event::Applied(object, revision)) => {
                if let (Object::ConfigMap(map), Some(segment)) = (*object, &mut segment) {
                    match key_of(&map.metadata.name) {
                        Some(key) => segment.record_event(revision, key, value_of(&map)),
                        None => segment.advance_to(revision),
                    }
                }
            }
            Ok(Event::Deleted(object, revision)) => match key_of(&object.meta().name) {
                Some(key) if object.meta().namespace == NAMESPACE => {
                    ledger.borrow_mut().record_violation(format!("a watch reported that key {key} was removed"));
                }
                // The deleted object is not one of the keys, so only record the progress.
                _ => segment.iter_mut().for_each(|segment| segment.advance_to(revision)),
            },
            Err(error) => {
                ledger.borrow_mut().record_violation(format!("a watch ended: {error}"));
                break;
            }
        }
    }
    segment.into_iter().for_each(|finished| ledger.borrow_mut().record_segment(finished));
}

/// Checks that every key is at least at the highest revision that any client has seen.
pub async fn read_back(client: &Client, ledger: &RefCell<Ledger>) -> anyhow::Result<()> {
    let maps: Vec<ConfigMap> = Api::new(client.clone(), NAMESPACE).list("", "").await?;
    let mut ledger = ledger.borrow_mut();
    let mut found = 0;
    for map in &maps {
        if let Some(key) = key_of(&map.metadata.name) {
            let floor = ledger.floor(key);
            ledger.record_read(key, floor, revision_of(map).context("parsing a revision")?, "at the end");
            found += 1;
        }
    }
    let keys = ledger.keys();
    if found != keys {
        ledger.record_violation(format!("at the end there were {found} of {keys} keys"));
    }
    Ok(())
}

//! Records Kubernetes events. Recording never blocks, and events that cannot be created are dropped.

use std::collections::HashMap;
use std::sync::Arc;

use jiff::Timestamp;
use prost_types::Any;
use squall_api::Object;
use squall_api::core::v1::{Event, EventSource, ObjectReference};
use squall_api::error::Reason;
use squall_api::event_record::{EventRecord, EventType};
use squall_api::metav1::v1::Time;
use tokio::sync::mpsc;

use crate::api::Api;
use crate::client::Client;
use crate::correlate::{CorrelatedEvent, Correlator};
use crate::error::Error;

/// The capacity of the event queue. Kubernetes uses 1,000, but Squall can schedule a thousand pods at once.
const QUEUE_CAPACITY: usize = 16_384;
/// The maximum capacity of a queue that many hosts share.
const MAX_QUEUE_CAPACITY: usize = 100_000;
/// The maximum number of events in a batch.
const MAX_BATCH_SIZE: usize = 128;
/// How many events are remembered, so that a repetition increments a count instead of creating a new event.
const MAX_CACHED_EVENTS: usize = 4_096;

/// A queued event with its source host and time.
type QueuedEvent = (EventRecord, Arc<str>, Timestamp);

/// Events by deduplication key. The values are boxed because an `Event` is large and a growing map moves its values.
type Events = HashMap<EventRecord, Box<Event>>;

/// Records events. Clones share the queue.
#[derive(Clone)]
pub struct Recorder {
    queue: mpsc::Sender<QueuedEvent>,
    host: Arc<str>,
}

impl Recorder {
    /// Creates a recorder for a component, such as `deployment-controller`. `host` is a node name, or empty. The
    /// returned future creates the events; the caller must run it.
    pub fn new(client: Client, component: &'static str, host: &str) -> (Self, impl Future<Output = ()> + use<>) {
        Self::of_many(client, component, 1, host)
    }

    /// Creates a recorder that one component shares across several hosts, where `hosts` is their number. The recorder
    /// reports events from `host`. Use [`Recorder::on`] for the other hosts.
    pub fn of_many(
        client: Client,
        component: &'static str,
        hosts: usize,
        host: &str,
    ) -> (Self, impl Future<Output = ()> + use<>) {
        let (queue, receiver) = mpsc::channel(QUEUE_CAPACITY.saturating_mul(hosts).min(MAX_QUEUE_CAPACITY));
        (Self { queue, host: host.into() }, record_all(client, component, receiver))
    }

    /// Returns a recorder that shares this queue and reports from another host.
    #[must_use]
    pub fn on(&self, host: &str) -> Self {
        Self { host: host.into(), ..self.clone() }
    }

    /// Queues an event; drops it if the queue is full.
    pub fn record(&self, record: EventRecord) {
        if record.event_type == EventType::Normal && squall_server::lean::omits_objects() {
            return;
        }
        if let Err(error) = self.queue.try_send((record, self.host.clone(), squall_platform::time::now())) {
            tracing::debug!(%error, "dropped an event");
        }
    }
}

/// Creates the queued events in batches. A repeated event increments the count of the earlier event.
async fn record_all(client: Client, component: &'static str, mut receiver: mpsc::Receiver<QueuedEvent>) {
    let mut recorded = Events::new();
    let mut correlator = Correlator::default();
    let mut batch = Vec::new();
    while receiver.recv_many(&mut batch, MAX_BATCH_SIZE).await > 0 {
        let mut new = Events::with_capacity(batch.len());
        for (record, host, at) in batch.drain(..) {
            let source = EventSource { component: component.to_owned(), host: host.to_string() };
            let Some(CorrelatedEvent { key, message }) = correlator.correlate(record, at) else { continue };
            if let Some(event) = new.get_mut(&key) {
                add_occurrence(event, message, at);
            } else if let Some(event) = recorded.get_mut(&key) {
                add_occurrence(event, message, at);
                let Err(error) = patch_repeated(&client, event).await else { continue };
                // The earlier event has expired.
                if error.is(Reason::NotFound) {
                    let message = event.message.clone();
                    let event = self::event(&source, &key, message, at);
                    new.insert(key.clone(), event);
                } else {
                    tracing::debug!(%error, "failed to update a repeated event");
                }
                recorded.remove(&key);
            } else {
                let event = event(&source, &key, message, at);
                new.insert(key, event);
            }
        }
        record_new(&client, &new).await;
        if recorded.len().saturating_add(new.len()) > MAX_CACHED_EVENTS {
            recorded.clear();
        }
        recorded.extend(new);
    }
}

/// Increments the count and sets the time and the message of the last occurrence.
fn add_occurrence(event: &mut Event, message: String, at: Timestamp) {
    event.count = event.count.saturating_add(1);
    event.message = message;
    event.last_timestamp = Time::from_timestamp(at);
}

async fn patch_repeated(client: &Client, event: &Event) -> Result<(), Error> {
    let api: Api<Event> = Api::new(client.clone(), &event.metadata.namespace);
    let last = squall_proto::format_rfc3339_seconds(event.last_timestamp.timestamp());
    let patch = serde_json::json!({"count": event.count, "lastTimestamp": last, "message": event.message});
    api.patch(&event.metadata.name, &patch).await.map(drop)
}

async fn record_new(client: &Client, new: &Events) {
    let mut by_namespace: HashMap<&str, Vec<Any>> = HashMap::new();
    for event in new.values() {
        by_namespace.entry(&event.metadata.namespace).or_default().push(Object::Event(event.clone()).to_any());
    }
    for (namespace, events) in by_namespace {
        match client.record(namespace, events).await {
            Ok(errors) => errors.iter().for_each(|error| tracing::debug!(error, "failed to create an event")),
            Err(error) => tracing::debug!(%error, "failed to create events"),
        }
    }
}

fn event(source: &EventSource, record: &EventRecord, message: String, now: Timestamp) -> Box<Event> {
    let object = &record.object;
    let namespace = if object.namespace.is_empty() { "default" } else { &object.namespace };
    let mut event = Box::new(Event {
        involved_object: ObjectReference {
            api_version: object.api_version.clone(),
            kind: object.kind.to_owned(),
            namespace: object.namespace.clone(),
            name: object.name.clone(),
            uid: object.uid.clone(),
            field_path: object.field_path.clone(),
            ..ObjectReference::default()
        },
        reason: record.reason.to_owned(),
        message,
        r#type: format!("{:?}", record.event_type),
        source: source.clone(),
        first_timestamp: Time::from_timestamp(now),
        last_timestamp: Time::from_timestamp(now),
        count: 1,
        reporting_component: source.component.clone(),
        reporting_instance: source.host.clone(),
        ..Event::default()
    });
    // As in Kubernetes, the event name is the object's name plus the time in hexadecimal nanoseconds.
    event.metadata.name = format!("{}.{:x}", object.name, now.as_nanosecond());
    event.metadata.namespace = namespace.to_owned();
    event
}

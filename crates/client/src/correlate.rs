//! Limits the number of events: combines similar events and rate-limits the events of each object (Kubernetes:
//! `EventCorrelator`).

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use jiff::Timestamp;
use squall_api::event_record::{EventRecord, EventType, ObjectId};

/// Similar events are combined once this many distinct messages arrive, each within `AGGREGATE_INTERVAL` of the
/// previous.
const AGGREGATE_THRESHOLD: usize = 10;
const AGGREGATE_INTERVAL: Duration = Duration::from_secs(600);
/// Each object has a token bucket. `BURST` is the size of the bucket, and `REFILL_SECONDS` is the time to regain one
/// token.
const BURST: f64 = 25.0;
const REFILL_SECONDS: f64 = 300.0;
/// The maximum number of entries in each map of the correlator.
const MAX_ENTRIES: usize = 4_096;

/// The message prefix of a combined event.
const COMBINED_PREFIX: &str = "(combined from similar events): ";

/// An event after correlation, ready to be recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorrelatedEvent {
    /// The deduplication key. Events with the same key increment the count of one `Event`.
    pub key: EventRecord,
    /// The message. For combined events, it is the latest message.
    pub message: String,
}

/// The aggregation and rate-limit state for the events of one component.
#[derive(Debug, Default)]
pub struct Correlator {
    similar: HashMap<(ObjectId, EventType, &'static str), SimilarEvents>,
    buckets: HashMap<ObjectId, Bucket>,
}

/// A series of events that differ only in their messages.
#[derive(Debug)]
struct SimilarEvents {
    messages: HashSet<String>,
    last: Timestamp,
}

/// The token bucket that limits the events of one object.
#[derive(Debug)]
struct Bucket {
    tokens: f64,
    last: Timestamp,
}

impl Correlator {
    /// Decides how to record an event. Returns `None` if its object is over the rate limit.
    pub fn correlate(&mut self, record: EventRecord, at: Timestamp) -> Option<CorrelatedEvent> {
        if self.similar.len() > MAX_ENTRIES || self.buckets.len() > MAX_ENTRIES {
            self.similar.clear();
            self.buckets.clear();
        }
        let object = ObjectId { field_path: String::new(), ..record.object.clone() };
        if !self.take_token(&object, at) {
            return None;
        }
        let is_combined = self.track_message((object.clone(), record.event_type, record.reason), &record.message, at);
        if !is_combined {
            let message = record.message.clone();
            return Some(CorrelatedEvent { key: record, message });
        }
        let message = format!("{COMBINED_PREFIX}{}", record.message);
        Some(CorrelatedEvent { key: EventRecord { object, message: COMBINED_PREFIX.to_owned(), ..record }, message })
    }

    /// Tracks a message and returns whether the event must be combined with similar events.
    fn track_message(&mut self, key: (ObjectId, EventType, &'static str), message: &str, at: Timestamp) -> bool {
        let similar = self.similar.entry(key).or_insert_with(|| SimilarEvents { messages: HashSet::new(), last: at });
        if at.duration_since(similar.last).unsigned_abs() > AGGREGATE_INTERVAL {
            similar.messages.clear();
        }
        similar.last = at;
        if similar.messages.contains(message) {
            return false;
        }
        let is_full = similar.messages.len().saturating_add(1) >= AGGREGATE_THRESHOLD;
        if !is_full {
            similar.messages.insert(message.to_owned());
        }
        is_full
    }

    /// Takes a token from the object's bucket. Returns `false` if the bucket is empty.
    fn take_token(&mut self, object: &ObjectId, at: Timestamp) -> bool {
        let bucket = self.buckets.entry(object.clone()).or_insert(Bucket { tokens: BURST, last: at });
        let elapsed = at.duration_since(bucket.last).as_secs_f64().max(0.0);
        bucket.tokens = (bucket.tokens + elapsed / REFILL_SECONDS).min(BURST);
        bucket.last = at;
        let allowed = bucket.tokens >= 1.0;
        if allowed {
            bucket.tokens -= 1.0;
        }
        allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(message: &str) -> EventRecord {
        let object = ObjectId { kind: "Pod", name: "a".to_owned(), ..ObjectId::default() };
        EventRecord { object, event_type: EventType::Warning, reason: "FailedCreate", message: message.to_owned() }
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn similar_events_are_combined_from_tenth_message() {
        let mut correlator = Correlator::default();
        let mut keys = HashSet::new();
        let mut last = String::new();
        for number in 0..20 {
            let correlated = correlator.correlate(record(&format!("pod {number}")), at(number)).unwrap();
            keys.insert(correlated.key);
            last = correlated.message;
        }
        assert_eq!((keys.len(), last.as_str()), (10, "(combined from similar events): pod 19"));
        let later = correlator.correlate(record("pod 20"), at(10_000)).unwrap();
        assert_eq!(later.message, "pod 20", "the earlier messages have expired");
    }

    #[test]
    fn identical_messages_are_not_combined() {
        let mut correlator = Correlator::default();
        let keys: HashSet<EventRecord> =
            (0..20).filter_map(|second| correlator.correlate(record("no"), at(second))).map(|it| it.key).collect();
        assert_eq!(keys, HashSet::from([record("no")]));
    }

    #[test]
    fn rate_limit_allows_burst_then_one_event_per_five_minutes() {
        let mut correlator = Correlator::default();
        let mut recorded = |seconds: std::ops::Range<i64>| {
            seconds.filter(|second| correlator.correlate(record("no"), at(*second)).is_some()).count()
        };
        assert_eq!(recorded(0..100), 25);
        assert_eq!(recorded(100..700), 2);
    }
}

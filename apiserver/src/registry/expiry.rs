//! Event expiry. Kubernetes gives each Event an etcd lease of one hour (`--event-ttl`). In Squall, the Raft leader
//! deletes events that are older than that, so that all apiservers remove them at the same revision.

use futures_util::future::join_all;
use jiff::{SignedDuration, Timestamp};
use squall_api::core::v1::Event;
use squall_api::kinds::last_seen;
use squall_api::{Error, Kind, Object};
use uuid::Uuid;

use super::transaction::{TransactionDraft, compare_revision, removal};
use super::{Registry, decode_stored};
use crate::front::fairness::acquire_turn;
use crate::keys;
use crate::request::WriteOptions;
use crate::store::{Revision, State};

/// How long an event is kept after it was last seen, as in Kubernetes.
const EVENT_TTL: SignedDuration = SignedDuration::from_hours(1);
/// The number of events to scan before yielding to other work.
const BATCH_SIZE: usize = 500;

impl Registry {
    /// Removes expired events if this member is the leader. Returns the number removed.
    pub async fn expire_events(&self, now: Timestamp) -> Result<usize, Error> {
        let mut removed = 0_usize;
        if !self.is_leader() {
            return Ok(removed);
        }
        let state = self.member().view().state();
        let mut start = String::new();
        while let Some((expired, next)) = scan_batch(&state, &start, now) {
            let removals = expired.into_iter().map(|event| self.expire(event));
            for outcome in join_all(removals).await {
                removed = removed.saturating_add(usize::from(outcome?));
            }
            start = next;
            // Yield to other work.
            drop(acquire_turn().await);
        }
        Ok(removed)
    }

    /// Removes an event unless it was updated after it was read. Returns whether it was removed.
    async fn expire(&self, ExpiredEvent { key, event, revision }: ExpiredEvent) -> Result<bool, Error> {
        let change =
            TransactionDraft { compares: vec![compare_revision(&key, revision)], writes: removal(&key, &event) };
        let id = Uuid::new_v4().into_bytes();
        Ok(self.propose(change, id, &WriteOptions::default()).await?.applied().is_some())
    }
}

/// An event that has expired.
struct ExpiredEvent {
    key: String,
    event: Object,
    /// The revision at which the event was read.
    revision: Revision,
}

/// Scans one batch of events from key `start`. Returns the expired events and the next start key, or `None` at the end.
fn scan_batch(state: &State, start: &str, now: Timestamp) -> Option<(Vec<ExpiredEvent>, String)> {
    let events = keys::collection(Kind::Event, "");
    let mut expired = Vec::new();
    let mut last = None;
    for (key, entry) in state.range_from(&events, start).take(BATCH_SIZE) {
        last = Some(key);
        match decode_stored(Kind::Event, entry) {
            Ok(Object::Event(event)) if has_expired(&event, now) => {
                expired.push(ExpiredEvent {
                    key: key.to_owned(),
                    event: (*event).into(),
                    revision: entry.mod_revision,
                });
            }
            Ok(_) => {}
            Err(error) => tracing::warn!(key, %error, "an event cannot be read"),
        }
    }
    last.map(|last| (expired, format!("{last}\0")))
}

/// Returns whether an event has expired. The time when the event was last seen comes from the client, whose clock may
/// be wrong. Timestamps more than an hour in the future are therefore ignored.
fn has_expired(event: &Event, now: Timestamp) -> bool {
    let created = event.metadata.creation_timestamp.timestamp();
    let series = event.series.as_ref().map(|series| series.last_observed_time.timestamp());
    let seen =
        series.into_iter().chain([last_seen(event).timestamp()]).filter(|seen| seen.duration_since(now) <= EVENT_TTL);
    let last = seen.chain([created]).max().unwrap_or(created);
    now.duration_since(last) > EVENT_TTL
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::metav1::v1::Time;

    #[test]
    fn event_expires_one_hour_after_last_seen() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let event = |created, seen| {
            let mut event = Event { last_timestamp: Time::from_timestamp(at(seen)), ..Event::default() };
            event.metadata.creation_timestamp = Time::from_timestamp(at(created));
            event
        };
        for (created, seen, now, expected) in [
            (1_000, 1_000, 4_600, false),
            (1_000, 1_000, 4_601, true),
            (1_000, 4_000, 7_600, false),
            (1_000, 4_000, 7_601, true),
            // The clock of the event's source is ahead by seconds, ahead by days, or behind.
            (1_000, 9_010, 9_000, false),
            (1_000, 1_000_000, 4_601, true),
            (1_000, -1_000_000, 4_600, false),
        ] {
            assert_eq!(has_expired(&event(created, seen), at(now)), expected, "{created} {seen} {now}");
        }
        let unset = Event::default();
        assert!(has_expired(&unset, at(4_000_000)));
    }
}

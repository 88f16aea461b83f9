//! The active link faults, the lanes that they apply to, and their effects so far.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use squall_proto::squall::faults::v1::{LinkEffects, LinkFault, Passage, Receipt};

use super::condition::{Condition, affects};
use super::lane::{Lane, Lanes};

/// Lanes and the faults on them.
#[derive(Default)]
pub struct LinkTable {
    /// By the names of the sender and the receiver.
    lanes: BTreeMap<(String, String), Arc<Lane>>,
    faults: BTreeMap<String, Entry>,
}

struct Entry {
    fault: LinkFault,
    /// The counters of the affected lanes when the fault was injected.
    before: LinkEffects,
    /// The effects of the faults of the same name that this one has replaced.
    inherited: LinkEffects,
}

impl LinkTable {
    /// Returns the lanes between two ends, with the active faults applied.
    pub fn lanes(&mut self, from: &str, to: &str) -> Lanes {
        Lanes { forward: self.lane(from, to), back: self.lane(to, from) }
    }

    /// Returns whether a fault affects either direction between two ends.
    #[must_use]
    pub fn is_faulty(&self, one: &str, other: &str) -> bool {
        [self.condition(one, other), self.condition(other, one)] != [Condition::HEALTHY; 2]
    }

    /// Returns whether any lane starts at an end.
    #[must_use]
    pub fn has_end(&self, end: &str) -> bool {
        self.lanes.keys().any(|(from, _)| from == end)
    }

    /// Activates a fault, replacing one of the same name.
    pub fn insert(&mut self, name: &str, fault: LinkFault) {
        let inherited = self.faults.get(name).map(|replaced| self.effects(replaced)).unwrap_or_default();
        self.faults.insert(name.to_owned(), Entry { before: self.counters(&fault), fault, inherited });
        self.apply();
    }

    /// Ends a fault, and returns its effects.
    pub fn remove(&mut self, name: &str) -> Option<LinkEffects> {
        let entry = self.faults.remove(name)?;
        self.apply();
        Some(self.effects(&entry))
    }

    /// Returns each active fault with its name and its effects.
    pub fn faults(&self) -> impl Iterator<Item = (&str, &LinkFault, LinkEffects)> {
        self.faults.iter().map(|(name, entry)| (name.as_str(), &entry.fault, self.effects(entry)))
    }

    fn lane(&mut self, from: &str, to: &str) -> Arc<Lane> {
        let lane = self.lanes.entry((from.to_owned(), to.to_owned())).or_default().clone();
        lane.set(self.condition(from, to));
        lane
    }

    fn apply(&self) {
        self.lanes.iter().for_each(|((from, to), lane)| lane.set(self.condition(from, to)));
    }

    fn condition(&self, from: &str, to: &str) -> Condition {
        let faults = self.faults.values().map(|entry| &entry.fault);
        faults.filter(|fault| affects(fault, from, to)).fold(Condition::HEALTHY, Condition::and)
    }

    /// Sums the counters of the lanes that a fault affects. It leaves out those that only other kinds of fault change.
    fn counters(&self, fault: &LinkFault) -> LinkEffects {
        let sum = |passage: Passage, counter: fn(&Lane) -> &AtomicU64| {
            let lanes =
                self.lanes.iter().filter(|((from, to), _)| fault.passage() == passage && affects(fault, from, to));
            lanes.map(|(_, lane)| counter(lane).load(Ordering::Relaxed)).sum()
        };
        LinkEffects {
            held_bytes: sum(Passage::Held, |lane| &lane.held),
            delayed_bytes: sum(Passage::Open, |lane| &lane.delayed),
            waiting_connections: sum(Passage::Held, |lane| &lane.waiting),
            broken_connections: sum(Passage::Reset, |lane| &lane.broken),
        }
    }

    fn effects(&self, Entry { fault, before, inherited }: &Entry) -> LinkEffects {
        let now = self.counters(fault);
        let total = |counter: fn(&LinkEffects) -> u64| {
            counter(&now).saturating_sub(counter(before)).saturating_add(counter(inherited))
        };
        LinkEffects {
            held_bytes: total(|effects| effects.held_bytes),
            delayed_bytes: total(|effects| effects.delayed_bytes),
            waiting_connections: total(|effects| effects.waiting_connections),
            broken_connections: total(|effects| effects.broken_connections),
        }
    }
}

/// Adds up the effects of one fault in any number of processes.
#[must_use]
pub fn receipt(effects: &[LinkEffects]) -> Receipt {
    let sum = |counter: fn(&LinkEffects) -> u64| effects.iter().map(counter).sum::<u64>();
    let parts = [
        (sum(|effects| effects.held_bytes), "bytes held back"),
        (sum(|effects| effects.waiting_connections), "connections kept waiting"),
        (sum(|effects| effects.broken_connections), "connections broken off"),
        (sum(|effects| effects.delayed_bytes), "bytes delayed"),
    ];
    let descriptions: Vec<String> =
        parts.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}")).collect();
    let text = if descriptions.is_empty() { "nothing was sent".to_owned() } else { descriptions.join(", ") };
    Receipt { count: parts.iter().map(|(count, _)| count).sum(), text }
}

//! The active faults of this process. The registry does not interpret them: each component looks up the faults that
//! apply to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::{Mutex, MutexGuard};
use squall_platform::process::ProcessLocal;
use tokio::sync::watch;

use crate::faults::service::Target;
use crate::faults::{Fault, InForce, PodEffect, PodFault, PodFaultStatus, Receipt, What};
use crate::links::PodLinks;

/// The type and the parameters of a fault.
#[derive(Debug, Clone)]
pub enum Payload {
    /// A fault on the process itself.
    Process(What),
    /// A fault on the pods that the process runs or calls.
    Pods(PodFault),
}

/// An active fault, and how often it took effect.
struct Entry {
    payload: Payload,
    count: Arc<AtomicU64>,
}

/// The active faults, by name.
pub struct FaultRegistry {
    entries: Mutex<BTreeMap<String, Entry>>,
    /// The number of entries, so that a lookup in an empty registry takes no lock.
    active_count: AtomicUsize,
    /// Incremented with each change of the entries.
    updates: watch::Sender<u64>,
}

/// The faults that apply to the current operation. A caller that applies the faults must also call [`Self::count`].
#[derive(Debug, Clone)]
pub struct FaultMatch<T> {
    /// The combined value of all these faults.
    pub value: T,
    counts: Vec<Arc<AtomicU64>>,
}

impl<T> FaultMatch<T> {
    /// Records that each of the faults took effect.
    pub fn count(&self) {
        for count in &self.counts {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Returns the fault registry of this process.
#[must_use]
pub fn process() -> Arc<FaultRegistry> {
    static REGISTRY: ProcessLocal<Arc<FaultRegistry>> = ProcessLocal::new(|| {
        let entries = Mutex::default();
        let active_count = AtomicUsize::new(0);
        let updates = watch::Sender::new(0);
        Arc::new(FaultRegistry { entries, active_count, updates })
    });
    REGISTRY.clone()
}

impl FaultRegistry {
    fn entries(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.entries.lock()
    }

    /// Finds the matching faults and combines their values, for example to the maximum or the sum. `None` if there are
    /// none.
    pub fn find<T>(&self, extract: impl Fn(&What) -> Option<T>, combine: impl Fn(T, T) -> T) -> Option<FaultMatch<T>> {
        self.lookup(|payload| if let Payload::Process(what) = payload { extract(what) } else { None }, combine)
    }

    /// Finds the matching faults on pods.
    pub fn on_pods(&self, applies: impl Fn(&PodFault) -> bool) -> Option<FaultMatch<()>> {
        self.lookup(|payload| matches!(payload, Payload::Pods(fault) if applies(fault)).then_some(()), Ord::max)
    }

    fn lookup<T>(&self, extract: impl Fn(&Payload) -> Option<T>, combine: impl Fn(T, T) -> T) -> Option<FaultMatch<T>> {
        if self.active_count.load(Ordering::Acquire) == 0 {
            return None;
        }
        let mut found: Option<FaultMatch<T>> = None;
        for entry in self.entries().values() {
            let Some(value) = extract(&entry.payload) else { continue };
            found = Some(match found {
                None => FaultMatch { value, counts: vec![entry.count.clone()] },
                Some(FaultMatch { value: other, mut counts }) => {
                    counts.push(entry.count.clone());
                    FaultMatch { value: combine(other, value), counts }
                }
            });
        }
        found
    }

    /// Finds the matching faults and returns the largest value. [`FaultMatch::count`] then counts every matching fault,
    /// not only the largest.
    pub fn worst<T: Ord>(&self, extract: impl Fn(&What) -> Option<T>) -> Option<FaultMatch<T>> {
        self.find(extract, Ord::max)
    }

    /// Returns whether a fault has this effect on the pod or container with this ID, and counts that it took effect.
    pub fn strikes(&self, effect: PodEffect, id: &str) -> bool {
        let found = self.on_pods(|fault| fault.effect() == effect && fault.ids.iter().any(|victim| victim == id));
        found.inspect(FaultMatch::count).is_some()
    }

    /// Activates a fault, replacing any fault with the same name. A fault on pods keeps the count of the replaced one.
    fn insert(&self, name: &str, payload: Payload) {
        let pods = if let Payload::Pods(pods) = &payload { Some(pods) } else { None };
        PodLinks::of_process().set(name, pods.and_then(|pods| pods.link.clone()));
        let mut entries = self.entries();
        let count = pods.and(entries.get(name)).map(|entry| entry.count.clone()).unwrap_or_default();
        entries.insert(name.to_owned(), Entry { payload, count });
        self.changed(&entries);
    }

    /// Returns a counter that is incremented with each change of the active faults.
    #[must_use]
    pub fn updates(&self) -> watch::Receiver<u64> {
        self.updates.subscribe()
    }

    fn changed(&self, entries: &BTreeMap<String, Entry>) {
        self.active_count.store(entries.len(), Ordering::Release);
        self.updates.send_modify(|count| *count = count.wrapping_add(1));
    }
}

fn receipt(name: &str, entry: &Entry) -> Receipt {
    if let Some(receipt) = PodLinks::of_process().receipt(name) {
        return receipt;
    }
    let count = entry.count.load(Ordering::Relaxed);
    Receipt { count, text: format!("took effect {count} times") }
}

impl Target for FaultRegistry {
    fn inject(&self, fault: Fault) -> Result<(), String> {
        match fault.what {
            None | Some(What::Link(_)) => return Err("link faults must be injected into the link-proxy".to_owned()),
            Some(What::Node(_)) => return Err("node faults can only be injected into a multi-node kubelet".to_owned()),
            Some(what @ (What::Disk(_) | What::Clock(_) | What::Watch(_))) => {
                self.insert(&fault.name, Payload::Process(what));
            }
        }
        Ok(())
    }

    fn heal(&self, name: &str) -> Option<Receipt> {
        let mut entries = self.entries();
        let entry = entries.remove(name)?;
        self.changed(&entries);
        let receipt = receipt(name, &entry);
        PodLinks::of_process().set(name, None);
        Some(receipt)
    }

    fn list(&self) -> Vec<InForce> {
        let entries = self.entries();
        let active = entries.iter().filter_map(|(name, entry)| {
            let Payload::Process(what) = &entry.payload else { return None };
            let fault = Fault { name: name.clone(), what: Some(what.clone()) };
            Some(InForce { fault: Some(fault), receipt: Some(receipt(name, entry)) })
        });
        active.collect()
    }

    fn inject_pod_fault(&self, name: &str, fault: PodFault) -> Result<(), String> {
        self.insert(name, Payload::Pods(fault));
        Ok(())
    }

    fn list_pod_faults(&self) -> Vec<PodFaultStatus> {
        let entries = self.entries();
        let statuses = entries.iter().filter_map(|(name, entry)| {
            let Payload::Pods(fault) = &entry.payload else { return None };
            Some(PodFaultStatus { name: name.clone(), fault: Some(fault.clone()), receipt: Some(receipt(name, entry)) })
        });
        statuses.collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::faults::watches::delay;
    use crate::faults::{ClockFault, DiskFault, LinkFault, WatchFault, clock};

    fn fault(name: &str, what: What) -> Fault {
        Fault { name: name.to_owned(), what: Some(what) }
    }

    fn slow_disk(registry: &FaultRegistry) -> Option<FaultMatch<u64>> {
        registry.worst(|what| match what {
            What::Disk(disk) => Some(disk.sync_delay_ms),
            _ => None,
        })
    }

    #[test]
    fn active_faults_are_found_and_counted() {
        let registry = process();
        assert!(slow_disk(&registry).is_none());
        for (name, sync_delay_ms) in [("slow", 7), ("slower", 9)] {
            registry.inject(fault(name, What::Disk(DiskFault { sync_delay_ms, full: false }))).unwrap();
        }
        let matched = slow_disk(&registry).unwrap();
        assert_eq!(matched.value, 9);
        matched.count();
        let held = WatchFault { kind: "Pod".to_owned(), ..WatchFault::default() };
        registry.inject(fault("held", What::Watch(held))).unwrap();
        assert_eq!(delay(&registry, "Pod", "default/a").unwrap().value, Duration::MAX);
        assert!(delay(&registry, "Node", "a").is_none());
        registry.inject(fault("late", What::Clock(ClockFault { skew_ms: 3_600_000 }))).unwrap();
        assert!(clock::now() > squall_platform::time::now());
        assert!(registry.inject(fault("cut", What::Link(LinkFault::default()))).is_err());
        assert_eq!(registry.list().len(), 4);
        for (name, count) in [("slow", 1), ("slower", 1), ("late", 1), ("held", 0)] {
            assert_eq!(registry.heal(name).unwrap().count, count, "{name}");
        }
        assert!(registry.heal("held").is_none() && clock::now() <= squall_platform::time::now());
    }
}

//! The active faults of this process. The registry does not interpret them: each component looks up the faults that
//! apply to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::{Mutex, MutexGuard};
use squall_platform::process::ProcessLocal;
use tokio::sync::watch;

use crate::faults::service::Target;
use crate::faults::{Fault, InForce, LinkFault, PodEffect, Receipt, What};
use crate::links::PodLinks;

/// An active fault, and how often it took effect.
struct Entry {
    fault: Fault,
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
        if self.active_count.load(Ordering::Acquire) == 0 {
            return None;
        }
        let mut found: Option<FaultMatch<T>> = None;
        for entry in self.entries().values() {
            let Some(value) = entry.fault.what.as_ref().and_then(&extract) else { continue };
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
        let matches = |what: &What| matches!(what, What::Pods(fault) if fault.effect() == effect && fault.ids.iter().any(|victim| victim == id));
        self.worst(|what| matches(what).then_some(())).inspect(FaultMatch::count).is_some()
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

fn pod_link(fault: &Fault) -> Option<&LinkFault> {
    if let Some(What::Pods(pods)) = &fault.what { pods.link.as_ref() } else { None }
}

fn receipt(entry: &Entry) -> Receipt {
    if let Some(receipt) = PodLinks::of_process().receipt(&entry.fault.name) {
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
            Some(What::Disk(_) | What::Clock(_) | What::Watch(_) | What::Runtime(_) | What::Pods(_)) => {}
        }
        PodLinks::of_process().set(&fault.name, pod_link(&fault).cloned());
        let mut entries = self.entries();
        let continued = entries.get(&fault.name).filter(|_| matches!(fault.what, Some(What::Pods(_))));
        let count = continued.map(|entry| entry.count.clone()).unwrap_or_default();
        entries.insert(fault.name.clone(), Entry { fault, count });
        self.changed(&entries);
        Ok(())
    }

    fn heal(&self, name: &str) -> Option<Receipt> {
        let mut entries = self.entries();
        let entry = entries.remove(name)?;
        self.changed(&entries);
        let receipt = receipt(&entry);
        PodLinks::of_process().set(name, None);
        Some(receipt)
    }

    fn list(&self) -> Vec<InForce> {
        let entries = self.entries();
        let describe = |entry: &Entry| InForce { fault: Some(entry.fault.clone()), receipt: Some(receipt(entry)) };
        entries.values().map(describe).collect()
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

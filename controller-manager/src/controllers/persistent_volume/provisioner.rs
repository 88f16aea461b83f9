//! The simulated provisioner. Kubernetes runs one provisioner per storage system; Squall's single provisioner serves
//! every StorageClass.

use jiff::Timestamp;
use squall_api::Kind;

use super::volume::Volume;
use super::{cached, claims, expansion, pods, provision};
use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Provisions volumes for claims, expands them, and deletes them after they are released.
pub struct VolumeProvisioner;

/// The observed state of a claim or a volume. A work queue key with an empty namespace refers to a volume.
pub enum Observed {
    Claim(Box<claims::Observed>),
    Expansion(Box<expansion::Observed>),
    Volume(Box<Volume>),
}

impl Controller for VolumeProvisioner {
    type Observed = Observed;
    const NAME: &'static str = "volume-provisioner";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        cached::kinds()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        if change.kind != CachedKind::Pod {
            return cached::keys(change, caches);
        }
        // An expansion may be waiting for this pod.
        let pod = change.latest().and_then(|meta| caches.pods.get(&meta.namespace, &meta.name));
        let Some(pod) = pod.filter(|pod| pod.status.phase == "Running") else { return Vec::new() };
        pods::claims(&pod).map(|claim| Key::new(&pod.metadata.namespace, &claim.name)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        cached::all_keys(caches)
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        if key.namespace.is_empty() {
            return cached::find_volume(caches, &key.name).map(|volume| Observed::Volume(Box::new(volume)));
        }
        let observed = cached::observe_claim(caches, key)?;
        if !expansion::is_requested(&observed.claim) {
            return Some(Observed::Claim(Box::new(observed)));
        }
        let neighbors = caches.pods.in_namespace(&key.namespace);
        let is_mounted = neighbors.iter().any(|pod| pod.status.phase == "Running" && pods::uses(pod, &key.name));
        let growing = expansion::Observed { claim: observed.claim, volume: observed.named_volume?, is_mounted };
        Some(Observed::Expansion(Box::new(growing)))
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        match observed {
            Observed::Claim(observed) => provision::provision(&observed),
            Observed::Expansion(observed) => expansion::plan(&observed, now),
            Observed::Volume(volume) => provision::delete(&volume),
        }
    }
}

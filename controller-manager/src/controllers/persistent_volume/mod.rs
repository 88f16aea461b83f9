//! The PersistentVolume controller (the binder), which binds claims to volumes and reclaims volumes after their claims
//! are deleted. A simulated `provisioner` creates the volumes, and grows them as `expansion` plans.
//!
//! `cached` collects the state from the caches. `claims`, `volumes` and `provision` make plans from that state. The
//! scheduler also uses `matching` to find volumes, and `binding` to start a binding.

pub mod annotations;
pub mod binding;
pub mod cached;
mod claims;
pub mod class;
mod events;
#[cfg(test)]
mod exhaustive_tests;
mod expansion;
pub mod matching;
pub mod pods;
mod provision;
mod provisioner;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod traces;
pub mod volume;
mod volumes;

use jiff::Timestamp;
use squall_api::Kind;
use squall_server::Timing;

use crate::runtime::{Caches, Controller, Key, ObjectChange, Plan};
pub use provisioner::VolumeProvisioner;

/// Binds claims and volumes.
pub struct PersistentVolumeController {
    pub timing: Timing,
}

/// The observed state of a claim or a volume. A work queue key with an empty namespace refers to a volume.
pub enum Observed {
    Claim(Box<claims::Observed>),
    Volume(Box<volumes::Observed>),
}

impl Controller for PersistentVolumeController {
    type Observed = Observed;
    const NAME: &'static str = "persistentvolume-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        cached::kinds()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        cached::keys(change, caches)
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        cached::all_keys(caches)
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        if key.namespace.is_empty() {
            // Kubernetes resyncs every 15 seconds.
            let observed = cached::observe_volume(caches, &key.name, self.timing.seconds(15))?;
            return Some(Observed::Volume(Box::new(observed)));
        }
        cached::observe_claim(caches, key).map(|observed| Observed::Claim(Box::new(observed)))
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        match observed {
            Observed::Claim(observed) => claims::plan(&observed, now),
            Observed::Volume(observed) => volumes::plan(&observed, now),
        }
    }
}

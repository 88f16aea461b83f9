//! The simulated provisioner. Kubernetes runs one provisioner per storage system; Squall's single provisioner serves
//! every StorageClass.

use jiff::Timestamp;
use squall_api::Kind;

use super::volume::Volume;
use super::{cached, claims, provision};
use crate::runtime::{Caches, Controller, Key, ObjectChange, Plan};

/// Provisions volumes for claims, and deletes the volumes after they are released.
pub struct VolumeProvisioner;

/// The observed state of a claim or a volume. A work queue key with an empty namespace refers to a volume.
pub enum Observed {
    Claim(Box<claims::Observed>),
    Volume(Box<Volume>),
}

impl Controller for VolumeProvisioner {
    type Observed = Observed;
    const NAME: &'static str = "volume-provisioner";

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
            return cached::find_volume(caches, &key.name).map(|volume| Observed::Volume(Box::new(volume)));
        }
        cached::observe_claim(caches, key).map(|observed| Observed::Claim(Box::new(observed)))
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        match observed {
            Observed::Claim(observed) => provision::provision(&observed),
            Observed::Volume(volume) => provision::delete(&volume),
        }
    }
}

//! Reconciles a claim (Kubernetes: `syncClaim`): binds it, requests a new volume, or reports why it is pending.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Node, PersistentVolumeClaim};
use squall_api::event_record::{EventRecord, ObjectId};

use super::annotations::{BIND_COMPLETED, SELECTED_NODE, STORAGE_PROVISIONER_KEYS};
use super::binding::{bind, set_claim_phase};
use super::class::{NO_PROVISIONER, StorageClass, class_of, has_class};
use super::events::{normal, warn};
use super::matching::{Search, find_best_match, is_bound_to, satisfies};
use super::volume::Volume;
use crate::runtime::{Action, Plan};

/// Delay before retrying when one cache may lag behind another.
pub const CACHE_SYNC_RETRY: Duration = Duration::from_millis(200);

/// A claim and the volumes that it could be bound to.
pub struct Observed {
    pub claim: PersistentVolumeClaim,
    /// The claim's StorageClass, if it exists.
    pub class: Option<StorageClass>,
    /// The name of the default StorageClass.
    pub default_class: Option<String>,
    /// The volume that `spec.volumeName` refers to.
    pub named_volume: Option<Volume>,
    /// The volumes that are free or pre-bound to the claim.
    pub volumes: Vec<Volume>,
    /// Whether the volume cache has caught up with the claim's resource version.
    pub cache_synced: bool,
    /// The names of the unscheduled pods that use the claim.
    pub waiting_pods: Vec<String>,
    /// The nodes that a volume can be provisioned for. With `WaitForFirstConsumer`, this is the node of the first pod
    /// that uses the claim. With immediate binding, it is all nodes.
    pub nodes: Vec<Arc<Node>>,
}

/// Plans the next actions for a claim.
pub fn plan(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let was_bound = claim.metadata.annotations.contains_key(BIND_COMPLETED);
    match (was_bound, claim.spec.volume_name.is_empty()) {
        (false, true) => bind_to_any(observed, now),
        (false, false) => bind_to_named(observed, now),
        (true, _) => sync_bound_claim(observed, now),
    }
}

/// Finds a volume for a claim that does not name a specific volume.
fn bind_to_any(observed: &Observed, now: Timestamp) -> Plan {
    let Observed { claim, class, .. } = observed;
    let is_delayed = class.as_ref().is_some_and(|class| class.waits_for_consumer);
    let search = if is_delayed { Search::PreboundOnly } else { Search::Immediate };
    if let Some(volume) = find_best_match(claim, &observed.volumes, search) {
        return Plan::of(bind(volume, claim, now));
    }
    if let Some(default) = observed.default_class.as_ref().filter(|_| !has_class(claim)) {
        let mut changed = claim.clone();
        changed.spec.storage_class_name = Some(default.clone());
        return Plan::of(vec![Action::Update(Box::new(changed.into()))]);
    }
    if is_delayed && observed.nodes.is_empty() && !claim.metadata.annotations.contains_key(SELECTED_NODE) {
        return pending(claim, Action::Record(waiting_event(claim, &observed.waiting_pods)));
    }
    let object = ObjectId::of(claim);
    match (class, class_of(claim)) {
        (Some(class), _) => request_provisioning(claim, class),
        (None, "") => {
            let message = "no persistent volumes available for this claim and no storage class is set";
            pending(claim, Action::Record(normal(object, "FailedBinding", message)))
        }
        (None, name) => {
            let message = format!("storageclass.storage.k8s.io {name:?} not found");
            pending(claim, warn(object, "ProvisioningFailed", message))
        }
    }
}

/// Requests a volume from the provisioner of the claim's StorageClass.
fn request_provisioning(claim: &PersistentVolumeClaim, class: &StorageClass) -> Plan {
    let object = ObjectId::of(claim);
    let provisioner = &class.provisioner;
    if !class.can_provision() {
        let message = format!("no volume plugin matched name: {NO_PROVISIONER}");
        return Plan::of(vec![warn(object, "ProvisioningFailed", message)]);
    }
    let mut changed = claim.clone();
    for annotation in STORAGE_PROVISIONER_KEYS {
        changed.metadata.annotations.insert(annotation.to_owned(), provisioner.clone());
    }
    if changed == *claim {
        return Plan::default();
    }
    let message = format!(
        "Waiting for a volume to be created either by the external provisioner '{provisioner}' or manually by the \
         system administrator. If volume creation is delayed, please verify that the provisioner is running and \
         correctly registered."
    );
    let action = Action::Update(Box::new(changed.into()));
    let done = normal(object, "ExternalProvisioning", message);
    Plan::of(vec![Action::WithEvent { action: Box::new(action), done, failed: None }])
}

/// Returns the event that explains what a `WaitForFirstConsumer` claim is waiting for.
fn waiting_event(claim: &PersistentVolumeClaim, pods: &[String]) -> EventRecord {
    let (reason, message) = match pods {
        [] => ("WaitForFirstConsumer", "waiting for first consumer to be created before binding".to_owned()),
        [pod] => ("WaitForPodScheduled", format!("waiting for pod {pod} to be scheduled")),
        pods => ("WaitForPodScheduled", format!("waiting for pods {} to be scheduled", pods.join(","))),
    };
    normal(ObjectId::of(claim), reason, message)
}

fn pending(claim: &PersistentVolumeClaim, event: Action) -> Plan {
    Plan::of([event].into_iter().chain(set_claim_phase(claim, "Pending", None)).collect())
}

/// Binds a claim to the volume that its `spec.volumeName` refers to.
fn bind_to_named(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let Some(volume) = &observed.named_volume else {
        return Plan::of(set_claim_phase(claim, "Pending", None).into_iter().collect());
    };
    let problem = match &volume.claim {
        None => satisfies(volume, claim)
            .err()
            .map(|cause| ("VolumeMismatch", format!("Cannot bind to requested volume {:?}: {cause}", volume.name()))),
        Some(_) if is_bound_to(volume, claim) => None,
        Some(_) => Some(("FailedBinding", format!("volume {:?} already bound to a different claim.", volume.name()))),
    };
    match problem {
        Some((reason, message)) => pending(claim, warn(ObjectId::of(claim), reason, message)),
        None => Plan::of(bind(volume, claim, now)),
    }
}

/// Repairs the binding of a previously bound claim, or marks the claim as `Lost`.
fn sync_bound_claim(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let (reason, message) = match &observed.named_volume {
        Some(volume) if volume.claim.as_ref().is_none_or(|reference| reference.uid == claim.metadata.uid) => {
            return Plan::of(bind(volume, claim, now));
        }
        Some(_) => ("ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly"),
        None if claim.spec.volume_name.is_empty() => {
            ("ClaimLost", "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
        }
        None if !observed.cache_synced => return Plan { requeue_after: Some(CACHE_SYNC_RETRY), ..Plan::default() },
        None => ("ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!"),
    };
    if claim.status.phase == "Lost" {
        return Plan::default();
    }
    let event = warn(ObjectId::of(claim), reason, message);
    Plan::of(set_claim_phase(claim, "Lost", None).into_iter().chain([event]).collect())
}

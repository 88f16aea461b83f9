//! Reconciles a claim (Kubernetes: `syncClaim`): binds it, requests a new volume, or reports why it is pending.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Node, PersistentVolumeClaim};
use squall_api::happening::{Happening, ObjectId};

use super::binding::{bind, enter};
use super::class::{Class, NO_PROVISIONER, class_of, has_class};
use super::matching::{Search, best, is_for, satisfies};
use super::volume::Volume;
use super::words::{BIND_COMPLETED, PROVISIONERS, SELECTED_NODE};
use super::words::{normal, warn};
use crate::runtime::{Action, Plan};

/// Delay before retrying when one cache may lag behind another.
pub const SOON: Duration = Duration::from_millis(200);

/// A claim and the volumes that it could be bound to.
pub struct Observed {
    pub claim: PersistentVolumeClaim,
    /// The claim's StorageClass, if it exists.
    pub class: Option<Class>,
    /// The name of the default StorageClass.
    pub default_class: Option<String>,
    /// The volume that `spec.volumeName` refers to.
    pub named: Option<Volume>,
    /// The volumes that are free or pre-bound to the claim.
    pub volumes: Vec<Volume>,
    /// Whether the volume cache has caught up with the claim's resource version.
    pub is_complete: bool,
    /// The names of the unscheduled pods that use the claim.
    pub waiting_pods: Vec<String>,
    /// The nodes that a volume can be provisioned for: the first consumer's node, or all nodes if binding is immediate.
    pub nodes: Vec<Arc<Node>>,
}

/// Plans the next actions for a claim.
pub fn plan(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let was_bound = claim.metadata.annotations.contains_key(BIND_COMPLETED);
    match (was_bound, claim.spec.volume_name.is_empty()) {
        (false, true) => find(observed, now),
        (false, false) => bind_to_named(observed, now),
        (true, _) => keep(observed, now),
    }
}

/// Finds a volume for a claim that does not name a specific volume.
fn find(observed: &Observed, now: Timestamp) -> Plan {
    let Observed { claim, class, .. } = observed;
    let is_delayed = class.as_ref().is_some_and(|class| class.is_delayed);
    let search = if is_delayed { Search::Reserved } else { Search::Everywhere };
    if let Some(volume) = best(claim, &observed.volumes, search) {
        return Plan::of(bind(volume, claim, now));
    }
    if let Some(default) = observed.default_class.as_ref().filter(|_| !has_class(claim)) {
        let mut changed = claim.clone();
        changed.spec.storage_class_name = Some(default.clone());
        return Plan::of(vec![Action::Update(Box::new(changed.into()))]);
    }
    if is_delayed && observed.nodes.is_empty() && !claim.metadata.annotations.contains_key(SELECTED_NODE) {
        return pending(claim, Action::Record(waits(claim, &observed.waiting_pods)));
    }
    let object = ObjectId::of(claim);
    match (class, class_of(claim)) {
        (Some(class), _) => ask(claim, class),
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
fn ask(claim: &PersistentVolumeClaim, class: &Class) -> Plan {
    let (object, provisioner) = (ObjectId::of(claim), &class.provisioner);
    if !class.makes_volumes() {
        let message = format!("no volume plugin matched name: {NO_PROVISIONER}");
        return Plan::of(vec![warn(object, "ProvisioningFailed", message)]);
    }
    let mut changed = claim.clone();
    for annotation in PROVISIONERS {
        changed.metadata.annotations.insert(annotation.to_owned(), provisioner.clone());
    }
    if changed == *claim {
        return Plan::default();
    }
    let message = format!(
        "Waiting for a volume to be created either by the external provisioner '{provisioner}' or manually by the system \
         administrator. If volume creation is delayed, please verify that the provisioner is running and correctly \
         registered."
    );
    let (action, done) = (Action::Update(Box::new(changed.into())), normal(object, "ExternalProvisioning", message));
    Plan::of(vec![Action::WithEvent { action: Box::new(action), done, failed: None }])
}

/// Returns the event that explains what a `WaitForFirstConsumer` claim is waiting for.
fn waits(claim: &PersistentVolumeClaim, pods: &[String]) -> Happening {
    let (reason, message) = match pods {
        [] => ("WaitForFirstConsumer", "waiting for first consumer to be created before binding".to_owned()),
        [pod] => ("WaitForPodScheduled", format!("waiting for pod {pod} to be scheduled")),
        pods => ("WaitForPodScheduled", format!("waiting for pods {} to be scheduled", pods.join(","))),
    };
    normal(ObjectId::of(claim), reason, message)
}

fn pending(claim: &PersistentVolumeClaim, event: Action) -> Plan {
    Plan::of([event].into_iter().chain(enter(claim, "Pending", None)).collect())
}

/// Binds a claim to the volume that its `spec.volumeName` refers to.
fn bind_to_named(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let Some(volume) = &observed.named else { return Plan::of(enter(claim, "Pending", None).into_iter().collect()) };
    let problem = match &volume.claim {
        None => satisfies(volume, claim)
            .err()
            .map(|why| ("VolumeMismatch", format!("Cannot bind to requested volume {:?}: {why}", volume.name()))),
        Some(_) if is_for(volume, claim) => None,
        Some(_) => Some(("FailedBinding", format!("volume {:?} already bound to a different claim.", volume.name()))),
    };
    match problem {
        Some((reason, message)) => pending(claim, warn(ObjectId::of(claim), reason, message)),
        None => Plan::of(bind(volume, claim, now)),
    }
}

/// Repairs the binding of a previously bound claim, or marks the claim as `Lost`.
fn keep(observed: &Observed, now: Timestamp) -> Plan {
    let claim = &observed.claim;
    let (reason, message) = match &observed.named {
        Some(volume) if volume.claim.as_ref().is_none_or(|reference| reference.uid == claim.metadata.uid) => {
            return Plan::of(bind(volume, claim, now));
        }
        Some(_) => ("ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly"),
        None if claim.spec.volume_name.is_empty() => {
            ("ClaimLost", "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
        }
        None if !observed.is_complete => return Plan { wake_after: Some(SOON), ..Plan::default() },
        None => ("ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!"),
    };
    if claim.status.phase == "Lost" {
        return Plan::default();
    }
    let event = warn(ObjectId::of(claim), reason, message);
    Plan::of(enter(claim, "Lost", None).into_iter().chain([event]).collect())
}

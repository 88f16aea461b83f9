//! Builds the PersistentVolumeClaims of a StatefulSet's pods and sets their owners. A claim is garbage collected with
//! its owner.

use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::meta;
use squall_api::metav1::v1::OwnerReference;

use super::identity::claim_name;

const DELETE: &str = "Delete";

/// Whether a pod is within the StatefulSet's desired ordinals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    /// The pod is within the desired ordinals.
    Desired,
    /// The pod is being removed by a scale-down.
    Surplus,
}

/// Builds the claim for the pod with this ordinal from a claim template.
pub fn build(set: &StatefulSet, template: &PersistentVolumeClaim, ordinal: i32) -> PersistentVolumeClaim {
    let mut claim = template.clone();
    claim.metadata.name = claim_name(&template.metadata.name, &set.metadata.name, ordinal);
    claim.metadata.namespace.clone_from(&set.metadata.namespace);
    let selected = set.spec.selector.iter().flat_map(|selector| &selector.match_labels);
    claim.metadata.labels.extend(selected.map(|(key, value)| (key.clone(), value.clone())));
    claim
}

/// The possible owners of a pod's claims, according to the StatefulSet's retention policy.
pub struct ClaimOwners {
    set: OwnerReference,
    pod: OwnerReference,
    /// The owner that the claims should have, or `None` if they are retained.
    desired: Option<OwnerReference>,
    /// Whether both `whenDeleted` and `whenScaled` retain the claims.
    is_retained: bool,
    /// Whether `whenScaled` is `Delete`.
    deletes_when_scaled: bool,
}

impl ClaimOwners {
    /// Returns the owners for the claims of a pod. The pod does not need to exist yet.
    pub fn of(set: &StatefulSet, pod: &Pod, membership: Membership) -> Self {
        let policy = set.spec.persistent_volume_claim_retention_policy.clone().unwrap_or_default();
        let deletes_when_scaled = policy.when_scaled == DELETE;
        let deletes_when_deleted = policy.when_deleted == DELETE;
        let set = meta::controller_reference(set);
        let pod = meta::controller_reference(pod);
        let desired = match membership {
            Membership::Surplus if deletes_when_scaled => Some(pod.clone()),
            _ => deletes_when_deleted.then(|| set.clone()),
        };
        Self { set, pod, desired, is_retained: !deletes_when_scaled && !deletes_when_deleted, deletes_when_scaled }
    }

    /// Returns whether the claim is owned by a previous pod of the same name, and so is about to be garbage collected.
    /// The new pod must wait for a new claim.
    pub fn is_pending_deletion(&self, claim: &PersistentVolumeClaim) -> bool {
        self.deletes_when_scaled && has_stale(claim, &self.pod)
    }

    /// Returns whether another controller owns the claim, in which case the retention policy is ignored.
    pub fn has_other_controller(&self, claim: &PersistentVolumeClaim) -> bool {
        let is_other = |owner: &&OwnerReference| !is_same(owner, &self.set) && !is_same(owner, &self.pod);
        let mut others = claim.metadata.owner_references.iter().filter(is_other);
        !self.is_retained && others.any(|owner| owner.controller == Some(true))
    }

    /// Returns the owner references that the claim should have. Returns `None` if they are already correct, or if the
    /// claim belongs to a previous StatefulSet or pod of the same name.
    pub fn corrected(&self, claim: &PersistentVolumeClaim) -> Option<Vec<OwnerReference>> {
        if has_stale(claim, &self.set) || has_stale(claim, &self.pod) {
            return None;
        }
        let owners = &claim.metadata.owner_references;
        let others = owners.iter().filter(|owner| !is_same(owner, &self.set) && !is_same(owner, &self.pod));
        let own = self.desired.iter().filter(|_| !self.has_other_controller(claim));
        let desired: Vec<OwnerReference> = others.chain(own).cloned().collect();
        let has = |desired: &OwnerReference| {
            owners.iter().any(|owner| owner.uid == desired.uid && owner.controller == desired.controller)
        };
        (desired.len() != owners.len() || !desired.iter().all(has)).then_some(desired)
    }
}

fn is_same(one: &OwnerReference, other: &OwnerReference) -> bool {
    (&one.api_version, &one.kind, &one.name) == (&other.api_version, &other.kind, &other.name)
}

/// Returns whether the claim belongs to a previous owner with the same name.
fn has_stale(claim: &PersistentVolumeClaim, owner: &OwnerReference) -> bool {
    claim.metadata.owner_references.iter().any(|found| is_same(found, owner) && found.uid != owner.uid)
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::apps::v1::StatefulSetPersistentVolumeClaimRetentionPolicy;

    fn set(when_deleted: &str, when_scaled: &str) -> StatefulSet {
        let mut set = StatefulSet::default();
        set.metadata.name = "db".to_owned();
        set.metadata.uid = "set".to_owned();
        set.spec.persistent_volume_claim_retention_policy = Some(StatefulSetPersistentVolumeClaimRetentionPolicy {
            when_deleted: when_deleted.to_owned(),
            when_scaled: when_scaled.to_owned(),
        });
        set
    }

    fn pod(uid: &str) -> Pod {
        let mut pod = Pod::default();
        pod.metadata.name = "db-0".to_owned();
        pod.metadata.uid = uid.to_owned();
        pod
    }

    fn claim(owners: Vec<OwnerReference>) -> PersistentVolumeClaim {
        let mut claim = PersistentVolumeClaim::default();
        claim.metadata.owner_references = owners;
        claim
    }

    /// Returns the UIDs of the claim's owners after correction.
    fn owners(owners: &ClaimOwners, claim: &PersistentVolumeClaim) -> String {
        let owners = owners.corrected(claim).unwrap_or_else(|| claim.metadata.owner_references.clone());
        owners.into_iter().map(|owner| owner.uid).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn retention_policy_determines_claim_owner() {
        for (when_deleted, when_scaled, when_desired, surplus) in [
            ("Retain", "Retain", "", ""),
            ("Delete", "Retain", "set", "set"),
            ("Retain", "Delete", "", "pod"),
            ("Delete", "Delete", "set", "pod"),
        ] {
            let set = set(when_deleted, when_scaled);
            for (membership, expected) in [(Membership::Desired, when_desired), (Membership::Surplus, surplus)] {
                let desired = ClaimOwners::of(&set, &pod("pod"), membership);
                for before in [vec![], vec![desired.set.clone()], vec![desired.pod.clone()]] {
                    let claim = claim(before);
                    assert_eq!(
                        owners(&desired, &claim),
                        expected,
                        "{when_deleted} {when_scaled} {membership:?} {claim:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn claim_with_other_controller_keeps_its_owners() {
        let set = set("Delete", "Delete");
        let own = ClaimOwners::of(&set, &pod("pod"), Membership::Desired);
        let other = |controller| OwnerReference {
            kind: "Backup".to_owned(),
            uid: "other".to_owned(),
            controller: Some(controller),
            ..OwnerReference::default()
        };
        assert_eq!(owners(&own, &claim(vec![other(false)])), "other set");
        assert_eq!(owners(&own, &claim(vec![other(true)])), "other");
        assert_eq!(owners(&own, &claim(vec![other(true), own.set.clone()])), "other");
        assert!(
            own.has_other_controller(&claim(vec![other(true)]))
                && !own.has_other_controller(&claim(vec![other(false)]))
        );
    }

    /// In Kubernetes, a pod could be recreated before its old claim was deleted. The running pod then lost its volume.
    #[test]
    fn claim_owned_by_earlier_pod_is_not_modified() {
        let set = set("Retain", "Delete");
        let stale = claim(vec![ClaimOwners::of(&set, &pod("earlier"), Membership::Surplus).pod]);
        let next = ClaimOwners::of(&set, &pod(""), Membership::Desired);
        assert!(next.is_pending_deletion(&stale) && next.corrected(&stale).is_none());
        assert!(!next.is_pending_deletion(&claim(vec![])));
    }
}

//! The claims that a pod uses.

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::meta::controller_of;

/// A claim that a pod uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodClaim {
    /// The claim's name.
    pub name: String,
    /// Whether the claim belongs to an ephemeral volume of the pod.
    pub is_ephemeral: bool,
}

/// Returns the claims that a pod uses.
pub fn claims(pod: &Pod) -> impl Iterator<Item = PodClaim> {
    pod.spec.volumes.iter().filter_map(move |volume| {
        let source = &volume.volume_source;
        let named = source.persistent_volume_claim.as_ref().map(|claim| claim.claim_name.clone());
        // As in Kubernetes, the claim's name is derived from the pod and volume names.
        let ephemeral = || source.ephemeral.as_ref().map(|_| format!("{}-{}", pod.metadata.name, volume.name));
        let is_ephemeral = named.is_none();
        Some(PodClaim { name: named.or_else(ephemeral)?, is_ephemeral })
    })
}

/// Returns whether a pod uses the claim with this name in its namespace.
pub fn uses(pod: &Pod, claim: &str) -> bool {
    claims(pod).any(|used| used.name == claim)
}

/// Checks that the pod owns the claim. An unrelated claim can happen to have the name that the pod's ephemeral volume
/// would use.
pub fn check_owner(pod: &Pod, claim: &PersistentVolumeClaim) -> Result<(), String> {
    match controller_of(&claim.metadata) {
        Some(owner) if owner.uid == pod.metadata.uid => Ok(()),
        _ => {
            let pod = &pod.metadata;
            let claim = &claim.metadata;
            let names = [&claim.namespace, &claim.name, &pod.namespace, &pod.name];
            let [claim_namespace, claim, pod_namespace, pod] = names;
            Err(format!(
                "PVC {claim_namespace}/{claim} was not created for pod {pod_namespace}/{pod} (pod is not owner)"
            ))
        }
    }
}

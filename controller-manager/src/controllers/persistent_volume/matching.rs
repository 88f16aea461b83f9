//! Finds the volume that best matches a claim (Kubernetes: `FindMatchingVolume`). Both the binder (the PersistentVolume
//! controller) and the scheduler use this search.

use std::cmp::Ordering;

use squall_api::core::v1::{Node, PersistentVolumeClaim};
use squall_api::labels::Selector;
use squall_api::quantity::{self, Milli};

use super::class::class_of;
use super::volume::Volume;

/// Which component searches for a volume, and under which restrictions.
#[derive(Debug, Clone, Copy)]
pub enum Search<'a> {
    /// The binder, for a claim with immediate binding.
    Immediate,
    /// The binder, for a `WaitForFirstConsumer` claim. Only a pre-bound volume matches.
    PreboundOnly,
    /// The scheduler, for a pod that could run on this node.
    ForNode(&'a Node),
}

/// Returns the volume that is pre-bound to the claim, or else the smallest matching volume.
pub fn find_best_match<'a>(
    claim: &PersistentVolumeClaim,
    volumes: impl IntoIterator<Item = &'a Volume>,
    search: Search<'_>,
) -> Option<&'a Volume> {
    let requested = requested_size(claim);
    let is_candidate = |volume: &&Volume| {
        (volume.claim.is_none() || is_bound_to(volume, claim))
            && volume.size() >= requested
            && volume.mode == volume_mode(claim)
            && has_modes(volume, claim)
            && volume.meta().deletion_timestamp.is_none()
    };
    let (prebound, free): (Vec<&Volume>, Vec<&Volume>) =
        volumes.into_iter().filter(is_candidate).partition(|volume| volume.claim.is_some());
    let is_accessible = |volume: &Volume| match search {
        Search::ForNode(node) => volume.is_accessible_from(node),
        Search::Immediate | Search::PreboundOnly => true,
    };
    if let Some(prebound) = prebound.first() {
        // If a volume is pre-bound to the claim, no other volume is considered. If this node cannot access that volume,
        // there is no match.
        return Some(*prebound).filter(|prebound| is_accessible(prebound));
    }
    let fits = |volume: &&Volume| {
        volume.phase == "Available"
            && volume.class == class_of(claim)
            && selects(claim, volume)
            && is_accessible(volume)
    };
    match search {
        Search::PreboundOnly => None,
        Search::Immediate => free.into_iter().filter(fits).min_by(|one, other| compare_capability(one, other)),
        Search::ForNode(_) => free.into_iter().filter(fits).min_by_key(|volume| volume.size()),
    }
}

/// Orders volumes by their number of access modes, then by size. As in Kubernetes, the binder prefers the least capable
/// volume.
fn compare_capability(one: &Volume, other: &Volume) -> Ordering {
    let rank = |volume: &Volume| (volume.access_modes.len(), volume.size());
    rank(one).cmp(&rank(other))
}

/// Returns whether a volume is bound or pre-bound to the claim.
pub fn is_bound_to(volume: &Volume, claim: &PersistentVolumeClaim) -> bool {
    let meta = &claim.metadata;
    volume.claim.as_ref().is_some_and(|reference| {
        (&reference.namespace, &reference.name) == (&meta.namespace, &meta.name)
            && (reference.uid.is_empty() || reference.uid == meta.uid)
    })
}

/// Checks that the volume named by a claim satisfies the claim. Errors use Kubernetes' wording.
pub fn satisfies(volume: &Volume, claim: &PersistentVolumeClaim) -> Result<(), String> {
    let attributes_class = |class: &Option<String>| class.clone().unwrap_or_default();
    let problem = if volume.meta().deletion_timestamp.is_some() {
        return Err(format!("the volume is marked for deletion {:?}", volume.name()));
    } else if volume.size() < requested_size(claim) {
        "requested PV is too small"
    } else if volume.class != class_of(claim) {
        "storageClassName does not match"
    } else if attributes_class(&volume.attributes_class) != attributes_class(&claim.spec.volume_attributes_class_name) {
        "volumeAttributesClassName does not match"
    } else if volume.mode != volume_mode(claim) {
        "incompatible volumeMode"
    } else if !has_modes(volume, claim) {
        "incompatible accessMode"
    } else {
        return Ok(());
    };
    Err(problem.to_owned())
}

/// Returns the storage size that a claim requests.
pub fn requested_size(claim: &PersistentVolumeClaim) -> Milli {
    claim.spec.resources.requests.get("storage").and_then(quantity::parse).unwrap_or_default()
}

/// Returns `Filesystem` or `Block`.
pub fn volume_mode(claim: &PersistentVolumeClaim) -> &str {
    claim.spec.volume_mode.as_deref().unwrap_or("Filesystem")
}

fn has_modes(volume: &Volume, claim: &PersistentVolumeClaim) -> bool {
    claim.spec.access_modes.iter().all(|mode| volume.access_modes.contains(mode))
}

fn selects(claim: &PersistentVolumeClaim, volume: &Volume) -> bool {
    claim.spec.selector.as_ref().is_none_or(|selector| {
        Selector::from_label_selector(Some(selector)).is_some_and(|selector| selector.matches(&volume.meta().labels))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use squall_api::Object;

    fn volume(name: &str, size: &str, overrides: &Value) -> Volume {
        let plain = json!({"metadata": {"name": name, "labels": {"disk": name}}, "status": {"phase": "Available"},
            "spec": {"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}});
        let volume = Volume::read(&Object::from_json(Volume::kind().unwrap(), plain).unwrap()).unwrap();
        Volume::read(&volume.patched(overrides.clone())).unwrap()
    }

    fn claim(spec: Value) -> PersistentVolumeClaim {
        let mut claim: PersistentVolumeClaim =
            serde_json::from_value(json!({"metadata": {"name": "c", "namespace": "n", "uid": "u"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}}))
            .unwrap();
        let overrides: PersistentVolumeClaim = serde_json::from_value(json!({"spec": spec})).unwrap();
        claim.spec.selector = overrides.spec.selector;
        claim.spec.storage_class_name = overrides.spec.storage_class_name;
        claim.spec.volume_mode = overrides.spec.volume_mode;
        if !overrides.spec.access_modes.is_empty() {
            claim.spec.access_modes = overrides.spec.access_modes;
        }
        claim
    }

    #[test]
    fn claim_gets_smallest_matching_volume() {
        let many = json!({"spec": {"accessModes": ["ReadWriteOnce", "ReadWriteMany"]}});
        let volumes = [
            volume("small", "1Gi", &json!({})),
            volume("many", "2Gi", &many),
            volume("large", "9Gi", &json!({})),
            volume("fit", "3Gi", &json!({})),
            volume("fast", "2Gi", &json!({"spec": {"storageClassName": "fast"}})),
            volume("block", "2Gi", &json!({"spec": {"volumeMode": "Block"}})),
            volume("new", "2Gi", &json!({"status": {"phase": "Pending"}})),
            volume("taken", "2Gi", &json!({"spec": {"claimRef": {"namespace": "n", "name": "other"}}})),
        ];
        for (spec, expected) in [
            (json!({}), "fit"),
            (json!({"accessModes": ["ReadWriteMany"]}), "many"),
            (json!({"storageClassName": "fast"}), "fast"),
            (json!({"storageClassName": "slow"}), ""),
            (json!({"volumeMode": "Block"}), "block"),
            (json!({"selector": {"matchLabels": {"disk": "large"}}}), "large"),
            (json!({"accessModes": ["ReadOnlyMany"]}), ""),
        ] {
            let found = find_best_match(&claim(spec.clone()), &volumes, Search::Immediate);
            assert_eq!(found.map_or("", Volume::name), expected, "{spec}");
        }
        assert_eq!(find_best_match(&claim(json!({})), &volumes, Search::PreboundOnly), None);
    }

    #[test]
    fn prebound_volume_takes_precedence() {
        let prebound = |uid: &str| json!({"spec": {"claimRef": {"namespace": "n", "name": "c", "uid": uid}}});
        for (uid, expected) in [("", "kept"), ("u", "kept"), ("of an earlier one", "free")] {
            let volumes = [volume("free", "2Gi", &json!({})), volume("kept", "9Gi", &prebound(uid))];
            let found = find_best_match(&claim(json!({})), &volumes, Search::Immediate);
            assert_eq!(found.map_or("", Volume::name), expected, "{uid:?}");
        }
    }

    #[test]
    fn scheduler_finds_only_volumes_accessible_from_node() {
        let on = |node: &str| {
            let term = json!({"matchExpressions": [{"key": "host", "operator": "In", "values": [node]}]});
            json!({"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}})
        };
        let node: Node = serde_json::from_value(json!({"metadata": {"name": "b", "labels": {"host": "b"}}})).unwrap();
        let volumes = [volume("on-a", "2Gi", &on("a")), volume("on-b", "3Gi", &on("b"))];
        let found = find_best_match(&claim(json!({})), &volumes, Search::ForNode(&node));
        assert_eq!(found.map_or("", Volume::name), "on-b");
    }
}

//! Finds the volume that best matches a claim, for the binder and the scheduler (Kubernetes: `FindMatchingVolume`).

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
    Everywhere,
    /// The binder, for a `WaitForFirstConsumer` claim. Only a pre-bound volume matches.
    Reserved,
    /// The scheduler, for a pod that could run on this node.
    From(&'a Node),
}

/// Returns the volume that is pre-bound to the claim, or else the smallest matching volume.
pub fn best<'a>(
    claim: &PersistentVolumeClaim,
    volumes: impl IntoIterator<Item = &'a Volume>,
    search: Search<'_>,
) -> Option<&'a Volume> {
    let wanted = size_of(claim);
    let may_be = |volume: &&Volume| {
        (volume.claim.is_none() || is_for(volume, claim))
            && volume.size() >= wanted
            && volume.mode == mode_of(claim)
            && has_modes(volume, claim)
            && volume.meta().deletion_timestamp.is_none()
    };
    let (kept, free): (Vec<&Volume>, Vec<&Volume>) =
        volumes.into_iter().filter(may_be).partition(|volume| volume.claim.is_some());
    let is_near = |volume: &Volume| match search {
        Search::From(node) => volume.is_reached_from(node),
        Search::Everywhere | Search::Reserved => true,
    };
    if let Some(kept) = kept.first() {
        // A pre-bound volume is the only candidate, even if this node cannot access it.
        return Some(*kept).filter(|kept| is_near(kept));
    }
    let fits = |volume: &&Volume| {
        volume.phase == "Available" && volume.class == class_of(claim) && selects(claim, volume) && is_near(volume)
    };
    match search {
        Search::Reserved => None,
        Search::Everywhere => free.into_iter().filter(fits).min_by(|one, other| plainer(one, other)),
        Search::From(_) => free.into_iter().filter(fits).min_by_key(|volume| volume.size()),
    }
}

/// Orders volumes by their number of access modes, then by size. As in Kubernetes, the binder prefers the least capable
/// volume.
fn plainer(one: &Volume, other: &Volume) -> Ordering {
    let rank = |volume: &Volume| (volume.access_modes.len(), volume.size());
    rank(one).cmp(&rank(other))
}

/// Returns whether a volume is bound or pre-bound to the claim.
pub fn is_for(volume: &Volume, claim: &PersistentVolumeClaim) -> bool {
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
    } else if volume.size() < size_of(claim) {
        "requested PV is too small"
    } else if volume.class != class_of(claim) {
        "storageClassName does not match"
    } else if attributes_class(&volume.attributes_class) != attributes_class(&claim.spec.volume_attributes_class_name) {
        "volumeAttributesClassName does not match"
    } else if volume.mode != mode_of(claim) {
        "incompatible volumeMode"
    } else if !has_modes(volume, claim) {
        "incompatible accessMode"
    } else {
        return Ok(());
    };
    Err(problem.to_owned())
}

/// Returns the storage size that a claim requests.
pub fn size_of(claim: &PersistentVolumeClaim) -> Milli {
    claim.spec.resources.requests.get("storage").and_then(quantity::parse).unwrap_or_default()
}

/// Returns `Filesystem` or `Block`.
pub fn mode_of(claim: &PersistentVolumeClaim) -> &str {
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

    fn volume(name: &str, size: &str, more: &Value) -> Volume {
        let plain = json!({"metadata": {"name": name, "labels": {"disk": name}}, "status": {"phase": "Available"},
            "spec": {"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}});
        let volume = Volume::read(&Object::from_json(Volume::kind().unwrap(), plain).unwrap()).unwrap();
        Volume::read(&volume.patched(more.clone())).unwrap()
    }

    fn claim(spec: Value) -> PersistentVolumeClaim {
        let mut claim: PersistentVolumeClaim =
            serde_json::from_value(json!({"metadata": {"name": "c", "namespace": "n", "uid": "u"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}}))
            .unwrap();
        let more: PersistentVolumeClaim = serde_json::from_value(json!({"spec": spec})).unwrap();
        claim.spec.selector = more.spec.selector;
        claim.spec.storage_class_name = more.spec.storage_class_name;
        claim.spec.volume_mode = more.spec.volume_mode;
        if !more.spec.access_modes.is_empty() {
            claim.spec.access_modes = more.spec.access_modes;
        }
        claim
    }

    #[test]
    fn a_claim_gets_the_smallest_volume_that_fits() {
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
            let found = best(&claim(spec.clone()), &volumes, Search::Everywhere);
            assert_eq!(found.map_or("", Volume::name), expected, "{spec}");
        }
        assert_eq!(best(&claim(json!({})), &volumes, Search::Reserved), None);
    }

    #[test]
    fn a_volume_that_is_kept_for_a_claim_comes_first() {
        let kept = |uid: &str| json!({"spec": {"claimRef": {"namespace": "n", "name": "c", "uid": uid}}});
        for (uid, expected) in [("", "kept"), ("u", "kept"), ("of an earlier one", "free")] {
            let volumes = [volume("free", "2Gi", &json!({})), volume("kept", "9Gi", &kept(uid))];
            let found = best(&claim(json!({})), &volumes, Search::Everywhere);
            assert_eq!(found.map_or("", Volume::name), expected, "{uid:?}");
        }
    }

    #[test]
    fn the_scheduler_finds_what_its_node_reaches() {
        let on = |node: &str| {
            let term = json!({"matchExpressions": [{"key": "host", "operator": "In", "values": [node]}]});
            json!({"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}})
        };
        let node: Node = serde_json::from_value(json!({"metadata": {"name": "b", "labels": {"host": "b"}}})).unwrap();
        let volumes = [volume("on-a", "2Gi", &on("a")), volume("on-b", "3Gi", &on("b"))];
        let found = best(&claim(json!({})), &volumes, Search::From(&node));
        assert_eq!(found.map_or("", Volume::name), "on-b");
    }
}

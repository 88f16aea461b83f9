//! Prevents the deletion of claims that pods use, of volumes that are bound, and of the VolumeAttributesClasses that
//! either names. Each such object has a finalizer, which is removed once the object is no longer in use.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{Meta, OneKind};
use squall_api::meta::parse_resource_version;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};

use super::persistent_volume::cached::find_volume;
use super::persistent_volume::pods::{check_owner, claims};
use super::persistent_volume::volume::Volume;
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

const PVC_PROTECTION: &str = "kubernetes.io/pvc-protection";
const PV_PROTECTION: &str = "kubernetes.io/pv-protection";
const VAC_PROTECTION: &str = "kubernetes.io/vac-protection";
/// Delay before retrying when the pod cache may lag behind the claim cache.
const CACHE_SYNC_RETRY: Duration = Duration::from_millis(200);

/// Protects claims.
pub struct ClaimProtection;

/// Protects volumes.
pub struct VolumeProtection;

/// Protects VolumeAttributesClasses.
pub struct AttributesClassProtection;

/// A protected object.
pub struct Observed {
    object: Object,
    /// The protection finalizer for the object's kind.
    finalizer: &'static str,
    usage: Usage,
}

/// Whether an object is in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Usage {
    /// The object is in use, or is not being deleted.
    InUse,
    /// The object is not in use.
    Unused,
    /// The caches are too stale to decide.
    Unknown,
}

impl Controller for ClaimProtection {
    type Observed = Observed;
    const NAME: &'static str = "pvc-protection-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![PersistentVolumeClaim::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let kind = PersistentVolumeClaim::kind();
        let old = change.old.as_deref();
        let new = change.new.as_deref();
        if change.kind == CachedKind::Untyped(kind) {
            return new.map(|meta| Key::new(&meta.namespace, &meta.name)).into_iter().collect();
        }
        // A deleted pod may have been the last user of a claim, even if a new pod already has its name.
        let is_terminating = |old: &&ObjectMeta| {
            change.kind == CachedKind::Pod
                && new.is_none_or(|new| new.deletion_timestamp.is_some() || new.uid != old.uid)
        };
        let Some((pod, claims)) = old.filter(is_terminating).zip(caches.untyped.cache(kind)) else { return Vec::new() };
        let all = claims.in_namespace(&pod.namespace);
        let waiting = all.iter().map(|claim| claim.meta()).filter(|meta| meta.deletion_timestamp.is_some());
        waiting.map(|meta| Key::new(&meta.namespace, &meta.name)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(PersistentVolumeClaim::kind())
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let claim: PersistentVolumeClaim = caches.get_as(&key.namespace, &key.name)?;
        let usage = if claim.metadata.deletion_timestamp.is_some() {
            let written = parse_resource_version(&claim.metadata.resource_version).unwrap_or_default();
            let pods = caches.pods.in_namespace(&key.namespace);
            claim_usage(&claim, pods.iter().map(AsRef::as_ref), caches.has_reached(CachedKind::Pod, written))
        } else {
            Usage::InUse
        };
        Some(Observed { object: claim.into(), finalizer: PVC_PROTECTION, usage })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        plan(observed)
    }
}

impl Controller for VolumeProtection {
    type Observed = Observed;
    const NAME: &'static str = "pv-protection-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        Volume::kind().into_iter().collect()
    }

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let is_volume = Volume::kind().is_some_and(|kind| change.kind == CachedKind::Untyped(kind));
        change.new.iter().filter(|_| is_volume).map(|meta| Key::new("", &meta.name)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        Volume::kind().map(|kind| caches.untyped_keys(kind)).unwrap_or_default()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let volume = find_volume(caches, &key.name)?;
        let usage = if volume.phase == "Bound" { Usage::InUse } else { Usage::Unused };
        Some(Observed { object: volume.object().clone(), finalizer: PV_PROTECTION, usage })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        plan(observed)
    }
}

impl Controller for AttributesClassProtection {
    type Observed = Observed;

    const NAME: &'static str = "vac-protection-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        attributes_class_users().chain(attributes_class_kind()).collect()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        match change.kind {
            CachedKind::Untyped(kind) if self.schema_defined_kinds().contains(&kind) => self.all_keys(caches),
            _ => Vec::new(),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        attributes_class_kind().map(|kind| caches.untyped_keys(kind)).unwrap_or_default()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let object = caches.find(CachedKind::Untyped(attributes_class_kind()?), "", &key.name)?;
        let names_class = |user: &Object| {
            let Object::Kept(user) = user else { return false };
            let paths = ["spec.volumeAttributesClassName", "status.currentVolumeAttributesClassName"];
            paths.into_iter().filter_map(|path| user.at(path)?.as_str()).any(|name| name == object.meta().name)
        };
        let mut users = attributes_class_users().flat_map(|kind| caches.untyped.all(kind));
        let is_kept = object.meta().deletion_timestamp.is_none() || users.any(|user| names_class(&user.0));
        Some(Observed { object, finalizer: VAC_PROTECTION, usage: if is_kept { Usage::InUse } else { Usage::Unused } })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        plan(observed)
    }
}

fn attributes_class_kind() -> Option<Kind> {
    Kind::find("storage.k8s.io", "volumeattributesclasses")
}

fn attributes_class_users() -> impl Iterator<Item = Kind> {
    Volume::kind().into_iter().chain([PersistentVolumeClaim::kind()])
}

/// Returns whether any pod uses a terminating claim. `cache_synced` tells whether the pod cache has caught up with the
/// claim's deletion.
fn claim_usage<'a>(claim: &PersistentVolumeClaim, pods: impl Iterator<Item = &'a Pod>, cache_synced: bool) -> Usage {
    let mut found = Usage::Unused;
    for pod in pods.filter(|pod| uses(pod, claim)) {
        if !pod.spec.node_name.is_empty() {
            return Usage::InUse;
        }
        // The cache shows this pod as unscheduled. If the cache is stale, the pod may have been scheduled since.
        if !cache_synced {
            found = Usage::Unknown;
        }
    }
    found
}

fn uses(pod: &Pod, claim: &PersistentVolumeClaim) -> bool {
    let meta = &pod.metadata;
    // As in Kubernetes, a force-deleted pod does not count as a user of its own ephemeral claim. The kubelet has
    // finished with the pod, and the pod's deletion may be waiting for the claim's deletion.
    let is_shut_down = meta.deletion_timestamp.is_some() && meta.deletion_grace_period_seconds == Some(0);
    claims(pod).any(|used| {
        used.name == claim.metadata.name && (!used.is_ephemeral || (!is_shut_down && check_owner(pod, claim).is_ok()))
    })
}

fn plan(observed: Observed) -> Plan {
    let Observed { mut object, finalizer, usage } = observed;
    let meta = object.meta();
    let is_protected = meta.finalizers.iter().any(|name| name == finalizer);
    let action = match (meta.deletion_timestamp.is_some(), is_protected, usage) {
        (true, true, Usage::Unused) => Action::DropFinalizer {
            kind: object.kind(),
            namespace: meta.namespace.clone(),
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            finalizer,
        },
        (true, true, Usage::Unknown) => return Plan { requeue_after: Some(CACHE_SYNC_RETRY), ..Plan::default() },
        // The apiserver adds the finalizer to new objects, but this object was created by an earlier version that did
        // not.
        (false, false, _) => {
            object.meta_mut().finalizers.push(finalizer.to_owned());
            Action::Update(Box::new(object))
        }
        _ => return Plan::default(),
    };
    Plan::of(vec![action])
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn claim(json: Value) -> PersistentVolumeClaim {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn finalizer_is_removed_after_last_use() {
        let none = json!([]);
        let own = json!([PVC_PROTECTION]);
        for (is_terminating, finalizers, usage, expected) in [
            (false, &none, Usage::InUse, "added"),
            (false, &own, Usage::InUse, ""),
            (true, &own, Usage::InUse, ""),
            (true, &own, Usage::Unused, "dropped"),
            (true, &own, Usage::Unknown, "later"),
            (true, &none, Usage::Unused, ""),
        ] {
            let mut claim = claim(json!({"metadata": {"name": "c", "finalizers": finalizers}}));
            claim.metadata.deletion_timestamp = is_terminating.then(Default::default);
            let plan = plan(Observed { object: claim.into(), finalizer: PVC_PROTECTION, usage });
            let done = match plan.actions.first() {
                Some(Action::Update(object)) if object.meta().finalizers == [PVC_PROTECTION] => "added",
                Some(Action::DropFinalizer { finalizer: PVC_PROTECTION, .. }) => "dropped",
                None if plan.requeue_after.is_some() => "later",
                None => "",
                Some(other) => unreachable!("{other:?}"),
            };
            assert_eq!(done, expected, "{is_terminating} {finalizers} {usage:?}");
        }
    }

    /// Kubernetes issue 76703: a claim was deleted although a pod had just been scheduled, because the cache was stale.
    #[test]
    fn claim_is_in_use_only_by_scheduled_pods() {
        let own = claim(json!({"metadata": {"name": "p-v", "ownerReferences":
            [{"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "u", "controller": true}]}}));
        let named = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "p-v"}}]);
        let ephemeral = json!([{"name": "v", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}]);
        for (node, uid, volumes, cache_synced, expected) in [
            ("a", "x", &named, true, Usage::InUse),
            ("", "x", &named, true, Usage::Unused),
            ("", "x", &named, false, Usage::Unknown),
            ("a", "x", &json!([]), false, Usage::Unused),
            ("a", "u", &ephemeral, true, Usage::InUse),
            ("a", "x", &ephemeral, true, Usage::Unused),
        ] {
            let json = json!({"metadata": {"name": "p", "uid": uid}, "spec": {"nodeName": node, "volumes": volumes}});
            let pod: Pod = serde_json::from_value(json.clone()).unwrap();
            assert_eq!(claim_usage(&own, [&pod].into_iter(), cache_synced), expected, "{json}");
        }
    }
}

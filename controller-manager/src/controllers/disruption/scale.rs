//! Finds the replica count of a pod's controller, which can be any object with a scale subresource.

use squall_api::disruption::{Scale, scaled};
use squall_api::kinds::CustomObject;
use squall_api::metav1::v1::OwnerReference;
use squall_api::{Kind, Object};

use crate::runtime::Caches;

/// Returns the scale that determines how many pods `owner` should have, or `None` if `owner` has been deleted. For
/// example, a ReplicaSet that belongs to a Deployment uses the Deployment's scale. Fails if the owner's kind has no
/// scale subresource.
pub fn of_controller(caches: &Caches, namespace: &str, owner: &OwnerReference) -> Result<Option<Scale>, String> {
    let Some(kind) = caches.kind_of(&owner.api_version, &owner.kind) else {
        return Err(format!("no matches for kind {:?} in version {:?}", owner.kind, owner.api_version));
    };
    if !has_scale(caches, kind.kind()) {
        return Err(format!("{} does not implement the scale subresource", kind.info().plural_group()));
    }
    let Some(found) = scaled(namespace, owner, |namespace, owner| find(caches, namespace, owner)) else {
        return Ok(None);
    };
    Ok(Some(Scale { uid: found.meta().uid.clone(), replicas: replicas(caches, found)? }))
}

fn find(caches: &Caches, namespace: &str, owner: &OwnerReference) -> Option<Object> {
    let kind = caches.kind_of(&owner.api_version, &owner.kind)?;
    caches.find(kind, namespace, &owner.name).filter(|found| found.meta().uid == owner.uid)
}

fn has_scale(caches: &Caches, kind: Kind) -> bool {
    match kind {
        Kind::Custom(_) => spec_replicas_path(caches, kind).is_some(),
        _ => kind.has_subresource("scale"),
    }
}

fn replicas(caches: &Caches, mut object: Object) -> Result<i32, String> {
    match &mut object {
        Object::Kept(object) => Ok(object.scale().map_or(0, |(desired, ..)| desired)),
        Object::Custom(object) => custom_replicas(caches, object),
        other => Ok(other.replicas_mut().and_then(|replicas| *replicas).unwrap_or(1)),
    }
}

fn custom_replicas(caches: &Caches, object: &CustomObject) -> Result<i32, String> {
    let path = spec_replicas_path(caches, Kind::Custom(object.kind())).unwrap_or_default();
    let number = object.at(&path).and_then(|value| value.as_i64()).and_then(|number| i32::try_from(number).ok());
    number.ok_or_else(|| format!("the spec replicas field {path:?} does not exist"))
}

/// Returns the `specReplicasPath` of a custom resource, if it has a scale subresource.
fn spec_replicas_path(caches: &Caches, kind: Kind) -> Option<String> {
    let definition = caches.definitions.get("", &kind.info().plural_group())?;
    let version = definition.spec.versions.iter().find(|version| version.name == kind.info().version)?;
    Some(version.subresources.as_ref()?.scale.as_ref()?.spec_replicas_path.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Untyped;
    use serde_json::json;
    use squall_api::apps::v1::{Deployment, ReplicaSet};

    /// Returns caches that contain a Deployment with its ReplicaSet, a ReplicaSet whose Deployment is deleted, a
    /// ReplicaSet that a Rollout owns, and a StatefulSet.
    fn caches() -> Caches {
        let caches = Caches::new();
        let meta = |name: &str| json!({"namespace": "a", "name": name, "uid": name});
        let owned = |name: &str, kind: &str, owner: &str| {
            let mut meta = meta(name);
            meta["ownerReferences"] =
                json!([{"apiVersion": "apps/v1", "kind": kind, "name": owner, "uid": owner, "controller": true}]);
            meta
        };
        let deployment = json!({"metadata": meta("web"), "spec": {"replicas": 7}});
        caches.deployments.insert_for_test(serde_json::from_value::<Deployment>(deployment).unwrap(), 1);
        for meta in
            [owned("web-1", "Deployment", "web"), owned("lost", "Deployment", "gone"), owned("ro", "Rollout", "r")]
        {
            let set = json!({"metadata": meta, "spec": {"replicas": 3}});
            caches.replica_sets.insert_for_test(serde_json::from_value::<ReplicaSet>(set).unwrap(), 1);
        }
        let kind = Kind::of_manifest("apps/v1", "StatefulSet").unwrap();
        let set = json!({"metadata": meta("db"), "spec": {"replicas": 2}});
        caches.untyped.cache(kind).unwrap().insert_for_test(Untyped(Object::from_json(kind, set).unwrap()), 1);
        caches
    }

    #[test]
    fn scale_is_found_for_any_scalable_owner() {
        let caches = caches();
        let scale = |uid: &str, replicas| Ok(Some(Scale { uid: uid.to_owned(), replicas }));
        for (api_version, kind, name, uid, expected) in [
            ("apps/v1", "ReplicaSet", "web-1", "web-1", scale("web", 7)),
            ("apps/v1", "ReplicaSet", "lost", "lost", scale("lost", 3)),
            ("apps/v1", "ReplicaSet", "ro", "ro", scale("ro", 3)),
            ("apps/v1", "StatefulSet", "db", "db", scale("db", 2)),
            ("apps/v1", "StatefulSet", "db", "earlier", Ok(None)),
            ("apps/v1", "ReplicaSet", "none", "none", Ok(None)),
            ("apps/v1", "DaemonSet", "d", "d", Err("daemonsets.apps does not implement the scale subresource")),
            ("v1", "Node", "n", "n", Err("nodes does not implement the scale subresource")),
            ("example.com/v1", "Robot", "r", "r", Err("no matches for kind \"Robot\" in version \"example.com/v1\"")),
        ] {
            let owner = OwnerReference {
                api_version: api_version.to_owned(),
                kind: kind.to_owned(),
                name: name.to_owned(),
                uid: uid.to_owned(),
                controller: Some(true),
                ..OwnerReference::default()
            };
            assert_eq!(of_controller(&caches, "a", &owner), expected.map_err(str::to_owned), "{kind} {name} {uid}");
        }
    }
}

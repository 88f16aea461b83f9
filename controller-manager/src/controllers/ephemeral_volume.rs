//! Creates the PersistentVolumeClaims for generic ephemeral volumes. The pod owns these claims, so they are deleted
//! with the pod.

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::core::v1::{PersistentVolumeClaim, Pod, Volume};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::OneKind;
use squall_api::meta::{controller_of, controller_reference};

use super::persistent_volume::pods::check_owner;
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Creates the claims of ephemeral volumes.
pub struct EphemeralVolumeController;

/// A pod and the existing claims of its ephemeral volumes.
pub struct Observed {
    pod: Arc<Pod>,
    claims: Vec<PersistentVolumeClaim>,
    /// The error of the previous reconciliation, if it failed to create a claim.
    failure: Option<String>,
}

/// Returns the ephemeral volumes of a pod, each with the name of its claim.
fn ephemeral_volumes(pod: &Pod) -> impl Iterator<Item = (&Volume, String)> {
    let volumes = pod.spec.volumes.iter().filter(|volume| volume.volume_source.ephemeral.is_some());
    volumes.map(move |volume| (volume, format!("{}-{}", pod.metadata.name, volume.name)))
}

impl Controller for EphemeralVolumeController {
    type Observed = Observed;
    const NAME: &'static str = "ephemeral_volume";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![PersistentVolumeClaim::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let Some(meta) = change.latest() else { return Vec::new() };
        let is_deleted = change.new.is_none();
        let name = match change.kind {
            CachedKind::Pod if !is_deleted => &meta.name,
            CachedKind::Untyped(kind) if is_deleted && kind == PersistentVolumeClaim::kind() => {
                let Some(owner) = controller_of(meta) else { return Vec::new() };
                &owner.name
            }
            _ => return Vec::new(),
        };
        let pod = caches.pods.get(&meta.namespace, name).filter(|pod| ephemeral_volumes(pod).next().is_some());
        pod.map(|_| Key::new(&meta.namespace, name)).into_iter().collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let pods = caches.pods.all();
        let pods = pods.iter().filter(|pod| ephemeral_volumes(pod).next().is_some());
        pods.map(|pod| Key::new(&pod.metadata.namespace, &pod.metadata.name)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Observed> {
        let pod = caches.pods.get(&key.namespace, &key.name)?;
        let claims = ephemeral_volumes(&pod).filter_map(|(_, name)| caches.get_as(&key.namespace, &name)).collect();
        Some(Observed { pod, claims, failure: failure.map(str::to_owned) })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        plan(&observed)
    }
}

fn plan(Observed { pod, claims, failure }: &Observed) -> Plan {
    let mut actions = Vec::new();
    if pod.metadata.deletion_timestamp.is_some() {
        return Plan::default();
    }
    for (volume, name) in ephemeral_volumes(pod) {
        let found = claims.iter().find(|claim| claim.metadata.name == name);
        let problem = match found {
            Some(claim) => check_owner(pod, claim).err(),
            None => failure.as_ref().map(|failure| format!("create PVC {name}: {failure}")),
        };
        if let Some(problem) = problem {
            actions.push(Action::Record(EventRecord {
                object: ObjectId::of(pod.as_ref()),
                event_type: EventType::Warning,
                reason: "FailedBinding",
                message: format!("ephemeral volume {}: {problem}", volume.name),
            }));
        }
        if found.is_none() {
            actions.push(Action::Create(Box::new(claim(pod, volume, name).into())));
        }
    }
    Plan::of(actions)
}

fn claim(pod: &Pod, volume: &Volume, name: String) -> PersistentVolumeClaim {
    let source = volume.volume_source.ephemeral.clone().unwrap_or_default();
    let template = source.volume_claim_template.unwrap_or_default();
    let mut claim = PersistentVolumeClaim { spec: template.spec, ..PersistentVolumeClaim::default() };
    claim.metadata.name = name;
    claim.metadata.namespace.clone_from(&pod.metadata.namespace);
    claim.metadata.labels = template.metadata.labels;
    claim.metadata.annotations = template.metadata.annotations;
    claim.metadata.owner_references.push(controller_reference(pod));
    claim
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn claim_is_created_only_for_ephemeral_volumes() {
        let template = json!({"metadata": {"labels": {"a": "b"}}, "spec": {"storageClassName": "fast"}});
        let pod: Pod = serde_json::from_value(json!({"metadata": {"name": "p", "namespace": "n", "uid": "u"},
            "spec": {"volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}, {"name": "w", "emptyDir": {}}]}}))
        .unwrap();
        let mut observed = Observed { pod: Arc::new(pod), claims: Vec::new(), failure: None };
        let Some(Action::Create(object)) = plan(&observed).actions.pop() else {
            unreachable!("expected a claim to be created")
        };
        let claim = PersistentVolumeClaim::try_from(*object).unwrap();
        assert_eq!((claim.metadata.name.as_str(), claim.metadata.labels["a"].as_str()), ("p-v", "b"));
        assert_eq!(claim.spec.storage_class_name.as_deref(), Some("fast"));
        observed.claims = vec![claim];
        assert_eq!(plan(&observed), Plan::default());
        observed.claims[0].metadata.owner_references.clear();
        let Some(Action::Record(event)) = plan(&observed).actions.pop() else { unreachable!("expected an event") };
        assert_eq!(event.message, "ephemeral volume v: PVC n/p-v was not created for pod n/p (pod is not owner)");
    }
}

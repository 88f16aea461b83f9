//! The index of a [`World`](super::World), which spares the checks of a change from visiting unrelated objects.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use squall_api::core::v1::{Pod, Volume};
use squall_api::labels::Labels;
use squall_api::meta;

use super::Subject;
use super::world::SERVICE_NAME_LABEL;

/// Something by which objects are found.
#[derive(Clone, Copy, Hash)]
pub enum Term<'a> {
    /// The pods and ReplicaSets whose controller has this UID.
    Controller(&'a str),
    /// The Services, claims and namespaces with this name, and the EndpointSlices of such a Service.
    Name { namespace: &'a str, name: &'a str },
    /// The pods that use this claim.
    Claim { namespace: &'a str, name: &'a str },
    /// The pods with this label, and the workloads whose template has it.
    Label { namespace: &'a str, key: &'a str, value: &'a str },
    /// The warning Events about the object with this UID.
    Warning(&'a str),
}

/// The UIDs of objects by the hashes of their terms. Hashes may collide, so a lookup only returns candidates.
#[derive(Debug, Clone, Default)]
pub struct Index(BTreeMap<u64, BTreeSet<String>>);

impl Index {
    /// Follows a change of an object. `None` means that the object does not exist.
    pub fn update(&mut self, uid: &str, before: Option<&Subject>, after: Option<&Subject>) {
        let [before, after] = [before, after].map(|object| object.map(hashes).unwrap_or_default());
        if before == after {
            return;
        }
        for hash in before {
            if self.0.get_mut(&hash).is_some_and(|uids| uids.remove(uid) && uids.is_empty()) {
                self.0.remove(&hash);
            }
        }
        for hash in after {
            self.0.entry(hash).or_default().insert(uid.to_owned());
        }
    }

    /// Returns the UIDs of the objects that may have a term.
    pub fn get(&self, term: Term<'_>) -> &BTreeSet<String> {
        static NONE: BTreeSet<String> = BTreeSet::new();
        self.0.get(&hash(term)).unwrap_or(&NONE)
    }
}

/// Returns the names of the claims that a pod uses.
pub fn claims_of(pod: &Pod) -> impl Iterator<Item = String> {
    let name =
        move |volume: &Volume| match (&volume.volume_source.persistent_volume_claim, &volume.volume_source.ephemeral) {
            (Some(source), _) => Some(source.claim_name.clone()),
            (None, Some(_)) => Some(format!("{}-{}", pod.metadata.name, volume.name)),
            (None, None) => None,
        };
    pod.spec.volumes.iter().filter_map(name)
}

fn hashes(object: &Subject) -> Vec<u64> {
    let meta = object.meta();
    let namespace = &meta.namespace;
    let name = |name| hash(Term::Name { namespace, name });
    let labels =
        |labels: &Labels| Vec::from_iter(labels.iter().map(|(key, value)| hash(Term::Label { namespace, key, value })));
    let controller = || meta::controller_of(meta).map(|owner| hash(Term::Controller(&owner.uid)));
    match object {
        Subject::Pod(pod) => {
            let claims = claims_of(pod).map(|name| hash(Term::Claim { namespace, name: &name }));
            labels(&meta.labels).into_iter().chain(controller()).chain(claims).collect()
        }
        Subject::ReplicaSet(_) => Vec::from_iter(controller()),
        Subject::Deployment(it) => labels(&it.spec.template.metadata.labels),
        Subject::StatefulSet(it) => labels(&it.spec.template.metadata.labels),
        Subject::ReplicationController(it) => {
            it.spec.template.as_ref().map(|template| labels(&template.metadata.labels)).unwrap_or_default()
        }
        Subject::Service(_) | Subject::PersistentVolumeClaim(_) | Subject::Namespace(_) => vec![name(&meta.name)],
        Subject::EndpointSlice(_) => Vec::from_iter(meta.labels.get(SERVICE_NAME_LABEL).map(|service| name(service))),
        Subject::Event(event) if event.r#type == "Warning" => vec![hash(Term::Warning(&event.involved_object.uid))],
        Subject::Event(_)
        | Subject::Lease(_)
        | Subject::DaemonSet(_)
        | Subject::Job(_)
        | Subject::CronJob(_)
        | Subject::Node(_)
        | Subject::ArgoRollout(_) => Vec::new(),
    }
}

fn hash(term: Term<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    term.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::{Value, json};
    use squall_api::kinds::{Meta, is_pod_active, is_pod_ready};

    use super::*;
    use crate::history::{Change, ChangeType, PodCounts, World};

    /// Returns a change to one of a few objects, whose properties all come from the same few names.
    fn random_change(random: &mut fastrand::Rng) -> Change {
        let (kind, number) = (random.u8(..6), random.u8(..4));
        let mut name = || random.choice(["a", "b"]);
        let labels = json!({"x": name(), "y": name(), SERVICE_NAME_LABEL: name()});
        let metadata = json!({
            "uid": format!("{kind}{number}"), "namespace": name(), "name": name(), "labels": labels,
            "ownerReferences": [{"uid": name(), "controller": true}],
        });
        let (claim, about) = (name(), name());
        let phase = random.choice(["Running", "Failed"]);
        let object = json!({
            "metadata": metadata, "type": random.choice(["Normal", "Warning"]), "involvedObject": {"uid": about},
            "spec": {"template": {"metadata": {"labels": labels}}, "volumes": [{"persistentVolumeClaim": {"claimName": claim}}]},
            "status": {"phase": phase, "conditions": [{"type": "Ready", "status": random.choice(["True", "False"])}]},
        });
        fn parse<K: serde::de::DeserializeOwned>(object: Value) -> std::sync::Arc<K> {
            serde_json::from_value::<K>(object).unwrap().into()
        }
        let object = match kind {
            0 => Subject::Pod(parse(object)),
            1 => Subject::Deployment(parse(object)),
            2 => Subject::Service(parse(object)),
            3 => Subject::EndpointSlice(parse(object)),
            4 => Subject::Event(parse(object)),
            _ => Subject::PersistentVolumeClaim(parse(object)),
        };
        let change_type = if random.u8(..3) == 0 { ChangeType::Removed } else { ChangeType::Stored };
        Change { revision: 1, object, change_type, at: Duration::ZERO }
    }

    fn uids<'a, K: Meta + 'a>(objects: impl IntoIterator<Item = &'a K>) -> Vec<&'a String> {
        objects.into_iter().map(|object| &object.meta().uid).collect()
    }

    #[test]
    fn lookups_agree_with_scans() {
        let (mut world, mut random) = (World::default(), fastrand::Rng::with_seed(1));
        for _ in 0..3_000 {
            world.apply(&random_change(&mut random));
            let is_named = |meta: &squall_api::metav1::v1::ObjectMeta| meta.namespace == "a" && meta.name == "b";
            assert_eq!(world.service("a", "b"), world.services().find(|it| is_named(&it.metadata)));
            assert_eq!(world.claim("a", "b"), world.claims().find(|it| is_named(&it.metadata)));
            let slices = world.slices().filter(|it| crate::history::world::is_slice_of(it, "a", "b"));
            assert_eq!(uids(world.slices_of("a", "b")), uids(slices));
            let warnings = world.events().filter(|it| it.r#type == "Warning" && it.involved_object.uid == "a");
            assert_eq!(uids(world.warnings_about("a")), uids(warnings));
            let users = world.pods().filter(|it| it.metadata.namespace == "a" && claims_of(it).any(|name| name == "b"));
            assert_eq!(uids(world.pods_with_claim("a", "b")), uids(users));

            let owned = || world.pods().filter(|pod| pod.metadata.owner_references[0].uid == "a");
            assert_eq!(uids(world.pods_of("a")), uids(owned()));
            let active = || owned().filter(|pod| is_pod_active(pod));
            let counts =
                PodCounts { active: active().count(), ready: active().filter(|pod| is_pod_ready(pod)).count() };
            assert_eq!(world.counts_of("a"), counts);
            assert_eq!(world.counts().active, world.active_pods().count());

            let selector = Labels::from([("x", "a"), ("y", "b")].map(|(key, value)| (key.into(), value.into())));
            let wanted = world.deployments().map(|it| &it.metadata).chain(world.active_pods().map(|it| &it.metadata));
            let mut wanted = wanted.filter(|meta| meta.namespace == "a");
            let is_wanted = wanted.any(|meta| meta.labels["x"] == "a" && meta.labels["y"] == "b");
            assert_eq!(world.wants_pods("a", &selector), is_wanted);
        }
    }
}

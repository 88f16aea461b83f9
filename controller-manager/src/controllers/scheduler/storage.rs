//! Volume binding in the scheduler (Kubernetes: `VolumeBinding`). Decides which nodes can access a pod's volumes, and
//! where volumes can be found or provisioned for its `WaitForFirstConsumer` claims.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use squall_api::core::v1::{Node, PersistentVolumeClaim, Pod};
use squall_collections::Order;

use crate::controllers::persistent_volume::annotations::{BIND_COMPLETED, SELECTED_NODE};
use crate::controllers::persistent_volume::binding::with_claim_ref;
use crate::controllers::persistent_volume::cached::{find_class, find_volume, kinds, unbound_volumes};
use crate::controllers::persistent_volume::class::{StorageClass, class_of};
use crate::controllers::persistent_volume::matching::{Search, find_best_match, requested_size};
use crate::controllers::persistent_volume::pods;
use crate::controllers::persistent_volume::volume::Volume;
use crate::runtime::{Action, CachedKind, Caches};

const READ_WRITE_ONCE_POD: &str = "ReadWriteOncePod";

/// The claims of all waiting pods, with their volumes and StorageClasses.
#[derive(Default)]
pub struct Storage {
    /// The claims, by namespace and name.
    claims: HashMap<(String, String), Arc<PersistentVolumeClaim>>,
    /// The bound and candidate volumes of the claims, by name.
    volumes: BTreeMap<String, Volume>,
    /// The StorageClasses, by name.
    classes: HashMap<String, StorageClass>,
    /// The nodes selected in this round, by claim UID.
    selected_nodes: HashMap<String, String>,
    /// The names of the volumes assigned in this round.
    assigned_volumes: HashSet<String>,
}

/// The claims of a schedulable pod.
#[derive(Default)]
pub struct Claims {
    /// The bound claims.
    bound: Vec<Arc<PersistentVolumeClaim>>,
    /// The unbound `WaitForFirstConsumer` claims.
    delayed: Vec<Arc<PersistentVolumeClaim>>,
}

/// How a `WaitForFirstConsumer` claim gets its volume.
enum VolumeSource<'a> {
    /// A node is already selected for the claim, and the PersistentVolume controller is binding it.
    InProgress,
    /// The claim is bound to this existing volume.
    Existing(&'a Volume),
    /// A volume is provisioned for the pod's node.
    Provision,
}

impl Claims {
    /// Returns whether the pod must wait for a volume after its node is chosen.
    pub fn has_unbound(&self) -> bool {
        !self.delayed.is_empty()
    }

    /// Returns whether any of the `scheduled` pods uses one of the `ReadWriteOncePod` claims.
    pub fn are_in_use<'a>(&self, mut scheduled: impl Iterator<Item = &'a Pod>) -> bool {
        let is_exclusive = |claim: &&Arc<PersistentVolumeClaim>| {
            claim.spec.access_modes.iter().any(|mode| mode == READ_WRITE_ONCE_POD)
        };
        let exclusive: Vec<&Arc<PersistentVolumeClaim>> =
            self.bound.iter().chain(&self.delayed).filter(is_exclusive).collect();
        let uses = |pod: &Pod| {
            let is_used_by_pod = |claim: &&Arc<PersistentVolumeClaim>| {
                claim.metadata.namespace == pod.metadata.namespace && pods::uses(pod, &claim.metadata.name)
            };
            exclusive.iter().any(is_used_by_pod)
        };
        !exclusive.is_empty() && scheduled.any(uses)
    }
}

impl Storage {
    /// Returns whether the storage caches have completed their initial sync.
    pub fn is_synced(caches: &Caches) -> bool {
        kinds().into_iter().all(|kind| caches.reached(CachedKind::Untyped(kind)) > 0)
    }

    /// Collects the claims of the `waiting` pods, with their volumes and StorageClasses.
    pub fn of(waiting: &[Arc<Pod>], caches: &Caches) -> Self {
        let mut storage = Self::default();
        for pod in waiting {
            for used in pods::claims(pod) {
                let namespace = &pod.metadata.namespace;
                if let Some(claim) = caches.get_as(namespace, &used.name) {
                    storage.add(claim, caches);
                }
            }
        }
        let is_unbound = |claim: &Arc<PersistentVolumeClaim>| {
            claim.spec.volume_name.is_empty()
                && storage.classes.get(class_of(claim)).is_some_and(|class| class.waits_for_consumer)
        };
        if storage.claims.values().any(is_unbound) {
            let unbound = unbound_volumes(caches).into_iter().map(|volume| (volume.name().to_owned(), volume));
            storage.volumes.extend(unbound);
        }
        storage
    }

    fn add(&mut self, claim: PersistentVolumeClaim, caches: &Caches) {
        let volume = claim.spec.volume_name.as_str();
        let class = class_of(&claim);
        if let Some(volume) = find_volume(caches, volume) {
            self.volumes.insert(volume.name().to_owned(), volume);
        }
        if !self.classes.contains_key(class)
            && let Some(class) = find_class(caches, class)
        {
            self.classes.insert(class.name.clone(), class);
        }
        self.claims.insert((claim.metadata.namespace.clone(), claim.metadata.name.clone()), Arc::new(claim));
    }

    /// Returns the claims of a pod. Fails, in Kubernetes' wording, if the claims prevent scheduling on any node.
    pub fn claims(&self, pod: &Pod) -> Result<Claims, String> {
        let mut claims = Claims::default();
        let mut has_unbound = false;
        for pods::PodClaim { name, is_ephemeral } in pods::claims(pod) {
            let Some(claim) = self.claims.get(&(pod.metadata.namespace.clone(), name.clone())) else {
                let missing = format!("persistentvolumeclaim {name:?}");
                return Err(if is_ephemeral {
                    format!("waiting for ephemeral volume controller to create the {missing}")
                } else {
                    format!("{missing} not found")
                });
            };
            let volume = &claim.spec.volume_name;
            if claim.status.phase == "Lost" {
                let cause = "bound to non-existent persistentvolume";
                return Err(format!("persistentvolumeclaim {name:?} {cause} {volume:?}"));
            }
            if claim.metadata.deletion_timestamp.is_some() {
                return Err(format!("persistentvolumeclaim {name:?} is being deleted"));
            }
            if is_ephemeral {
                pods::check_owner(pod, claim)?;
            }
            let is_delayed = self.classes.get(class_of(claim)).is_some_and(|class| class.waits_for_consumer);
            match (volume.is_empty(), claim.metadata.annotations.contains_key(BIND_COMPLETED)) {
                (false, true) => claims.bound.push(claim.clone()),
                (true, _) if is_delayed => claims.delayed.push(claim.clone()),
                _ => has_unbound = true,
            }
        }
        if has_unbound { Err("pod has unbound immediate PersistentVolumeClaims".to_owned()) } else { Ok(claims) }
    }

    /// Returns why the pod's volumes exclude a node, in Kubernetes' wording.
    pub fn violations(&self, claims: &Claims, node: &Node) -> Vec<&'static str> {
        let volumes = || claims.bound.iter().map(|claim| self.volumes.get(&claim.spec.volume_name));
        let problems = [
            (
                volumes().flatten().any(|volume| !volume.is_accessible_from(node)),
                "node(s) didn't match PersistentVolume's node affinity",
            ),
            (
                self.volume_sources(&claims.delayed, node).is_none(),
                "node(s) didn't find available persistent volumes to bind",
            ),
            (
                volumes().any(|volume| volume.is_none()),
                "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)",
            ),
        ];
        problems.into_iter().filter(|(applies, _)| *applies).map(|(_, reason)| reason).collect()
    }

    /// Returns how each claim gets its volume if the pod runs on `node`, or `None` if any claim cannot get a volume.
    fn volume_sources<'a>(
        &'a self,
        delayed: &'a [Arc<PersistentVolumeClaim>],
        node: &Node,
    ) -> Option<Vec<(&'a PersistentVolumeClaim, VolumeSource<'a>)>> {
        let mut claims: Vec<&PersistentVolumeClaim> = delayed.iter().map(AsRef::as_ref).collect();
        // As in Kubernetes, match the smallest claims first, so that a small claim does not take the only large volume.
        claims.order_by_key(|claim| requested_size(claim));
        let mut taken: HashSet<&str> = HashSet::new();
        let mut sources = Vec::new();
        for claim in claims {
            let selected_node =
                self.selected_nodes.get(&claim.metadata.uid).or_else(|| claim.metadata.annotations.get(SELECTED_NODE));
            if let Some(selected_node) = selected_node {
                if *selected_node != node.metadata.name {
                    return None;
                }
                sources.push((claim, VolumeSource::InProgress));
                continue;
            }
            let is_unassigned =
                |volume: &&Volume| !self.assigned_volumes.contains(volume.name()) && !taken.contains(volume.name());
            let free = find_best_match(claim, self.volumes.values().filter(is_unassigned), Search::ForNode(node));
            if let Some(volume) = free {
                taken.insert(volume.name());
                sources.push((claim, VolumeSource::Existing(volume)));
                continue;
            }
            let class = self.classes.get(class_of(claim))?;
            if !class.can_provision() || !class.allows(node) {
                return None;
            }
            sources.push((claim, VolumeSource::Provision));
        }
        Some(sources)
    }

    /// Assigns volumes to a pod's claims for the chosen node. Returns the writes that make the PersistentVolume
    /// controller bind the claims.
    pub fn assign(&mut self, claims: &Claims, node: &Node) -> Vec<Action> {
        let mut actions = Vec::new();
        let mut assigned_volumes = Vec::new();
        let mut selected_nodes = Vec::new();
        for (claim, source) in self.volume_sources(&claims.delayed, node).unwrap_or_default() {
            match source {
                VolumeSource::InProgress => continue,
                VolumeSource::Existing(volume) => {
                    actions.extend(with_claim_ref(volume, claim).map(|volume| Action::Update(Box::new(volume))));
                    assigned_volumes.push(volume.name().to_owned());
                }
                VolumeSource::Provision => {
                    let mut changed = claim.clone();
                    changed.metadata.annotations.insert(SELECTED_NODE.to_owned(), node.metadata.name.clone());
                    actions.push(Action::Update(Box::new(changed.into())));
                }
            }
            selected_nodes.push((claim.metadata.uid.clone(), node.metadata.name.clone()));
        }
        self.assigned_volumes.extend(assigned_volumes);
        self.selected_nodes.extend(selected_nodes);
        actions
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::scheduler::tests::{node, plain_nodes, pod};
    use crate::controllers::scheduler::{Observed, plan};
    use jiff::Timestamp;
    use serde_json::{Value, json};
    use squall_api::Object;

    fn claim(name: &str, annotation: &str, overrides: &Value) -> PersistentVolumeClaim {
        let mut json = json!({"metadata": {"name": name, "namespace": "default", "uid": name, "annotations": {annotation: "yes"}},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
        json.as_object_mut().unwrap().extend(overrides.as_object().unwrap().clone());
        serde_json::from_value(json).unwrap()
    }

    fn bound(name: &str, mode: &str) -> PersistentVolumeClaim {
        claim(name, BIND_COMPLETED, &json!({"spec": {"volumeName": name, "accessModes": [mode]}}))
    }

    /// Builds a volume that is accessible only from `node`.
    fn volume(name: &str, node: &str) -> Volume {
        let term = json!({"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]});
        let json = json!({"metadata": {"name": name}, "status": {"phase": "Available"}, "spec": {"storageClassName": "new",
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}});
        Volume::read(&Object::from_json(Volume::kind().unwrap(), json).unwrap()).unwrap()
    }

    /// Builds a [`Storage`] in which class `new` waits for the first consumer and class `now` binds immediately.
    fn storage(claims: Vec<PersistentVolumeClaim>, volumes: Vec<Volume>) -> Storage {
        let class = |name: &str, waits_for_consumer| {
            let provisioner = "example.com/p".to_owned();
            (
                name.to_owned(),
                StorageClass { name: name.to_owned(), provisioner, waits_for_consumer, ..StorageClass::default() },
            )
        };
        let key = |claim: &PersistentVolumeClaim| (claim.metadata.namespace.clone(), claim.metadata.name.clone());
        Storage {
            claims: claims.into_iter().map(|claim| (key(&claim), Arc::new(claim))).collect(),
            volumes: volumes.into_iter().map(|volume| (volume.name().to_owned(), volume)).collect(),
            classes: HashMap::from([class("new", true), class("now", false)]),
            ..Storage::default()
        }
    }

    fn with_claim(name: &str, claim: &str) -> Arc<Pod> {
        let volumes = json!([{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]);
        pod(name, json!({"metadata": {"uid": name}, "spec": {"volumes": volumes}}))
    }

    /// Returns the planned writes, and the reason why a pod is unschedulable.
    fn planned(storage: Storage, waiting: Vec<Arc<Pod>>) -> (Vec<Action>, String) {
        let observed = Observed { nodes: plain_nodes(&["a", "b"]), waiting, storage, ..Observed::default() };
        let mut writes = Vec::new();
        let mut cause = String::new();
        for action in plan(observed, Timestamp::UNIX_EPOCH).actions {
            match action {
                Action::Concurrent(actions) => writes.extend(actions),
                Action::Record(event) => cause = event.message,
                _ => {}
            }
        }
        (writes, cause)
    }

    #[test]
    fn pod_reports_claim_that_blocks_scheduling() {
        let now = json!({"spec": {"storageClassName": "now"}});
        let lost = json!({"spec": {"volumeName": "v"}, "status": {"phase": "Lost"}});
        let terminating =
            json!({"metadata": {"name": "c", "namespace": "default", "deletionTimestamp": "2020-01-01T00:00:00Z"}});
        for (claims, reason) in [
            (vec![], "persistentvolumeclaim \"c\" not found"),
            (vec![claim("c", "a", &now)], "pod has unbound immediate PersistentVolumeClaims"),
            (vec![claim("c", "a", &lost)], "persistentvolumeclaim \"c\" bound to non-existent persistentvolume \"v\""),
            (vec![claim("c", "a", &terminating)], "persistentvolumeclaim \"c\" is being deleted"),
            (
                vec![bound("c", "ReadWriteOnce")],
                "2 node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)",
            ),
        ] {
            let (writes, cause) = planned(storage(claims, Vec::new()), vec![with_claim("1", "c")]);
            assert_eq!((writes.len(), cause), (0, format!("0/2 nodes are available: {reason}.")));
        }
        let ephemeral = json!([{"name": "v", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}]);
        let (_, cause) =
            planned(storage(Vec::new(), Vec::new()), vec![pod("p", json!({"spec": {"volumes": ephemeral}}))]);
        let expected = "waiting for ephemeral volume controller to create the persistentvolumeclaim \"p-v\"";
        assert_eq!(cause, format!("0/2 nodes are available: {expected}."));
    }

    #[test]
    fn pod_is_scheduled_where_its_volume_is_accessible() {
        let claims = || storage(vec![bound("c", "ReadWriteOnce")], vec![volume("c", "b")]);
        let (writes, _) = planned(claims(), vec![with_claim("1", "c")]);
        let [Action::WithEvent { action, .. }] = writes.as_slice() else { unreachable!("{writes:?}") };
        assert!(matches!(action.as_ref(), Action::Bind { node, .. } if node == "b"), "{action:?}");
        assert_eq!(
            claims().violations(&claims().claims(&with_claim("1", "c")).unwrap(), &node("a", json!({}))),
            ["node(s) didn't match PersistentVolume's node affinity"]
        );
    }

    #[test]
    fn first_consumer_selects_node_for_volume() {
        let new = json!({"spec": {"storageClassName": "new", "resources": {"requests": {"storage": "1Gi"}}}});
        let waiting = || vec![with_claim("1", "c"), with_claim("2", "c")];
        let (writes, cause) = planned(storage(vec![claim("c", "a", &new)], Vec::new()), waiting());
        let [Action::Update(written)] = writes.as_slice() else { unreachable!("{writes:?}") };
        assert_eq!((written.meta().annotations.contains_key(SELECTED_NODE), cause.as_str()), (true, ""));
        let selected = PersistentVolumeClaim::try_from(written.as_ref().clone()).unwrap();
        let (writes, cause) = planned(storage(vec![selected], Vec::new()), waiting());
        assert_eq!((writes.len(), cause.as_str()), (0, ""), "both wait for the volume");
        // An existing matching volume is preferred over provisioning.
        let (writes, _) = planned(
            storage(vec![claim("c", "a", &new)], vec![volume("free-a", "a"), volume("free-b", "b")]),
            waiting(),
        );
        let [Action::Update(written)] = writes.as_slice() else { unreachable!("{writes:?}") };
        assert!(written.meta().name.starts_with("free"), "{written:?}");
    }

    #[test]
    fn read_write_once_pod_claim_admits_one_pod() {
        let storage = storage(vec![bound("c", READ_WRITE_ONCE_POD)], vec![volume("c", "a")]);
        let (writes, cause) = planned(storage, vec![with_claim("1", "c"), with_claim("2", "c")]);
        let reason = "2 node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already \
                      in-use by another pod";
        assert_eq!((writes.len(), cause), (1, format!("0/2 nodes are available: {reason}.")));
    }
}

//! The state of the store at one revision.

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Namespace, Node, PersistentVolumeClaim, Pod, ReplicationController, Service};
use squall_api::discovery::v1::{Endpoint, EndpointSlice};
use squall_api::kinds::{Meta, is_pod_active, is_pod_ready};
use squall_api::labels::Labels;
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::index::{Index, Term, claims_of};
use super::{ArgoRollout, Change, ChangeType, Subject};

/// The EndpointSlice label that holds the name of the Service.
pub(super) const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";

/// The workload that an object belongs to, such as the Deployment of a pod. An object without a controller is its own
/// root.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Root<'a> {
    /// The root's UID.
    pub uid: &'a str,
    /// The root's name.
    pub name: &'a str,
}

/// Numbers of pods.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PodCounts {
    /// The pods that are neither terminated nor terminating.
    pub active: usize,
    /// The active pods that are ready.
    pub ready: usize,
}

/// Generates [`World`] from the recorded kinds and the field name for each kind.
macro_rules! world {
    ($($field:ident: $kind:ident),* $(,)?) => {
        /// All recorded objects, by UID.
        #[derive(Debug, Clone, Default)]
        pub struct World {
            $($field: BTreeMap<String, Arc<$kind>>,)*
            index: Index,
            counts: PodCounts,
            /// The counts of the controllers that have active pods, by UID.
            counts_by_controller: BTreeMap<String, PodCounts>,
        }

        impl World {
            /// Returns all objects.
            pub fn objects(&self) -> Vec<Subject> {
                let mut objects = Vec::new();
                $(objects.extend(self.$field.values().cloned().map(Subject::$kind));)*
                objects
            }

            fn put(&mut self, object: &Subject, change_type: ChangeType) -> Option<Subject> {
                match object {
                    $(Subject::$kind(new) => {
                        put(&mut self.$field, &new.metadata.uid, new, change_type).map(Subject::$kind)
                    })*
                }
            }
        }
    };
}

world! {
    deployments: Deployment,
    replica_sets: ReplicaSet,
    pods: Pod,
    controllers: ReplicationController,
    services: Service,
    slices: EndpointSlice,
    leases: Lease,
    events: Event,
    stateful_sets: StatefulSet,
    daemon_sets: DaemonSet,
    jobs: Job,
    cron_jobs: CronJob,
    claims: PersistentVolumeClaim,
    nodes: Node,
    namespaces: Namespace,
    argo_rollouts: ArgoRollout,
}

impl FromIterator<Subject> for World {
    fn from_iter<I: IntoIterator<Item = Subject>>(objects: I) -> Self {
        let mut world = Self::default();
        objects.into_iter().for_each(|object| drop(world.update(&object, ChangeType::Stored)));
        world
    }
}

impl World {
    /// Applies a change and returns the previous state of the object.
    pub fn apply(&mut self, change: &Change) -> Option<Subject> {
        self.update(&change.object, change.change_type)
    }

    fn update(&mut self, object: &Subject, change_type: ChangeType) -> Option<Subject> {
        let previous = self.put(object, change_type);
        let stored = Some(object).filter(|_| change_type == ChangeType::Stored);
        self.index.update(&object.meta().uid, previous.as_ref(), stored);
        self.count(stored, usize::saturating_add);
        self.count(previous.as_ref(), usize::saturating_sub);
        previous
    }

    /// Adds an active pod to the counts, or subtracts it.
    fn count(&mut self, object: Option<&Subject>, operation: fn(usize, usize) -> usize) {
        let Some(Subject::Pod(pod)) = object else { return };
        if !is_pod_active(pod) {
            return;
        }
        let change = |PodCounts { active, ready }| PodCounts {
            active: operation(active, 1),
            ready: operation(ready, is_pod_ready(pod).into()),
        };
        self.counts = change(self.counts);
        if let Some(owner) = meta::controller_of(&pod.metadata) {
            match change(self.counts_of(&owner.uid)) {
                PodCounts { active: 0, .. } => self.counts_by_controller.remove(&owner.uid),
                counts => self.counts_by_controller.insert(owner.uid.clone(), counts),
            };
        }
    }

    /// Returns the objects that may have a term, sorted by UID.
    fn find<'a, K>(
        &'a self,
        objects: &'a BTreeMap<String, Arc<K>>,
        term: Term<'_>,
    ) -> impl Iterator<Item = &'a K> + use<'a, K> {
        self.index.get(term).iter().filter_map(|uid| objects.get(uid)).map(Arc::as_ref)
    }

    fn named<'a, K: Meta>(
        &'a self,
        objects: &'a BTreeMap<String, Arc<K>>,
        namespace: &str,
        name: &str,
    ) -> Option<&'a K> {
        let mut candidates = self.find(objects, Term::Name { namespace, name });
        candidates.find(|object| object.meta().namespace == namespace && object.meta().name == name)
    }

    fn controlled<'a, K: Meta>(
        &'a self,
        objects: &'a BTreeMap<String, Arc<K>>,
        uid: &'a str,
    ) -> impl Iterator<Item = &'a K> {
        let is_controlled = move |object: &&K| meta::controller_of(object.meta()).is_some_and(|owner| owner.uid == uid);
        self.find(objects, Term::Controller(uid)).filter(is_controlled)
    }

    /// Returns the workload that an object belongs to.
    #[must_use]
    pub fn root_of<'a>(&'a self, object: &'a ObjectMeta) -> Root<'a> {
        let Some(owner) = meta::controller_of(object) else { return Root { uid: &object.uid, name: &object.name } };
        let owner = self.replica_set(&owner.uid).and_then(|set| meta::controller_of(&set.metadata)).unwrap_or(owner);
        Root { uid: &owner.uid, name: &owner.name }
    }

    /// Returns the pod with this UID.
    #[must_use]
    pub fn pod(&self, uid: &str) -> Option<&Pod> {
        self.pods.get(uid).map(Arc::as_ref)
    }

    /// Returns the namespace with this name.
    #[must_use]
    pub fn namespace(&self, name: &str) -> Option<&Namespace> {
        self.named(&self.namespaces, "", name)
    }

    /// Returns the Deployment with this UID.
    #[must_use]
    pub fn deployment(&self, uid: &str) -> Option<&Deployment> {
        self.deployments.get(uid).map(Arc::as_ref)
    }

    /// Returns the ReplicaSet with this UID.
    #[must_use]
    pub fn replica_set(&self, uid: &str) -> Option<&ReplicaSet> {
        self.replica_sets.get(uid).map(Arc::as_ref)
    }

    /// Returns the StatefulSet with this UID.
    #[must_use]
    pub fn stateful_set(&self, uid: &str) -> Option<&StatefulSet> {
        self.stateful_sets.get(uid).map(Arc::as_ref)
    }

    /// Returns all Deployments.
    pub fn deployments(&self) -> impl Iterator<Item = &Deployment> {
        self.deployments.values().map(Arc::as_ref)
    }

    /// Returns all Argo Rollouts.
    pub fn argo_rollouts(&self) -> impl Iterator<Item = &ArgoRollout> {
        self.argo_rollouts.values().map(Arc::as_ref)
    }

    /// Returns all ReplicaSets.
    pub fn replica_sets(&self) -> impl Iterator<Item = &ReplicaSet> {
        self.replica_sets.values().map(Arc::as_ref)
    }

    /// Returns all ReplicationControllers.
    pub fn controllers(&self) -> impl Iterator<Item = &ReplicationController> {
        self.controllers.values().map(Arc::as_ref)
    }

    /// Returns all StatefulSets.
    pub fn stateful_sets(&self) -> impl Iterator<Item = &StatefulSet> {
        self.stateful_sets.values().map(Arc::as_ref)
    }

    /// Returns all DaemonSets.
    pub fn daemon_sets(&self) -> impl Iterator<Item = &DaemonSet> {
        self.daemon_sets.values().map(Arc::as_ref)
    }

    /// Returns all Jobs.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.values().map(Arc::as_ref)
    }

    /// Returns the Job with this UID.
    #[must_use]
    pub fn job(&self, uid: &str) -> Option<&Job> {
        self.jobs.get(uid).map(Arc::as_ref)
    }

    /// Returns all CronJobs.
    pub fn cron_jobs(&self) -> impl Iterator<Item = &CronJob> {
        self.cron_jobs.values().map(Arc::as_ref)
    }

    /// Returns all PersistentVolumeClaims.
    pub fn claims(&self) -> impl Iterator<Item = &PersistentVolumeClaim> {
        self.claims.values().map(Arc::as_ref)
    }

    /// Returns the PersistentVolumeClaim with this namespace and name.
    #[must_use]
    pub fn claim(&self, namespace: &str, name: &str) -> Option<&PersistentVolumeClaim> {
        self.named(&self.claims, namespace, name)
    }

    /// Returns the pods that use a PersistentVolumeClaim.
    pub fn pods_with_claim<'a>(&'a self, namespace: &'a str, name: &'a str) -> impl Iterator<Item = &'a Pod> {
        let uses = move |pod: &&Pod| pod.metadata.namespace == namespace && claims_of(pod).any(|claim| claim == name);
        self.find(&self.pods, Term::Claim { namespace, name }).filter(uses)
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().map(Arc::as_ref)
    }

    /// Returns whether `namespace` is being deleted.
    #[must_use]
    pub fn is_namespace_terminating(&self, namespace: &str) -> bool {
        self.namespace(namespace).is_some_and(|namespace| namespace.metadata.deletion_timestamp.is_some())
    }

    /// Returns all Services.
    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.services.values().map(AsRef::as_ref)
    }

    /// Returns the Service with this namespace and name.
    #[must_use]
    pub fn service(&self, namespace: &str, name: &str) -> Option<&Service> {
        self.named(&self.services, namespace, name)
    }

    /// Returns the EndpointSlices of a Service.
    pub fn slices_of<'a>(&'a self, namespace: &'a str, service: &'a str) -> impl Iterator<Item = &'a EndpointSlice> {
        self.find(&self.slices, Term::Name { namespace, name: service })
            .filter(move |slice| is_slice_of(slice, namespace, service))
    }

    /// Returns the endpoints in all EndpointSlices of a Service.
    pub fn endpoints_of<'a>(&'a self, namespace: &'a str, service: &'a str) -> impl Iterator<Item = &'a Endpoint> {
        self.slices_of(namespace, service).flat_map(|slice| &slice.endpoints)
    }

    /// Returns all EndpointSlices.
    pub fn slices(&self) -> impl Iterator<Item = &EndpointSlice> {
        self.slices.values().map(Arc::as_ref)
    }

    /// Returns all events.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.values().map(Arc::as_ref)
    }

    /// Returns the warning Events about the object with this UID.
    pub fn warnings_about<'a>(&'a self, uid: &'a str) -> impl Iterator<Item = &'a Event> {
        self.find(&self.events, Term::Warning(uid)).filter(move |event| event.involved_object.uid == uid)
    }

    /// Returns the Leases of all elections.
    pub fn leases(&self) -> impl Iterator<Item = &Lease> {
        self.leases.values().map(Arc::as_ref)
    }

    /// Returns the Lease with this namespace and name.
    #[must_use]
    pub fn lease(&self, namespace: &str, name: &str) -> Option<&Lease> {
        self.leases().find(|lease| lease.metadata.namespace == namespace && lease.metadata.name == name)
    }

    /// Returns all pods.
    pub fn pods(&self) -> impl Iterator<Item = &Pod> {
        self.pods.values().map(Arc::as_ref)
    }

    /// Returns the Deployment that controls a ReplicaSet.
    #[must_use]
    pub fn owner_of(&self, set: &ReplicaSet) -> Option<&Deployment> {
        self.deployments.get(&meta::controller_of(&set.metadata)?.uid).map(Arc::as_ref)
    }

    /// Returns the ReplicaSet that controls a pod.
    #[must_use]
    pub fn set_of(&self, pod: &Pod) -> Option<&ReplicaSet> {
        self.replica_sets.get(&meta::controller_of(&pod.metadata)?.uid).map(Arc::as_ref)
    }

    /// Returns the ReplicaSets that a Deployment or an Argo Rollout controls.
    pub fn sets_of<'a>(&'a self, deployment_uid: &'a str) -> impl Iterator<Item = &'a ReplicaSet> {
        self.controlled(&self.replica_sets, deployment_uid)
    }

    /// Returns the pods that an owner controls.
    pub fn pods_of<'a>(&'a self, owner_uid: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.controlled(&self.pods, owner_uid)
    }

    /// Returns the pods of an owner that are neither terminated nor terminating.
    pub fn active_pods_of<'a>(&'a self, owner_uid: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.pods_of(owner_uid).filter(|pod| is_pod_active(pod))
    }

    /// Returns the pods that are neither terminated nor terminating.
    pub fn active_pods(&self) -> impl Iterator<Item = &Pod> {
        self.pods().filter(|pod| is_pod_active(pod))
    }

    /// Counts all pods.
    #[must_use]
    pub const fn counts(&self) -> PodCounts {
        self.counts
    }

    /// Counts the pods that an owner controls.
    #[must_use]
    pub fn counts_of(&self, owner_uid: &str) -> PodCounts {
        self.counts_by_controller.get(owner_uid).copied().unwrap_or_default()
    }

    /// Returns whether a namespace has an active pod with all these labels, or a workload that asks for one. An empty
    /// selector selects nothing.
    #[must_use]
    pub fn wants_pods(&self, namespace: &str, selector: &Labels) -> bool {
        let terms = selector.iter().map(|(key, value)| Term::Label { namespace, key, value });
        let Some(term) = terms.min_by_key(|term| self.index.get(*term).len()) else { return false };
        let is_selected = |owner: &ObjectMeta, pod: &ObjectMeta| {
            owner.namespace == namespace && selector.iter().all(|(key, value)| pod.labels.get(key) == Some(value))
        };
        let deployments =
            self.find(&self.deployments, term).map(|it| (&it.metadata, it.spec.replicas, &it.spec.template));
        let sets = self.find(&self.stateful_sets, term).map(|it| (&it.metadata, it.spec.replicas, &it.spec.template));
        let controllers = self
            .find(&self.controllers, term)
            .filter_map(|it| Some((&it.metadata, it.spec.replicas, it.spec.template.as_ref()?)));
        self.find(&self.pods, term).any(|pod| is_pod_active(pod) && is_selected(&pod.metadata, &pod.metadata))
            || deployments
                .chain(sets)
                .chain(controllers)
                .any(|(meta, replicas, template)| replicas != Some(0) && is_selected(meta, &template.metadata))
    }

    /// Returns whether a workload that can control pods, ReplicaSets or Jobs has this kind and UID. Returns `None` for a
    /// kind that is not recorded.
    #[must_use]
    pub fn has_workload(&self, kind: &str, uid: &str) -> Option<bool> {
        Some(match kind {
            "ReplicaSet" => self.replica_sets.contains_key(uid),
            "ReplicationController" => self.controllers.contains_key(uid),
            "Deployment" => self.deployments.contains_key(uid),
            "StatefulSet" => self.stateful_sets.contains_key(uid),
            "DaemonSet" => self.daemon_sets.contains_key(uid),
            "Job" => self.jobs.contains_key(uid),
            "CronJob" => self.cron_jobs.contains_key(uid),
            _ => return None,
        })
    }
}

pub(super) fn is_slice_of(slice: &EndpointSlice, namespace: &str, service: &str) -> bool {
    slice.metadata.namespace == namespace
        && slice.metadata.labels.get(SERVICE_NAME_LABEL).is_some_and(|name| name == service)
}

fn put<T>(objects: &mut BTreeMap<String, Arc<T>>, uid: &str, new: &Arc<T>, change_type: ChangeType) -> Option<Arc<T>> {
    match (change_type, objects.get_mut(uid)) {
        (ChangeType::Stored, Some(old)) => Some(std::mem::replace(old, new.clone())),
        (ChangeType::Stored, None) => objects.insert(uid.to_owned(), new.clone()),
        (ChangeType::Removed, _) => objects.remove(uid),
    }
}

#[cfg(test)]
mod tests {
    use squall_api::metav1::v1::OwnerReference;

    use super::*;

    fn metadata(uid: &str, owner: &str) -> ObjectMeta {
        let owner = OwnerReference {
            uid: owner.to_owned(),
            name: owner.to_owned(),
            controller: Some(true),
            ..Default::default()
        };
        ObjectMeta { uid: uid.to_owned(), owner_references: vec![owner], ..ObjectMeta::default() }
    }

    #[test]
    fn pod_belongs_to_its_current_controller() {
        let pod = |owner| Subject::Pod(Pod { metadata: metadata("pod", owner), ..Pod::default() }.into());
        let set = Subject::ReplicaSet(ReplicaSet { metadata: metadata("a", "web"), ..ReplicaSet::default() }.into());
        let counts = |world: &World| ["a", "b"].map(|owner| world.pods_of(owner).count());
        let mut world = World::from_iter([set, pod("a")]);
        assert_eq!(counts(&world), [1, 0]);
        assert_eq!(world.root_of(pod("a").meta()).name, "web");
        world.update(&pod("b"), ChangeType::Stored);
        assert_eq!(counts(&world), [0, 1]);
        world.update(&pod("b"), ChangeType::Removed);
        assert_eq!(counts(&world), [0, 0]);
    }
}

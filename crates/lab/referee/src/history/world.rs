//! The state of the store at one revision.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Namespace, Node, PersistentVolumeClaim, Pod, ReplicationController, Service};
use squall_api::discovery::v1::{Endpoint, EndpointSlice};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::{ArgoRollout, Change, ChangeType, Subject};

/// The EndpointSlice label that holds the name of the Service.
const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";

/// The workload that an object belongs to, such as the Deployment of a pod. An object without a controller is its own
/// root.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Root<'a> {
    /// The root's UID.
    pub uid: &'a str,
    /// The root's name.
    pub name: &'a str,
}

/// Generates [`World`] from the recorded kinds and the field name for each kind.
macro_rules! world {
    ($($field:ident: $kind:ident),* $(,)?) => {
        /// All recorded objects, by UID.
        #[derive(Debug, Clone, Default)]
        pub struct World {
            $($field: BTreeMap<String, Arc<$kind>>,)*
            /// The UIDs of the pods and ReplicaSets that have a controller, by the UID of that controller.
            controlled: BTreeMap<String, BTreeSet<String>>,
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
        let before = previous.as_ref().and_then(indexed_controller);
        let after = indexed_controller(object).filter(|_| change_type == ChangeType::Stored);
        if before != after {
            let uid = &object.meta().uid;
            if let Some(controller) = before
                && let Some(controlled) = self.controlled.get_mut(controller)
                && controlled.remove(uid)
                && controlled.is_empty()
            {
                self.controlled.remove(controller);
            }
            if let Some(controller) = after {
                self.controlled.entry(controller.to_owned()).or_default().insert(uid.clone());
            }
        }
        previous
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
        self.namespaces.values().map(Arc::as_ref).find(|namespace| namespace.metadata.name == name)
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

    /// Returns all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().map(Arc::as_ref)
    }

    /// Returns whether `namespace` is being deleted.
    #[must_use]
    pub fn is_namespace_terminating(&self, namespace: &str) -> bool {
        let mut namespaces = self.namespaces.values();
        namespaces.any(|one| one.metadata.name == namespace && one.metadata.deletion_timestamp.is_some())
    }

    /// Returns all Services.
    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.services.values().map(AsRef::as_ref)
    }

    /// Returns the Service with this namespace and name.
    #[must_use]
    pub fn service(&self, namespace: &str, name: &str) -> Option<&Service> {
        let mut services = self.services.values().map(Arc::as_ref);
        services.find(|service| service.metadata.namespace == namespace && service.metadata.name == name)
    }

    /// Returns the EndpointSlices of a Service.
    pub fn slices_of<'a>(&'a self, namespace: &'a str, service: &'a str) -> impl Iterator<Item = &'a EndpointSlice> {
        self.slices().filter(move |slice| is_slice_of(slice, namespace, service))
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
        self.controlled_by(deployment_uid).filter_map(|uid| self.replica_set(uid))
    }

    /// Returns the pods that an owner controls.
    pub fn pods_of<'a>(&'a self, owner_uid: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.controlled_by(owner_uid).filter_map(|uid| self.pods.get(uid)).map(Arc::as_ref)
    }

    fn controlled_by(&self, owner_uid: &str) -> impl Iterator<Item = &String> {
        self.controlled.get(owner_uid).into_iter().flatten()
    }

    /// Returns the pods of an owner that are neither terminated nor terminating.
    pub fn active_pods_of<'a>(&'a self, owner_uid: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.pods_of(owner_uid).filter(|pod| is_pod_active(pod))
    }

    /// Returns the pods that are neither terminated nor terminating.
    pub fn active_pods(&self) -> impl Iterator<Item = &Pod> {
        self.pods().filter(|pod| is_pod_active(pod))
    }

    /// Returns the number of ready pods that are not terminating.
    #[must_use]
    pub fn ready_pods(&self) -> usize {
        self.active_pods().filter(|pod| is_pod_ready(pod)).count()
    }
}

pub(super) fn is_slice_of(slice: &EndpointSlice, namespace: &str, service: &str) -> bool {
    slice.metadata.namespace == namespace
        && slice.metadata.labels.get(SERVICE_NAME_LABEL).is_some_and(|name| name == service)
}

/// Returns the UID of the controller of a pod or ReplicaSet.
fn indexed_controller(object: &Subject) -> Option<&str> {
    let is_indexed = matches!(object, Subject::Pod(_) | Subject::ReplicaSet(_));
    meta::controller_of(object.meta()).filter(|_| is_indexed).map(|owner| owner.uid.as_str())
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

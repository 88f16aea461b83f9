//! The state of the store at one revision.

use std::collections::BTreeMap;

use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Namespace, Node, PersistentVolumeClaim, Pod, ReplicationController, Service};
use squall_api::discovery::v1::{Endpoint, EndpointSlice};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::meta;

use super::{Change, ChangeType, Subject};

/// The EndpointSlice label that holds the name of the Service.
const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";

/// Generates [`World`] from the recorded kinds and the field name for each kind.
macro_rules! world {
    ($($field:ident: $kind:ident),* $(,)?) => {
        /// All recorded objects, by UID.
        #[derive(Debug, Clone, Default)]
        pub struct World {
            $($field: BTreeMap<String, Box<$kind>>,)*
        }

        impl World {
            /// Applies a change and returns the previous state of the object.
            pub fn apply(&mut self, change: &Change) -> Option<Subject> {
                match &change.object {
                    $(Subject::$kind(new) => {
                        put(&mut self.$field, &new.metadata.uid, new, change.change_type).map(Subject::$kind)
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
}

impl World {
    /// Returns all Deployments.
    pub fn deployments(&self) -> impl Iterator<Item = &Deployment> {
        self.deployments.values().map(Box::as_ref)
    }

    /// Returns all ReplicaSets.
    pub fn replica_sets(&self) -> impl Iterator<Item = &ReplicaSet> {
        self.replica_sets.values().map(Box::as_ref)
    }

    /// Returns all ReplicationControllers.
    pub fn controllers(&self) -> impl Iterator<Item = &ReplicationController> {
        self.controllers.values().map(Box::as_ref)
    }

    /// Returns all StatefulSets.
    pub fn stateful_sets(&self) -> impl Iterator<Item = &StatefulSet> {
        self.stateful_sets.values().map(Box::as_ref)
    }

    /// Returns all DaemonSets.
    pub fn daemon_sets(&self) -> impl Iterator<Item = &DaemonSet> {
        self.daemon_sets.values().map(Box::as_ref)
    }

    /// Returns all Jobs.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.values().map(Box::as_ref)
    }

    /// Returns the Job with this UID.
    #[must_use]
    pub fn job(&self, uid: &str) -> Option<&Job> {
        self.jobs.get(uid).map(Box::as_ref)
    }

    /// Returns all CronJobs.
    pub fn cron_jobs(&self) -> impl Iterator<Item = &CronJob> {
        self.cron_jobs.values().map(Box::as_ref)
    }

    /// Returns all PersistentVolumeClaims.
    pub fn claims(&self) -> impl Iterator<Item = &PersistentVolumeClaim> {
        self.claims.values().map(Box::as_ref)
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().map(Box::as_ref)
    }

    /// Returns whether `namespace` is being deleted.
    #[must_use]
    pub fn is_namespace_terminating(&self, namespace: &str) -> bool {
        let mut namespaces = self.namespaces.values();
        namespaces.any(|one| one.metadata.name == namespace && one.metadata.deletion_timestamp.is_some())
    }

    /// Returns the Service with this namespace and name.
    #[must_use]
    pub fn service(&self, namespace: &str, name: &str) -> Option<&Service> {
        let mut services = self.services.values().map(Box::as_ref);
        services.find(|service| service.metadata.namespace == namespace && service.metadata.name == name)
    }

    /// Returns the EndpointSlices of a Service.
    pub fn slices_of<'a>(&'a self, namespace: &'a str, service: &'a str) -> impl Iterator<Item = &'a EndpointSlice> {
        self.slices().filter(move |slice| {
            let name = slice.metadata.labels.get(SERVICE_NAME_LABEL).map(String::as_str);
            slice.metadata.namespace == namespace && name == Some(service)
        })
    }

    /// Returns the endpoints in all EndpointSlices of a Service.
    pub fn endpoints_of<'a>(&'a self, namespace: &'a str, service: &'a str) -> impl Iterator<Item = &'a Endpoint> {
        self.slices_of(namespace, service).flat_map(|slice| &slice.endpoints)
    }

    /// Returns all EndpointSlices.
    pub fn slices(&self) -> impl Iterator<Item = &EndpointSlice> {
        self.slices.values().map(Box::as_ref)
    }

    /// Returns all events.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.values().map(Box::as_ref)
    }

    /// Returns the Leases of all elections.
    pub fn leases(&self) -> impl Iterator<Item = &Lease> {
        self.leases.values().map(Box::as_ref)
    }

    /// Returns the Lease with this namespace and name.
    #[must_use]
    pub fn lease(&self, namespace: &str, name: &str) -> Option<&Lease> {
        self.leases().find(|lease| lease.metadata.namespace == namespace && lease.metadata.name == name)
    }

    /// Returns all pods.
    pub fn pods(&self) -> impl Iterator<Item = &Pod> {
        self.pods.values().map(Box::as_ref)
    }

    /// Returns the Deployment that controls a ReplicaSet.
    #[must_use]
    pub fn owner_of(&self, set: &ReplicaSet) -> Option<&Deployment> {
        self.deployments.get(&meta::controller_of(&set.metadata)?.uid).map(Box::as_ref)
    }

    /// Returns the ReplicaSet that controls a pod.
    #[must_use]
    pub fn set_of(&self, pod: &Pod) -> Option<&ReplicaSet> {
        self.replica_sets.get(&meta::controller_of(&pod.metadata)?.uid).map(Box::as_ref)
    }

    /// Returns the ReplicaSets that a Deployment controls.
    pub fn sets_of<'a>(&'a self, deployment_uid: &'a str) -> impl Iterator<Item = &'a ReplicaSet> {
        let is_owner =
            move |set: &&ReplicaSet| meta::controller_of(&set.metadata).is_some_and(|o| o.uid == deployment_uid);
        self.replica_sets().filter(is_owner)
    }

    /// Returns the pods that an owner controls.
    pub fn pods_of<'a>(&'a self, owner_uid: &'a str) -> impl Iterator<Item = &'a Pod> {
        let is_owner = move |pod: &&Pod| meta::controller_of(&pod.metadata).is_some_and(|o| o.uid == owner_uid);
        self.pods().filter(is_owner)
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

fn put<T: Clone>(
    objects: &mut BTreeMap<String, Box<T>>,
    uid: &str,
    new: &T,
    change_type: ChangeType,
) -> Option<Box<T>> {
    match change_type {
        ChangeType::Stored => objects.insert(uid.to_owned(), Box::new(new.clone())),
        ChangeType::Removed => objects.remove(uid),
    }
}

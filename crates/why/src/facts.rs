//! Reads the objects that an explanation is based on.

use std::sync::Arc;

use squall_api::apps::v1::{DaemonSet, ReplicaSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Event, Node, PersistentVolumeClaim, Pod};
use squall_api::kinds::OneKind;
use squall_api::{Object, meta, revision};
use squall_client::{Api, Client, Error, Reason};

use crate::storage::{self, Storage, list_typed};

/// The namespace of the node Leases.
const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";

/// An object's related objects.
#[derive(Debug, Default)]
pub struct Facts {
    /// The ReplicaSets of a Deployment.
    pub sets: Vec<ReplicaSet>,
    /// The pods that the object controls. For a node, these are the pods on the node. For a claim, they are the pods
    /// that use the claim.
    pub pods: Vec<Pod>,
    /// The events of all pods in the namespace. For a kind without a Rust type in `Object`, such as a Job, this also
    /// has the events of all objects of that kind. For a node, it has only the events of all nodes.
    pub events: Vec<Event>,
    /// A node, which shows how fast the cluster's time runs. Any node will do. If the object is a node, this is that
    /// node.
    pub node: Option<Node>,
    /// All nodes, if the object is a DaemonSet.
    pub nodes: Vec<Node>,
    /// The Lease of a node.
    pub lease: Option<Lease>,
    /// The Jobs of a CronJob.
    pub jobs: Vec<Job>,
    /// The claims, storage classes and volumes, if the pods use any claims.
    pub storage: Arc<Storage>,
}

/// Treats Forbidden and NotFound errors as an empty result.
pub fn or_empty<T: Default>(read: Result<T, Error>) -> Result<T, Error> {
    match read {
        Err(Error::Api(error)) if error.is(Reason::Forbidden) || error.is(Reason::NotFound) => Ok(T::default()),
        read => read,
    }
}

impl Facts {
    /// Fetches the related objects.
    pub async fn gather(client: &Client, object: &Object) -> Result<Self, Error> {
        let meta = object.meta();
        let mut facts = Self::default();
        let nodes: Vec<Node> = or_empty(Api::new(client.clone(), "").list("", "").await)?;
        let owned_by = |uid: &str, pod: &Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == uid);
        match object {
            Object::Node(node) => {
                let fields = format!("spec.nodeName={}", meta.name);
                facts.pods = Api::new(client.clone(), "").list("", &fields).await?;
                facts.lease =
                    or_empty(Api::<Lease>::new(client.clone(), NODE_LEASE_NAMESPACE).get(&meta.name).await.map(Some))?;
                facts.node = Some(node.as_ref().clone());
                facts.events =
                    or_empty(Api::new(client.clone(), "default").list("", "involvedObject.kind=Node").await)?;
                return Ok(facts);
            }
            // The object's status is enough to explain it.
            Object::Namespace(_) | Object::PodDisruptionBudget(_) => return Ok(facts),
            Object::Pod(pod) => facts.pods = vec![pod.as_ref().clone()],
            Object::Deployment(deployment) => {
                let mut sets: Vec<ReplicaSet> = Api::new(client.clone(), &meta.namespace).list("", "").await?;
                sets.retain(|set| revision::is_owned(set, deployment));
                let pods: Vec<Pod> = Api::new(client.clone(), &meta.namespace).list("", "").await?;
                facts.pods =
                    pods.into_iter().filter(|pod| sets.iter().any(|set| owned_by(&set.metadata.uid, pod))).collect();
                facts.sets = sets;
            }
            other if other.kind() == CronJob::kind() => {
                facts.jobs = list_typed(client, &meta.namespace).await?;
                facts.jobs.retain(|job| meta::controller_of(&job.metadata).is_some_and(|owner| owner.uid == meta.uid));
            }
            other if other.kind() == PersistentVolumeClaim::kind() => {
                let pods: Vec<Pod> = Api::new(client.clone(), &meta.namespace).list("", "").await?;
                facts.pods = pods.into_iter().filter(|pod| storage::uses(pod, &meta.name)).collect();
            }
            _ => {
                let pods: Vec<Pod> = Api::new(client.clone(), &meta.namespace).list("", "").await?;
                facts.pods = pods.into_iter().filter(|pod| owned_by(&meta.uid, pod)).collect();
            }
        }
        facts.node = nodes.first().cloned();
        if object.kind() == DaemonSet::kind() {
            facts.nodes = nodes;
        }
        let mut kinds = vec!["Pod"];
        // Schema-defined kinds, such as Jobs and StatefulSets, report some problems only in their own events.
        kinds.extend(matches!(object, Object::Kept(_)).then_some(object.kind().info().kind));
        for kind in kinds {
            let events: Api<Event> = Api::new(client.clone(), &meta.namespace);
            facts.events.extend(or_empty(events.list("", &format!("involvedObject.kind={kind}")).await)?);
        }
        if object.kind() == PersistentVolumeClaim::kind() || facts.pods.iter().any(storage::waits_for_claims) {
            facts.storage = Arc::new(Storage::read(client, &meta.namespace).await?);
        }
        Ok(facts)
    }

    /// The pods of a ReplicaSet.
    pub fn pods_of<'a>(&'a self, set: &'a ReplicaSet) -> impl Iterator<Item = &'a Pod> {
        let owned = |pod: &&Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == set.metadata.uid);
        self.pods.iter().filter(owned)
    }

    /// The newest event of an object with one of these reasons.
    pub fn last_event(&self, uid: &str, reasons: &[&str]) -> Option<&Event> {
        let matching = |event: &&Event| event.involved_object.uid == uid && reasons.contains(&event.reason.as_str());
        self.events.iter().filter(matching).max_by_key(|event| event.last_timestamp.timestamp())
    }
}

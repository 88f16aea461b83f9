//! Finds everything that is stuck. An object is omitted if another object in the result already explains it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::{Event, Namespace, Node, PersistentVolumeClaim, Pod, ReplicationController};
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Kind, Object, Resource, meta};
use squall_client::{Api, Client, Error, ResourceRef};

use crate::facts::{Facts, or_empty};
use crate::storage::{Storage, claims_of, list_typed};
use crate::{Explanation, explain_at, explain_with_facts, workload};

/// Explains everything that is blocked in a namespace, and all blocked nodes. An empty `namespace` means all
/// namespaces.
///
/// # Errors
/// If the pods of the namespace cannot be read. Other kinds are skipped if the user may not read them.
pub async fn survey(client: &Client, namespace: &str, now: Timestamp) -> Result<Vec<(Object, Explanation)>, Error> {
    let mut stuck = Vec::new();
    let nodes: Vec<Node> = or_empty(list(client, "").await)?;
    let namespaces: Vec<Namespace> = or_empty(list(client, "").await)?;
    let is_terminating = |candidate: &&Namespace| {
        candidate.metadata.deletion_timestamp.is_some()
            && (namespace.is_empty() || candidate.metadata.name == namespace)
    };
    let cluster_wide = nodes.iter().filter(|node| is_blocked(node)).cloned().map(Object::from);
    for object in cluster_wide.chain(namespaces.iter().filter(is_terminating).cloned().map(Object::from)) {
        let explanation = explain_at(client, &object, now).await?;
        stuck.extend(explanation.map(|explanation| (object, explanation)));
    }
    let index = Index::read(client, namespace, nodes).await?;
    let objects = objects_to_explain(client, namespace, &index).await?;
    let explanations = objects.into_iter().filter_map(|object| {
        let facts = index.facts_for(&object);
        explain_with_facts(&object, &facts, now).map(|explanation| (object, explanation))
    });
    stuck.extend(explanations);
    // Do not report a claim that is waiting for its first consumer. That is the normal state of an unused claim.
    stuck.retain(|(_, explanation)| explanation.gate.is_some_and(|gate| gate != "Consumer"));
    Ok(stuck)
}

/// Returns whether a node is cordoned or not ready. Taints alone are often intentional.
fn is_blocked(node: &Node) -> bool {
    let is_ready =
        node.status.conditions.iter().any(|condition| condition.r#type == "Ready" && condition.status == "True");
    node.spec.unschedulable || !is_ready
}

async fn list<K>(client: &Client, namespace: &str) -> Result<Vec<K>, Error>
where
    K: Resource + TryFrom<Object>,
    Object: From<K>,
{
    Api::new(client.clone(), namespace).list("", "").await
}

/// Returns the objects to explain. These are the workloads, the disruption budgets, the unused claims, and the pods
/// that no listed workload controls.
async fn objects_to_explain(client: &Client, namespace: &str, index: &Index) -> Result<Vec<Object>, Error> {
    let mut objects: Vec<Object> =
        or_empty(list::<Deployment>(client, namespace).await)?.into_iter().map(Object::from).collect();
    for kind in workload::workload_kinds() {
        let listed = client.list(&ResourceRef::collection(kind, namespace), "", "", "").await;
        objects.extend(or_empty(listed.map(|(_, objects)| objects))?);
    }
    // A CronJob's explanation already covers its last Job.
    let is_of_cron_job =
        |object: &Object| meta::controller_of(object.meta()).is_some_and(|owner| owner.kind == "CronJob");
    objects.retain(|object| object.kind() != Job::kind() || !is_of_cron_job(object));
    let controllers: Vec<ReplicationController> = or_empty(list(client, namespace).await)?;
    objects.extend(controllers.into_iter().map(Object::from));
    let explained: BTreeSet<String> = objects.iter().map(|object| object.meta().uid.clone()).collect();
    let is_unexplained =
        |meta: &ObjectMeta| meta::controller_of(meta).is_none_or(|owner| !explained.contains(&owner.uid));
    let sets = index.sets.values().flatten().filter(|set| is_unexplained(&set.metadata));
    let pods = index.pods.values().flatten().filter(|pod| {
        let by_set = meta::controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "ReplicaSet");
        !by_set && is_unexplained(&pod.metadata)
    });
    let standalone: Vec<Object> = sets.cloned().map(Object::from).chain(pods.cloned().map(Object::from)).collect();
    objects.extend(standalone);
    let budgets: Vec<PodDisruptionBudget> = or_empty(list(client, namespace).await)?;
    objects.extend(budgets.into_iter().map(Object::from));
    // A pod's explanation already covers the claims that it uses.
    let pods = index.pods.values().flatten();
    let used: BTreeSet<(&str, String)> =
        pods.flat_map(|pod| claims_of(pod).map(|name| (pod.metadata.namespace.as_str(), name))).collect();
    let is_unused = |claim: &&PersistentVolumeClaim| {
        !used.contains(&(claim.metadata.namespace.as_str(), claim.metadata.name.clone()))
    };
    let claims = index.storage.claims.iter().flatten().filter(is_unused);
    objects.extend(claims.cloned().map(Object::from));
    Ok(objects)
}

/// The related objects for all explanations. ReplicaSets, pods and Jobs are keyed by their owner's UID, which is empty
/// if they have no owner. Events are keyed by the UID of the object that they describe.
struct Index {
    sets: BTreeMap<String, Vec<ReplicaSet>>,
    pods: BTreeMap<String, Vec<Pod>>,
    jobs: BTreeMap<String, Vec<Job>>,
    events: BTreeMap<String, Vec<Event>>,
    nodes: Vec<Node>,
    storage: Arc<Storage>,
}

impl Index {
    async fn read(client: &Client, namespace: &str, nodes: Vec<Node>) -> Result<Self, Error> {
        let owner = |meta: &ObjectMeta| meta::controller_of(meta).map(|owner| owner.uid.clone()).unwrap_or_default();
        let mut events = Vec::new();
        let kinds = workload::workload_kinds().map(|kind| kind.info().kind);
        for kind in kinds.into_iter().chain(["Pod", "PersistentVolumeClaim"]) {
            let of_kind = Api::<Event>::new(client.clone(), namespace);
            events.extend(or_empty(of_kind.list("", &format!("involvedObject.kind={kind}")).await)?);
        }
        Ok(Self {
            sets: grouped(or_empty(list::<ReplicaSet>(client, namespace).await)?, |set| owner(&set.metadata)),
            pods: grouped(list::<Pod>(client, namespace).await?, |pod| owner(&pod.metadata)),
            jobs: grouped(or_empty(list_typed::<Job>(client, namespace).await)?, |job| owner(&job.metadata)),
            events: grouped(events, |event| event.involved_object.uid.clone()),
            nodes,
            storage: Arc::new(Storage::read(client, namespace).await?),
        })
    }

    /// Returns the facts for one object.
    fn facts_for(&self, object: &Object) -> Facts {
        let uid = &object.meta().uid;
        let node = self.nodes.first().cloned();
        let storage = self.storage.clone();
        let mut facts = Facts { node, storage, ..Facts::default() };
        match object {
            Object::Pod(pod) => facts.pods = vec![pod.as_ref().clone()],
            Object::Deployment(_) => {
                facts.sets = self.sets.get(uid).into_iter().flatten().cloned().collect();
                let pods = facts.sets.iter().filter_map(|set| self.pods.get(&set.metadata.uid));
                facts.pods = pods.flatten().cloned().collect();
            }
            other if other.kind() == CronJob::kind() => {
                facts.jobs = self.jobs.get(uid).into_iter().flatten().cloned().collect();
            }
            _ => facts.pods = self.pods.get(uid).into_iter().flatten().cloned().collect(),
        }
        if object.kind() == DaemonSet::kind() {
            facts.nodes.clone_from(&self.nodes);
        }
        let related = facts.pods.iter().map(|pod| &pod.metadata.uid).chain([uid]);
        let uids: BTreeSet<&String> = related.collect();
        facts.events = uids.into_iter().filter_map(|uid| self.events.get(uid)).flatten().cloned().collect();
        facts
    }
}

fn grouped<T>(items: Vec<T>, key: impl Fn(&T) -> String) -> BTreeMap<String, Vec<T>> {
    let mut groups: BTreeMap<String, Vec<T>> = BTreeMap::new();
    for item in items {
        groups.entry(key(&item)).or_default().push(item);
    }
    groups
}

/// Returns the kinds to search for an object given only by name, most likely first.
pub fn explainable_kinds() -> impl Iterator<Item = Kind> {
    let first = [Kind::Deployment].into_iter().chain(workload::workload_kinds());
    let rest = [
        Kind::ReplicationController,
        Kind::Pod,
        Kind::ReplicaSet,
        Kind::Node,
        PersistentVolumeClaim::kind(),
        Kind::PodDisruptionBudget,
        Kind::Namespace,
    ];
    first.chain(rest)
}

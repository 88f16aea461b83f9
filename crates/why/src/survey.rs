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

use crate::facts::{Facts, allowed};
use crate::storage::{Storage, claims_of, kept};
use crate::{Answer, answer, explain_at, workload};

/// Explains everything that is blocked in a namespace, and all blocked nodes. An empty `namespace` means all
/// namespaces.
///
/// # Errors
/// If the pods of the namespace cannot be read. Other kinds are skipped if the user may not read them.
pub async fn survey(client: &Client, namespace: &str, now: Timestamp) -> Result<Vec<(Object, Answer)>, Error> {
    let mut stuck = Vec::new();
    let nodes: Vec<Node> = allowed(list(client, "").await)?;
    let namespaces: Vec<Namespace> = allowed(list(client, "").await)?;
    let is_going = |one: &&Namespace| {
        one.metadata.deletion_timestamp.is_some() && (namespace.is_empty() || one.metadata.name == namespace)
    };
    let cluster_wide = nodes.iter().filter(|node| is_held(node)).cloned().map(Object::from);
    for object in cluster_wide.chain(namespaces.iter().filter(is_going).cloned().map(Object::from)) {
        let answer = explain_at(client, &object, now).await?;
        stuck.extend(answer.map(|answer| (object, answer)));
    }
    let known = Known::read(client, namespace, nodes).await?;
    let objects = subjects(client, namespace, &known).await?;
    let answers = objects.into_iter().filter_map(|object| {
        let facts = known.about(&object);
        answer(&object, &facts, now).map(|answer| (object, answer))
    });
    stuck.extend(answers);
    // An unused claim can wait for its first consumer indefinitely.
    stuck.retain(|(_, answer)| answer.gate.is_some_and(|gate| gate != "Consumer"));
    Ok(stuck)
}

/// Returns whether a node is cordoned or not ready. Taints alone are often intentional.
fn is_held(node: &Node) -> bool {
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

/// Returns the objects to explain: workloads, pods that none of these workloads controls, budgets and unused claims.
async fn subjects(client: &Client, namespace: &str, known: &Known) -> Result<Vec<Object>, Error> {
    let mut objects: Vec<Object> =
        allowed(list::<Deployment>(client, namespace).await)?.into_iter().map(Object::from).collect();
    for kind in workload::running_pods() {
        let listed = client.list(&ResourceRef::collection(kind, namespace), "", "", "").await;
        objects.extend(allowed(listed.map(|(_, objects)| objects))?);
    }
    // A CronJob's explanation already covers its last Job.
    let is_of_cron_job =
        |object: &Object| meta::controller_of(object.meta()).is_some_and(|owner| owner.kind == "CronJob");
    objects.retain(|object| object.kind() != Job::kind() || !is_of_cron_job(object));
    let controllers: Vec<ReplicationController> = allowed(list(client, namespace).await)?;
    objects.extend(controllers.into_iter().map(Object::from));
    let explained: BTreeSet<String> = objects.iter().map(|object| object.meta().uid.clone()).collect();
    let is_alone = |meta: &ObjectMeta| meta::controller_of(meta).is_none_or(|owner| !explained.contains(&owner.uid));
    let sets = known.sets.values().flatten().filter(|set| is_alone(&set.metadata));
    let pods = known.pods.values().flatten().filter(|pod| {
        let by_set = meta::controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "ReplicaSet");
        !by_set && is_alone(&pod.metadata)
    });
    let alone: Vec<Object> = sets.cloned().map(Object::from).chain(pods.cloned().map(Object::from)).collect();
    objects.extend(alone);
    let budgets: Vec<PodDisruptionBudget> = allowed(list(client, namespace).await)?;
    objects.extend(budgets.into_iter().map(Object::from));
    // A pod's explanation already covers the claims that it uses.
    let pods = known.pods.values().flatten();
    let used: BTreeSet<(&str, String)> =
        pods.flat_map(|pod| claims_of(pod).map(|name| (pod.metadata.namespace.as_str(), name))).collect();
    let is_unused = |claim: &&PersistentVolumeClaim| {
        !used.contains(&(claim.metadata.namespace.as_str(), claim.metadata.name.clone()))
    };
    let claims = known.storage.claims.iter().flatten().filter(is_unused);
    objects.extend(claims.cloned().map(Object::from));
    Ok(objects)
}

/// The related objects for all explanations, indexed by owner UID. The key is empty for objects without an owner.
struct Known {
    sets: BTreeMap<String, Vec<ReplicaSet>>,
    pods: BTreeMap<String, Vec<Pod>>,
    jobs: BTreeMap<String, Vec<Job>>,
    events: BTreeMap<String, Vec<Event>>,
    nodes: Vec<Node>,
    storage: Arc<Storage>,
}

impl Known {
    async fn read(client: &Client, namespace: &str, nodes: Vec<Node>) -> Result<Self, Error> {
        let owner = |meta: &ObjectMeta| meta::controller_of(meta).map(|owner| owner.uid.clone()).unwrap_or_default();
        let mut events = Vec::new();
        let kinds = workload::running_pods().map(|kind| kind.info().kind);
        for kind in kinds.into_iter().chain(["Pod", "PersistentVolumeClaim"]) {
            let of_kind = Api::<Event>::new(client.clone(), namespace);
            events.extend(allowed(of_kind.list("", &format!("involvedObject.kind={kind}")).await)?);
        }
        Ok(Self {
            sets: grouped(allowed(list::<ReplicaSet>(client, namespace).await)?, |set| owner(&set.metadata)),
            pods: grouped(list::<Pod>(client, namespace).await?, |pod| owner(&pod.metadata)),
            jobs: grouped(allowed(kept::<Job>(client, namespace).await)?, |job| owner(&job.metadata)),
            events: grouped(events, |event| event.involved_object.uid.clone()),
            nodes,
            storage: Arc::new(Storage::read(client, namespace).await?),
        })
    }

    /// Returns the facts for one object.
    fn about(&self, object: &Object) -> Facts {
        let uid = &object.meta().uid;
        let (node, storage) = (self.nodes.first().cloned(), self.storage.clone());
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
        let subjects = facts.pods.iter().map(|pod| &pod.metadata.uid).chain([uid]);
        let uids: BTreeSet<&String> = subjects.collect();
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
pub fn by_name() -> impl Iterator<Item = Kind> {
    let first = [Kind::Deployment].into_iter().chain(workload::running_pods());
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

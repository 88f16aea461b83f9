//! Small objects and histories for the invariant tests.

use std::fmt::Display;
use std::time::Duration;

use squall_api::apps::v1::{DaemonSet, Deployment, ReplicaSet, RollingUpdateDeployment, StatefulSet};
use squall_api::author::{Author, Election, Shown};
use squall_api::batch::v1::Job;
use squall_api::core::v1::{Node, Pod, PodCondition};
use squall_api::intstr::IntOrString;
use squall_api::metav1::v1::{OwnerReference, Time};

use super::{Checker, Described};
use crate::history::{Change, ChangeType, History, Subject, World};
use crate::judge::Judge;

fn owner(uid: &str) -> Vec<OwnerReference> {
    vec![OwnerReference {
        uid: uid.to_owned(),
        name: uid.to_owned(),
        controller: Some(true),
        ..OwnerReference::default()
    }]
}

/// Returns owner references to a controller of `kind`.
pub fn owned_by(kind: &str, uid: &str) -> Vec<OwnerReference> {
    owner(uid).into_iter().map(|owner| OwnerReference { kind: kind.to_owned(), ..owner }).collect()
}

pub fn deployment(replicas: i32, surge: &str, unavailable: &str) -> Subject {
    let amount = |text: &str| Some(text.parse().map_or_else(|_| IntOrString::string(text), IntOrString::int));
    let mut deployment = Deployment::default();
    deployment.metadata.uid = "kubia".to_owned();
    deployment.metadata.name = "kubia".to_owned();
    deployment.spec.replicas = Some(replicas);
    deployment.spec.strategy.rolling_update =
        Some(RollingUpdateDeployment { max_surge: amount(surge), max_unavailable: amount(unavailable) });
    Subject::Deployment(deployment.into())
}

/// Returns a ReplicaSet of the Deployment with this size and this many available pods.
pub fn set(uid: &str, size: i32, available: i32) -> Subject {
    generation(uid, size, available, 1, 1)
}

pub fn generation(uid: &str, size: i32, available: i32, generation: i64, observed: i64) -> Subject {
    let mut set = ReplicaSet::default();
    set.metadata.uid = uid.to_owned();
    set.metadata.name = uid.to_owned();
    set.metadata.owner_references = owner("kubia");
    set.metadata.generation = generation;
    set.spec.replicas = Some(size);
    set.status.available_replicas = available;
    set.status.observed_generation = observed;
    Subject::ReplicaSet(set.into())
}

pub fn pod(uid: &str, set: &str) -> Subject {
    let mut pod = Pod::default();
    pod.metadata.uid = uid.to_owned();
    pod.metadata.name = uid.to_owned();
    pod.metadata.owner_references = owner(set);
    Subject::Pod(pod.into())
}

/// Returns the StatefulSet `db`, modified by `change`.
pub fn stateful_set(replicas: i32, change: impl Fn(&mut StatefulSet)) -> Subject {
    let mut set = StatefulSet::default();
    "db".clone_into(&mut set.metadata.uid);
    "db".clone_into(&mut set.metadata.name);
    set.metadata.generation = 1;
    set.spec.replicas = Some(replicas);
    change(&mut set);
    Subject::StatefulSet(set.into())
}

/// Returns a ready pod of the StatefulSet `db`, modified by `change`.
pub fn stateful_pod(ordinal: i64, change: impl Fn(&mut Pod)) -> Subject {
    ready_pod(&format!("db-{ordinal}"), &format!("node-{ordinal}"), owned_by("StatefulSet", "db"), change)
}

pub fn node(name: &str) -> Subject {
    let mut node = Node::default();
    name.clone_into(&mut node.metadata.uid);
    name.clone_into(&mut node.metadata.name);
    Subject::Node(node.into())
}

/// Returns the DaemonSet `agent`, modified by `change`.
pub fn daemon_set(change: impl Fn(&mut DaemonSet)) -> Subject {
    let mut set = DaemonSet::default();
    "agent".clone_into(&mut set.metadata.uid);
    "agent".clone_into(&mut set.metadata.name);
    set.metadata.generation = 1;
    change(&mut set);
    Subject::DaemonSet(set.into())
}

/// Returns a ready pod of the DaemonSet `agent`, modified by `change`.
pub fn daemon_pod(name: &str, node: &str, change: impl Fn(&mut Pod)) -> Subject {
    ready_pod(name, node, owned_by("DaemonSet", "agent"), change)
}

fn ready_pod(name: &str, node: &str, owner: Vec<OwnerReference>, change: impl Fn(&mut Pod)) -> Subject {
    let mut pod = Pod::default();
    name.clone_into(&mut pod.metadata.uid);
    name.clone_into(&mut pod.metadata.name);
    pod.metadata.owner_references = owner;
    pod.metadata.labels.insert("controller-revision-hash".to_owned(), "1".to_owned());
    node.clone_into(&mut pod.spec.node_name);
    pod.status.conditions.push(ready("True"));
    change(&mut pod);
    Subject::Pod(pod.into())
}

/// Returns the Job `sums`, modified by `change`.
pub fn job(change: impl Fn(&mut Job)) -> Subject {
    let mut job = Job::default();
    "sums".clone_into(&mut job.metadata.uid);
    "sums".clone_into(&mut job.metadata.name);
    change(&mut job);
    Subject::Job(job.into())
}

/// Returns a pod of the Job `sums` with an optional completion index, modified by `change`.
pub fn job_pod(uid: &str, index: Option<i64>, change: impl Fn(&mut Pod)) -> Subject {
    ready_pod(uid, "node-0", owned_by("Job", "sums"), |pod| {
        let index = index.map(|index| ("batch.kubernetes.io/job-completion-index".to_owned(), index.to_string()));
        pod.metadata.annotations.extend(index);
        change(pod);
    })
}

fn ready(status: &str) -> PodCondition {
    PodCondition { r#type: "Ready".to_owned(), status: status.to_owned(), ..PodCondition::default() }
}

/// Marks a pod as not ready.
pub fn unready(pod: &mut Pod) {
    pod.status.conditions = vec![ready("False")];
}

/// Marks a pod as terminating.
pub fn terminating(pod: &mut Pod) {
    pod.metadata.deletion_timestamp = Some(Time::default());
}

/// Returns the author of a write by an elected controller whose pod cache had reached `pod_revision`.
pub fn leader(holder: &str, pod_revision: u64) -> Author {
    let elected = Election { holder: holder.to_owned(), transitions: 1, ..Election::default() };
    Author {
        elected: Some(elected),
        shown: Some(Shown { pods: pod_revision, ..Shown::default() }),
        ..Author::default()
    }
}

/// Checks a history with one checker, and returns the revision and message of each violation.
pub fn findings<V: Display + 'static, C: Checker<V> + 'static>(
    checker: fn(&World) -> C,
    history: &History,
) -> Vec<(u64, String)> {
    let checkers = vec![(super::surge::RULE, Box::new(Described(Box::new(checker(&history.start)))) as _)];
    let mut judge = Judge::with_checkers(history.start.clone(), history.time_divisor, checkers);
    judge.read(history, |_| {});
    judge.finish(0..=0).0.violations.into_iter().map(|violation| (violation.revision, violation.message)).collect()
}

/// Returns a history that stores these objects, one per revision.
pub fn history(objects: Vec<Subject>) -> History {
    let changes = (1..).zip(objects).map(|(revision, object)| Change {
        revision,
        object,
        change_type: ChangeType::Stored,
        at: Duration::ZERO,
    });
    History { changes: changes.collect(), ..History::default() }
}

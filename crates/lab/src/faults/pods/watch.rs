//! Watches the pods of a cluster, and finds those of a workload and of its revisions.

use std::sync::Arc;

use anyhow::{Context, bail};
use squall_api::Kind;
use squall_api::apps::v1::{ControllerRevision, ReplicaSet};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::meta::controller_of;
use squall_api::metav1::v1::ObjectMeta;
use squall_client::{Cache, Client, Error, Selection, WAIT_TIMEOUT};
use squall_platform::task::JoinSet;
use tokio::sync::Notify;

use super::selection::{Pods, Revision, Source};

/// The latest pods, and the objects that hold the revisions of workloads.
pub struct PodWatch {
    pods: Cache<Pod>,
    sets: Cache<ReplicaSet>,
    revisions: Cache<ControllerRevision>,
    changed: Arc<Notify>,
    task: JoinSet<Error>,
}

impl PodWatch {
    /// Returns once the objects have been listed.
    pub async fn start(client: &Client) -> anyhow::Result<Self> {
        let mut watch = Self {
            pods: Cache::new(),
            sets: Cache::new(),
            revisions: Cache::new(),
            changed: Arc::default(),
            task: JoinSet::new(),
        };
        let (pods, sets, revisions) = (watch.pods.clone(), watch.sets.clone(), watch.revisions.clone());
        let (client, changed) = (client.clone(), watch.changed.clone());
        watch.task.spawn(async move {
            let all = Selection::all;
            tokio::select! {
                error = pods.follow(client.clone(), all(Kind::Pod), |_| changed.notify_one()) => error,
                error = sets.follow(client.clone(), all(Kind::ReplicaSet), |_| changed.notify_one()) => error,
                error = revisions.follow(client, all(ControllerRevision::kind()), |_| changed.notify_one()) => error,
            }
        });
        let listed =
            async { tokio::join!(watch.pods.wait_for(1), watch.sets.wait_for(1), watch.revisions.wait_for(1)) };
        tokio::time::timeout(WAIT_TIMEOUT, listed).await.context("listing the pods: no apiserver responds")?;
        Ok(watch)
    }

    /// Waits until an object has changed since the last call.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Fails if a watch has ended for good.
    pub fn check(&mut self) -> anyhow::Result<()> {
        match self.task.try_join_next() {
            Some(ended) => bail!("watching the pods: {}", ended?),
            None => Ok(()),
        }
    }

    /// Returns the pods in the namespaces, the workload and the revision of a selection.
    pub fn pods_of(&self, selection: &Pods) -> Vec<Arc<Pod>> {
        let of_namespace = |namespace: &String| match &selection.source {
            Source::Workload(kind, name) => self.of_workload(namespace, *kind, name, selection.revision),
            Source::Any | Source::Named(_) => self.pods.in_namespace(namespace),
        };
        selection.namespaces.iter().flat_map(of_namespace).collect()
    }

    fn of_workload(&self, namespace: &str, kind: Kind, name: &str, revision: Option<Revision>) -> Vec<Arc<Pod>> {
        let is_owned = |meta: &ObjectMeta| {
            controller_of(meta).is_some_and(|owner| owner.kind == kind.info().kind && owner.name == name)
        };
        if kind == Kind::Deployment {
            let sets = self.sets.in_namespace(namespace).into_iter().filter(|set| is_owned(&set.metadata));
            let numbered = sets.map(|set| (squall_api::revision::revision(&set), set.metadata.uid.clone()));
            return select(numbered.collect(), revision).iter().flat_map(|uid| self.pods.controlled_by(uid)).collect();
        }
        let stored = self.revisions.in_namespace(namespace).into_iter().filter(|stored| is_owned(&stored.metadata));
        let names = select(stored.map(|stored| (stored.revision, stored.metadata.name.clone())).collect(), revision);
        // A StatefulSet labels its pods with the name of their revision, and a DaemonSet with the end of that name.
        let has_revision = |pod: &Pod| {
            pod.metadata.labels.get(REVISION_LABEL).is_some_and(|label| names.iter().any(|name| name.ends_with(label)))
        };
        let mut pods = self.pods.in_namespace(namespace);
        pods.retain(|pod| is_owned(&pod.metadata) && (revision.is_none() || has_revision(pod)));
        pods
    }
}

/// Returns the values whose numbers belong to `revision`.
fn select(numbered: Vec<(i64, String)>, revision: Option<Revision>) -> Vec<String> {
    let newest = numbered.iter().map(|(number, _)| *number).max();
    let is_selected = |number| match revision {
        None => true,
        Some(Revision::Number(wanted)) => number == wanted,
        Some(Revision::New) => Some(number) == newest,
        Some(Revision::Old) => Some(number) != newest,
    };
    numbered.into_iter().filter(|(number, _)| is_selected(*number)).map(|(_, value)| value).collect()
}

//! Decides how far a simulated rollout has progressed, and how long to wait for further progress.
//!
//! The *subjects* are the objects whose rollout must complete.

use std::sync::Arc;
use std::time::Duration;

use squall_api::apps::v1::{ControllerRevision, DaemonSet};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::meta::controller_of;
use squall_api::{Object, node_affinity};
use squall_client::{Cache, Client};
use squall_platform::time::now;
use squall_why::{Outlook, Target};

use crate::candidate::Finding;
use crate::objects::{claims, field, get, is_node_ready, list};
use crate::trial::Progress;

/// Longer than any controller waits before it retries.
const RETRY_WAIT: Duration = Duration::from_secs(18);
/// Long enough for the pods of a deleted node to be removed.
const DEAD_NODE_WAIT: Duration = Duration::from_secs(90);
/// Long enough for a volume to be force-detached from a dead node.
const FORCED_DETACH_WAIT: Duration = Duration::from_secs(400);

/// Returns how long to wait for the next pod change before the rollout counts as stuck.
pub fn quiet_period(subjects: &[Object], pods: &[Arc<Pod>], nodes: &[Arc<Node>]) -> Duration {
    let has_claims = pods.iter().any(|pod| claims(pod).next().is_some());
    let dead = nodes.iter().filter(|node| !is_node_ready(node));
    let waits = dead.map(|node| {
        if !has_claims || node.status.volumes_attached.is_empty() { DEAD_NODE_WAIT } else { FORCED_DETACH_WAIT }
    });
    let min_ready = subjects.iter().filter_map(|subject| field(subject, "/spec/minReadySeconds")).max();
    waits.max().unwrap_or(RETRY_WAIT).saturating_add(Duration::from_secs(min_ready.unwrap_or(0)))
}

/// Returns what still blocks one of the subjects, or `None` if all are complete.
///
/// `subjects` holds the objects as they were copied from the real cluster. This function reads their current state.
pub async fn remaining_blocker(client: &Client, subjects: &[Object]) -> anyhow::Result<Option<Finding>> {
    let mut current = Vec::new();
    for subject in subjects {
        current.extend(get(client, &Target::from(subject)).await?);
    }
    // Report a deletion only if all subjects are gone. A successful `rolling-update` has two ReplicationControllers as
    // subjects, and deletes one of them.
    if current.is_empty() && subjects.iter().any(|subject| subject.meta().deletion_timestamp.is_none()) {
        return Ok(Some(Finding { cause: "the object is deleted".to_owned(), ..Finding::default() }));
    }
    for subject in &current {
        let diagnosis = squall_why::diagnose(client, subject, now()).await?;
        if diagnosis.outlook != Outlook::Complete {
            return Ok(Some(Finding::of(&diagnosis)));
        }
    }
    Ok(None)
}

/// Returns the progress of an incomplete subject. A DaemonSet that only waits for dead nodes is partly complete. Any
/// other subject is stuck.
pub async fn partial_progress(
    client: &Client,
    subject: &Target,
    pods: &Cache<Pod>,
    nodes: &Cache<Node>,
) -> anyhow::Result<Progress> {
    let Some(Ok(set)) = get(client, subject).await?.map(DaemonSet::try_from) else { return Ok(Progress::Stuck) };
    let newest = list(client, "controllerrevisions", &subject.namespace, "")
        .await?
        .into_iter()
        .filter_map(|revision| ControllerRevision::try_from(revision).ok())
        .filter(|revision| controller_of(&revision.metadata).is_some_and(|owner| owner.uid == set.metadata.uid))
        .max_by_key(|revision| revision.revision)
        .unwrap_or_default();
    let pods = pods.controlled_by(&set.metadata.uid);
    let (stranded, reachable): (Vec<_>, Vec<_>) = pods.iter().partition(|pod| {
        let node = node_affinity::pinned_to(&pod.spec).unwrap_or(&pod.spec.node_name);
        nodes.get("", node).is_some_and(|node| !is_node_ready(&node))
    });
    let is_updated = |pod: &Pod| pod.metadata.labels.get(REVISION_LABEL) == newest.metadata.labels.get(REVISION_LABEL);
    let is_complete = !stranded.is_empty()
        && !reachable.is_empty()
        && usize::try_from(set.status.desired_number_scheduled).is_ok_and(|desired| pods.len() >= desired)
        && reachable.iter().all(|pod| is_updated(pod) && is_pod_ready(pod) && is_pod_active(pod));
    Ok(if is_complete { Progress::CompleteOnReadyNodes } else { Progress::Stuck })
}

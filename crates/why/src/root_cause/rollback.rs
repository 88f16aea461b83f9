//! Finds the revision that a workload can go back to.

use serde_json::json;
use squall_api::controller_revision::{REVISION_LABEL, template_of};
use squall_api::core::v1::{Container, PodTemplateSpec};
use squall_api::difference::{Difference, differences};
use squall_api::kinds::is_pod_ready;
use squall_api::revision;

use super::workload::{Controller, Workload, container, count};
use crate::masking::masked;
use crate::remedy::{Action, Remedy};
use crate::status::claims_of;
use crate::text::mentions;

/// Once a rollout has been complete for this long, failures are not blamed on it.
const PROVEN_SECONDS: i64 = 3600;

/// An earlier revision of a workload.
pub struct Revision {
    pub number: i64,
    pub template: PodTemplateSpec,
    pub pods: i32,
    pub ready_pods: i32,
}

impl Workload<'_> {
    /// Returns the earlier revision with the most ready pods. If none has a ready pod, returns the newest earlier
    /// revision that is not known to fail.
    pub fn previous(&self) -> Option<Revision> {
        let is_usable = |revision: &Revision| {
            revision.ready_pods > 0 || (revision.pods == 0 && revision.template.spec != self.template.spec)
        };
        // If the newest revision works, it is not the problem. Then go back only to a revision with ready pods.
        let works = self.completed_long_ago() || self.active_pods().any(|pod| !self.is_old(pod) && is_pod_ready(pod));
        let best = self.earlier_revisions().into_iter().filter(is_usable);
        best.max_by_key(|revision| (revision.ready_pods, revision.number)).filter(|best| best.ready_pods > 0 || !works)
    }

    /// Like [`Self::previous`], but returns an earlier revision even if it is no candidate for a rollback.
    pub fn preceding(&self) -> Option<Revision> {
        self.earlier_revisions().into_iter().max_by_key(|revision| (revision.ready_pods, revision.number))
    }

    /// Returns a container as it was in the [previous](Self::previous) revision.
    pub fn previous_container(&self, name: &str) -> Option<Container> {
        container(&self.previous()?.template.spec, name).cloned()
    }

    /// Rolls back to the [previous](Self::previous) revision.
    pub fn rollback(&self) -> Option<Remedy> {
        let Revision { number, ready_pods, .. } = self.previous()?;
        let undo = Action::Undo { target: self.target(), revision: number };
        let mut remedy =
            self.remedy(format!("roll back to revision {number}"), undo).but("the new revision is not deployed");
        if ready_pods == 0 {
            remedy = remedy.but(format!("no pod shows that revision {number} still works"));
        }
        if self.pods().any(|pod| !self.is_old(pod) && pod.status.phase == "Running" && claims_of(pod).next().is_some())
        {
            remedy = remedy.but("the earlier version must be able to read the data that the new one wrote");
        }
        Some(self.replacing_blocked_pods(remedy))
    }

    /// Describes how the template differs from the [previous](Self::previous) one. Free-form values are left out,
    /// because they may be credentials.
    pub fn changes(&self) -> Vec<String> {
        let Some(previous) = self.previous() else { return Vec::new() };
        let describe = |Difference { path, before, after }| {
            let is_private = mentions(&path, &["args", "command", "annotations", "headers", "options", "attributes"])
                || path.ends_with("].value");
            let change = match (before, after) {
                (None, _) => "was added".to_owned(),
                (_, None) => "was removed".to_owned(),
                (Some(before), Some(after)) if !is_private && !after.is_array() => {
                    format!("changed from {before} to {after}")
                }
                _ => "changed".to_owned(),
            };
            masked(&format!(
                "{} since revision {}: {} {change}",
                self.meta().name,
                previous.number,
                path.trim_start_matches("spec.")
            ))
        };
        differences(&json!(previous.template), &json!(self.template)).into_iter().map(describe).collect()
    }

    fn completed_long_ago(&self) -> bool {
        let Controller::Deployment(deployment) = self.controller else { return false };
        let mut completions =
            deployment.status.conditions.iter().filter(|condition| condition.reason == "NewReplicaSetAvailable");
        completions
            .any(|condition| self.snapshot.seconds_since(condition.last_update_time.timestamp()) > PROVEN_SECONDS)
    }

    fn earlier_revisions(&self) -> Vec<Revision> {
        let with_pods = |hash: &String, number, template| {
            let pods = || self.active_pods().filter(|pod| pod.metadata.labels.get(REVISION_LABEL) == Some(hash));
            Revision {
                number,
                template,
                pods: count(pods()),
                ready_pods: count(pods().filter(|pod| is_pod_ready(pod))),
            }
        };
        match &self.controller {
            Controller::Deployment(_) => {
                let old = self
                    .children
                    .sets
                    .iter()
                    .filter(|set| !revision::same_template(&set.spec.template, &self.template));
                old.map(|set| Revision {
                    number: revision::revision(set),
                    template: revision::without_hash(&set.spec.template),
                    pods: set.status.replicas,
                    ready_pods: set.status.ready_replicas,
                })
                .collect()
            }
            Controller::StatefulSet(set) => (self.revisions().iter())
                .filter(|old| {
                    old.metadata.name == set.status.current_revision && old.metadata.name != set.status.update_revision
                })
                .filter_map(|old| Some(with_pods(&old.metadata.name, old.revision, template_of(old)?)))
                .collect(),
            Controller::DaemonSet(_) => (self.revisions().iter().rev().skip(1))
                .filter_map(|old| {
                    Some(with_pods(old.metadata.labels.get(REVISION_LABEL)?, old.revision, template_of(old)?))
                })
                .collect(),
            Controller::Replicas | Controller::Other => Vec::new(),
        }
    }
}

//! Computes the status of a StatefulSet: its pod counts, in total and by revision.

use std::time::Duration;

use squall_api::apps::v1::{StatefulSet, StatefulSetStatus};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;

use super::order::{PodState, State};

/// A pod of the set.
#[derive(Clone, Copy)]
pub struct Replica<'a> {
    pub ordinal: i32,
    pub pod: &'a Pod,
    /// The time until the pod becomes available, or `None` if it is not ready.
    pub wait: Option<Duration>,
}

impl Replica<'_> {
    /// Returns whether the pod was created from the revision.
    pub fn has_revision(&self, revision: &str) -> bool {
        self.pod.metadata.labels.get(REVISION_LABEL).is_some_and(|found| found == revision)
    }

    fn is_terminating(&self) -> bool {
        self.pod.metadata.deletion_timestamp.is_some()
    }

    fn is_running(&self) -> bool {
        self.pod.status.phase == "Running"
    }

    /// Returns the pod's properties that affect ordering. `newest` is the name of the update revision.
    pub fn pod_state(&self, newest: &str) -> PodState {
        let state = match self.pod.status.phase.as_str() {
            "Failed" | "Succeeded" => State::Terminal,
            "Pending" => State::Pending,
            _ if self.is_running() && self.wait == Some(Duration::ZERO) => State::Available,
            _ => State::Unavailable,
        };
        PodState {
            ordinal: self.ordinal,
            state,
            is_terminating: self.is_terminating(),
            is_updated: self.has_revision(newest),
        }
    }
}

/// Returns the status with updated counts. `current` and `newest` are the names of the current and update revisions.
pub fn compute_status(set: &StatefulSet, replicas: &[Replica<'_>], current: &str, newest: &str) -> StatefulSetStatus {
    let count = |is_counted: &dyn Fn(&Replica<'_>) -> bool| {
        i32::try_from(replicas.iter().filter(|replica| is_counted(replica)).count()).unwrap_or(i32::MAX)
    };
    let count_at = |revision: &str| count(&|replica| replica.has_revision(revision) && !replica.is_terminating());
    let mut status = StatefulSetStatus {
        observed_generation: set.metadata.generation,
        replicas: count(&|_| true),
        ready_replicas: count(&|replica| replica.is_running() && is_pod_ready(replica.pod)),
        available_replicas: count(&|replica| replica.is_running() && replica.wait == Some(Duration::ZERO)),
        current_replicas: count_at(current),
        updated_replicas: count_at(newest),
        current_revision: current.to_owned(),
        update_revision: newest.to_owned(),
        collision_count: set.status.collision_count,
        conditions: set.status.conditions.clone(),
    };
    let desired = set.spec.replicas.unwrap_or(1);
    let is_rolled_out = [status.updated_replicas, status.ready_replicas, status.replicas] == [desired; 3];
    if is_rolled_out && set.spec.update_strategy.r#type == "RollingUpdate" {
        newest.clone_into(&mut status.current_revision);
        status.current_replicas = status.updated_replicas;
    }
    status
}

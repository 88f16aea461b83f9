//! Computes the status of a StatefulSet: its pod counts, in total and by revision.

use std::time::Duration;

use squall_api::apps::v1::{StatefulSet, StatefulSetStatus};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;

use super::order::{Member, State};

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
    pub fn has(&self, revision: &str) -> bool {
        self.pod.metadata.labels.get(REVISION_LABEL).is_some_and(|found| found == revision)
    }

    fn is_going(&self) -> bool {
        self.pod.metadata.deletion_timestamp.is_some()
    }

    fn is_running(&self) -> bool {
        self.pod.status.phase == "Running"
    }

    /// Returns the pod's properties that affect ordering. `newest` is the name of the update revision.
    pub fn member(&self, newest: &str) -> Member {
        let state = match self.pod.status.phase.as_str() {
            "Failed" | "Succeeded" => State::Ended,
            "Pending" => State::Pending,
            _ if self.is_running() && self.wait == Some(Duration::ZERO) => State::Available,
            _ => State::Unavailable,
        };
        Member { ordinal: self.ordinal, state, is_going: self.is_going(), is_updated: self.has(newest) }
    }
}

/// Returns the status with updated counts. `current` and `newest` are the names of the current and update revisions.
pub fn counted(set: &StatefulSet, replicas: &[Replica<'_>], current: &str, newest: &str) -> StatefulSetStatus {
    let count = |is_counted: &dyn Fn(&Replica<'_>) -> bool| {
        i32::try_from(replicas.iter().filter(|replica| is_counted(replica)).count()).unwrap_or(i32::MAX)
    };
    let made_by = |revision: &str| count(&|replica| replica.has(revision) && !replica.is_going());
    let mut status = StatefulSetStatus {
        observed_generation: set.metadata.generation,
        replicas: count(&|_| true),
        ready_replicas: count(&|replica| replica.is_running() && is_pod_ready(replica.pod)),
        available_replicas: count(&|replica| replica.is_running() && replica.wait == Some(Duration::ZERO)),
        current_replicas: made_by(current),
        updated_replicas: made_by(newest),
        current_revision: current.to_owned(),
        update_revision: newest.to_owned(),
        collision_count: set.status.collision_count,
        conditions: set.status.conditions.clone(),
    };
    let wanted = set.spec.replicas.unwrap_or(1);
    let is_rolled = [status.updated_replicas, status.ready_replicas, status.replicas] == [wanted; 3];
    if is_rolled && set.spec.update_strategy.r#type == "RollingUpdate" {
        newest.clone_into(&mut status.current_revision);
        status.current_replicas = status.updated_replicas;
    }
    status
}

//! Dispatches an object to the module that explains its kind.

use jiff::Timestamp;
use squall_api::Object;
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PersistentVolumeClaim;

use super::facts::Facts;
use super::{budget, claim, cron_job, daemon_set, job, namespace, node, pod, rollout, stateful_set};
use crate::explanation::Explanation;
use crate::reason::Reason;
use crate::snapshot::{Snapshot, typed};

/// Explains what a built-in object is waiting for. Returns `None` for an unsupported kind.
pub fn explain(snapshot: &Snapshot, object: &Object) -> Option<Explanation> {
    let Some(mut facts) = Facts::gather(snapshot, object) else {
        let by_status = explain_with_facts(object, &Facts::default(), snapshot.now)?;
        // The pods could not be read. With no pods in view, every incomplete workload seems to wait for its controller,
        // so report the failed read instead.
        if by_status.gate == Some(Reason::Controller) {
            let message = "is not complete, and the objects that it owns could not be read";
            return Some(
                Explanation::blocked(Reason::Unreadable, message).with_evidence(by_status.evidence).printable(),
            );
        }
        return Some(by_status.printable());
    };
    let first = explain_with_facts(object, &facts, snapshot.now)?;
    if first.gate.is_none() {
        return Some(first.printable());
    }
    facts.add_details(snapshot, object, &first);
    explain_with_facts(object, &facts, snapshot.now).map(Explanation::printable)
}

fn explain_with_facts(object: &Object, facts: &Facts, now: Timestamp) -> Option<Explanation> {
    match object {
        Object::Deployment(deployment) => Some(rollout::explain_deployment(deployment, facts, now)),
        Object::ReplicaSet(set) => {
            let status = rollout::Replicas {
                desired: set.spec.replicas.unwrap_or(1),
                current: set.status.replicas,
                available: set.status.available_replicas,
                failure: rollout::failure_of_set(set),
                min_ready_seconds: set.spec.min_ready_seconds,
            };
            Some(rollout::explain_replicas(object, &status, facts, now))
        }
        Object::ReplicationController(controller) => {
            let status = rollout::Replicas {
                desired: controller.spec.replicas.unwrap_or(1),
                current: controller.status.replicas,
                available: controller.status.available_replicas,
                failure: rollout::failure_of_controller(controller),
                min_ready_seconds: controller.spec.min_ready_seconds,
            };
            Some(rollout::explain_replicas(object, &status, facts, now))
        }
        Object::Pod(pod) => Some(pod::explain_pod(pod, facts, 0, now)),
        Object::Node(node) => Some(node::explain_node(node, facts, now)),
        Object::Namespace(namespace) => Some(namespace::explain_namespace(namespace)),
        Object::PodDisruptionBudget(budget) => Some(budget::explain_budget(budget)),
        other => explain_schema_defined(other, facts, now),
    }
}

/// Explains an object that is held as JSON instead of a Rust type.
fn explain_schema_defined(object: &Object, facts: &Facts, now: Timestamp) -> Option<Explanation> {
    typed::<StatefulSet>(object)
        .map(|set| stateful_set::explain_stateful_set(&set, facts, now))
        .or_else(|| typed::<DaemonSet>(object).map(|set| daemon_set::explain_daemon_set(&set, facts, now)))
        .or_else(|| typed::<Job>(object).map(|job| job::explain_job(&job, facts, now)))
        .or_else(|| typed::<CronJob>(object).map(|cron_job| cron_job::explain_cron_job(&cron_job, facts, now)))
        .or_else(|| typed::<PersistentVolumeClaim>(object).map(|claim| claim::explain_claim(&claim, facts)))
}

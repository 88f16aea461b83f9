//! Dispatches a schema-defined object to the module that explains its kind. A schema-defined kind, such as StatefulSet,
//! is held as JSON instead of a Rust type.

use jiff::Timestamp;
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object};

use crate::facts::Facts;
use crate::{Explanation, claim, cron_job, daemon_set, job, stateful_set};

/// Returns the schema-defined kinds that run pods, most common first.
pub fn workload_kinds() -> [Kind; 4] {
    [StatefulSet::kind(), DaemonSet::kind(), Job::kind(), CronJob::kind()]
}

/// Explains what a schema-defined object is waiting for. Returns `None` for an unsupported kind.
pub fn explain_schema_defined(object: &Object, facts: &Facts, now: Timestamp) -> Option<Explanation> {
    fn typed<T: OneKind + TryFrom<Object>>(object: &Object) -> Option<T> {
        (object.kind() == T::kind()).then(|| T::try_from(object.clone()).ok()).flatten()
    }
    typed::<StatefulSet>(object)
        .map(|set| stateful_set::explain_stateful_set(&set, facts, now))
        .or_else(|| typed::<DaemonSet>(object).map(|set| daemon_set::explain_daemon_set(&set, facts, now)))
        .or_else(|| typed::<Job>(object).map(|job| job::explain_job(&job, facts, now)))
        .or_else(|| typed::<CronJob>(object).map(|cron_job| cron_job::explain_cron_job(&cron_job, facts, now)))
        .or_else(|| typed::<PersistentVolumeClaim>(object).map(|claim| claim::explain_claim(&claim, facts)))
}

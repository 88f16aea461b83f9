//! The displayed fields of Deployments and of the workloads that own pods directly.

use squall_api::apps::v1 as apps;
use squall_api::batch::v1 as batch;
use squall_api::core::v1 as core;
use squall_api::limits::Limits;
use squall_api::meta::controller_of;
use squall_api::metav1::v1::ObjectMeta;

use super::pod::tag;
use super::rollout::Rollout;

/// The annotation with the number of a revision.
const REVISION: &str = "deployment.kubernetes.io/revision";
/// The annotation in which `rolling-update` stores the final size of the new controller. It is removed when the update
/// completes.
const DESIRED_REPLICAS: &str = "kubectl.kubernetes.io/desired-replicas";
/// The annotation in which it stores `NAME:UID` of the old controller.
const UPDATE_SOURCE: &str = "kubectl.kubernetes.io/update-source-id";

/// The progress of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WorkloadPhase {
    /// All pods are up to date and available, or have completed.
    Complete,
    /// Pods are being created, replaced or waited for.
    InProgress,
    /// Paused or suspended.
    Paused,
    /// Failed permanently.
    Failed,
}

impl WorkloadPhase {
    /// Returns the label for the phase.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::InProgress => "in progress",
            Self::Paused => "paused",
            Self::Failed => "failed",
        }
    }

    fn of(is_complete: bool) -> Self {
        if is_complete { Self::Complete } else { Self::InProgress }
    }
}

/// The displayed fields of a Deployment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deployment {
    /// The namespace.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The UID.
    pub uid: String,
    /// The name of the first container, used to set a new image.
    pub container: String,
    /// The image of the first container.
    pub image: String,
    /// The limits of its rollout.
    pub limits: Limits,
    /// How many pods are available, as its controller reports.
    pub available: i32,
    /// How many pods have the newest template, as its controller reports.
    pub updated: i32,
    /// How many pods there are, as its controller reports.
    pub total: i32,
    /// Whether its rollout is paused.
    pub is_paused: bool,
    /// Whether the controller has observed the latest generation.
    pub is_observed: bool,
    /// Whether its rollout has made no progress within its deadline.
    pub is_overdue: bool,
    /// The number of its newest revision.
    pub revision: u64,
    /// How long a new pod must be ready before it counts as available.
    pub min_ready_seconds: i32,
}

impl Deployment {
    /// Extracts the displayed fields of a Deployment.
    #[must_use]
    pub fn of(deployment: &apps::Deployment) -> Self {
        let first = deployment.spec.template.spec.containers.first();
        Self {
            namespace: deployment.metadata.namespace.clone(),
            name: deployment.metadata.name.clone(),
            uid: deployment.metadata.uid.clone(),
            container: first.map(|container| container.name.clone()).unwrap_or_default(),
            image: first.map(|container| container.image.clone()).unwrap_or_default(),
            limits: Limits::of(deployment),
            available: deployment.status.available_replicas,
            updated: deployment.status.updated_replicas,
            total: deployment.status.replicas,
            is_paused: deployment.spec.paused,
            is_observed: deployment.status.observed_generation >= deployment.metadata.generation,
            is_overdue: deployment
                .status
                .conditions
                .iter()
                .any(|condition| condition.reason == "ProgressDeadlineExceeded"),
            revision: parse_annotation(&deployment.metadata, REVISION).unwrap_or(0),
            min_ready_seconds: deployment.spec.min_ready_seconds,
        }
    }

    /// Whether its rollout is complete, as `squall rollout status` would report.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        let desired = self.limits.desired;
        self.is_observed && [self.updated, self.total, self.available].iter().all(|count| *count == desired)
    }

    /// Returns the progress of the rollout.
    #[must_use]
    pub fn phase(&self) -> WorkloadPhase {
        if self.is_paused { WorkloadPhase::Paused } else { WorkloadPhase::of(self.is_complete()) }
    }
}

/// The displayed fields of a workload that owns pods directly, or of a CronJob or a Rollout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Set {
    /// The kind, like `StatefulSet`.
    pub kind: &'static str,
    /// The namespace.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The UID.
    pub uid: String,
    /// The UID of its controller, such as a Deployment, or empty if it has none.
    pub owner: String,
    /// The name of its first container.
    pub container: String,
    /// The first image of its template.
    pub image: String,
    /// For a ReplicaSet, the Deployment revision that it belongs to. Otherwise 0.
    pub revision: u64,
    /// The desired number of pods. `None` for a CronJob, whose pods belong to its Jobs.
    pub desired: Option<i32>,
    /// The progress, or `None` for kinds that do not track it, such as ReplicaSets.
    pub phase: Option<WorkloadPhase>,
    /// The number of pods with the newest template. For a Job, the number of succeeded pods.
    pub done: i32,
    /// The final number of pods, if a `rolling-update` command is scaling this workload up.
    pub update_target: Option<i32>,
    /// The name of the ReplicationController that this command is scaling down.
    pub update_source: Option<String>,
    /// The strategy and the progress of a Rollout.
    pub rollout: Option<Box<Rollout>>,
}

impl Set {
    /// Extracts the displayed fields of a ReplicaSet.
    #[must_use]
    pub fn of_replica_set(set: &apps::ReplicaSet) -> Self {
        let desired = set.spec.replicas.unwrap_or(1);
        Self { desired: Some(desired), ..Self::of("ReplicaSet", &set.metadata, &set.spec.template) }
    }

    /// Extracts the displayed fields of a ReplicationController.
    #[must_use]
    pub fn of_controller(set: &core::ReplicationController) -> Self {
        let template = set.spec.template.clone().unwrap_or_default();
        let desired = set.spec.replicas.unwrap_or(1);
        Self { desired: Some(desired), ..Self::of(Self::CONTROLLER, &set.metadata, &template) }
    }

    /// Extracts the displayed fields of a StatefulSet.
    #[must_use]
    pub fn of_stateful_set(set: &apps::StatefulSet) -> Self {
        let desired = set.spec.replicas.unwrap_or(1);
        let status = &set.status;
        let rolling = set.spec.update_strategy.rolling_update.as_ref();
        let partition = rolling.and_then(|rolling| rolling.partition).unwrap_or(0);
        let is_updated = status.updated_replicas >= desired.saturating_sub(partition)
            || set.spec.update_strategy.r#type == "OnDelete";
        let is_complete = status.observed_generation >= set.metadata.generation
            && is_updated
            && [status.replicas, status.available_replicas] == [desired; 2];
        let phase = Some(WorkloadPhase::of(is_complete));
        Self {
            desired: Some(desired),
            phase,
            done: status.updated_replicas,
            ..Self::of("StatefulSet", &set.metadata, &set.spec.template)
        }
    }

    /// Extracts the displayed fields of a DaemonSet.
    #[must_use]
    pub fn of_daemon_set(set: &apps::DaemonSet) -> Self {
        let status = &set.status;
        let desired = status.desired_number_scheduled;
        let is_updated = status.updated_number_scheduled == desired || set.spec.update_strategy.r#type == "OnDelete";
        let is_complete =
            status.observed_generation >= set.metadata.generation && is_updated && status.number_available == desired;
        let phase = Some(WorkloadPhase::of(is_complete));
        Self {
            desired: Some(desired),
            phase,
            done: status.updated_number_scheduled,
            ..Self::of("DaemonSet", &set.metadata, &set.spec.template)
        }
    }

    /// Extracts the displayed fields of a Job.
    #[must_use]
    pub fn of_job(job: &batch::Job) -> Self {
        let has_condition = |kind: &str| {
            job.status.conditions.iter().any(|condition| condition.r#type == kind && condition.status == "True")
        };
        let phase = match () {
            () if has_condition("Complete") => WorkloadPhase::Complete,
            () if has_condition("Failed") => WorkloadPhase::Failed,
            () if job.spec.suspend == Some(true) => WorkloadPhase::Paused,
            () => WorkloadPhase::InProgress,
        };
        let desired = job.spec.completions.or(job.spec.parallelism).unwrap_or(1);
        Self {
            desired: Some(desired),
            phase: Some(phase),
            done: job.status.succeeded,
            ..Self::of("Job", &job.metadata, &job.spec.template)
        }
    }

    /// Extracts the displayed fields of a CronJob.
    #[must_use]
    pub fn of_cron_job(job: &batch::CronJob) -> Self {
        let phase = (job.spec.suspend == Some(true)).then_some(WorkloadPhase::Paused);
        Self { phase, ..Self::of("CronJob", &job.metadata, &job.spec.job_template.spec.template) }
    }

    const CONTROLLER: &'static str = "ReplicationController";

    /// Whether it is a ReplicationController.
    #[must_use]
    pub fn is_controller(&self) -> bool {
        self.kind == Self::CONTROLLER
    }

    /// Returns the tag of its first image.
    #[must_use]
    pub fn version(&self) -> &str {
        tag(&self.image)
    }

    fn of(kind: &'static str, meta: &ObjectMeta, template: &core::PodTemplateSpec) -> Self {
        let first = template.spec.containers.first();
        Self {
            kind,
            namespace: meta.namespace.clone(),
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            owner: controller_of(meta).map(|owner| owner.uid.clone()).unwrap_or_default(),
            container: first.map(|first| first.name.clone()).unwrap_or_default(),
            image: first.map(|first| first.image.clone()).unwrap_or_default(),
            revision: parse_annotation(meta, REVISION).unwrap_or(0),
            desired: None,
            phase: None,
            done: 0,
            update_target: parse_annotation(meta, DESIRED_REPLICAS),
            update_source: meta.annotations.get(UPDATE_SOURCE).and_then(|id| id.split(':').next()).map(str::to_owned),
            rollout: None,
        }
    }
}

fn parse_annotation<T: std::str::FromStr>(meta: &ObjectMeta, name: &str) -> Option<T> {
    meta.annotations.get(name)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn workload_is_complete_when_pods_are_updated_and_available() {
        let nodes = |observed: i64, updated: i32, available: i32| {
            let status = json!({"observedGeneration": observed, "desiredNumberScheduled": 3,
                "updatedNumberScheduled": updated, "numberAvailable": available});
            let set = json!({"metadata": {"generation": 2}, "status": status});
            Set::of_daemon_set(&serde_json::from_value(set).unwrap()).phase
        };
        assert_eq!(nodes(2, 3, 3), Some(WorkloadPhase::Complete));
        for (observed, updated, available) in [(1, 3, 3), (2, 2, 3), (2, 3, 2)] {
            assert_eq!(nodes(observed, updated, available), Some(WorkloadPhase::InProgress));
        }
        let pods = |partition: i32, updated: i32| {
            let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": partition}});
            let status = json!({"replicas": 3, "availableReplicas": 3, "updatedReplicas": updated});
            let set = json!({"spec": {"replicas": 3, "updateStrategy": strategy}, "status": status});
            Set::of_stateful_set(&serde_json::from_value(set).unwrap()).phase
        };
        assert_eq!([pods(0, 3), pods(2, 1)], [Some(WorkloadPhase::Complete); 2]);
        assert_eq!(pods(1, 1), Some(WorkloadPhase::InProgress));
        let job = json!({"status": {"conditions": [{"type": "Failed", "status": "True"}]}});
        assert_eq!(Set::of_job(&serde_json::from_value(job).unwrap()).phase, Some(WorkloadPhase::Failed));
    }
}

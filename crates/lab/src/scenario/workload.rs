//! Conditions on workloads: rollouts of any kind, Jobs, CronJobs and PersistentVolumeClaims.

use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PodTemplateSpec;
use squall_api::kinds::OneKind;
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::count::Count;
use super::observation::{Observation, first_image, has_name, matches_count, require};

/// All pods of a workload have the newest version and are available.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "RolloutFields", into = "RolloutFields")]
pub struct Rollout {
    /// The kind of the workload.
    #[serde(rename = "of")]
    pub workload_kind: WorkloadKind,
    /// The workload's name.
    pub name: String,
    /// The expected image of the workload's pods. By default, any image is accepted.
    pub image: Option<String>,
}

/// A workload kind that has rollouts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants are named after Kubernetes kinds")]
pub enum WorkloadKind {
    Deployment,
    StatefulSet,
    DaemonSet,
}

/// The YAML form of a rollout condition, in which the field name gives the kind.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[schemars(extend("oneOf" = [
    {"required": ["deployment"]}, {"required": ["statefulSet"]}, {"required": ["daemonSet"]}
]))]
struct RolloutFields {
    /// The Deployment's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    deployment: Option<String>,
    /// The StatefulSet's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    stateful_set: Option<String>,
    /// The DaemonSet's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    daemon_set: Option<String>,
    /// The expected image of the pods. By default, any image is accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    image: Option<String>,
}

impl TryFrom<RolloutFields> for Rollout {
    type Error = &'static str;

    fn try_from(fields: RolloutFields) -> Result<Self, Self::Error> {
        let RolloutFields { deployment, stateful_set, daemon_set, image } = fields;
        let (workload_kind, name) = match (deployment, stateful_set, daemon_set) {
            (Some(name), None, None) => (WorkloadKind::Deployment, name),
            (None, Some(name), None) => (WorkloadKind::StatefulSet, name),
            (None, None, Some(name)) => (WorkloadKind::DaemonSet, name),
            _ => return Err("`rolledOut` needs one of `deployment`, `statefulSet` and `daemonSet`"),
        };
        Ok(Self { workload_kind, name, image })
    }
}

impl From<Rollout> for RolloutFields {
    fn from(Rollout { workload_kind, name, image }: Rollout) -> Self {
        let fields = Self { image, ..Self::default() };
        match workload_kind {
            WorkloadKind::Deployment => Self { deployment: Some(name), ..fields },
            WorkloadKind::StatefulSet => Self { stateful_set: Some(name), ..fields },
            WorkloadKind::DaemonSet => Self { daemon_set: Some(name), ..fields },
        }
    }
}

impl WorkloadKind {
    /// Returns the corresponding API kind.
    #[must_use]
    pub fn kind(self) -> Kind {
        match self {
            Self::Deployment => Kind::Deployment,
            Self::StatefulSet => StatefulSet::kind(),
            Self::DaemonSet => DaemonSet::kind(),
        }
    }
}

/// The progress of a rollout.
struct Progress<'a> {
    meta: &'a ObjectMeta,
    template: &'a PodTemplateSpec,
    observed_generation: i64,
    desired: i32,
    /// The pod counts, as `[total, updated, available]`.
    counts: [i32; 3],
}

impl Rollout {
    fn progress<'a>(&self, observation: &'a Observation<'_>) -> Result<Progress<'a>, String> {
        let is_selected = |meta: &ObjectMeta| has_name(meta, observation.namespace, &self.name);
        let found = match self.workload_kind {
            WorkloadKind::Deployment => {
                observation.world.deployments().find(|found| is_selected(&found.metadata)).map(|found| Progress {
                    meta: &found.metadata,
                    template: &found.spec.template,
                    observed_generation: found.status.observed_generation,
                    desired: found.spec.replicas.unwrap_or(1),
                    counts: [found.status.replicas, found.status.updated_replicas, found.status.available_replicas],
                })
            }
            WorkloadKind::StatefulSet => {
                observation.world.stateful_sets().find(|found| is_selected(&found.metadata)).map(|found| {
                    let rolling = found.spec.update_strategy.rolling_update.as_ref();
                    let desired = found.spec.replicas.unwrap_or(1);
                    let status = &found.status;
                    // Pods below the partition keep their version, so count them as updated.
                    let partitioned =
                        rolling.and_then(|rolling| rolling.partition).unwrap_or(0).clamp(0, desired.max(0));
                    let updated =
                        status.updated_replicas.saturating_add(partitioned).min(desired.max(status.updated_replicas));
                    Progress {
                        meta: &found.metadata,
                        template: &found.spec.template,
                        observed_generation: status.observed_generation,
                        desired,
                        counts: [status.replicas, updated, status.available_replicas],
                    }
                })
            }
            WorkloadKind::DaemonSet => {
                observation.world.daemon_sets().find(|found| is_selected(&found.metadata)).map(|found| Progress {
                    meta: &found.metadata,
                    template: &found.spec.template,
                    observed_generation: found.status.observed_generation,
                    desired: found.status.desired_number_scheduled,
                    counts: [
                        found.status.current_number_scheduled,
                        found.status.updated_number_scheduled,
                        found.status.number_available,
                    ],
                })
            }
        };
        found.ok_or_else(|| format!("there is no {} {}", self.workload_kind.kind().info().kind, self.name))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observation: &Observation<'_>) -> Result<(), String> {
        let Progress { meta, template, observed_generation, desired, counts } = self.progress(observation)?;
        let name = &meta.name;
        let actual_image = first_image(&template.spec.containers);
        if let Some(image) = self.image.as_ref().filter(|image| *image != actual_image) {
            return Err(format!("{name} has the image {actual_image}, not {image}"));
        }
        require(observed_generation >= meta.generation && counts == [desired; 3], || {
            let [total, updated, available] = counts;
            format!("{name} has {total} of {desired} pods, {updated} of the newest version, {available} available")
        })
    }

    /// Returns whether the workload exists and has the expected image, so that its controller can complete the rollout.
    pub fn is_started(&self, observation: &Observation<'_>) -> bool {
        let has_image =
            |progress: Progress<'_>, image: &String| image == first_image(&progress.template.spec.containers);
        self.progress(observation)
            .is_ok_and(|progress| self.image.as_ref().is_none_or(|image| has_image(progress, image)))
    }
}

impl Display for Rollout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} is rolled out", self.workload_kind.kind().info().singular, self.name)?;
        self.image.as_ref().map_or(Ok(()), |image| write!(f, " with {image}"))
    }
}

/// The state of a Job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum JobState {
    /// The Job has reached its completions.
    Complete,
    /// The Job has exceeded one of its limits.
    Failed,
    /// The Job is suspended.
    Suspended,
    /// The Job is in none of the other states.
    Running,
}

impl JobState {
    pub(crate) fn of(job: &Job) -> Self {
        let has = |kind: &str| job.status.conditions.iter().any(|one| one.r#type == kind && one.status == "True");
        match (has("Complete"), has("Failed"), has("Suspended")) {
            (true, _, _) => Self::Complete,
            (_, true, _) => Self::Failed,
            (_, _, true) => Self::Suspended,
            _ => Self::Running,
        }
    }
}

/// Returns whether a Job has finished. The status of a finished Job no longer changes.
pub fn is_finished(job: &Job) -> bool {
    matches!(JobState::of(job), JobState::Complete | JobState::Failed)
}

/// A condition on a Job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobCondition {
    /// The Job's name.
    pub name: String,
    /// The expected state. By default, any is accepted.
    pub is: Option<JobState>,
    /// The number of succeeded pods in the Job's status.
    pub succeeded: Option<Count>,
    /// The number of failed pods in the Job's status.
    pub failed: Option<Count>,
    /// The number of pending and running pods in the Job's status.
    pub active: Option<Count>,
}

impl JobCondition {
    /// Returns the Job, if it exists.
    pub fn find<'a>(&self, observation: &'a Observation<'_>) -> Option<&'a Job> {
        observation.world.jobs().find(|job| has_name(&job.metadata, observation.namespace, &self.name))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observation: &Observation<'_>) -> Result<(), String> {
        let job = self.find(observation).ok_or_else(|| format!("there is no Job {}", self.name))?;
        let state = JobState::of(job);
        let status = &job.status;
        let [succeeded, failed, active] = [status.succeeded, status.failed, status.active];
        let counts = [(self.succeeded, succeeded), (self.failed, failed), (self.active, active)];
        let has_state = self.is.is_none_or(|desired| desired == state);
        require(has_state && counts.iter().all(|(desired, number)| matches_count(*desired, i64::from(*number))), || {
            let state = format!("{state:?}").to_lowercase();
            format!("{} is {state}: {succeeded} pods succeeded, {failed} failed, {active} are active", self.name)
        })
    }
}

impl Display for JobCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "job {} ", self.name)?;
        match self.is {
            Some(state) => write!(f, "is {}", format!("{state:?}").to_lowercase())?,
            None => f.write_str("exists")?,
        }
        for (count, what) in [(self.succeeded, "succeeded"), (self.failed, "failed"), (self.active, "active")] {
            if let Some(count) = count {
                write!(f, ", {count} {what}")?;
            }
        }
        Ok(())
    }
}

/// A condition on the existing Jobs of a CronJob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CronJobCondition {
    /// The CronJob's name.
    pub cron_job: String,
    /// Counts only Jobs in this state. By default, all Jobs count.
    pub is: Option<JobState>,
    /// The number of Jobs.
    pub count: Count,
}

impl CronJobCondition {
    /// Returns the CronJob, if it exists.
    pub fn find<'a>(&self, observation: &'a Observation<'_>) -> Option<&'a CronJob> {
        observation
            .world
            .cron_jobs()
            .find(|cron_job| has_name(&cron_job.metadata, observation.namespace, &self.cron_job))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observation: &Observation<'_>) -> Result<(), String> {
        let owner = self.find(observation).ok_or_else(|| format!("there is no CronJob {}", self.cron_job))?;
        let owned = observation.world.jobs().filter(|job| {
            meta::controller_of(&job.metadata).is_some_and(|found| found.uid == owner.metadata.uid)
                && self.is.is_none_or(|desired| desired == JobState::of(job))
        });
        let number = i64::try_from(owned.count()).unwrap_or(i64::MAX);
        require(self.count.holds(number), || format!("{} has {number} matching Jobs", self.cron_job))
    }
}

impl Display for CronJobCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cronjob {} has {} jobs", self.cron_job, self.count)?;
        self.is.map_or(Ok(()), |state| write!(f, " that are {}", format!("{state:?}").to_lowercase()))
    }
}

/// A condition on the phase of a PersistentVolumeClaim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClaimCondition {
    /// The claim's name.
    pub name: String,
    /// The expected phase.
    pub is: ClaimPhase,
}

/// The phase of a PersistentVolumeClaim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ClaimPhase {
    /// The claim is not bound yet.
    Pending,
    /// The claim is bound to a volume.
    Bound,
    /// The claim's volume no longer exists.
    Lost,
}

impl ClaimCondition {
    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observation: &Observation<'_>) -> Result<(), String> {
        let found =
            observation.world.claims().find(|claim| has_name(&claim.metadata, observation.namespace, &self.name));
        let phase = &found.ok_or_else(|| format!("there is no claim {}", self.name))?.status.phase;
        require(*phase == format!("{:?}", self.is), || format!("the claim {} is {}", self.name, phase.to_lowercase()))
    }
}

impl Display for ClaimCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "claim {} is {}", self.name, format!("{:?}", self.is).to_lowercase())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use serde_json::{Value, json};
    use squall_api::Object;
    use squall_referee::history::{Change, ChangeType, Subject, World};

    use super::super::Condition;
    use super::*;

    fn world(objects: &[Value]) -> World {
        let mut world = World::default();
        for (revision, object) in (1..).zip(objects) {
            let string_field = |field: &str| object[field].as_str().unwrap();
            let kind = Kind::of_manifest(string_field("apiVersion"), string_field("kind")).unwrap();
            let mut object = object.clone();
            object["metadata"]["namespace"] = "arm".into();
            object["metadata"]["uid"] = object["metadata"]["name"].clone();
            let object = Subject::of(Object::from_json(kind, object).unwrap()).unwrap();
            world.apply(&Change { revision, object, change_type: ChangeType::Stored, at: Duration::ZERO });
        }
        world
    }

    fn check(world: &World, condition: &Value) -> Result<(), String> {
        let observation = Observation {
            response_times: Vec::new(),
            removed: &[],
            objects: None,
            world,
            namespace: "arm",
            commands: BTreeMap::new(),
            responses: BTreeMap::new(),
            failed: 0,
            acknowledged: 0,
            exited: BTreeMap::new(),
        };
        serde_json::from_value::<Condition>(condition.clone()).unwrap().holds(&observation)
    }

    #[test]
    fn rolled_out_uses_status_counts_of_each_kind() {
        let template = json!({"spec": {"containers": [{"name": "db", "image": "db:v2"}]}});
        let stateful = |updated: i32, partition: i32| {
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "generation": 2},
                "spec": {"replicas": 3, "template": template,
                    "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": partition}}},
                "status": {"observedGeneration": 2, "replicas": 3, "availableReplicas": 3, "updatedReplicas": updated}})
        };
        let condition = json!({"rolledOut": {"statefulSet": "db", "image": "db:v2"}});
        for (updated, partition, expected) in [(3, 0, true), (1, 0, false), (1, 2, true), (3, 2, true), (0, 2, false)] {
            let held = check(&world(&[stateful(updated, partition)]), &condition);
            assert_eq!(held.is_ok(), expected, "{updated} {partition}: {held:?}");
        }
        let daemon = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "agent"},
            "status": {"desiredNumberScheduled": 3, "currentNumberScheduled": 3, "updatedNumberScheduled": 3,
                "numberAvailable": 2}});
        let message = check(&world(&[daemon]), &json!({"rolledOut": {"daemonSet": "agent"}})).unwrap_err();
        assert_eq!(message, "agent has 3 of 3 pods, 3 of the newest version, 2 available");
        let both = json!({"rolledOut": {"daemonSet": "a", "deployment": "b"}});
        assert!(serde_json::from_value::<Condition>(both).is_err());
    }

    #[test]
    fn job_and_claim_conditions_report_status() {
        let job = |name: &str, condition: &str| {
            json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name, "ownerReferences": [
                {"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "nightly", "controller": true}]},
                "status": {"succeeded": 2, "failed": 1, "conditions": [{"type": condition, "status": "True"}]}})
        };
        let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "nightly"}});
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
            "status": {"phase": "Bound"}});
        let world = world(&[cron_job, job("one", "Complete"), job("two", "Failed"), claim]);
        for (condition, message) in [
            (json!({"job": {"name": "one", "is": "complete", "succeeded": 2}}), ""),
            (
                json!({"job": {"name": "one", "is": "complete", "failed": 0}}),
                "one is complete: 2 pods succeeded, 1 failed, 0 are active",
            ),
            (json!({"jobs": {"cronJob": "nightly", "count": 2}}), ""),
            (json!({"jobs": {"cronJob": "nightly", "is": "failed", "count": 2}}), "nightly has 1 matching Jobs"),
            (json!({"claim": {"name": "data", "is": "bound"}}), ""),
            (json!({"claim": {"name": "data", "is": "pending"}}), "the claim data is bound"),
        ] {
            assert_eq!(check(&world, &condition).err().unwrap_or_default(), message, "{condition}");
        }
    }
}

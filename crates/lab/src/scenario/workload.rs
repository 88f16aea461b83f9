//! Conditions on workloads: rollouts of any kind, Jobs, CronJobs and PersistentVolumeClaims.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PodTemplateSpec;
use squall_api::kinds::OneKind;
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::condition::{Seen, first_image, fits, is_in, said};
use super::count::Count;

/// All pods of a workload have the newest version and are available.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "RolloutFields", into = "RolloutFields")]
pub struct Rollout {
    /// The kind of the workload.
    pub of: Rolled,
    /// The workload's name.
    pub name: String,
    /// The expected image of its pods; `None` accepts any.
    pub image: Option<String>,
}

/// A workload kind that has rollouts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants are named after Kubernetes kinds")]
pub enum Rolled {
    Deployment,
    StatefulSet,
    DaemonSet,
}

/// The YAML form of a rollout condition, in which the field name gives the kind.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
struct RolloutFields {
    #[serde(skip_serializing_if = "Option::is_none")]
    deployment: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stateful_set: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    daemon_set: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    image: Option<String>,
}

impl TryFrom<RolloutFields> for Rollout {
    type Error = &'static str;

    fn try_from(fields: RolloutFields) -> Result<Self, Self::Error> {
        let RolloutFields { deployment, stateful_set, daemon_set, image } = fields;
        let (of, name) = match (deployment, stateful_set, daemon_set) {
            (Some(name), None, None) => (Rolled::Deployment, name),
            (None, Some(name), None) => (Rolled::StatefulSet, name),
            (None, None, Some(name)) => (Rolled::DaemonSet, name),
            _ => return Err("`rolledOut` needs one of `deployment`, `statefulSet` and `daemonSet`"),
        };
        Ok(Self { of, name, image })
    }
}

impl From<Rollout> for RolloutFields {
    fn from(Rollout { of, name, image }: Rollout) -> Self {
        let fields = Self { image, ..Self::default() };
        match of {
            Rolled::Deployment => Self { deployment: Some(name), ..fields },
            Rolled::StatefulSet => Self { stateful_set: Some(name), ..fields },
            Rolled::DaemonSet => Self { daemon_set: Some(name), ..fields },
        }
    }
}

impl Rolled {
    /// Returns the kind.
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
    observed: i64,
    wanted: i32,
    /// The numbers of total, updated and available pods.
    counts: [i32; 3],
}

impl Rollout {
    fn progress<'a>(&self, seen: &'a Seen<'_>) -> Result<Progress<'a>, String> {
        let is_meant = |meta: &ObjectMeta| is_in(meta, seen.namespace, &self.name);
        let found = match self.of {
            Rolled::Deployment => {
                seen.world.deployments().find(|found| is_meant(&found.metadata)).map(|found| Progress {
                    meta: &found.metadata,
                    template: &found.spec.template,
                    observed: found.status.observed_generation,
                    wanted: found.spec.replicas.unwrap_or(1),
                    counts: [found.status.replicas, found.status.updated_replicas, found.status.available_replicas],
                })
            }
            Rolled::StatefulSet => seen.world.stateful_sets().find(|found| is_meant(&found.metadata)).map(|found| {
                let rolling = found.spec.update_strategy.rolling_update.as_ref();
                let (wanted, status) = (found.spec.replicas.unwrap_or(1), &found.status);
                // Pods below the partition keep their version, so count them as updated.
                let kept = rolling.and_then(|rolling| rolling.partition).unwrap_or(0).clamp(0, wanted.max(0));
                let updated = status.updated_replicas.saturating_add(kept).min(wanted.max(status.updated_replicas));
                Progress {
                    meta: &found.metadata,
                    template: &found.spec.template,
                    observed: status.observed_generation,
                    wanted,
                    counts: [status.replicas, updated, status.available_replicas],
                }
            }),
            Rolled::DaemonSet => {
                seen.world.daemon_sets().find(|found| is_meant(&found.metadata)).map(|found| Progress {
                    meta: &found.metadata,
                    template: &found.spec.template,
                    observed: found.status.observed_generation,
                    wanted: found.status.desired_number_scheduled,
                    counts: [
                        found.status.current_number_scheduled,
                        found.status.updated_number_scheduled,
                        found.status.number_available,
                    ],
                })
            }
        };
        found.ok_or_else(|| format!("there is no {} {}", self.of.kind().info().kind, self.name))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, seen: &Seen<'_>) -> Result<(), String> {
        let Progress { meta, template, observed, wanted, counts } = self.progress(seen)?;
        let (name, has) = (&meta.name, first_image(&template.spec.containers));
        if let Some(image) = self.image.as_ref().filter(|image| *image != has) {
            return Err(format!("{name} has the image {has}, not {image}"));
        }
        said(observed >= meta.generation && counts == [wanted; 3], || {
            let [there, updated, available] = counts;
            format!("{name} has {there} of {wanted} pods, {updated} of the newest version, {available} available")
        })
    }

    /// Returns whether the workload exists and has the expected image, so that its controller can complete the rollout.
    pub fn is_begun(&self, seen: &Seen<'_>) -> bool {
        let has = |progress: Progress<'_>, image: &String| image == first_image(&progress.template.spec.containers);
        self.progress(seen).is_ok_and(|progress| self.image.as_ref().is_none_or(|image| has(progress, image)))
    }
}

impl Display for Rollout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} is rolled out", self.of.kind().info().singular, self.name)?;
        self.image.as_ref().map_or(Ok(()), |image| write!(f, " with {image}"))
    }
}

/// The state of a Job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
    fn of(job: &Job) -> Self {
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
pub fn has_ended(job: &Job) -> bool {
    matches!(JobState::of(job), JobState::Complete | JobState::Failed)
}

/// A condition on a Job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobIs {
    /// The Job's name.
    pub name: String,
    /// The expected state; `None` accepts any.
    pub is: Option<JobState>,
    /// The number of succeeded pods in the Job's status.
    pub succeeded: Option<Count>,
    /// The number of failed pods in the Job's status.
    pub failed: Option<Count>,
    /// The number of pending and running pods in the Job's status.
    pub active: Option<Count>,
}

impl JobIs {
    /// Returns the Job, if it exists.
    pub fn find<'a>(&self, seen: &'a Seen<'_>) -> Option<&'a Job> {
        seen.world.jobs().find(|job| is_in(&job.metadata, seen.namespace, &self.name))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, seen: &Seen<'_>) -> Result<(), String> {
        let job = self.find(seen).ok_or_else(|| format!("there is no Job {}", self.name))?;
        let (state, status) = (JobState::of(job), &job.status);
        let [succeeded, failed, active] = [status.succeeded, status.failed, status.active];
        let counts = [(self.succeeded, succeeded), (self.failed, failed), (self.active, active)];
        let is_so = self.is.is_none_or(|wanted| wanted == state);
        said(is_so && counts.iter().all(|(wanted, number)| fits(*wanted, i64::from(*number))), || {
            let state = format!("{state:?}").to_lowercase();
            format!("{} is {state}: {succeeded} pods succeeded, {failed} failed, {active} are active", self.name)
        })
    }
}

impl Display for JobIs {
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct JobsOf {
    /// The CronJob's name.
    pub cron_job: String,
    /// Counts only Jobs in this state. `None` counts all Jobs.
    pub is: Option<JobState>,
    /// The number of Jobs.
    pub count: Count,
}

impl JobsOf {
    /// Returns the CronJob, if it exists.
    pub fn find<'a>(&self, seen: &'a Seen<'_>) -> Option<&'a CronJob> {
        seen.world.cron_jobs().find(|cron_job| is_in(&cron_job.metadata, seen.namespace, &self.cron_job))
    }

    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, seen: &Seen<'_>) -> Result<(), String> {
        let owner = self.find(seen).ok_or_else(|| format!("there is no CronJob {}", self.cron_job))?;
        let own = seen.world.jobs().filter(|job| {
            meta::controller_of(&job.metadata).is_some_and(|found| found.uid == owner.metadata.uid)
                && self.is.is_none_or(|wanted| wanted == JobState::of(job))
        });
        let number = i64::try_from(own.count()).unwrap_or(i64::MAX);
        said(self.count.holds(number), || format!("{} has {number} matching Jobs", self.cron_job))
    }
}

impl Display for JobsOf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cronjob {} has {} jobs", self.cron_job, self.count)?;
        self.is.map_or(Ok(()), |state| write!(f, " that are {}", format!("{state:?}").to_lowercase()))
    }
}

/// A condition on the phase of a PersistentVolumeClaim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClaimIs {
    /// The claim's name.
    pub name: String,
    /// The expected phase.
    pub is: ClaimPhase,
}

/// The phase of a PersistentVolumeClaim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ClaimPhase {
    /// The claim is not bound yet.
    Pending,
    /// The claim is bound to a volume.
    Bound,
    /// The claim's volume no longer exists.
    Lost,
}

impl ClaimIs {
    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, seen: &Seen<'_>) -> Result<(), String> {
        let found = seen.world.claims().find(|claim| is_in(&claim.metadata, seen.namespace, &self.name));
        let phase = &found.ok_or_else(|| format!("there is no claim {}", self.name))?.status.phase;
        said(*phase == format!("{:?}", self.is), || format!("the claim {} is {}", self.name, phase.to_lowercase()))
    }
}

impl Display for ClaimIs {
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
    use squall_referee::history::{Change, Fate, Subject, World};

    use super::super::Condition;
    use super::*;

    fn world(objects: &[Value]) -> World {
        let mut world = World::default();
        for (revision, object) in (1..).zip(objects) {
            let word = |field: &str| object[field].as_str().unwrap();
            let kind = Kind::of_manifest(word("apiVersion"), word("kind")).unwrap();
            let mut object = object.clone();
            object["metadata"]["namespace"] = "arm".into();
            object["metadata"]["uid"] = object["metadata"]["name"].clone();
            let subject = Subject::of(Object::from_json(kind, object).unwrap()).unwrap();
            world.apply(&Change { revision, subject, fate: Fate::Stored, at: Duration::ZERO });
        }
        world
    }

    fn check(world: &World, condition: &Value) -> Result<(), String> {
        let seen = Seen {
            objects: None,
            world,
            namespace: "arm",
            commands: BTreeMap::new(),
            answers: BTreeMap::new(),
            failed: 0,
            acknowledged: 0,
            gone: BTreeMap::new(),
        };
        serde_json::from_value::<Condition>(condition.clone()).unwrap().holds(&seen)
    }

    #[test]
    fn each_kind_with_rollouts_is_rolled_out_by_its_own_counts() {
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
        let told = check(&world(&[daemon]), &json!({"rolledOut": {"daemonSet": "agent"}})).unwrap_err();
        assert_eq!(told, "agent has 3 of 3 pods, 3 of the newest version, 2 available");
        let both = json!({"rolledOut": {"daemonSet": "a", "deployment": "b"}});
        assert!(serde_json::from_value::<Condition>(both).is_err());
    }

    #[test]
    fn jobs_and_claims_are_told_by_their_status() {
        let job = |name: &str, condition: &str| {
            json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name, "ownerReferences": [
                {"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "nightly", "controller": true}]},
                "status": {"succeeded": 2, "failed": 1, "conditions": [{"type": condition, "status": "True"}]}})
        };
        let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "nightly"}});
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
            "status": {"phase": "Bound"}});
        let world = world(&[cron_job, job("one", "Complete"), job("two", "Failed"), claim]);
        for (condition, told) in [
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
            assert_eq!(check(&world, &condition).err().unwrap_or_default(), told, "{condition}");
        }
    }
}

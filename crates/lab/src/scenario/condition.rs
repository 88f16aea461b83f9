//! Conditions that a scenario can wait for: on the store, on commands, and on client requests.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::OneKind;
use squall_referee::verdict::pending_work;

use super::argo_rollout::ArgoRolloutCondition;
use super::count::Count;
use super::expression::ObjectsCondition;
use super::observation::{Observation, first_image, has_name, matches_count, require};
use super::request_limits::RequestLimits;
use super::workload::{ClaimCondition, CronJobCondition, JobCondition, Rollout};
use crate::faults::CommandState;

/// A condition that is either true or false at any time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum Condition {
    /// All pods of a workload have the newest version and are available.
    RolledOut(Rollout),
    /// An Argo Rollout is in the given state.
    ArgoRollout(ArgoRolloutCondition),
    /// The newest ReplicaSet of a Deployment exists.
    NewReplicaSet {
        /// The Deployment's name.
        deployment: String,
        /// The expected image of its pods. By default, any is accepted.
        image: Option<String>,
        /// The desired number of pods.
        replicas: Option<Count>,
        /// The number of available pods in its status.
        available: Option<Count>,
    },
    /// The old ReplicaSets of a Deployment have the given total of desired pods.
    OldReplicaSets {
        /// The Deployment's name.
        deployment: String,
        /// The total desired number of pods.
        replicas: Count,
    },
    /// A ReplicationController exists.
    Controller {
        /// The ReplicationController's name.
        name: String,
        /// The desired number of pods.
        replicas: Option<Count>,
        /// The number of available pods in its status.
        available: Option<Count>,
    },
    /// A ReplicationController does not exist.
    NoController(String),
    /// A Job exists.
    Job(JobCondition),
    /// The Jobs of a CronJob match the given counts.
    Jobs(CronJobCondition),
    /// A PersistentVolumeClaim exists.
    Claim(ClaimCondition),
    /// Objects of any kind match the given checks.
    Objects(Box<ObjectsCondition>),
    /// The pods that are not terminating match the given counts.
    Pods {
        /// Counts only pods with this image. By default, all pods count.
        image: Option<String>,
        /// Counts only pods with these labels.
        #[serde(default)]
        labels: BTreeMap<String, String>,
        /// The number of ready pods.
        ready: Option<Count>,
        /// The number of pods, ready or not.
        active: Option<Count>,
    },
    /// No pod has this image, not even a terminating one.
    Gone {
        /// The image of any container.
        image: String,
    },
    /// The endpoints of a Service match the given counts.
    Endpoints {
        /// The Service's name.
        service: String,
        /// The number of ready endpoints.
        ready: Option<Count>,
        /// The number of terminating endpoints.
        terminating: Option<Count>,
    },
    /// The total number of container restarts matches the given count. Pods that are gone still count.
    Restarts {
        /// Counts only pods with these labels.
        #[serde(default)]
        labels: BTreeMap<String, String>,
        /// The number of restarts.
        count: Count,
    },
    /// The number of events with a given reason matches the given count. Repetitions of an event are counted.
    Events {
        /// The reason, such as `BackOff`.
        reason: String,
        /// The name of the involved object. By default, the events of all objects count.
        object: Option<String>,
        /// The number of events.
        #[serde(default = "at_least_once")]
        count: Count,
    },
    /// A background command is in this state.
    Command {
        /// The command's name, as set with `as` in the step that started it.
        name: String,
        /// The expected state.
        is: CommandState,
    },
    /// A version has served this many requests.
    Served {
        /// The version in the response, such as `v1`.
        version: String,
        /// The number of responses.
        requests: Count,
    },
    /// This many requests have failed.
    FailedRequests(Count),
    /// The requests so far keep limits on their failures and their latency.
    Requests(RequestLimits),
    /// Every workload has its pods up to date and available, every Job has ended, and no pod is terminating.
    Settled,
    /// Like `settled`, but in every namespace.
    AllSettled {
        /// Whether an `await` step for this condition ends each pause of an Argo Rollout, as for `argoRollout`.
        #[serde(default)]
        promote: bool,
    },
    /// The apiservers acknowledged this many writes from the clients configured in `cluster.checkers`.
    Acknowledged(Count),
    /// All of these conditions hold at once.
    All(Vec<Condition>),
}

const fn at_least_once() -> Count {
    Count::AtLeast(1)
}

impl Condition {
    /// Checks the condition. The error describes the actual state.
    pub fn holds(&self, observed: &Observation<'_>) -> Result<(), String> {
        match self {
            Self::RolledOut(rollout) => rollout.holds(observed),
            Self::ArgoRollout(rollout) => rollout.holds(observed),
            Self::Job(job) => job.holds(observed),
            Self::Requests(limits) => limits.check(observed.failed, observed.response_times.clone()),
            Self::Settled => pending_work(observed.world, Some(observed.namespace)).map_or(Ok(()), Err),
            Self::AllSettled { .. } => pending_work(observed.world, None).map_or(Ok(()), Err),
            Self::Jobs(jobs) => jobs.holds(observed),
            Self::Claim(claim) => claim.holds(observed),
            Self::Objects(objects) => objects.holds(observed),
            Self::NewReplicaSet { deployment, image, replicas, available } => {
                let (new, _) = observed.new_and_old_replica_sets(deployment)?;
                let new = new.ok_or_else(|| format!("deployment {deployment} has no new ReplicaSet"))?;
                let actual_image = first_image(&new.spec.template.spec.containers);
                if let Some(expected) = image.as_ref().filter(|expected| *expected != actual_image) {
                    return Err(format!(
                        "the newest ReplicaSet of {deployment} has the image {actual_image}, not {expected}"
                    ));
                }
                let actual = PodCounts {
                    desired: new.spec.replicas.unwrap_or(1).into(),
                    available: new.status.available_replicas.into(),
                };
                actual.check(&new.metadata.name, *replicas, *available)
            }
            Self::OldReplicaSets { deployment, replicas } => {
                let (_, old) = observed.new_and_old_replica_sets(deployment)?;
                let total = old.iter().map(|set| i64::from(set.spec.replicas.unwrap_or(1))).sum();
                require(replicas.holds(total), || {
                    format!("the old ReplicaSets of {deployment} have {total} desired pods")
                })
            }
            Self::Controller { name, replicas, available } => {
                let controller =
                    observed.world.controllers().find(|rc| has_name(&rc.metadata, observed.namespace, name));
                let rc = controller.ok_or_else(|| format!("there is no ReplicationController {name}"))?;
                let actual = PodCounts {
                    desired: rc.spec.replicas.unwrap_or(1).into(),
                    available: rc.status.available_replicas.into(),
                };
                actual.check(name, *replicas, *available)
            }
            Self::NoController(name) => {
                let found = observed.world.controllers().any(|rc| has_name(&rc.metadata, observed.namespace, name));
                require(!found, || format!("the ReplicationController {name} exists"))
            }
            Self::Pods { image, labels, ready, active } => {
                observed.pods_hold(image.as_deref(), labels, *ready, *active)
            }
            Self::Gone { image } => observed.image_is_gone(image),
            Self::Endpoints { service, ready, terminating } => observed.endpoints_hold(service, *ready, *terminating),
            Self::Restarts { labels, count } => {
                let number = observed.restarts(labels);
                require(count.holds(number), || format!("found {number} restarts"))
            }
            Self::Events { reason, object, count } => {
                let number = observed.events(reason, object.as_deref());
                require(count.holds(number), || format!("found {number} {reason} events"))
            }
            Self::FailedRequests(count) => {
                let number = i64::try_from(observed.failed).unwrap_or(i64::MAX);
                require(count.holds(number), || format!("{number} requests failed"))
            }
            Self::Acknowledged(count) => {
                let number = i64::try_from(observed.acknowledged).unwrap_or(i64::MAX);
                require(count.holds(number), || format!("{number} writes were acknowledged"))
            }
            Self::Command { name, is } => match observed.commands.get(name) {
                Some(state) => require(state == is, || match observed.exited.get(name) {
                    Some(end) => format!("{name} {end}"),
                    None => format!("{name} is {state:?}").to_lowercase(),
                }),
                None => Err(format!("no command was started as {name}")),
            },
            Self::Served { version, requests } => {
                let number = i64::try_from(observed.responses.get(version).copied().unwrap_or(0)).unwrap_or(i64::MAX);
                require(requests.holds(number), || format!("{number} requests were served by {version}"))
            }
            Self::All(conditions) => conditions.iter().try_for_each(|condition| condition.holds(observed)),
        }
    }
}

/// The pod counts of a ReplicaSet or ReplicationController.
struct PodCounts {
    desired: i64,
    available: i64,
}

impl PodCounts {
    fn check(&self, name: &str, desired: Option<Count>, available: Option<Count>) -> Result<(), String> {
        require(matches_count(desired, self.desired) && matches_count(available, self.available), || {
            format!("{name} has {} desired and {} available pods", self.desired, self.available)
        })
    }
}

impl Condition {
    /// Returns the objects that the condition refers to, other than pods.
    pub fn referenced_objects(&self) -> Vec<(Kind, String)> {
        match self {
            Self::RolledOut(rollout) => vec![(rollout.workload_kind.kind(), rollout.name.clone())],
            Self::Job(job) => vec![(Job::kind(), job.name.clone())],
            Self::Jobs(jobs) => vec![(CronJob::kind(), jobs.cron_job.clone())],
            Self::Claim(claim) => vec![(PersistentVolumeClaim::kind(), claim.name.clone())],
            Self::NewReplicaSet { deployment, .. } | Self::OldReplicaSets { deployment, .. } => {
                vec![(Kind::Deployment, deployment.clone())]
            }
            Self::Controller { name, .. } => vec![(Kind::ReplicationController, name.clone())],
            Self::All(conditions) => conditions.iter().flat_map(Self::referenced_objects).collect(),
            Self::NoController(_)
            | Self::ArgoRollout(_)
            | Self::Objects(_)
            | Self::Gone { .. }
            | Self::Pods { .. }
            | Self::Endpoints { .. }
            | Self::Restarts { .. }
            | Self::Events { .. }
            | Self::Command { .. }
            | Self::Served { .. }
            | Self::FailedRequests(_)
            | Self::Requests(_)
            | Self::Settled
            | Self::AllSettled { .. }
            | Self::Acknowledged(_) => Vec::new(),
        }
    }

    /// Returns whether unready pods may be the reason why the condition does not hold.
    pub fn is_about_pods(&self) -> bool {
        match self {
            Self::RolledOut(_)
            | Self::ArgoRollout(_)
            | Self::Job(_)
            | Self::NewReplicaSet { .. }
            | Self::Controller { .. }
            | Self::Pods { .. }
            | Self::Endpoints { .. }
            | Self::Restarts { .. }
            | Self::Served { .. } => true,
            Self::All(conditions) => conditions.iter().any(Self::is_about_pods),
            Self::OldReplicaSets { .. }
            | Self::NoController(_)
            | Self::Jobs(_)
            | Self::Gone { .. }
            | Self::Objects(_)
            | Self::Claim(_)
            | Self::Events { .. }
            | Self::Command { .. }
            | Self::FailedRequests(_)
            | Self::Requests(_)
            | Self::Settled
            | Self::AllSettled { .. }
            | Self::Acknowledged(_) => false,
        }
    }
}

/// Formats labels as a label selector, such as `app=kubia,tier=web`.
fn selector(labels: &BTreeMap<String, String>) -> String {
    labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}

impl Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let write_counts = |f: &mut fmt::Formatter<'_>, replicas: &Option<Count>, available: &Option<Count>| {
            if let Some(count) = replicas {
                write!(f, ", {count} desired")?;
            }
            available.map_or(Ok(()), |count| write!(f, ", {count} available"))
        };
        match self {
            Self::RolledOut(rollout) => rollout.fmt(f),
            Self::ArgoRollout(rollout) => rollout.fmt(f),
            Self::Job(job) => job.fmt(f),
            Self::Jobs(jobs) => jobs.fmt(f),
            Self::Claim(claim) => claim.fmt(f),
            Self::Objects(objects) => objects.fmt(f),
            Self::NewReplicaSet { deployment, image, replicas, available } => {
                write!(f, "the new ReplicaSet of {deployment} exists")?;
                image.as_ref().map_or(Ok(()), |image| write!(f, ", with {image}"))?;
                write_counts(f, replicas, available)
            }
            Self::OldReplicaSets { deployment, replicas } => {
                write!(f, "the old ReplicaSets of {deployment} have {replicas} desired pods")
            }
            Self::Controller { name, replicas, available } => {
                write!(f, "the ReplicationController {name} exists")?;
                write_counts(f, replicas, available)
            }
            Self::NoController(name) => write!(f, "there is no ReplicationController {name}"),
            Self::Endpoints { service, ready, terminating } => {
                write!(f, "endpoints of {service}")?;
                ready.map_or(Ok(()), |count| write!(f, ", {count} ready"))?;
                terminating.map_or(Ok(()), |count| write!(f, ", {count} terminating"))
            }
            Self::Restarts { labels, count } if labels.is_empty() => write!(f, "containers restarted {count} times"),
            Self::Restarts { labels, count } => write!(f, "containers of {} restarted {count} times", selector(labels)),
            Self::Events { reason, object: None, count } => write!(f, "{count} {reason} events"),
            Self::Events { reason, object: Some(object), count } => write!(f, "{count} {reason} events for {object}"),
            Self::Pods { image, labels, ready, active } => {
                write!(f, "pods of {}", image.as_deref().unwrap_or("any image"))?;
                if !labels.is_empty() {
                    write!(f, " with {}", selector(labels))?;
                }
                active.map_or(Ok(()), |count| write!(f, ", {count} active"))?;
                ready.map_or(Ok(()), |count| write!(f, ", {count} ready"))
            }
            Self::Gone { image } => write!(f, "no pod has the image {image}"),
            Self::Acknowledged(count) => write!(f, "{count} writes are acknowledged"),
            Self::FailedRequests(count) => write!(f, "{count} requests have failed"),
            Self::Requests(limits) => limits.fmt(f),
            Self::Settled | Self::AllSettled { .. } => f.write_str("all workloads have settled"),
            Self::Command { name, is } => write!(f, "the command {name} is {}", format!("{is:?}").to_lowercase()),
            Self::Served { version, requests } => write!(f, "{requests} requests are served by {version}"),
            Self::All(conditions) => {
                let texts: Vec<String> = conditions.iter().map(Self::to_string).collect();
                f.write_str(&texts.join(", and "))
            }
        }
    }
}

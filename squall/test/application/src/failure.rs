//! What can go wrong with an application.

use serde::{Deserialize, Serialize};
use squall_objects::ObjectId;
use squall_workload::fact::Premise;
use squall_workload::signs::Sign;
use squall_workload::site::Site;

/// A requirement that the application does not meet, such as "pods start" or "data survives".
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Failure {
    pub outcome: Outcome,
    /// The workload, Job, Service or route that fails.
    pub subject: ObjectId,
    /// The container whose call or probe fails.
    pub container: Option<String>,
    /// Distinguishes this failure from others of the same subject. The key is the same in each run.
    pub key: String,
    /// The field in which the failure appears. The cause may be in another field.
    pub site: Site,
    pub message: String,
    /// What the user can do.
    pub hint: String,
    pub premise: Premise,
    /// Whether the subject does not become ready, or does not complete.
    pub is_stuck: bool,
    /// Whether the failure ends by itself.
    pub is_temporary: bool,
    /// Whether the cause is a secret value, which reports must not show.
    pub is_about_secret: bool,
    /// The first event that showed the failure.
    pub event: Event,
    /// When a simulation showed the failure, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The revision of the store at that time; `None` if the failure needs no simulation.
    pub revision: Option<u64>,
    /// The subject's dependencies (workloads and Jobs) that did not work.
    pub depends_on: Vec<ObjectId>,
    /// The address that the subject cannot reach, in a form that is safe to print.
    pub unreachable: Option<String>,
    /// The names of the workloads that call the subject, directly or not.
    pub callers: Vec<String>,
}

/// A requirement that an application must meet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Outcome {
    DataSurvives,
    PodsStart,
    RequestsSucceed,
    QuorumHolds,
    WorkFinishes,
    AutoscalerWorks,
    /// The new version needs nothing from the cluster that the old one did not.
    NeedsNothingNew,
    /// The pods lose no setting or access that they have in the old version.
    LosesNothing,
}

/// An event that affects the whole application. The variants are in the order in which they run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Event {
    /// The new version is installed, or replaces the old one.
    Deploy,
    /// Each workload replaces its pods.
    Restart,
    /// Each node is drained in turn.
    Drain,
    /// All pods are lost at once.
    ColdStart,
    /// Imitates a new cluster. Objects that were removed from the manifests but not from the cluster are deleted, and
    /// all pods start again.
    NewCluster,
    /// The old version is deployed again.
    Rollback,
}

/// A part of an application that is not tested.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Gap {
    pub what: String,
    pub reason: String,
    /// The workload or Job that the part belongs to; `None` if the part may concern any.
    pub subject: Option<ObjectId>,
}

impl Gap {
    pub(crate) fn at_limit(things: &str, count: usize, limit: usize) -> Option<Self> {
        (count >= limit).then(|| Self {
            what: format!("some {things}"),
            reason: format!("only the first {limit} are tested"),
            subject: None,
        })
    }
}

impl Failure {
    /// The key of a program that cannot read the data which another version of it has written.
    pub const DATA_FORMAT: &str = "format";

    /// Creates a presumed failure at `site`. Its subject is the object of that site.
    pub(crate) fn new(outcome: Outcome, site: Site, key: impl Into<String>, message: String, hint: &str) -> Self {
        Self {
            outcome,
            subject: site.object.clone(),
            container: None,
            key: key.into(),
            site,
            message,
            hint: hint.to_owned(),
            premise: Premise::presumed(),
            is_stuck: false,
            is_temporary: false,
            is_about_secret: false,
            event: Event::Deploy,
            time_ms: 0,
            revision: None,
            depends_on: Vec::new(),
            unreachable: None,
            callers: Vec::new(),
        }
    }

    /// Returns the failure that a sign predicts.
    #[must_use]
    pub fn of_sign(outcome: Outcome, Sign { site, key, message, hint, premise, is_about_secret }: Sign) -> Self {
        Self { premise, is_about_secret, ..Self::new(outcome, site, key, message, hint) }
    }

    /// Creates a failure for a new requirement: the new version needs `what`, but the manifests do not provide it.
    pub(crate) fn requirement(site: Site, what: &str) -> Self {
        let message = format!("{} needs {what}, which nothing in the manifests provides", site.object.name);
        let hint = "Make sure that it exists before you deploy. The test assumes that it does.";
        Self::new(Outcome::NeedsNothingNew, site, what, message, hint)
            .resting_on(Premise::only_if("it does not exist yet"))
    }

    pub(crate) fn resting_on(self, premise: Premise) -> Self {
        Self { premise, ..self }
    }

    /// Says what fails, and when.
    #[must_use]
    pub fn sentence(&self) -> String {
        let when = match self.event {
            Event::Restart if self.outcome == Outcome::PodsStart => "at the next restart, ",
            Event::Drain => "when nodes are drained, ",
            Event::ColdStart => "after all pods were down, ",
            Event::NewCluster => "in a new cluster, ",
            Event::Rollback => "after a rollback, ",
            Event::Deploy | Event::Restart => "",
        };
        format!("{when}{}", self.message)
    }

    /// Returns whether `other` is the same failure, possibly from another run.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        (self.outcome, &self.subject, &self.key) == (other.outcome, &other.subject, &other.key)
    }
}

//! What can go wrong with an application.

use serde::{Deserialize, Serialize};
use squall_objects::ObjectId;

use crate::timeline::Timeline;

/// A requirement that the application does not meet, such as "pods start" or "data survives".
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Failure {
    pub outcome: Outcome,
    /// The workload, Job, Service or route that fails.
    pub subject: ObjectId,
    /// Distinguishes this failure from others of the same subject. The key is the same in each run.
    pub key: String,
    /// The field in which the failure appears. The cause may be in another field.
    pub site: Site,
    pub message: String,
    /// What the user can do.
    pub hint: String,
    pub weight: Weight,
    /// Whether the subject does not become ready, or does not complete.
    pub is_stuck: bool,
    /// Whether the failure ends by itself.
    pub is_temporary: bool,
    /// Whether the cause is a secret value, which reports must not show.
    pub is_about_secret: bool,
    /// The first event that showed the failure.
    pub event: Event,
    /// The subject's dependencies (workloads and Jobs) that did not work.
    pub depends_on: Vec<ObjectId>,
    /// The address that the subject cannot reach, in a form that is safe to print.
    pub unreachable: Option<String>,
    /// The names of the workloads that call the subject, directly or not.
    pub callers: Vec<String>,
    /// What happened to the subject, its dependencies and its callers during the event.
    pub timeline: Timeline,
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
    /// No probe kills a container that takes long to start.
    StartsInTime,
}

/// How strong the evidence for a failure is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Weight {
    /// The failure follows from what the user has stated about the app, or from what Squall knows about its image.
    Certain,
    /// The failure counts as proven if the old version does not have it.
    IfNew,
    /// The failure is real only if this condition is true.
    OnlyIf(String),
    /// The failure is only information: a consequence of the application's design, such as a single replica.
    Note,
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

/// A field of an object in the manifests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    pub object: ObjectId,
    /// The JSON pointer of the field.
    pub pointer: String,
}

impl Failure {
    /// Creates a failure at `site`, with the weight [`Weight::IfNew`]. Its subject is the object of that site.
    pub(crate) fn new(outcome: Outcome, site: Site, key: impl Into<String>, message: String, hint: &str) -> Self {
        Self {
            outcome,
            subject: site.object.clone(),
            key: key.into(),
            site,
            message,
            hint: hint.to_owned(),
            weight: Weight::IfNew,
            is_stuck: false,
            is_temporary: false,
            is_about_secret: false,
            event: Event::Deploy,
            depends_on: Vec::new(),
            unreachable: None,
            callers: Vec::new(),
            timeline: Timeline::default(),
        }
    }

    /// Creates a failure for a new requirement: the new version needs `what`, but the manifests do not provide it.
    pub(crate) fn requirement(site: Site, what: &str) -> Self {
        let message = format!("{} needs {what}, which nothing in the manifests provides", site.object.name);
        let hint = "Make sure that it exists before you deploy. The test assumes that it does.";
        Self::new(Outcome::NeedsNothingNew, site, what, message, hint)
    }

    pub(crate) fn weighing(self, weight: Weight) -> Self {
        Self { weight, ..self }
    }

    /// Returns whether `other` is the same failure, possibly from another run.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        (self.outcome, &self.subject, &self.key) == (other.outcome, &other.subject, &other.key)
    }
}

impl Weight {
    pub(crate) fn only_if(condition: &str) -> Self {
        Self::OnlyIf(condition.to_owned())
    }

    /// Returns the weaker of two weights. A failure that needs two pieces of evidence is as certain as the weaker one.
    pub(crate) fn and(self, other: &Self) -> Self {
        match (&self, other) {
            (Self::Certain, _) | (Self::IfNew, Self::OnlyIf(_)) | (_, Self::Note) => other.clone(),
            (Self::IfNew | Self::OnlyIf(_) | Self::Note, _) => self,
        }
    }
}

impl Site {
    pub(crate) fn new(object: &ObjectId, pointer: impl Into<String>) -> Self {
        Self { object: object.clone(), pointer: pointer.into() }
    }

    pub(crate) fn join(&self, rest: &str) -> Self {
        Self::new(&self.object, format!("{}{rest}", self.pointer))
    }
}

//! The rule `singleton`.

use crate::finding::Finding;
use crate::model::{Role, Singleton};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "singleton",
    problem: "A workload runs as a single pod, and is down whenever that pod is replaced.",
    remedy: "Deploy when an outage matters least, or make the app able to replicate.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(singleton)];

/// Notes why a workload is not offered a second pod.
fn singleton(case: &Case<'_>) -> Option<Finding> {
    let Role::Singleton(reason) = case.workload.role else { return None };
    let why = match reason {
        Singleton::Stated => "is stated to be a singleton",
        Singleton::DataStore => "is a data store or a StatefulSet",
        Singleton::Disk => "has a persistent volume",
        Singleton::LocalState => "seems to keep state inside its pod (if not, set `singleton: false` in squall.yaml)",
        Singleton::NoOverlap => "has a strategy that never runs two pods",
        Singleton::NoLeaderElection => "writes to the Kubernetes API without leader election",
    };

    let effect = if case.workload.entry.is_some() { "users see an outage" } else { "its work pauses" };
    let message = format!("it {why}, so no second pod is proposed; {effect} whenever its pod moves");
    (!case.behavior.observations.is_empty()).then(|| case.note(RULE, message))
}

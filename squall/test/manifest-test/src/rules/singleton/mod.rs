//! The rule `singleton`.

use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::basis;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_model::{Role, Singleton};

pub const RULE: Rule = Rule(&Declaration {
    id: "singleton",
    problem: "A workload runs as a single pod, and is down whenever that pod is replaced.",
    remedy: "Deploy when an outage matters least, or make the app able to replicate.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::NotesOutage],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(singleton)];

/// Notes why Squall does not propose a second replica.
fn singleton(case: &Case<'_>) -> Option<Finding> {
    let Role::Singleton(reason) = case.workload.role else { return None };
    let fact = &case.workload.profile.allows_second_pod;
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
    let is_due = !case.behavior.observations.is_empty() && !case.only_resembles_data_store();
    is_due.then(|| Finding { basis: basis::of_fact(fact), ..case.note(RULE, message) })
}

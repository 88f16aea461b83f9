//! The rule `no-users`.

use squall_lab::scenario::WorkloadKind;

use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::basis;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_model::Role;

pub const RULE: Rule = Rule(&Declaration {
    id: "no-users",
    problem: "A workload receives no user traffic, so no requests were sent to it.",
    remedy: "Set `users: true` if one of its Services does carry user traffic.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(no_users)];

/// For a workload without user traffic, notes what happens when a pod is replaced.
fn no_users(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let note = |advice: &str| {
        (!case.behavior.observations.is_empty()).then(|| Finding {
            basis: basis::of_fact(&workload.profile.has_users),
            ..case.note(RULE, format!("no user traffic; {advice}"))
        })
    };
    match workload.role {
        Role::Server | Role::ReplicatedStore | Role::Singleton(_) => None,
        Role::Controller { elects_leader: true } if workload.replicas == 1 => {
            note("it elects a leader, so a standby pod is safe, and would take over sooner after a node failure")
        }
        Role::Controller { .. } => note("as a controller, it catches up on its work after a restart"),
        Role::Worker if workload.kind == WorkloadKind::DaemonSet => {
            note("each node is without it while its pod is replaced")
        }
        Role::Worker => note(&format!(
            "if it works on jobs, it must finish or return each within its grace period of {} s",
            workload.grace_seconds()
        )),
    }
}

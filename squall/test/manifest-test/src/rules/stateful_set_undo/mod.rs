//! The rule `stateful-set-undo`.

use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "stateful-set-undo",
    problem: "A StatefulSet keeps waiting for a broken pod, even after an undo.",
    remedy: "Delete that pod after the undo.",
    page: include_str!("page.md"),
    checks: &[Check::NeverReady],
    proof: Proof::Run,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(stuck_undo)];

/// Notes that a StatefulSet stays stuck after the rollout of a broken version is undone.
fn stuck_undo(case: &Case<'_>) -> Option<Finding> {
    let is_stuck = case.workload.kind == WorkloadKind::StatefulSet && case.shows(Symptom::Stall, Check::NeverReady);
    is_stuck.then(|| case.note(RULE, "a StatefulSet waits for a broken pod even after an undo; delete that pod"))
}

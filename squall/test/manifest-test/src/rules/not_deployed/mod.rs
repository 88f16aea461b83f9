//! The rule `not-deployed`.

use squall_manifest_model::{Model, ProblemKind};

use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::problems;

pub const RULE: Rule = Rule(&Declaration {
    id: "not-deployed",
    problem: "A part of a change never reaches the cluster, and no tool says so.",
    remedy: "Correct the name or the path, or remove what has no effect.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Target(without_effect)];

fn without_effect(model: &Model) -> Vec<Finding> {
    let findings = problems::findings(model, RULE, &[ProblemKind::NotDeployed], ProblemKind::PossiblyNotDeployed);
    findings.map(|finding| Finding { cause: finding.message.clone(), ..finding }).collect()
}

//! The rule `duplicate`.

use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::problems;
use squall_manifest_model::{Model, ProblemKind};

pub const RULE: Rule = Rule(&Declaration {
    id: "duplicate",
    problem: "An object is defined twice.",
    remedy: "Remove one definition, or test the files separately.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Target(duplicates)];

/// Reports the objects that are defined twice. Two equal definitions are only advice.
fn duplicates(model: &Model) -> Vec<Finding> {
    problems::findings(model, RULE, &[ProblemKind::Conflict], ProblemKind::Repetition).collect()
}

//! The rule `wrong-guess`.

use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "wrong-guess",
    problem: "A workload would have errors if one of Squall's guesses about it were wrong.",
    remedy: "State the fact in squall.yaml.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Run,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Unexplained(wrong_guess)];

/// Notes the errors that a wrong guess would hide. For example, Squall may guess that the workload has no users, which
/// makes the test easier to pass.
fn wrong_guess(case: &Case<'_>, findings: &[Finding]) -> Vec<Finding> {
    let errors = case.behavior.errors_without_guesses.iter();
    let errors: Vec<_> = errors.filter(|(rule, _)| findings.iter().all(|finding| finding.rule.id != **rule)).collect();
    if errors.is_empty() {
        return Vec::new();
    }
    let rules: Vec<&str> = errors.iter().map(|(rule, _)| **rule).collect();
    let guesses = case.workload.profile.lenient_guesses().filter_map(|guess| {
        let setting = guess.setting.as_ref()?;
        Some(format!(
            "{} (confirm it with `{setting}` in squall.yaml, or correct it with `{}`)",
            guess.reason,
            setting.opposite()?
        ))
    });
    let note = case.note(RULE, format!("if a guess is wrong, it fails the test: {}", rules.join(", ")));
    vec![Finding {
        details: errors.iter().map(|(rule, message)| format!("{rule}: {message}")).collect(),
        basis: Some(format!("a guess: {}", guesses.collect::<Vec<_>>().join("; "))),
        ..note
    }]
}

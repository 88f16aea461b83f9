//! What was wrong and what mends it, as a second run has shown.

use serde::Serialize;
use serde_json::Value;

use super::answer::Answer;
use super::rules::{Patch, Symptom};
use super::stack::{Part, Stack, text};

/// Something that was wrong, and the change that was tried.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The change.
    pub patch: Patch,
    /// What it did to each question that showed the symptom.
    pub proofs: Vec<Proof>,
}

/// A question, before and after a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Proof {
    /// The question's name.
    pub question: String,
    /// How bad the symptom was before.
    pub before: usize,
    /// How bad it was afterwards; `None` if the second run has no answer.
    pub after: Option<usize>,
}

impl Finding {
    /// Whether the change mended something and made nothing worse.
    #[must_use]
    pub fn is_proven(&self) -> bool {
        let is_no_worse = |proof: &Proof| proof.after.is_some_and(|after| after <= proof.before);
        let is_better = |proof: &Proof| proof.after.is_some_and(|after| after < proof.before);
        match self.patch.symptom {
            Symptom::Unreachable => self.proofs.iter().any(|proof| proof.after.is_some()),
            _ => self.proofs.iter().all(is_no_worse) && self.proofs.iter().any(is_better),
        }
    }
}

/// Returns the stack with all patches.
#[must_use]
pub fn patched(stack: &Stack, patches: &[Patch]) -> Stack {
    let mut objects: Vec<Value> = stack.parts.iter().map(|part| part.json.clone()).collect();
    patches.iter().for_each(|patch| patch.change.apply(&mut objects));
    let places = stack.parts.iter().map(Some).chain(std::iter::repeat(None));
    let parts = objects.into_iter().zip(places).map(|(json, old)| match old {
        Some(old) => Part { json, ..old.clone() },
        None => Part { json, file: String::new(), place: squall_api::place::Place::default() },
    });
    Stack { parts: parts.collect(), ..stack.clone() }
}

/// Returns the manifests with the changes that have helped, as YAML: every object that was read, also those that the test
/// left out, and none that it made up.
#[must_use]
pub fn mended(read: &[Part], stack: &Stack, findings: &[Finding]) -> String {
    let proven = findings.iter().filter(|finding| finding.is_proven()).map(|finding| finding.patch.clone());
    let patched = patched(stack, &proven.collect::<Vec<_>>());
    // The stack has the objects that it took in the order in which they were read.
    let mut taken = stack.parts.iter().zip(&patched.parts).peekable();
    let objects = read.iter().map(|part| taken.next_if(|(old, _)| old.json == part.json).map_or(part, |(_, new)| new));
    text(objects.chain(patched.parts.iter().skip(stack.parts.len())))
}

/// Compares the answers before and after the patches.
#[must_use]
pub fn findings(patches: &[Patch], before: &[Answer], after: &[Answer]) -> Vec<Finding> {
    let finding = |patch: &Patch| {
        let is_about = |answer: &&Answer| answer.app == patch.app;
        let of = |question: &str| {
            after
                .iter()
                .filter(is_about)
                .find(|answer| answer.question == question)
                .map(|answer| patch.symptom.of(answer))
        };
        let proofs: Vec<Proof> = match patch.symptom {
            // There was no answer before.
            Symptom::Unreachable => after
                .iter()
                .filter(is_about)
                .map(|answer| Proof { question: answer.question.clone(), before: 0, after: Some(answer.lost) })
                .collect(),
            symptom => before
                .iter()
                .filter(|answer| patch.symptom_in(answer) > 0 && of(&answer.question).is_some())
                .map(|answer| Proof {
                    question: answer.question.clone(),
                    before: symptom.of(answer),
                    after: of(&answer.question),
                })
                .collect(),
        };
        Finding { patch: patch.clone(), proofs }
    };
    patches.iter().map(finding).collect()
}

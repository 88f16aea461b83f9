//! The manifests with the verified fixes applied.

use squall_api::manifest;

use crate::engine::Outcome;
use crate::finding::Finding;
use crate::verification;

/// Returns every object that was read, and those that fixes add, as one YAML file. Decisions are not applied.
#[must_use]
pub fn fixed_manifests(outcome: &Outcome) -> String {
    let documents = outcome.targets.iter().flat_map(|target| {
        let fixes = target.findings.iter().filter_map(Finding::fix).filter(|fix| fix.verification.is_verified());
        verification::apply(&target.model.target, fixes).documents
    });
    documents.map(|document| manifest::to_yaml(&document.json)).collect::<Vec<_>>().join("---\n")
}

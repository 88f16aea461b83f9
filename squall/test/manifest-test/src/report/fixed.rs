//! The manifests with the verified fixes applied.

use squall_api::manifest;
use squall_manifest_files::change;
use squall_manifest_files::target::{Document, Input, TargetKind};

use super::expressions::Expressions;
use crate::engine::{Outcome, TargetOutcome};

/// Returns one YAML file with all input objects, plus the objects that fixes add.
///
/// Only verified fixes are applied. A change is not applied if it needs the user's decision. Charts are rendered, and
/// `${NAME}` placeholders stay as the user wrote them. A Flux `HelmRelease` or an Argo CD `Application` is written
/// unchanged, and the objects of its chart are left out.
#[must_use]
pub fn fixed_manifests(outcome: &Outcome) -> String {
    let documents = outcome.targets.iter().flat_map(fixed_documents);
    documents.map(|document| manifest::to_yaml(&document.json)).collect::<Vec<_>>().join("---\n")
}

fn fixed_documents(outcome: &TargetOutcome) -> Vec<Document> {
    let model = &outcome.model;
    if matches!(&model.target.input, Input::Chart(chart) if chart.release_object.is_some()) {
        return Vec::new();
    }
    let is_chart = matches!(model.target.kind, TargetKind::Chart { .. });
    let mut documents = [model.target.documents.as_slice(), &model.target.delegated].concat();
    for document in documents.iter_mut().filter(|_| !is_chart) {
        if let Some(symbolic) = document.symbolic.take() {
            document.json = symbolic;
        }
    }
    let mut changes = Vec::new();
    for finding in &outcome.findings {
        let Some(fix) = finding.fix().filter(|fix| fix.verification.is_verified()) else { continue };
        let expressions = if is_chart { Expressions::default() } else { Expressions::for_finding(model, finding) };
        changes.extend(fix.changes.iter().map(|change| expressions.restore(change)));
    }
    change::apply_all(&changes, &mut documents);
    documents.retain(|document| document.lender.is_none() && !document.is_from_application_set());
    documents
}

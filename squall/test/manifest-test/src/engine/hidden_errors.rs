//! Finds the errors that the base has too, but cannot show because a cluster refuses one of its objects.

use squall_manifest_files::target::{Document, Target};
use squall_manifest_model::{Context, Model};

use super::TargetOutcome;
use crate::finding::{Finding, Standing};
use crate::options::Options;
use crate::rule::Proof;
use crate::rules;

/// Marks each error as existing that appears once the refused objects of the base get the least edit that makes them valid.
pub fn mark(target: &mut TargetOutcome, options: &Options) {
    let TargetOutcome { model, behaviors, findings, .. } = target;
    let is_open = |it: &Finding| {
        let has_one_version = it.checks.iter().all(|check| !check.has_two_versions() && !check.is_of_application());
        it.fails() && has_one_version && it.rule.proof != Proof::Run
    };
    if !findings.iter().any(is_open) {
        return;
    }
    let replaced = options.base.as_ref().and_then(|base| base.broken.get(&model.target.name)?.replaced.as_ref());
    let replaced = replaced.map(|target| Model::new(Target::clone(target), &options.context));
    let Some(base) = replaced.as_ref().or(model.old_version()).filter(|base| !base.refused.is_empty()) else { return };
    // The base never ran, so ask what the rules would say if its workloads behaved like the new ones.
    let [visible, all] = [base, &repaired(base, model, &options.context)].map(|version| {
        let counterparts =
            version.workloads.iter().map(|old| model.workloads.iter().position(|it| it.object.id() == old.object.id()));
        rules::find(
            version,
            &Vec::from_iter(counterparts.map(|it| it.map(|index| behaviors[index].clone()).unwrap_or_default())),
        )
    });
    for finding in findings.iter_mut().filter(|finding| is_open(finding)) {
        let is_same = |old: &Finding| {
            (old.has_same_cause(finding) && old.object == finding.object && old.severity <= finding.severity)
                && finding.subjects.keys().all(|subject| old.subjects.contains_key(subject))
        };
        if all.iter().any(is_same) && !visible.iter().any(is_same) {
            finding.set_standing(Standing::Existing);
            finding.details.push("the old version has this problem too, but an invalid object hides it".to_owned());
        }
    }
}

/// Returns the base with only those edits of `new` that its refused objects need.
fn repaired(base: &Model, new: &Model, context: &Context) -> Model {
    let mut target = base.target.clone();
    let is_valid = |document: &Document| {
        let alone =
            Target { documents: vec![document.clone()], namespace: base.target.namespace.clone(), ..Target::default() };
        Model::new(alone, context).refused.is_empty()
    };
    for &index in &base.refused {
        let id = base.document(index).id(&base.target.namespace);
        if let Some(counterpart) = new.target.documents.iter().find(|it| it.id(&new.target.namespace) == id) {
            target.documents[index] = base.document(index).repaired_by(counterpart, is_valid);
        }
    }
    Model::new(target, context)
}

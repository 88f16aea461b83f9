//! Reports what a change touches.

use std::collections::BTreeSet;

use squall_manifest_files::base::Base;
use squall_manifest_files::gap::Cause;
use squall_manifest_files::target::{Document, OtherVersion, Skipped};
use squall_manifest_model::{Model, Strategy};
use squall_objects::ObjectId;
use squall_objects::escape::visible;

use super::data::{ChangeReport, DeployReport, Mention, SkippedReport};
use crate::check::Check;
use crate::engine::{Outcome, TargetOutcome};
use crate::finding::Finding;
use crate::upgrade::difference::is_unchanged;
use crate::upgrade::{Item, Transition};
use crate::verdict::{Entry, State};

/// Describes the tested change; `None` if the manifests were not compared with an old version.
pub fn change_report(outcome: &Outcome, account: &[Entry]) -> Option<ChangeReport> {
    let base = outcome.base.as_ref()?;
    let gaps = |is_selected: &dyn Fn(&Entry) -> bool| {
        let selected = account.iter().filter(|entry| entry.is_gap() && is_selected(entry)).cloned();
        let reports = selected.map(|Entry { file, line, what, reason, .. }| SkippedReport { file, line, what, reason });
        Vec::from_iter(BTreeSet::from_iter(reports))
    };
    let mut report = ChangeReport {
        from: visible(&base.name),
        unchanged: base.unchanged.iter().map(|name| visible(name)).collect(),
        untested: gaps(&|entry| entry.blocks(outcome.existing_gaps)),
        existing_gaps: gaps(&|entry| entry.state != State::NotTested(Cause::NewObstacle)),
        account: account.to_vec(),
        ..ChangeReport::default()
    };
    add_mentions(&mut report, base, outcome);
    for target in &outcome.targets {
        let model = &target.model;
        let qualified = |name: &dyn std::fmt::Display| visible(&format!("{}: {name}", model.target.name));
        let unaffected = model.workloads.iter().filter(|workload| model.is_unaffected(workload));
        report.unchanged.extend(unaffected.map(|workload| qualified(&workload.title)));
        let Some(transition) = Transition::of(model) else { continue };
        let changed = changed_objects(&transition).filter(|_| !base.is_cluster);
        report.objects.extend(changed.map(|item| qualified(&item.key)));
        report.removed.extend(removed_workloads(&transition).map(|item| visible(&item.key.to_string())));
        let rollback = (!transition.fails).then(|| transition.reversed());
        let deploys = [Check::Upgrade, Check::Rollback].into_iter().zip([&transition].into_iter().chain(&rollback));
        report.deploys.extend(deploys.map(|(check, deploy)| DeployReport {
            target: visible(&model.target.name),
            operation: check.name(),
            succeeds: !deploy.fails,
            objects: deploy.survivors.iter().map(|key| visible(&key.to_string())).collect(),
        }));
    }
    Some(report)
}

/// Adds what the change fixes and accepts, and the ancestors that it was compared with.
fn add_mentions(report: &mut ChangeReport, base: &Base, outcome: &Outcome) {
    let ancestors = base.broken.values().map(|it| &it.ancestor).chain(outcome.targets.iter().map(|it| &it.ancestor));
    report.ancestors.extend(BTreeSet::from_iter(ancestors.flatten().cloned()));
    let defective = outcome.targets.iter().filter(|target| target.findings.iter().any(Finding::is_defect));
    let defective = BTreeSet::from_iter(defective.map(|target| &target.model.target.name));
    let repaired = base.broken.iter().filter(|(name, breakage)| breakage.is_certain && !defective.contains(name));
    report.fixed.extend(repaired.map(|(name, _)| Mention {
        rule: "refused",
        target: visible(name),
        object: String::new(),
        message: "it could not be deployed".to_owned(),
    }));
    for target in &outcome.targets {
        let mention = |finding: &Finding| Mention {
            rule: finding.rule.id(),
            target: visible(&target.model.target.name),
            object: visible(&finding.object),
            message: visible(&finding.message),
        };
        report.fixed.extend(target.fixed.iter().map(mention));
        report.self_accepted.extend(target.excused.iter().map(mention));
    }
}

/// Whether the change leaves every workload unaffected. Returns `false` if no manifests were found at all.
pub fn needs_no_test(outcome: &Outcome) -> bool {
    let models = || outcome.targets.iter().map(|target| &target.model);
    let has_others = outcome.base.as_ref().is_some_and(|base| !base.unchanged.is_empty() || !base.gaps.is_empty());
    (models().next().is_some() || has_others)
        && models().all(|model| model.workloads.iter().all(|workload| model.is_unaffected(workload)))
}

/// Returns the added, changed and removed objects. Objects that another chart or overlay defines are left out.
pub fn changed_objects<'t, 'a>(transition: &'t Transition<'a>) -> impl Iterator<Item = &'t Item<'a>> {
    let Transition { old, new, .. } = transition;
    let present = new.items().filter(|item| !is_unchanged(old.get(&item.key), Some(item)));
    present.chain(old.items().filter(|item| new.get(&item.key).is_none())).filter(|it| it.document.lender.is_none())
}

pub fn removed_workloads<'t, 'a>(transition: &'t Transition<'a>) -> impl Iterator<Item = &'t Item<'a>> {
    let old = transition.old.model;
    let documents = old.workloads.iter().map(|workload| workload.object.document);
    let skipped: BTreeSet<&str> = old.skipped.iter().map(|skipped| skipped.what.as_str()).collect();
    let tested: BTreeSet<usize> = documents.collect();
    transition.old.items().filter(move |item| {
        let is_workload = tested.contains(&item.index) || skipped.contains(item.document.title().as_str());
        (is_workload || item.pods().is_some()) && transition.new.get(&item.key).is_none()
    })
}

/// Returns the skipped workloads that the change affects. Jobs and pods are left out, as they have no rollout to test.
pub fn changed_but_skipped<'a>(model: &'a Model, transition: Option<&Transition<'_>>) -> Vec<&'a Skipped> {
    let has_changed = |document: &Document| {
        let Some(Transition { old, new, .. }) = transition else { return true };
        let differs = |key: &ObjectId| !is_unchanged(old.get(key), new.get(key));
        let item = new.items().find(|item| std::ptr::eq(item.document, document));
        item.is_some_and(|item| differs(&item.key) || item.needs().iter().any(|need| differs(&need.object)))
    };
    let has_rollouts = |document: &&Document| !["CronJob", "Job", "Pod"].contains(&document.kind());
    let is_touched = |skipped: &&Skipped| {
        let mut documents = model.target.documents.iter().filter(has_rollouts);
        documents.any(|it| it.title() == skipped.what && it.location("") == skipped.location && has_changed(it))
    };
    model.skipped.iter().filter(is_touched).collect()
}

/// Describes each workload whose upgrade was not simulated. A new workload has no upgrade, so it is left out.
pub fn untested_upgrades(target: &TargetOutcome, checks: &[Check]) -> Vec<Skipped> {
    let model = &target.model;
    let is_version_bump = matches!(model.target.other_version, Some(OtherVersion::Next(_)));
    let is_expected = !is_version_bump && checks.contains(&Check::Upgrade);
    let Some(transition) = is_expected.then_some(model).and_then(Transition::of) else { return Vec::new() };
    let skipped = model.workloads.iter().enumerate().filter_map(|(index, workload)| {
        if model.is_unaffected(workload) || target.behaviors[index].observations.contains_key(&Check::Upgrade) {
            return None;
        }
        let reason = match transition.predecessor(index) {
            None if transition.old.get(&transition.new.of(workload).key).is_none() => return None,
            None => "its old version is invalid, paused or without replicas",
            Some(_) if workload.strategy == Strategy::Manual => "its pods are not replaced automatically",
            Some(old) if old.hang().or(workload.hang()).is_some() => "no rollout of it can finish",
            Some(_) => "its old version does not start",
        };
        let location = model.document(workload.object.document).location("");
        Some(Skipped {
            what: format!("the upgrade of {} under load", workload.title),
            location,
            reason: reason.to_owned(),
        })
    });
    skipped.collect()
}

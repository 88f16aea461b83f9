//! Reports what a change touches, and which parts of the change were not tested.

use std::collections::BTreeSet;

use squall_manifest_files::base::Base;
use squall_manifest_files::target::{Document, OtherVersion, Skipped};
use squall_manifest_model::{Model, Strategy};
use squall_objects::ObjectId;
use squall_objects::escape::visible;

use super::data::{ChangeReport, DeployReport, Mention};
use super::files::is_tested;
use super::omission::Omission;
use super::skipped::{is_followed, skipped_report, unfinished};
use crate::check::Check;
use crate::engine::{Outcome, TargetOutcome};
use crate::finding::Finding;
use crate::phrases::first_few;
use crate::upgrade::difference::is_unchanged;
use crate::upgrade::{Fate, Item, Transition};

/// Describes the tested change; `None` if the manifests were not compared with an old version.
pub fn change_report(outcome: &Outcome, skipped_inputs: &[Skipped]) -> Option<ChangeReport> {
    let base = outcome.base.as_ref()?;
    let mut report = ChangeReport { from: visible(&base.name), ..ChangeReport::default() };
    report.unchanged.extend(base.unchanged.iter().map(|name| visible(name)));
    let (mut untested, mut existing) = (skipped_inputs.to_vec(), base.existing_gaps.clone());
    add_mentions(&mut report, base, outcome);
    for target in &outcome.targets {
        let model = &target.model;
        let qualified = |name: &dyn std::fmt::Display| visible(&format!("{}: {name}", model.target.name));
        let unaffected = model.workloads.iter().filter(|workload| model.is_unaffected(workload));
        report.unchanged.extend(unaffected.map(|workload| qualified(&workload.title)));
        let transition = Transition::of(model);
        for skipped in changed_but_skipped(model, transition.as_ref()).into_iter().cloned().chain(unfinished(target)) {
            existing.extend((!loses_coverage(target, &skipped)).then(|| skipped.clone()));
            untested.push(skipped);
        }
        let Some(transition) = transition else { continue };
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
    // A comparison with a live cluster cannot tell whether a skipped workload has changed. If at least one chart or
    // other target was tested, assume that the skipped workloads are unchanged.
    if !(base.is_cluster && outcome.targets.iter().any(is_tested)) {
        let [untested, existing] = [untested, existing].map(|all| BTreeSet::from_iter(all.iter().map(skipped_report)));
        report.existing_gaps.extend(untested.intersection(&existing).cloned());
        report
            .untested
            .extend(untested.into_iter().filter(|gap| !(outcome.allows_existing_gaps && existing.contains(gap))));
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

/// Whether the old version of a skipped workload could be tested.
fn loses_coverage(target: &TargetOutcome, skipped: &Skipped) -> bool {
    let model = &target.model;
    let position = |model: &Model| {
        model.workloads.iter().position(|it| model.document(it.object.document).title() == skipped.what)
    };
    model.old_version().and_then(position).is_some()
        && position(model).is_none_or(|index| !target.never_started.contains(&index))
}

/// Whether the change leaves every workload unaffected. Returns `false` if no manifests were found at all.
pub fn needs_no_test(outcome: &Outcome) -> bool {
    let models = || outcome.targets.iter().map(|target| &target.model);
    let has_others = outcome.base.as_ref().is_some_and(|base| !base.unchanged.is_empty() || !base.tolerated.is_empty());
    (models().next().is_some() || has_others)
        && models().all(|model| model.workloads.iter().all(|workload| model.is_unaffected(workload)))
}

/// Returns the added, changed and removed objects. Objects that another chart or overlay defines are left out.
fn changed_objects<'t, 'a>(transition: &'t Transition<'a>) -> impl Iterator<Item = &'t Item<'a>> {
    let Transition { old, new, .. } = transition;
    let present = new.items().filter(|item| !is_unchanged(old.get(&item.key), Some(item)));
    present.chain(old.items().filter(|item| new.get(&item.key).is_none())).filter(|it| it.document.lender.is_none())
}

fn removed_workloads<'t, 'a>(transition: &'t Transition<'a>) -> impl Iterator<Item = &'t Item<'a>> {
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
fn changed_but_skipped<'a>(model: &'a Model, transition: Option<&Transition<'_>>) -> Vec<&'a Skipped> {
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

/// Describes the untested parts of a change. These are the removed workloads, and the changed objects that no check
/// used.
pub fn untested_changes(outcome: &Outcome) -> Vec<Omission> {
    let Some(base) = &outcome.base else { return Vec::new() };
    let identity = |document: &Document| (document.file.clone(), document.title());
    let tested = outcome.targets.iter().filter(|target| is_tested(target)).map(|target| &target.model);
    let versions = tested.flat_map(|model| model.old_version().into_iter().chain([model]));
    let borrowed = versions.flat_map(|model| &model.target.documents).filter(|document| document.lender.is_some());
    let borrowed: BTreeSet<_> = borrowed.map(identity).collect();
    let mut omissions = Vec::new();
    for target in &outcome.targets {
        let (model, name) = (&target.model, &target.model.target.name);
        let Some(transition) = Transition::of(model) else { continue };
        let mut named: BTreeSet<String> = model.skipped.iter().map(|skipped| skipped.what.clone()).collect();
        for item in removed_workloads(&transition) {
            let fate = if transition.fate(item) == Fate::Deleted { "deletes it" } else { "leaves it running" };
            let (title, location) = (item.document.title(), item.document.location(""));
            let reason = format!("{} {fate}", transition.tool.title());
            let sentence = visible(&format!("the removal of {title} from {name} ({location}: {reason})"));
            omissions.push(Omission { sentence, names: vec![format!("the removal of {title}")], reason });
            named.insert(title);
        }
        let versions = [transition.old.model, model];
        let ignored: BTreeSet<_> = versions
            .iter()
            .flat_map(|it| it.uninterpreted())
            .filter(|it| !is_followed(target, it))
            .map(identity)
            .collect();
        let changed = changed_objects(&transition).map(|item| identity(item.document)).filter(|_| !base.is_cluster);
        let is_used =
            |object: &(String, String)| (is_tested(target) || borrowed.contains(object)) && !ignored.contains(object);
        let unused = changed.filter(|object| !named.contains(&object.1) && !is_used(object));
        let titles: Vec<String> = unused.map(|(_, title)| title).collect();
        omissions.extend((!titles.is_empty()).then(|| {
            let what = format!("the change to {} in {name}", first_few(&titles));
            Omission { names: titles.clone(), ..Omission::new(what, "no check shows its effect on a workload") }
        }));
    }
    omissions
}

/// Describes each workload whose upgrade was not simulated. A new workload has no upgrade, so it is left out.
pub fn untested_upgrades(target: &TargetOutcome, checks: &[Check]) -> Vec<Omission> {
    let model = &target.model;
    let is_version_bump = matches!(model.target.other_version, Some(OtherVersion::Next(_)));
    let is_expected = !is_version_bump && checks.contains(&Check::Upgrade);
    let Some(transition) = is_expected.then_some(model).and_then(Transition::of) else { return Vec::new() };
    let omissions = model.workloads.iter().enumerate().filter_map(|(index, workload)| {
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
        Some(Omission::new(format!("the upgrade of {} under load", workload.title), reason))
    });
    omissions.collect()
}

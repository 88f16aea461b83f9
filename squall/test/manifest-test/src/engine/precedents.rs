//! Reconsiders the errors of a repair or a revert. The old version is the evidence for many errors, which is wrong if the old
//! version is the mistake. The nearest ancestor that works is then the evidence.

use std::collections::BTreeSet;

use squall_api::core::v1::{Container, VolumeMount};
use squall_application::Failure;
use squall_manifest_files::target::Target;
use squall_manifest_model::{Model, Workload};
use squall_workload::program::data::is_lasting;

use super::{TargetOutcome, examine_aside};
use crate::application::old_version;
use crate::check::Check;
use crate::finding::{Finding, Severity, Standing};
use crate::harm;
use crate::history::{Ancestor, History};
use crate::options::Options;
use crate::rule::{Harm, Property};
use crate::runner::Runner;
use crate::upgrade::{Transition, model_of};

/// The checks that show whether a version works.
const CHECKS: [Check; 2] = [Check::Upgrade, Check::Application];

/// What went wrong in the step from one version to the next.
struct Step {
    /// The errors whose harm lasts.
    errors: Vec<Finding>,
    /// The later version, to whose workloads the errors refer.
    model: Model,
}

/// Corrects the standing of the errors of `target` if its old version is broken, or if the change restores an earlier one.
pub async fn reconsider(
    target: &mut TargetOutcome,
    history: &mut History,
    options: &Options,
    runner: &mut Runner<'_>,
) -> anyhow::Result<()> {
    let model = &target.model;
    let is_rebased = options.base.as_ref().is_some_and(|base| base.broken.contains_key(&model.target.name));
    let is_hopeless = target.findings.iter().any(|it| it.fails() && breaks(target, it) && !rests_on_base(model, it));
    let is_due =
        target.findings.iter().any(is_in_question) && !is_hopeless && !is_rebased && !model.has_real_containers();
    let Some(base) = model.old_version().filter(|_| is_due).map(|old| &old.target) else { return Ok(()) };
    let may_be_repair = target.findings.iter().any(|it| is_in_question(it) && rests_on_base(model, it));
    let mut commits = history.commits_of_change().await.into_iter();
    'ancestors: while let Some(commit) = commits.next() {
        let mut promising = history.may_undo_edits_since(&commit).await.then_some(commit).into_iter();
        let Some(ancestor) = history.next(&mut promising, &model.target, &options.context).await else { continue };
        let Some(earlier) = old_version(&ancestor.upgrade).filter(|_| may_be_repair || is_revert(target, &ancestor))
        else {
            continue;
        };
        let to_base = step(&earlier.target, base, options, runner).await?;
        if !is_revert(target, &ancestor) && to_base.errors.is_empty() {
            continue;
        }
        // Two versions that disagree each look broken from the other. An older one that agrees with the base decides.
        let mut remaining = commits.clone();
        while !to_base.errors.is_empty()
            && let Some(older) = history.next(&mut remaining, &model.target, &options.context).await
            && let Some(older) = old_version(&older.upgrade)
        {
            if !step(&older.target, &earlier.target, options, runner).await?.errors.is_empty()
                && step(&older.target, base, options, runner).await?.errors.is_empty()
            {
                continue 'ancestors;
            }
        }
        return settle(target, ancestor, to_base, options, runner).await;
    }
    Ok(())
}

/// Whether the subject of each error in question is as it was at the ancestor: the same workload, or an absent object.
fn is_revert(target: &TargetOutcome, ancestor: &Ancestor) -> bool {
    let model = &ancestor.upgrade;
    let documents = || model.old_version().into_iter().chain([model]).flat_map(|it| &it.target.documents);
    let is_restored = |finding: &Finding| match finding.workload {
        Some(index) => model.is_unaffected(&target.model.workloads[index]),
        None => finding.is_temporary && documents().all(|it| it.title() != finding.object),
    };
    ancestor.is_restored || target.findings.iter().filter(|it| is_in_question(it)).all(is_restored)
}

/// Whether a finding, or its standing, might be different with another old version.
fn rests_on_base(model: &Model, finding: &Finding) -> bool {
    finding.standing == Standing::Unknown
        || finding.checks.iter().any(|check| check.has_two_versions() || check.is_of_application())
        || model.target.objections.iter().any(|objection| objection.location == finding.location)
}

/// Whether a finding leaves its version broken.
fn breaks(target: &TargetOutcome, finding: &Finding) -> bool {
    target.harm(finding).is_lasting() && finding.checks != [Check::Rollback] && !finding.rule.has(Property::OnlyDelays)
}

fn is_in_question(finding: &Finding) -> bool {
    finding.fails() || (finding.severity == Severity::Error && finding.standing == Standing::Unknown)
}

async fn step(old: &Target, new: &Target, options: &Options, runner: &mut Runner<'_>) -> anyhow::Result<Step> {
    let options = Options { checks: CHECKS.to_vec(), ..options.clone() };
    let outcome = examine_aside(model_of(new.replacing(old), &options.context), &options, runner).await?;
    let errors = outcome.findings.iter().filter(|it| it.fails() && breaks(&outcome, it));
    Ok(Step { errors: errors.cloned().collect(), model: outcome.model })
}

/// Leaves the change with the errors that are new since `ancestor`, and with the harm that leaving the base does.
async fn settle(
    target: &mut TargetOutcome,
    ancestor: Ancestor,
    mut to_base: Step,
    options: &Options,
    runner: &mut Runner<'_>,
) -> anyhow::Result<()> {
    let is_revert = is_revert(target, &ancestor);
    let since = match ancestor.is_restored {
        true => TargetOutcome::default(),
        false => examine_aside(ancestor.upgrade, options, runner).await?,
    };
    // An error that the new version keeps was probably intended, or has been dealt with by hand.
    to_base.errors.retain(|error| {
        !since.findings.iter().any(|it| it.fails() && it.rule == error.rule && it.object == error.object)
    });
    if !is_revert && to_base.errors.is_empty() {
        return Ok(());
    }
    let decide = |it: &Finding| match is_in_question(it) && !is_caused_by_leaving(target, it, &to_base) {
        true => standing_since(target, it, &since),
        false => it.standing,
    };
    let standings = Vec::from_iter(target.findings.iter().map(decide));
    for (finding, standing) in
        target.findings.iter_mut().zip(standings).filter(|(it, standing)| it.standing != *standing)
    {
        finding.set_standing(standing);
        finding.details.push(format!("compared with {}, the nearest earlier version that works", ancestor.name));
    }
    to_base
        .errors
        .retain(|it| it.rule.harm() != Some(Harm::LostData) && target.fixed.iter().all(|known| known.rule != it.rule));
    target.fixed.extend(to_base.errors);
    target.ancestor = Some(ancestor.name);
    Ok(())
}

/// Whether going back does the harm, rather than being back.
fn is_caused_by_leaving(target: &TargetOutcome, finding: &Finding, to_base: &Step) -> bool {
    let (harm, is_of_upgrade) = (target.harm(finding), finding.checks.contains(&Check::Upgrade));
    // Nothing in the manifests shows that the base never ran: someone may have converted the data by hand.
    if finding.failure.as_ref().is_some_and(|failure| failure.key == Failure::DATA_FORMAT) {
        return true;
    }
    if !to_base.errors.is_empty() {
        // Going back to the data that the base has hidden is the repair.
        let mut hidden = to_base.errors.iter().filter(|it| it.rule.harm() == Some(Harm::LostData));
        let restores_data = hidden.any(|it| workload_name(&to_base.model, it) == workload_name(&target.model, finding));
        let loses_data =
            harm == Harm::LostData && (is_of_upgrade || !restores_data || unmounts_data(&target.model, finding));
        return loses_data || (is_of_upgrade && is_refused(&target.model) && !is_refused(&to_base.model));
    }
    let loss = finding.workload.and_then(|index| harm::loss(finding, &[], &target.behaviors[index]));
    breaks(target, finding) || (is_of_upgrade && loss.is_some_and(|it| it.outage.as_secs() > 0))
}

/// Whether a container in the workload of a finding loses a mount of lasting data. A mount stays if it keeps its path
/// or its files.
fn unmounts_data(model: &Model, finding: &Finding) -> bool {
    let Some(new) = finding.workload.map(|index| &model.workloads[index]) else { return false };
    let Some(old) = model.predecessor(new) else { return false };
    old.running_containers().any(|container| {
        let mounts = lasting_mounts(old, container);
        !successors(container, old, new).into_iter().any(|successor| {
            let kept = lasting_mounts(new, successor);
            let paths = BTreeSet::from_iter(kept.iter().map(|it| &it.mount_path));
            let files = BTreeSet::from_iter(kept.iter().map(|it| (&it.name, &it.sub_path)));
            mounts.iter().all(|it| paths.contains(&it.mount_path) || files.contains(&(&it.name, &it.sub_path)))
        })
    })
}

/// Returns the containers of `new` that may continue a container of `old`: the one with its name, or else those with new
/// names. If there are none, the container was removed, and any other may take over.
fn successors<'a>(container: &Container, old: &Workload, new: &'a Workload) -> Vec<&'a Container> {
    if let Some(same) = new.running_containers().find(|it| it.name == container.name) {
        return vec![same];
    }
    let old_names = BTreeSet::from_iter(old.running_containers().map(|it| &it.name));
    let renamed = Vec::from_iter(new.running_containers().filter(|it| !old_names.contains(&it.name)));
    if renamed.is_empty() { new.running_containers().collect() } else { renamed }
}

/// Returns the writable mounts of a container whose files outlive the pod.
fn lasting_mounts<'a>(workload: &Workload, container: &'a Container) -> Vec<&'a VolumeMount> {
    let volumes = workload.pod().volumes.iter().filter(|it| is_lasting(&it.volume_source)).map(|it| &it.name);
    let lasting = BTreeSet::from_iter(volumes.chain(workload.fields.claim_templates.iter().map(|it| &it.name)));
    container.volume_mounts.iter().filter(|it| !it.read_only && lasting.contains(&it.name)).collect()
}

/// Returns the standing of a finding according to `since`, the test of the upgrade from the ancestor.
fn standing_since(target: &TargetOutcome, finding: &Finding, since: &TargetOutcome) -> Standing {
    let has_predecessor = |index: usize| since.model.predecessor(&since.model.workloads[index]).is_some();
    // Against another version, the same mistake may fall to another rule.
    let is_still_broken = || since.findings.iter().any(|it| it.fails() && breaks(since, it));
    match since.counterpart(finding).filter(|it| it.fails()) {
        Some(again) if again.workload.is_some_and(has_predecessor) => again.standing,
        None if !(breaks(target, finding) && is_still_broken()) => Standing::Existing,
        Some(_) | None => finding.standing,
    }
}

/// Returns the namespace and the name of the workload that a finding affects.
fn workload_name<'a>(model: &'a Model, finding: &Finding) -> Option<(&'a str, &'a str)> {
    let object = &model.workloads[finding.workload?].object;
    Some((&object.namespace, &object.name))
}

fn is_refused(model: &Model) -> bool {
    Transition::of(model).is_some_and(|transition| transition.fails)
}

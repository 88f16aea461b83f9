//! The rule `lost-data`.

use std::collections::BTreeMap;

use squall_application::Outcome;
use squall_collections::Order;
use squall_manifest_files::deploy_tool::Program;
use squall_manifest_files::target::Deletion;
use squall_manifest_model::{Claim, Workload};

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, claims};
use crate::upgrade::release::{Item, Key};
use crate::upgrade::transition::Fate;

pub const RULE: Rule = Rule(&Declaration {
    id: "lost-data",
    problem: "An upgrade deletes stored data, or starts the new pods without it.",
    remedy: "Keep the name of the object that holds the data, or protect it and migrate the data first.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade, Check::Application],
    proof: Proof::Manifests,
    properties: &[
        Property::BreaksObject,
        Property::ReportsInUpgrade(Outcome::DataSurvives),
        Property::Harms(Harm::LostData),
    ],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(deleted),
    Detector::Upgrade(disowned),
    Detector::Upgrade(detached),
    Detector::Upgrade(deleted_hooks),
    Detector::Upgrade(moved),
];

const CLAIM: &str = "PersistentVolumeClaim";
/// The maximum number of objects that a finding lists besides the first.
const MAX_LISTED: usize = 5;

/// Reports the deletion of claims, Namespaces and CRDs. All CRDs share one finding.
fn deleted(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let own = || {
        transition
            .old
            .items()
            .filter(|old| (old.lender.is_none() || old.creator().is_some()) && owner_change(case, old).is_none())
    };
    let removed = |kind: &'static str| own().filter(move |old| old.key.is(kind) && transition.removes(old));
    let mut findings = Vec::new();
    for claim in removed(CLAIM) {
        let mounts = |old: &Workload| {
            old.object.namespace == claim.key.namespace && old.claims().any(|name| name == claim.key.name)
        };
        let workload = transition.pairs().find(|(_, old, _)| mounts(old)).map(|(index, ..)| index);
        findings.push(deletion(case, claim, workload, "this claim, and with the usual reclaim policy its data"));
    }
    findings.extend(removed("Namespace").map(|old| deletion(case, old, None, "this Namespace and everything in it")));
    let definitions: Vec<&Item<'_>> = removed("CustomResourceDefinition").collect();
    if let Some((first, others)) = definitions.split_first() {
        let mut finding = deletion(case, first, None, "this definition and every object of its kind");
        finding.details.extend(others.iter().map(|other| format!("likewise {}", other.key.name)));
        findings.push(finding);
    }
    findings
}

fn deletion(case: &UpgradeCase<'_>, old: &Item<'_>, workload: Option<usize>, what: &str) -> Finding {
    let protection = match case.transition.tool.program {
        Program::Helm => "first release it with the annotation `helm.sh/resource-policy: keep`",
        Program::Argocd => "first release it with the annotation `argocd.argoproj.io/sync-options: Prune=false`",
        Program::Kubectl | Program::Flux => "first exempt it from pruning, or move its data",
    };
    let text = format!("Keep the object under its old name. Otherwise {protection}, and remove it in a later release.");
    let finding = case.finding(RULE, old, "/metadata/name", workload, format!("{} {what}", case.deletes(old)));
    case.if_deleted(old, finding).caused_by(old.key.to_string()).with_decision(text, Vec::new())
}

/// Reports the objects that Flux or Argo CD deletes because their owner, such as a `Kustomization`, changes or is
/// removed. If only workloads are deleted, the finding is advice.
fn disowned(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let mut by_cause: BTreeMap<&Deletion, Vec<&Item<'_>>> = BTreeMap::new();
    let rank = |old: &Item<'_>| ["CustomResourceDefinition", "Namespace", CLAIM].iter().position(|it| old.key.is(it));
    // Skip a workload that the new manifests remove, because its deletion is intentional.
    for old in
        case.transition.old.items().filter(|it| rank(it).is_some() || case.transition.fate(it) == Fate::Continued)
    {
        if let Some(deletion) = owner_change(case, old) {
            by_cause.entry(deletion).or_default().push(old);
        }
    }
    let findings = by_cause.into_iter().filter_map(|(deletion, mut objects)| {
        objects.order_by_key(|old| std::cmp::Reverse(rank(old)));
        let (worst, others) = objects.split_first()?;
        let has_data = rank(worst).is_some();
        let harm = if has_data { "and the data in it" } else { "and all of its pods at once" };
        let mut finding =
            case.finding(RULE, worst, "", None, format!("{} can delete {} {harm}", deletion.cause, worst.key));
        finding.location = deletion.location.clone();
        finding.details.extend(others.iter().take(MAX_LISTED).map(|other| format!("likewise {}", other.key)));
        finding.details.extend(
            (others.len() > MAX_LISTED).then(|| format!("and {} more", others.len().saturating_sub(MAX_LISTED))),
        );
        let manual = "nothing in the tested paths prunes the old owner, so this happens when someone deletes it";
        finding.details.extend((!deletion.is_automatic).then(|| manual.to_owned()));
        let text = format!("First deploy {}. Make this change in a later commit.", deletion.protection);
        let finding = finding.advice_if(!has_data || !deletion.is_automatic);
        Some(finding.caused_by(deletion.cause.clone()).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Returns the change of ownership that causes `old` to be deleted; `None` if the upgrade deletes `old` anyway.
fn owner_change<'a>(case: &UpgradeCase<'_>, old: &'a Item<'_>) -> Option<&'a Deletion> {
    // Deploying the old version again changes no owner.
    let is_change = !std::ptr::eq(case.transition.old.model, case.transition.new.model);
    old.document.deletion().filter(|_| is_change && case.transition.fate(old) != Fate::Deleted)
}

/// Reports a workload that leaves its data behind. The old pods keep the data in a claim, but the new pods do not mount
/// that claim.
fn detached(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.pairs().filter_map(|(index, old, new)| {
        let item = Some(transition.new.of(new)).filter(|item| !transition.rejections.contains_key(&item.key))?;
        let key = |name: &str| Key::built_in(CLAIM, &old.object.namespace, name);
        let is_deleted =
            |name: &str| transition.old.get(&key(name)).is_some_and(|old| transition.fate(old) == Fate::Deleted);
        let (before, after) = (claims(old), claims(new));
        let left = before.difference(&after).find(|name| !is_deleted(name))?;
        // An existing claim, or a claim with a data source, may hold a copy of the data.
        let is_empty = |name: &&String| match transition.new.get(&key(name)) {
            Some(claim) => {
                let has_source = claim.content.claim().is_some_and(Claim::has_source);
                transition.old.get(&claim.key).is_none() && !has_source
            }
            None => new.claims().all(|shared| shared != *name),
        };
        let empty = after.difference(&before).find(is_empty);
        let is_renamed = transition.old.of(old).key != item.key;
        let message = match empty {
            Some(empty) => format!("the new pods start on the empty claim {empty}, while their data is in {left}"),
            None if is_renamed => format!("the new pods no longer mount the claim {left}, which has their data"),
            // The simulation shows whether the pods of the same workload still find their data.
            None => return None,
        };

        let pointer = if is_renamed { "/metadata/name" } else { "/spec/template/spec/volumes" };
        let details = (is_renamed && old.fields.deletes_claims)
            .then(|| "deleting the old StatefulSet deletes its claims".to_owned());
        let finding = case.finding(RULE, item, pointer, Some(index), message).advice_if(empty.is_none());
        let text = "Keep the old names. Otherwise create the new claims in an earlier release, and copy the data while \
                    the pods are stopped.";
        Some(
            Finding { details: Vec::from_iter(details), ..finding }
                .caused_by("detached")
                .with_decision(text, Vec::new()),
        )
    });
    findings.collect()
}

/// Reports a claim that is a Helm or Argo CD hook, if the deploy tool deletes and recreates it in each upgrade.
fn deleted_hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let tool = case.transition.tool.title();
    let findings = transition_findings::needed_hooks(case, RULE, |hook, name| {
        transition_findings::is_recreated_claim(case, hook)
            .then(|| format!("{tool} deletes this hook in each upgrade, and with it the data of {name}"))
    });
    findings.into_iter().map(Finding::recurring).collect()
}

/// Reports a workload that moves to another namespace and leaves its claims behind.
fn moved(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let harm = "its claims cannot move, so the new pods start without their data";
    transition_findings::moved(case, RULE, |old| (!claims(old).is_empty()).then(|| harm.to_owned()))
}

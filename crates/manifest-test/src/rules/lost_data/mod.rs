//! The rule `lost-data`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, claims};
use crate::upgrade::release::{Item, Key};
use crate::upgrade::transition::Fate;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_model::{Claim, Workload};

pub const RULE: Rule = Rule(&Declaration {
    id: "lost-data",
    problem: "An upgrade deletes stored data, or starts the new pods without it.",
    remedy: "Keep the name of the object that holds the data, or protect it and migrate the data first.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(deleted),
    Detector::Upgrade(detached),
    Detector::Upgrade(deleted_hooks),
    Detector::Upgrade(moved),
];

const CLAIM: &str = "PersistentVolumeClaim";

/// Reports the deletion of claims, of Namespaces and of definitions. All definitions share one finding.
fn deleted(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let own = || transition.old.items().filter(|old| old.document.lender.is_none());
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
    let protection = match case.transition.tool {
        DeployTool::Helm => "first release it with the annotation `helm.sh/resource-policy: keep`",
        DeployTool::Argocd | DeployTool::ArgocdNoPrune => {
            "first release it with the annotation `argocd.argoproj.io/sync-options: Prune=false`"
        }
        DeployTool::Kubectl | DeployTool::KubectlPrune => "first exempt it from pruning, or move its data",
    };
    let text = format!("Keep the object under its old name. Otherwise {protection}, and remove it in a later release.");
    let finding = case.finding(RULE, old, "/metadata/name", workload, format!("{} {what}", case.deletes(old)));
    case.if_deleted(old, finding).caused_by(old.key.to_string()).with_decision(text, Vec::new())
}

/// Reports a workload whose new pods no longer mount a claim that the old pods have their data in.
fn detached(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.pairs().filter_map(|(index, old, new)| {
        let item = Some(transition.new.of(new)).filter(|item| !transition.rejections.contains_key(&item.key))?;
        let key = |name: &str| Key::built_in(CLAIM, &old.object.namespace, name);
        let is_deleted =
            |name: &str| transition.old.get(&key(name)).is_some_and(|old| transition.fate(old) == Fate::Deleted);
        let (before, after) = (claims(old), claims(new));
        let left = before.difference(&after).find(|name| !is_deleted(name))?;
        // A claim that exists already, or that has a source, may hold a copy of the data.
        let is_empty = |name: &&String| match transition.new.get(&key(name)) {
            Some(claim) => {
                let has_source = claim.content.claim().is_some_and(Claim::has_source);
                transition.old.get(&claim.key).is_none() && !has_source
            }
            None => new.claims().all(|shared| shared != *name),
        };
        let empty = after.difference(&before).find(is_empty);
        let message = match empty {
            Some(empty) => format!("the new pods start on the empty claim {empty}, while their data is in {left}"),
            None => format!("the new pods no longer mount the claim {left}, which has their data"),
        };
        let is_renamed = transition.old.of(old).key != item.key;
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

/// Reports a claim that is a hook, and that the tool therefore deletes in each upgrade.
fn deleted_hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let tool = case.transition.tool.title();
    transition_findings::needed_hooks(case, RULE, |hook, name| {
        transition_findings::is_recreated_claim(case, hook)
            .then(|| format!("{tool} deletes this hook in each upgrade, and with it the data of {name}"))
    })
}

/// Reports a workload with claims that moves to another namespace.
fn moved(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let harm = "its claims cannot move, so the new pods start without their data";
    transition_findings::moved(case, RULE, |old| (!claims(old).is_empty()).then(|| harm.to_owned()))
}

//! The rule `removed-config`.

use std::collections::BTreeSet;

use squall_manifest_files::deploy_order::Phase;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, changes_after, stops_first};
use crate::upgrade::needs::{self, Need};
use crate::upgrade::release::Key;
use crate::upgrade::{Fate, Item};

pub const RULE: Rule = Rule(&Declaration {
    id: "removed-config",
    problem: "An upgrade removes a ConfigMap, a Secret, a key or an account that pods need.",
    remedy: "Stop using the object or key in one release, and remove it in the next.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(deleted_hooks),
    Detector::Upgrade(removed),
    Detector::Upgrade(unreferenced),
    Detector::Upgrade(not_applied),
    Detector::Upgrade(recreated_accounts),
];

/// Other rules report the deletion of these kinds.
const KINDS_WITH_DATA: [&str; 4] =
    ["CustomResourceDefinition", "Namespace", "PersistentVolume", "PersistentVolumeClaim"];

/// The minimum length of the hash at the end of a generated name.
const MIN_HASH_LEN: usize = 8;

/// Reports the objects and keys that an upgrade removes although old or new pods refer to them.
fn removed(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let mut findings = Vec::new();
    let mut seen = BTreeSet::new();
    for user in transition
        .new
        .items()
        .filter(|item| transition.tool.stage(item).is_some_and(|stage| stage.phase > Phase::Before))
    {
        for need in user.needs() {
            let consequence = format!("the new pods of {} still need it and cannot start", user.key.name);
            let finding = removal(case, &need, case.workload_of(user), &consequence);
            let text = format!("Keep it, or change the reference at {}.", user.document.location(&need.pointer));
            // If a ConfigMap or a key merely leaves the manifests, the rule `cannot-start` shows who needs it.
            let is_simulated = need.object.is("ConfigMap") || transition.new.get(&need.object).is_some();
            let finding = finding.filter(|it| seen.insert(need.object.clone()) && (it.fails() || !is_simulated));
            findings.extend(finding.map(|finding| finding.with_decision(text, Vec::new())));
        }
    }
    let is_rolled = |old, new| transition.old.of(old).key == transition.new.of(new).key && !stops_first(new);
    for (index, old, new) in transition.pairs().filter(|(_, old, new)| is_rolled(old, new)) {
        for need in needs::of_workload(old).into_iter().filter(|need| !changes_after(transition, &need.object, new)) {
            let harm = if need.object.is("ServiceAccount") { "lose their API access" } else { "cannot restart" };
            let consequence = format!("the old pods of {} still need it and {harm}", old.object.name);
            let finding = removal(case, &need, Some(index), &consequence).filter(|_| seen.insert(need.object.clone()));
            let is_generated = transition.is_version_bump || has_hash_suffix(&need.object);
            let text = match is_generated {
                true => "Exempt generated objects from deletion, and remove them when no ReplicaSet refers to them.",
                false => {
                    "Use two releases. Keep the old name beside the new one in this release, and remove it in the next."
                }
            };
            let finding = finding.map(|finding| Finding { is_temporary: true, ..finding });
            findings.extend(finding.map(|finding| finding.advice_if(is_generated).with_decision(text, Vec::new())));
        }
    }
    findings
}

/// Returns a finding if the upgrade removes what a pod needs.
fn removal(case: &UpgradeCase<'_>, need: &Need, workload: Option<usize>, consequence: &str) -> Option<Finding> {
    let transition = case.transition;
    let is_required = !need.is_optional && !need.object.is("PersistentVolumeClaim");
    let old = transition.old.get(&need.object).filter(|_| is_required)?;
    let finding = if transition.removes(old) && !transition.new.model.may_generate_secret(&old.key) {
        let message = format!("{} it, but {consequence}", case.deletes(old));
        case.if_deleted(old, case.finding(RULE, old, "/metadata/name", workload, message))
    } else {
        let (new, key) = (transition.new.get(&need.object)?, need.key.as_deref()?);
        // If the old Secret was read from a cluster, its keys are unknown. Assume that it had the key, because the old
        // pods could not run otherwise.
        let had_key = old.data().contains_key(key) || (old.data().is_empty() && !new.data().is_empty());
        let has_unknown_keys = new.lender.is_some() && new.data().is_empty();
        if !had_key || has_unknown_keys || new.data().contains_key(key) {
            return None;
        }
        let message = format!("the key `{key}` is removed, but {consequence}");
        let mut finding = case.finding(RULE, new, &old.data_pointer(key), workload, message);
        let lingers = old.data().get(key).is_some_and(|entry| entry.field == "stringData");
        let hint = "a key from `stringData` stays in the cluster until the Secret is replaced";
        finding.details.extend(lingers.then(|| hint.to_owned()));
        finding.advice_if(lingers)
    };
    Some(finding.caused_by(if transition.is_version_bump { old.key.kind.clone() } else { old.key.to_string() }))
}

/// Whether a name ends in a hexadecimal hash, or in a kustomize hash, which has no vowels.
fn has_hash_suffix(key: &Key) -> bool {
    let suffix = key.name.rsplit('-').next().unwrap_or_default();
    suffix.len() >= MIN_HASH_LEN
        && suffix.contains(char::is_alphabetic)
        && (suffix.chars().all(|c| c.is_ascii_hexdigit()) || !suffix.contains(['a', 'e', 'i', 'o', 'u']))
}

/// Reports an object or a key that only a fresh installation adds. The new pods need it, but the upgrade skips it.
fn not_applied(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let mut seen = BTreeSet::new();
    // Skip Jobs and Pods that are Helm or Argo CD hooks. If they cannot start, the rule `blocked-upgrade` reports them.
    let users = transition.applied().filter(|item| !(item.is_task() && transition.tool.is_hook(item)));
    let findings = users.filter_map(|user| {
        user.needs().iter().filter(|need| !need.is_optional).find_map(|need| {
            let [new] = transition.new.definitions(&need.object)[..] else { return None };
            let is_skipped = transition.tool.stage(new).is_none() && transition.tool.installation_stage(new).is_some();
            let what = match (transition.old.get(&need.object), &need.key) {
                (None, _) => "it".to_owned(),
                (Some(old), Some(key)) if !old.data().is_empty() && !old.data().contains_key(key) => {
                    format!("the key `{key}`")
                }
                (Some(_), _) => return None,
            };
            let message =
                format!("only an installation adds {what}, so the new pods of {} cannot start", user.key.name);
            let finding = case.finding(RULE, new, "/metadata/annotations", case.workload_of(user), message);
            let text = "Apply it in upgrades too, and keep its existing values with `lookup`.";
            (is_skipped && seen.insert(&new.key))
                .then(|| finding.caused_by(new.key.to_string()).with_decision(text, Vec::new()))
        })
    });
    findings.collect()
}

/// Reports a ServiceAccount that is deployed as a hook, such as a Helm hook. Recreating it in an upgrade invalidates
/// the tokens of the running pods.
fn recreated_accounts(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let tool = case.transition.tool;
    let findings = transition_findings::needed_hooks(case, RULE, |hook, name| {
        (hook.key.is("ServiceAccount") && case.transition.recreated.contains(&hook.key) && tool.leaves_in_place(hook))
            .then(|| {
                format!("{} creates this hook anew, so the running pods of {name} lose their API access", tool.title())
            })
    });
    findings.into_iter().map(|finding| finding.recurring().advice_if(true)).collect()
}

/// Reports an object that is deployed as a Helm or Argo CD hook and then deleted, although a workload still needs it.
fn deleted_hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let tool = case.transition.tool;
    transition_findings::needed_hooks(case, RULE, |hook, name| {
        (!tool.leaves_in_place(hook) && !transition_findings::is_recreated_claim(case, hook))
            .then(|| format!("{} deletes this hook after it has run, but the pods of {name} need it", tool.title()))
    })
}

/// Reports each object that the upgrade deletes although the chart still has it. The finding is advice, because no pod
/// refers to the object.
fn unreferenced(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_unreferenced = |old: &&Item<'_>| {
        old.pods().is_none()
            && !KINDS_WITH_DATA.contains(&old.kind())
            && transition.applied().flat_map(Item::needs).all(|need| need.object != old.key || need.is_optional)
    };
    let deleted = transition.old.items().filter(|old| transition.fate(old) == Fate::Deleted).filter(is_unreferenced);
    let findings = deleted.filter_map(|old| {
        let (reason, text) = match transition.new.get(&old.key) {
            // A Job that runs only at installation may have its own accounts and roles. Those objects are deleted on
            // purpose.
            Some(new) if new.is_install_only && new.data().is_empty() => return None,
            Some(new) if !transition.tool.leaves_in_place(new) => return None,
            Some(new) if new.is_install_only => (
                "because the chart renders it only in an installation",
                "Render it in upgrades too, and keep its content with `lookup`.",
            ),
            Some(_) => (
                "because it becomes a hook and so leaves the release",
                "Release it with `helm.sh/resource-policy: keep` first, and make it a hook afterwards.",
            ),
            None => return None,
        };
        let finding = case.finding(RULE, old, "/metadata/name", None, format!("{} it, {reason}", case.deletes(old)));
        Some(finding.caused_by(old.key.to_string()).advice_if(true).with_decision(text, Vec::new()))
    });
    findings.collect()
}

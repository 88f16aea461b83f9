//! The rule `renamed-workload`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, claims, stops_first};
use crate::upgrade::Fate;

pub const RULE: Rule = Rule(&Declaration {
    id: "renamed-workload",
    problem: "An upgrade replaces a workload by another one instead of rolling it out.",
    remedy: "Add the new workload in one release, and remove the old one in the next.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(replaced), Detector::Upgrade(removed), Detector::Upgrade(moved)];

const WITH_DATA: &str = "Keep the old name and kind. Two workloads cannot serve the same data side by side, so otherwise \
                         plan an outage in which the data moves.";

/// Reports a workload that is replaced instead of rolled out. Either its name or kind changes, or the deploy tool
/// deletes and recreates it.
fn replaced(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    let findings = transition.pairs().filter_map(|(index, before, after)| {
        let (old, new) = (transition.old.of(before), transition.new.of(after));
        let pointer = if old.key.kind == new.key.kind { "/metadata/name" } else { "/kind" };
        let finding = |message| case.finding(RULE, new, pointer, Some(index), message);
        let waits = tool.waits_for_workloads() && Some(tool.deletion_stage(old)) > tool.stage(new);
        let fate = transition.fate(old);
        if fate == Fate::Abandoned {
            let message =
                format!("it replaces {}, which {} leaves running with the old version", old.key, tool.title());
            let text = format!(
                "Keep the old name and kind. Otherwise run `kubectl delete {}` once the new pods are ready. A deploy \
                 that prunes would delete it before that.",
                old.key.kubectl_arguments()
            );
            let text = if claims(before).is_empty() { &text } else { WITH_DATA };
            return Some(finding(message).with_decision(text, Vec::new()));
        }
        let is_recreated = transition.recreated.contains(&new.key);
        if !(is_recreated || (fate == Fate::Deleted && !waits)) {
            return None;
        }
        if tool.is_hook(new) && is_recreated {
            let message = format!(
                "it is a hook, so {} deletes all its pods in each upgrade{}",
                tool.title(),
                case.outage(Some(index))
            );
            let finding = case.finding(RULE, new, "/metadata/annotations/helm.sh~1hook", Some(index), message);
            let text = "Remove the hook annotations, and let an init container wait for what has to come first.";
            let is_harmless = before.entry.is_none() || stops_first(before);
            return Some(finding.caused_by("hook").recurring().advice_if(is_harmless).with_decision(text, Vec::new()));
        }
        let cause =
            if is_recreated { "it is replaced by force".to_owned() } else { format!("it replaces {}", old.key) };
        let outage = case.outage(Some(index));
        let message = format!("{cause}: {} deletes the old pods before the new ones are ready{outage}", tool.title());
        let text = if is_recreated {
            "Remove the setting that forces the replacement."
        } else if claims(before).is_empty() {
            "Keep the old name and kind. Otherwise use two releases: add the new workload beside the old one, and \
             remove the old one in the next release."
        } else {
            WITH_DATA
        };
        Some(finding(message).advice_if(before.entry.is_none() || stops_first(before)).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Reports a workload that goes away without a replacement, while its Service stays.
fn removed(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let model = transition.old.model;
    let findings = model.workloads.iter().enumerate().filter_map(|(index, workload)| {
        let old = Some(transition.old.of(workload)).filter(|old| transition.removes(old))?;
        let entry = workload.entry.as_ref().filter(|_| transition.successor(index).is_none())?;
        let key = &transition.old.item(model.services[entry.service].object.document).key;
        transition.new.service(key).filter(|service| service.selects_nothing)?;
        let message = format!("{} it, which leaves {key} without pods", case.deletes(old));
        let finding = case.if_deleted(old, case.finding(RULE, old, "/metadata/name", None, message));
        Some(finding.with_decision("Keep the workload, or remove its Service and routes with it.", Vec::new()))
    });
    findings.collect()
}

/// Reports a workload that moves to another namespace and has no PVCs. Its Services cannot move with it.
fn moved(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    transition_findings::moved(case, RULE, |old| {
        let fate = match transition.fate(transition.old.of(old)) {
            Fate::Deleted => "deletes the old pods before the new ones are ready",
            Fate::Abandoned | Fate::Continued | Fate::Spared => "leaves the old pods running",
        };
        claims(old).is_empty().then(|| format!("{} {fate}", transition.tool.title()))
    })
}

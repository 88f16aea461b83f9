//! The rule `autoscaled`.

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, stops_first};
use squall_manifest_files::deploy_tool::Settings;
use squall_objects::escape::shell_word;

pub const RULE: Rule = Rule(&Declaration {
    id: "autoscaled",
    problem: "Applying the manifest removes the pods that an autoscaler has added.",
    remedy: "Remove `replicas`, after handing the field over to the autoscaler.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade, Check::Autoscaler],
    proof: Proof::PatternAndRun,
    supersedes: &["lost-requests"],
    example_of: &[Check::Autoscaler],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] =
    &[Detector::Workload(autoscaled), Detector::Upgrade(removed_replicas), Detector::Upgrade(reset)];

/// Reports an autoscaled workload whose manifest sets `replicas`. Applying the manifest removes the pods that the
/// autoscaler has added.
fn autoscaled(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let declared = workload.declared_replicas.filter(|_| workload.autoscaler.is_some())?;
    if case.model.target.tool.has(Settings::KEEP_REPLICAS) {
        return None;
    }
    let checks = case.checks_showing(Symptom::Shrunk, &[Check::Autoscaler])?;
    let message = format!("each apply takes away the pods that the autoscaler has added, and leaves {declared}");
    let text = format!(
        "Removing `replicas` ends that, but the first apply without the field scales the workload down to 1 pod. So \
         first remove the field with `kubectl apply edit-last-applied {}/{}`; with Helm or server-side apply, follow \
         \"Migrating Deployments and StatefulSets to horizontal autoscaling\" in Kubernetes' documentation.",
        shell_word(&workload.kind_name().to_lowercase()),
        shell_word(&workload.object.name),
    );
    Some(case.finding(RULE, "/spec/replicas", message, checks).with_decision(text, Vec::new()))
}

/// Reports an upgrade that resets `replicas` to the manifest's value. The reset is reported only if it leaves the
/// workload without a ready pod.
fn reset(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.pairs().filter(|(.., new)| !stops_first(new)).filter_map(|(index, old, new)| {
        let count = transition.resets_replicas(old, new)?;
        case.observation(index).filter(|it| !it.outage.is_zero() || it.had_no_ready_pod)?;
        let message = format!(
            "the upgrade sets `replicas` back to {count}, and the rollout may then remove every pod{}",
            case.outage(Some(index))
        );
        let finding = case.finding(RULE, transition.new.of(new), "/spec/replicas", Some(index), message);
        let text = "Set `maxUnavailable: 0` now. Then hand `replicas` over to the autoscaler, and remove it.";
        Some(finding.caused_by("reset").recurring().with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Reports an upgrade that removes the field `replicas`. The removal can scale the workload down to one pod.
fn removed_replicas(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.old.model.workloads.iter().enumerate().filter_map(|(index, before)| {
        let old = transition.old.of(before);
        let new = transition.new.get(&old.key).filter(|new| !new.has("/spec/replicas"))?;
        let count = before.declared_replicas.filter(|count| *count > 1 && !old.is_from_cluster())?;
        let message = format!("removing `replicas` scales it from {count} pods to 1, unless the field was handed over");
        let text = format!(
            "First remove the field with `kubectl apply edit-last-applied {}`. With Helm or server-side apply, follow \
             \"Migrating Deployments and StatefulSets to horizontal autoscaling\" in Kubernetes' documentation.",
            old.key.kubectl_arguments()
        );

        let finding = case.finding(RULE, new, "/spec/replicas", transition.successor(index), message);
        Some(finding.advice_if(true).caused_by("removed").with_decision(text, Vec::new()))
    });
    findings.collect()
}

//! The rule `refused`.

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::problems;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::policies;
use squall_manifest_model::{Model, ProblemKind, ROLLOUT_HASH_LABEL};

pub const RULE: Rule = Rule(&Declaration {
    id: "refused",
    problem: "A file cannot be read, or a cluster would reject an object.",
    remedy: "Correct the line that the message names.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::StuckRelease)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Target(rejected_objects),
    Detector::Workload(services),
    Detector::Upgrade(in_next_version),
    Detector::Upgrade(denied),
];

/// Reports an invalid Service in the strategy of an Argo Rollout. The Service is either missing or does not select the
/// Rollout's pods.
fn services(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let rollout = workload.rollout()?;
    let in_namespace = || case.model.objects_of("Service").filter(|one| one.namespace == workload.object.namespace);
    rollout.options.services.iter().find_map(|(field, name)| {
        let finding = |problem: &str| {
            let message = format!("Argo Rollouts rejects it: the Service {name} {problem}");
            case.finding(RULE, &format!("{}{field}", rollout.pointer()), message, Vec::new()).caused_by(name)
        };
        let Some(service) = in_namespace().find(|service| service.name == *name) else {
            let assumption = Some("no Service with that name is defined elsewhere");
            // If the pods have no Service at all, the tested files are probably incomplete, so give only advice.
            let finding = Finding { assumption, ..finding("does not exist") }.advice_if(workload.services.is_empty());
            return Some(finding.with_decision("Add the Service, or correct the name.", Vec::new()));
        };
        let labels = &workload.template.metadata.labels;
        let mut selector = service.content.service()?.selector.iter();
        let (key, value) =
            selector.find(|(key, value)| *key != ROLLOUT_HASH_LABEL && labels.get(*key) != Some(value))?;
        Some(finding(&format!("selects the label {key}={value}, which the pod template lacks")))
    })
}

/// Reports the objects that are invalid only when their chart is rendered as an upgrade.
fn in_next_version(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (old, new) = (case.transition.old.model, case.transition.new.model);
    let is_new = |finding: &Finding| finding.fails() && old.problems.iter().all(|it| it.location != finding.location);
    let findings = rejected_objects(new).into_iter().filter(|it| case.transition.is_version_bump && is_new(it));
    findings
        .map(|it| Finding { message: format!("in an upgrade, {}", it.message), checks: vec![case.check], ..it })
        .collect()
}

/// Reports the changed objects that an admission policy denies.
fn denied(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let denials = policies::denials(case.transition).into_iter();
    denials.map(|(item, message)| case.finding(RULE, item, "", None, message.clone()).caused_by(message)).collect()
}

/// Reports the files that cannot be read, the objects that a cluster rejects, and the fields that it ignores.
fn rejected_objects(model: &Model) -> Vec<Finding> {
    let findings = problems::findings(
        model,
        RULE,
        &[ProblemKind::Rejected, ProblemKind::NotApplicable],
        ProblemKind::IgnoredField,
    );
    findings.map(|finding| Finding { cause: finding.message.clone(), ..finding }).collect()
}

//! The rule `no-rollback`.

use crate::check::{Check, Occasion};
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, changed_line, describe_changes, stops_first};
use crate::rules::{immutable_field, service_change};
use crate::upgrade::deploy::Obstacle;
use crate::upgrade::difference::changed_fields;
use crate::upgrade::release::Key;
use squall_manifest_files::deploy_tool::DeployTool;

pub const RULE: Rule = Rule(&Declaration {
    id: "no-rollback",
    problem: "An upgrade works, but its rollback fails or causes an outage.",
    remedy: "Put the irreversible change in a release of its own, so that later changes can be rolled back.",
    page: include_str!("page.md"),
    checks: &[Check::Rollback],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::Harms(Harm::Downtime(Occasion::BrokenVersion))],
    example_of: &[Check::Rollback],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Rollback(obstacles)];

/// Reports what makes the rollback fail. Skips the objects that already appear in the upgrade's `findings`, so that one
/// problem is not reported for both directions.
fn obstacles(case: &UpgradeCase<'_>, findings: &[Finding]) -> Vec<Finding> {
    let transition = case.transition;
    let rollback = transition.reversed();
    let mut obstacles = Vec::new();
    for (key, rejection) in &rollback.rejections {
        let message = format!("a rollback fails: {}", immutable_field::describe(rejection));
        let text = "Release this change alone, so that later changes can be rolled back without it.";
        obstacles.extend(finding(case, key, &rejection.field, None, message, text));
    }
    for (index, obstacle) in rollback.obstacles.iter().filter(|_| !transition.fails) {
        let problem = match obstacle {
            Obstacle::Exists => "this hook exists already".to_owned(),
            Obstacle::Unrecorded => {
                "the object has left the release but still exists, which Helm before 4.2 rejects".to_owned()
            }
            Obstacle::Lacks(need) => {
                format!("its pod needs {}, which is missing or incomplete when it runs", need.object)
            }
            Obstacle::Invalid | Obstacle::UnknownKind | Obstacle::Foreign => continue,
        };
        let item = rollback.new.item(*index);
        let finding = case.finding(RULE, item, "/metadata/name", None, format!("a rollback fails: {problem}"));
        let text = "Release this change alone, so that later changes can be rolled back without it.";
        obstacles.push(finding.caused_by(item.key.to_string()).advice_if(true).with_decision(text, Vec::new()));
    }
    for cutoff in service_change::cutoffs(&rollback) {
        if stops_first(&transition.new.model.workloads[cutoff.workload]) {
            continue;
        }
        let (field, pointer) = match cutoff.port {
            Some(_) => ("targetPort", "/spec/ports"),
            None => ("selector", "/spec/selector"),
        };
        let workload = Some(cutoff.workload);
        let message = format!("a rollback restores a {field} that does not fit the new pods{}", case.outage(workload));
        let text = "Use two releases. Change only the Service in this one, and the pods in the next.";
        let key = &transition.new.item(cutoff.old.object.document).key;
        obstacles.extend(finding(case, key, pointer, workload, message, text));
    }
    for (index, old, new) in transition.pairs().filter(|_| transition.tool == DeployTool::KUBECTL) {
        if old.fields.keeps_history && !new.fields.keeps_history {
            let message = "`kubectl rollout undo` fails, because no old revision is kept".to_owned();
            let text = "Keep at least one revision, or roll back by applying the old manifests.";
            let key = &transition.new.of(new).key;
            obstacles.extend(finding(case, key, "/spec/revisionHistoryLimit", Some(index), message, text));
        }
    }
    obstacles.retain(|obstacle| findings.iter().all(|finding| finding.object != obstacle.object));
    obstacles
}

fn finding(
    case: &UpgradeCase<'_>,
    key: &Key,
    field: &str,
    workload: Option<usize>,
    message: String,
    text: &str,
) -> Option<Finding> {
    let (old, new) = (case.transition.old.get(key)?, case.transition.new.get(key)?);
    let changes = changed_fields(old, new, field);
    let finding = case.finding(RULE, new, changed_line(new, &changes), workload, message);
    let finding = Finding { details: describe_changes(old, new, &changes), ..finding };
    Some(finding.caused_by(key.to_string()).advice_if(true).with_decision(text, Vec::new()))
}

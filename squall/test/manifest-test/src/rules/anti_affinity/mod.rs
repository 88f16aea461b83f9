//! The rule `anti-affinity`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use crate::rules::surge::Conflict;
use squall_manifest_model::SurgeConflict;

pub const RULE: Rule = Rule(&Declaration {
    id: "anti-affinity",
    problem: "Required anti-affinity leaves no node for the new pod of a rollout.",
    remedy: "Let the rollout remove an old pod first, or apply the anti-affinity only to pods of the same version.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::NoRoom],
    proof: Proof::PatternAndRun,
    supersedes: &["stuck"],
    properties: &[
        Property::Harms(Harm::StuckRelease),
        Property::DependsOnCluster,
        Property::DependsOnStrategy,
        Property::BlocksRollout,
    ],
    example_of: &[Check::NoRoom],
    overwrites: &["/maxUnavailable"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(anti_affinity)];

/// Since this minor version of Kubernetes, `matchLabelKeys` in affinity terms is on by default.
const MATCH_LABEL_KEYS_SINCE: u32 = 31;

/// Reports a rollout whose new pod fits on no node. Anti-affinity keeps the new pod out of the node or zone of every
/// old pod.
fn anti_affinity(case: &Case<'_>) -> Option<Finding> {
    let Some(SurgeConflict::AntiAffinity(index)) = case.workload.surge_conflict() else { return None };
    let can_match_versions = case.workload.template_hash_label() == Some("pod-template-hash")
        && case.workload.host_port().is_none()
        && case.has_kubernetes(MATCH_LABEL_KEYS_SINCE);
    let conflict = Conflict {
        rule: RULE,
        pointer: format!("{POD}/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution/{index}"),
        reason: "required anti-affinity keeps it away from the old pod".to_owned(),
        alternative: match can_match_versions {
            true => {
                "If an old and a new pod may run side by side, add `matchLabelKeys: [pod-template-hash]` to the term \
                 instead. The rollout that adds it still needs room, because old pods keep their term."
            }
            false => "Preferred anti-affinity lets the old and the new pod run side by side.",
        },
    };
    conflict.finding(case)
}

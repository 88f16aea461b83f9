//! The rule `stuck`.

use squall_referee::evidence::Blocker;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::diagnosis::{with_diagnosis, with_log};
use crate::rules::transition_findings;
use crate::rules::upgrade_case::UpgradeCase;
use squall_manifest_model::Workload;

pub const RULE: Rule = Rule(&Declaration {
    id: "stuck",
    problem: "An ordinary rollout does not finish.",
    remedy: "Remove the cause that the diagnosis names.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade, Check::Rollback, Check::Rollout],
    proof: Proof::Run,
    properties: &[Property::BreaksObject, Property::Harms(Harm::StuckRelease), Property::DependsOnStrategy],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(stuck), Detector::BothDirections(stuck_transition)];

/// Reports an ordinary rollout that does not finish.
fn stuck(case: &Case<'_>) -> Option<Finding> {
    let stall = case.behavior.observations.get(&Check::Rollout)?.stall.as_ref();
    // If a rollout of simulated containers times out for no known reason, the test cluster is at fault. Squall then
    // prints a warning instead of a finding.
    let obstacle = stall.filter(|obstacle| obstacle.blocker.is_some() || case.runs_real_program())?;
    let is_for_lack_of_nodes =
        obstacle.blocker == Some(Blocker::Unschedulable) && !case.workload.placement.is_conclusive;
    let finding =
        case.finding(RULE, "/spec/strategy", format!("the rollout is stuck: {}", obstacle.state), vec![Check::Rollout]);
    let assumes_nodes = is_for_lack_of_nodes && !case.model.cluster.is_stated();
    let assumption = assumes_nodes.then_some("the cluster has four nodes in three zones");
    Some(with_diagnosis(case, Finding { assumption, ..finding }, obstacle).advice_if(is_for_lack_of_nodes))
}

/// Reports an upgrade or a rollback that does not finish, although an ordinary rollout does. A quota in the
/// cluster stops this very deploy, so it is reported even if it stops any other rollout too.
fn stuck_transition(case: &UpgradeCase<'_>, index: usize, old: &Workload, new: &Workload) -> Option<Finding> {
    let obstacle = case.observation(index)?.stall.as_ref()?;
    let rollout = case.behaviors[index].observations.get(&Check::Rollout);
    let release = &case.transition.new;
    let mut quotas = release.model.objects_of("ResourceQuota").filter(|it| it.namespace == new.object.namespace);
    let is_over_live_quota = obstacle.blocker == Some(Blocker::PodsRejected)
        && quotas.any(|quota| release.item(quota.document).is_from_cluster());
    let is_ordinary = rollout.is_some_and(|rollout| rollout.stall.is_some()) && !is_over_live_quota;
    if (obstacle.blocker.is_none() && !new.runs_images) || is_ordinary {
        return None;
    }
    let message = format!("the {} is stuck: {}", case.check, obstacle.state);
    let mut finding = transition_findings::failure(case, RULE, index, old, message);
    finding.details.extend(obstacle.diagnosis.iter().take(2).flat_map(|text| text.lines()).map(str::to_owned));
    let mut finding = with_log(finding, &obstacle.log);
    finding.is_recurring |= is_over_live_quota;
    Some(finding.advice_if(obstacle.blocker == Some(Blocker::Unschedulable) && !new.placement.is_conclusive))
}

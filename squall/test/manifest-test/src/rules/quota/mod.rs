//! The rule `quota`.

use squall_api::quantity::{self, Milli};
use squall_manifest_model::{Details, Workload};

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "quota",
    problem: "A rollout stalls while the quota of its namespace is full.",
    remedy: "Keep enough of the quota free for the surge pods.",
    page: include_str!("page.md"),
    checks: &[Check::Quota],
    proof: Proof::Run,
    example_of: &[Check::Quota],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(full_quota), Detector::Workload(small_quota)];

/// Notes that a rollout needs quota for its surge pods.
fn full_quota(case: &Case<'_>) -> Option<Finding> {
    let message = "a rollout stalls while the quota is full; keep enough free for the surge pods";
    case.shows(Symptom::Stall, Check::Quota).then(|| case.note(RULE, message))
}

/// Reports a quota that the declared pods fill, leaving no room for a surge pod. This is computed from the manifests,
/// because the test cluster runs fewer pods and may never reach the limit.
fn small_quota(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    workload.limits().filter(|limits| limits.max_surge > 0 && !case.shows(Symptom::Stall, Check::Rollout))?;
    let namespace = &workload.object.namespace;
    let quotas = case.model.objects_of("ResourceQuota").filter(|quota| quota.namespace == *namespace);
    let specs = quotas.filter_map(|it| if let Details::Quota(spec) = &it.content.details { Some(spec) } else { None });
    let mut limits = specs.filter(|it| it.scopes.is_empty() && it.scope_selector.is_none()).flat_map(|it| &it.hard);
    let most = workload.autoscaler.as_ref().map_or(workload.replicas, |autoscaler| autoscaler.max);
    limits.find_map(|(resource, hard)| {
        let Milli(allowed) = quantity::parse(hard)?;
        let neighbors = case.model.workloads.iter().filter(|other| other.object.namespace == *namespace);
        let used =
            neighbors.map(|it| usage(it, resource).saturating_mul(it.replicas.into())).fold(0, i128::saturating_add);
        let room = allowed.saturating_sub(used).max(0).checked_div(usage(workload, resource))?;
        let full_at = Some(room.saturating_add(workload.replicas.into())).filter(|pods| *pods <= most.into())?;
        let message = format!(
            "at {full_at} pods, the quota of {} {resource} has no room for the surge pod of a rollout",
            hard.string
        );
        let text = "Raise the quota, or set `maxSurge: 0` and `maxUnavailable: 1`.";
        let finding = case.finding(RULE, &case.in_container("/resources"), message, Vec::new());
        Some(finding.caused_by(resource).advice_if(true).with_decision(text, Vec::new()))
    })
}

/// Returns how much one pod counts against the quota for `resource`, in thousandths.
fn usage(workload: &Workload, resource: &str) -> i128 {
    if ["pods", "count/pods"].contains(&resource) {
        return 1_000;
    }
    let amounts = workload.pod().containers.iter().map(|container| &container.resources).filter_map(|own| {
        let request = resource.trim_start_matches("requests.");
        quantity::parse(own.requests.get(request).or(own.limits.get(request.trim_start_matches("limits.")))?)
    });
    amounts.map(|amount| amount.0).fold(0, i128::saturating_add)
}

//! Sends requests to the further Services of a workload. Every other check uses only one Service, although the next may lead to
//! another container.

use std::collections::BTreeSet;

use squall_lab::runner::Backend;
use squall_manifest_model::Model;
use squall_objects::ObjectId;

use super::{TargetOutcome, subject};
use crate::acceptance::accept;
use crate::check::Check;
use crate::finding::{Finding, Remedy, Severity, Standing};
use crate::options::Options;
use crate::rules;
use crate::runner::{Purpose, Runner};
use crate::schedule::{self, merge};

/// The maximum number of further Services of one workload that get requests.
const MAX_SERVICES: usize = 3;

/// What the rollouts with the other Services showed.
#[derive(Default)]
struct Rollouts {
    services: BTreeSet<ObjectId>,
    findings: Vec<Finding>,
}

/// Repeats the check `rollout` for each further Service, and gives advice about the requests that only those Services lose.
pub async fn test(target: &mut TargetOutcome, options: &Options, runner: &mut Runner<'_>) {
    let model = &target.model;
    if target.backend != Backend::Simulation || model.has_real_containers() {
        return;
    }
    let rolled =
        (0..model.workloads.len()).filter(|index| target.behaviors[*index].observations.contains_key(&Check::Rollout));
    let Rollouts { services, mut findings } = roll_out(model, &rolled.collect(), options, runner).await;
    findings.retain(|new| target.findings.iter().all(|it| it.rule != new.rule || it.location != new.location));
    if let Some((old, upgrade)) = model.old_version().zip(model.upgrade.as_ref()) {
        let affected = findings.iter().filter_map(|finding| upgrade.predecessors.get(&finding.workload?).copied());
        let known = roll_out(old, &affected.collect(), options, runner).await.findings;
        let existing = findings.iter_mut().filter(|new| known.iter().any(|old| old.has_same_cause(new)));
        existing.for_each(|finding| finding.set_standing(Standing::Existing));
    }
    accept(&options.ignores, model, &target.behaviors, &mut findings);
    target.findings.extend(findings);
    target.other_services = services;
}

async fn roll_out(model: &Model, workloads: &BTreeSet<usize>, options: &Options, runner: &mut Runner<'_>) -> Rollouts {
    let mut result = Rollouts::default();
    for choice in (1..=MAX_SERVICES).filter(|_| !workloads.is_empty()) {
        let Some((other, changed)) = model.through_other_services(choice, &options.context) else { break };
        let subjects = [subject(&other, &changed & workloads, &[Check::Rollout], options)];
        let jobs = schedule::jobs(&subjects);
        let behaviors = merge(&subjects, &jobs, runner.run(&jobs, Purpose::Verification).await).concat();
        let findings = rules::find(&other, &behaviors);
        for (index, (workload, behavior)) in other.workloads.iter().zip(&behaviors).enumerate() {
            let Some((entry, rollout)) = workload.entry.as_ref().zip(behavior.observations.get(&Check::Rollout)) else {
                continue;
            };
            let (service, container) = (&other.services[entry.service].object, &workload.container().name);
            result.services.extend((rollout.requests > 0).then(|| service.id()));
            let losses = findings.iter().filter(|it| {
                it.workload == Some(index)
                    && it.severity != Severity::Note
                    && !it.checks.is_empty()
                    && rollout.lost() > 0
            });
            result.findings.extend(losses.map(|finding| Finding {
                message: format!("behind the Service {} (container {container}), {}", service.name, finding.message),
                details: vec![format!("{} of {} requests fail in a rollout", rollout.lost(), rollout.requests)],
                cause: format!("{} {}", finding.cause, service.name),
                ..unverified(finding)
            }));
        }
    }
    result
}

/// The results of the checks, and the verification of a fix, refer to the workload's first Service.
fn unverified(finding: &Finding) -> Finding {
    let remedy = match finding.remedy.clone() {
        Remedy::Fix(fix) => Remedy::Decision { text: finding.rule.remedy().to_owned(), changes: fix.changes },
        other @ (Remedy::None | Remedy::Decision { .. }) => other,
    };
    Finding { severity: Severity::Advice, checks: Vec::new(), symptom: None, remedy, ..finding.clone() }
}

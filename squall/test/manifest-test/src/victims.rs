//! Lowers an error about brief downtime to advice if users would not meet the downtime, or meet as much of it anyway.

use std::cell::LazyCell;

use squall_manifest_model::{Availability, Model};
use squall_referee::evidence::CauseKind;

use crate::application;
use crate::finding::{Finding, Severity};
use crate::harm::{self, Loss};
use crate::observation::Behavior;
use crate::options::Options;
use crate::phrases::rough_seconds;
use crate::rule::Property;

/// Reviews the errors of one version.
pub fn review(model: &Model, behaviors: &[Behavior], options: &Options, findings: &mut [Finding]) {
    let all_callers = LazyCell::new(|| application::callers(model, &options.context));
    let noted =
        Vec::from_iter(findings.iter().filter(|it| it.rule.has(Property::NotesOutage)).filter_map(|it| it.workload));
    for finding in
        findings.iter_mut().filter(|it| it.severity == Severity::Error && !model.enforced_rules.contains(&it.rule.id()))
    {
        let Some(index) = finding.workload.filter(|index| harm::is_brief(finding, Some(&behaviors[*index]))) else {
            continue;
        };
        let (workload, behavior) = (&model.workloads[index], &behaviors[index]);
        let Some(loss) =
            harm::loss(finding, &[], behavior).filter(|_| Availability::of(&model.availability, workload).is_none())
        else {
            continue;
        };
        let callers =
            || all_callers.as_ref().filter(|_| !options.neighbors.may_call(model, workload)).map(|all| &all[index]);
        let reason = if workload.is_exposed() {
            (is_hidden(finding, loss, behavior) && callers().is_some_and(Vec::is_empty)).then(|| {
                "no request through the ingress or load balancer fails, and no workload in these files calls it; if another \
                 client does, set `maxDowntime` in squall.yaml".to_owned()
            })
        } else if !noted.is_empty()
            && let Some(callers) = callers().filter(|all| all.iter().all(|it| noted.contains(it)))
        {
            let downtime =
                |caller: &usize| Some(behaviors[*caller].observations.get(&loss.check)?.downtime(loss.check));
            let shortest =
                callers.iter().map(downtime).min().flatten().filter(|time| *time >= loss.time() && !time.is_zero());
            shortest.map(|time| {
                format!("{}, each of its callers is itself down for {} or more", loss.check.when(), rough_seconds(time))
            })
        } else {
            None
        };
        if let Some(reason) = reason {
            finding.severity = Severity::Advice;
            finding.details.push(reason);
        }
    }
}

/// Whether the edge hides a finding. It cannot while there is no pod to retry with, but that is the fault of another finding.
fn is_hidden(finding: &Finding, main: Loss, behavior: &Behavior) -> bool {
    main.is_hidden_by_edge
        && main.rate.is_some()
        && !harm::is_own(finding, &[], CauseKind::Gap)
        && harm::losses(finding, &[], behavior).all(|loss| {
            let observation = &behavior.observations[&loss.check];
            loss.is_hidden_by_edge || observation.edge().is_none() || observation.had_no_ready_pod
        })
}

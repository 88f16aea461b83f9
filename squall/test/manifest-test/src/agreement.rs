//! Compares a simulated check with the same check on real containers, and corrects the findings if the two runs
//! disagree.
//!
//! Real runs are noisy, so a difference is ignored unless a second real run repeats it.

use schemars::JsonSchema;
use serde::Serialize;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::observation::{ClientKind, ClientObservation, Observation};
use crate::rule::Property;

/// How a check on real containers compares with its simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Agreement {
    /// The real containers and the simulation both fail, or both pass.
    Confirmed,
    /// The real containers have a failure that the simulation does not have.
    RealFails,
    /// Only the simulation fails.
    RealPasses,
}

/// One check of one workload, run with real containers.
#[derive(Debug, Clone)]
pub struct RealRun {
    /// The index of the workload.
    pub workload: usize,
    pub check: Check,
    pub real: Observation,
    /// The findings for this workload and check, derived from the real run instead of the simulation.
    pub findings: Vec<Finding>,
    pub simulated: Observation,
    pub agreement: Agreement,
}

/// Counts the failed requests of two clients. One opens a new connection for each request, and the other goes through
/// the ingress controller or load balancer. Other clients are ignored, because their losses depend on the length of a
/// request.
pub fn failed_requests(observation: &Observation) -> usize {
    observation.lost() + observation.clients.get(&ClientKind::Edge).map_or(0, ClientObservation::avoidable)
}

/// Returns the evidence that the machine was overloaded, if overload could explain all failures of the run. Overload
/// can make requests fail through bad timing. It cannot cause an error response, a failed hook or a stuck rollout.
pub fn explaining_overload(observation: &Observation) -> Option<&str> {
    let is_race = observation.failed_hook.is_none()
        && observation.harmful_job.is_none()
        && observation.stall.is_none()
        && observation.lost_to(CauseKind::ErrorResponse) == 0;
    observation.overload.as_deref().filter(|_| is_race)
}

impl RealRun {
    /// Sets `agreement`. Also drops the real run's findings that are already in `simulated`.
    pub fn compared_with(mut self, simulated: &[Finding]) -> Self {
        let has_error = |about_open_requests: bool| {
            let mut errors = simulated.iter().filter(|one| self.concerns(one) && one.severity == Severity::Error);
            errors.any(|one| one.rule.has(Property::AboutOpenRequests) == about_open_requests)
        };
        let is_new = |finding: &&Finding| {
            let about_open_requests = finding.rule.has(Property::AboutOpenRequests);
            let is_same =
                |one: &Finding| self.concerns(one) && one.rule == finding.rule && one.severity <= finding.severity;
            let is_known = simulated.iter().any(is_same) || has_error(about_open_requests);
            // On a busy machine, a request may arrive just as its idle connection is closed. The request then seems to
            // have been cut short.
            let is_doubtful = about_open_requests && self.real.overload.is_some();
            self.concerns(finding) && !is_known && !is_doubtful
        };
        self.findings = self.findings.iter().filter(is_new).cloned().collect();
        let fails = |observation: &Observation| failed_requests(observation) > 0 || observation.stall.is_some();
        let has_silent_client = self.real.clients.values().any(|client| client.failure.is_some());
        self.agreement = match (fails(&self.simulated), fails(&self.real)) {
            _ if self.findings.iter().any(|finding| finding.severity == Severity::Error) => Agreement::RealFails,
            (false, true) => Agreement::RealFails,
            (true, false) if !has_silent_client => Agreement::RealPasses,
            _ => Agreement::Confirmed,
        };
        self
    }

    /// Updates the simulation's `findings` where the real run contradicts the simulation.
    pub fn correct(&self, findings: &mut Vec<Finding>) {
        match self.agreement {
            Agreement::Confirmed => {}
            Agreement::RealFails => {
                let is_replaced = |old: &Finding| self.findings.iter().any(|new| new.rule == old.rule);
                findings.retain(|old| old.workload != Some(self.workload) || !is_replaced(old));
                let basis = "your image, in two runs with real containers";
                for mut finding in self.findings.iter().cloned() {
                    finding
                        .details
                        .extend(self.real.failed_hook.iter().map(|text| format!("the kubelet reports: {text}")));
                    findings.push(finding.with_basis(basis));
                }
            }
            Agreement::RealPasses => {
                for finding in findings.iter_mut().filter(|one| self.concerns(one) && one.rule.has(Property::Refutable))
                {
                    if finding.rule.has(Property::GuardsBrokenVersions)
                        && finding.checks.iter().any(|one| one.has_broken_version())
                    {
                        finding.checks.retain(|check| check.has_broken_version());
                    } else {
                        finding.severity = finding.severity.max(Severity::Advice);
                    }
                    finding.details.push(format!("with real containers, two runs of the {} lost nothing", self.check));
                }
            }
        }
    }

    /// Whether a finding is about this run's workload and check.
    pub fn concerns(&self, finding: &Finding) -> bool {
        finding.workload == Some(self.workload) && finding.checks.contains(&self.check)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{edited, model};
    use crate::observation::fixtures::{behavior, losing};
    use crate::rule::Rule;
    use crate::rules;

    #[test]
    fn overload_is_blamed_only_with_evidence_and_only_for_a_race() {
        let busy = |cause_kind| Observation { overload: Some("busy".to_owned()), ..losing(cause_kind, 3) };
        for (observation, expected) in [
            (busy(CauseKind::EarlyEnd), Some("busy")),
            (losing(CauseKind::EarlyEnd, 3), None),
            (busy(CauseKind::ErrorResponse), None),
            (Observation { stall: Some(Default::default()), ..busy(CauseKind::Gap) }, None),
            (Observation { harmful_job: Some("migrate".to_owned()), ..busy(CauseKind::Gap) }, None),
        ] {
            assert_eq!(explaining_overload(&observation), expected, "{observation:?}");
        }
    }

    #[test]
    fn real_result_wins() {
        let model = model(&edited(&[["lifecycle: {preStop: {sleep: {seconds: 5}}}", "tty: false"]]));
        let find = |one: &Observation| rules::find(&model, &[behavior([(Check::Rollout, one.clone())])]);
        for (lost, agreement, severity) in [
            ([0, 0], Agreement::Confirmed, None),
            ([9, 70], Agreement::Confirmed, Some(Severity::Error)),
            ([0, 70], Agreement::RealFails, Some(Severity::Error)),
            ([9, 0], Agreement::RealPasses, Some(Severity::Advice)),
        ] {
            let [simulated, real] = lost.map(|lost| losing(CauseKind::EarlyEnd, lost));
            let mut findings = find(&simulated);
            let run = RealRun {
                workload: 0,
                check: Check::Rollout,
                findings: find(&real),
                real,
                simulated,
                agreement: Agreement::Confirmed,
            };
            let run = run.compared_with(&findings);
            run.correct(&mut findings);
            let severities = findings.iter().filter(|one| one.rule == Rule::named("pre-stop")).map(|one| one.severity);
            assert_eq!((run.agreement, severities.collect()), (agreement, Vec::from_iter(severity)), "{lost:?}");
        }
    }
}

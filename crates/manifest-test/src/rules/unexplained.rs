//! Failures that no rule has a fix for. They are reported with what was observed.

use squall_referee::evidence::{Blocker, CauseKind, Obstacle};

use super::Case;
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::{StartFailure, describe_cause_kind};
use crate::rule::Rule;

/// The maximum number of diagnosis lines in a finding.
const MAX_DIAGNOSIS_LINES: usize = 3;

/// Reports a workload whose pods never become ready, or whose real program never responds.
pub fn never_works(case: &Case<'_>) -> Option<Finding> {
    let failure =
        case.behavior.start_failure.as_ref().filter(|failure| !failure.is_test_cluster_too_small(case.workload))?;
    Some(match failure {
        StartFailure::NotReady(obstacle) => {
            with_diagnosis(case.finding(Rule::NeverWorks, "", "its pods never become ready", Vec::new()), obstacle)
        }
        StartFailure::NoResponse(error) => {
            let finding =
                case.finding(Rule::NeverWorks, "", "its pods are ready, but its Service never responds", Vec::new());
            Finding { details: vec![error.clone()], ..finding }.caused_by("no-response")
        }
    })
}

/// Reports an ordinary rollout that does not finish.
pub fn stuck(case: &Case<'_>) -> Option<Finding> {
    let stall = case.behavior.observations.get(&Check::Rollout)?.stall.as_ref();
    // If the rollout of a simulated app times out without a known blocker, the test cluster is at fault. That case is
    // reported as a warning instead.
    let obstacle = stall.filter(|obstacle| obstacle.blocker.is_some() || case.runs_real_program())?;
    let is_for_lack_of_nodes = obstacle.blocker == Some(Blocker::Unschedulable);
    let finding = case.finding(
        Rule::Stuck,
        "/spec/strategy",
        format!("the rollout is stuck: {}", obstacle.state),
        vec![Check::Rollout],
    );
    let assumption = is_for_lack_of_nodes.then_some("the cluster has four nodes in three zones");
    Some(with_diagnosis(Finding { assumption, ..finding }, obstacle).advice_if(is_for_lack_of_nodes))
}

fn with_diagnosis(finding: Finding, obstacle: &Obstacle) -> Finding {
    // The diagnosis lists the workload first and then its pods. Keep only the first pod, because the others usually
    // have the same problem.
    let lines = obstacle.diagnosis.iter().take(2).flat_map(|text| text.lines());
    let cause = match obstacle.blocker {
        Some(Blocker::PodsRejected) => "pods-rejected",
        Some(Blocker::Unschedulable) => "unschedulable",
        Some(Blocker::ContainerFails) => "container-fails",
        None => "not-ready",
    };
    Finding { details: lines.take(MAX_DIAGNOSIS_LINES).map(str::to_owned).collect(), ..finding }.caused_by(cause)
}

/// Reports requests that fail in a routine check (such as a rollout or a drain), if none of the workload's `findings`
/// explains that check.
pub fn lost_requests(case: &Case<'_>, findings: &[Finding]) -> Vec<Finding> {
    let is_explained = |check: &Check| findings.iter().any(|finding| finding.checks.contains(check));
    let observations = case.behavior.observations.iter();
    let open = observations.filter(|(check, _)| case.is_server() && check.is_routine() && !is_explained(check));
    let found = open.filter_map(|(check, observation)| {
        // For a simulated app, count only the requests that found no ready pod. Other losses are the subject of the
        // rules about hooks and probes.
        let counts =
            |cause_kind| cause_kind == CauseKind::Gap || (case.runs_real_program() && cause_kind != CauseKind::Fault);
        let cause = observation
            .causes
            .iter()
            .find(|cause| counts(cause.breaker))
            .filter(|_| case.runs_real_program() || observation.stall.is_none())?;
        let message =
            format!("{} requests fail in the check {check}: {}", cause.lost, describe_cause_kind(cause.breaker));
        let finding = case.finding(Rule::LostRequests, "", message, vec![*check]);
        // If other workloads share the Service, they may have caused the loss.
        Some(finding.advice_if(case.workload.has_peers).caused_by(format!("{check}/{}", cause_key(cause.breaker))))
    });
    found.collect()
}

/// Returns the name of a cause in finding IDs. Baselines and SARIF fingerprints store these names, so they never change.
const fn cause_key(kind: CauseKind) -> &'static str {
    match kind {
        CauseKind::ErrorResponse => "badanswer",
        CauseKind::EarlyStart => "earlystart",
        CauseKind::EarlyEnd => "earlyend",
        CauseKind::Crash => "crash",
        CauseKind::Gap => "gap",
        CauseKind::Fault => "fault",
        CauseKind::Unknown => "unknown",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_keys_follow_the_stable_json_names() {
        use CauseKind::{Crash, EarlyEnd, EarlyStart, ErrorResponse, Fault, Gap, Unknown};
        for kind in [ErrorResponse, EarlyStart, EarlyEnd, Crash, Gap, Fault, Unknown] {
            let json_name = serde_json::to_value(kind).unwrap();
            assert_eq!(cause_key(kind), json_name.as_str().unwrap().to_lowercase());
        }
    }
}

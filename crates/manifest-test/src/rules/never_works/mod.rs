//! The rule `never-works`.

mod declaration;
mod read_only;

pub use declaration::RULE;

pub use read_only::explains_failed_start;

use crate::finding::Finding;
use crate::observation::StartFailure;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::diagnosis::with_diagnosis;

pub const DETECTORS: &[Detector] = &[Detector::Workload(read_only::read_only_root), Detector::Workload(never_works)];

/// Reports a workload whose pods never become ready, or whose real program never responds.
fn never_works(case: &Case<'_>) -> Option<Finding> {
    let failure =
        case.behavior.start_failure.as_ref().filter(|failure| !failure.is_test_cluster_too_small(case.workload))?;
    let finding = match failure {
        StartFailure::NotReady(obstacle) => {
            with_diagnosis(case, case.finding(RULE, "", "its pods never become ready", Vec::new()), obstacle)
        }
        StartFailure::NoResponse(error) => {
            let finding = case.finding(RULE, "", "its pods are ready, but its Service never responds", Vec::new());
            let hint = format!(
                "to send other requests, set `apps: {{{}: {{traffic: {{path: /healthz}}}}}}` in squall.yaml; `traffic` \
                 also takes `method`, `headers`, `status` and `protocol`",
                case.workload.object.name,
            );
            Finding { details: vec![error.clone(), hint], ..finding }.caused_by("no-response")
        }
    };
    Some(finding.fatal())
}

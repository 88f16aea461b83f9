//! The rule `never-works`.

pub mod declaration;
mod read_only;

pub use declaration::RULE;

use squall_manifest_model::{Model, Workload};

use crate::finding::Finding;
use crate::observation::StartFailure;
use crate::real_images::blame;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::diagnosis::{with_diagnosis, with_log};
use crate::rules::startup;

pub const DETECTORS: &[Detector] =
    &[Detector::Workload(read_only::read_only_root), Detector::Workload(regression), Detector::Workload(never_works)];

/// Whether a finding explains why the real containers of `workload` fail. If none does, the cause may be a limitation
/// of the test cluster.
pub fn explains_failed_start(model: &Model, workload: &Workload) -> bool {
    matches!(&workload.measurement, Some(Err(failure)) if read_only::is_cause(workload, failure))
        || blame::regression(model, workload).is_some()
        || blame::failed_hook(model).is_some_and(|hook| hook.excuse.is_none())
}

/// Reports a new version whose real images fail in the test cluster, although the old version works there.
fn regression(case: &Case<'_>) -> Option<Finding> {
    let failure =
        blame::regression(case.model, case.workload).filter(|one| !read_only::is_cause(case.workload, one))?;
    let reason = failure.reason.split_whitespace().collect::<Vec<_>>().join(" ");
    let problem = "the old version works in the test cluster, and the new one does not";
    // If the container keeps running, `reason` is a long diagnosis. Put it in the details instead of the message.
    let (message, diagnosis) = match failure.exited {
        Some(_) => (format!("{problem}: {reason}"), None),
        None => (problem.to_owned(), Some(reason)),
    };
    let finding = case.finding(RULE, &case.in_container("/image"), message, Vec::new());
    let slow_start_hint =
        if failure.exited.is_none() { " If it only needs longer to start, set `startsIn` in squall.yaml." } else { "" };
    let text = format!("Correct the new image, its configuration or its migration.{slow_start_hint}");
    let details = diagnosis.into_iter().collect();
    let finding = with_log(Finding { details, ..finding }, &failure.log).fatal().caused_by("new-version");
    Some(finding.with_basis("your images, in two runs with real containers").with_decision(text, Vec::new()))
}

/// Reports a workload whose pods never become ready, or whose real program never responds.
fn never_works(case: &Case<'_>) -> Option<Finding> {
    let failure =
        case.behavior.start_failure.as_ref().filter(|failure| !failure.is_test_cluster_too_small(case.workload))?;
    let finding = match failure {
        StartFailure::NotReady(_) if startup::prevents_start(case) => return None,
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

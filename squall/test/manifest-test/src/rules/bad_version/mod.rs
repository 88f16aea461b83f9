//! The rule `bad-version`.

use std::time::Duration;

use squall_api::duration;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::plan::BROKEN_VERSION_SECONDS;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_model::{Exposure, Gate, Method, Rollout};

pub const RULE: Rule = Rule(&Declaration {
    id: "bad-version",
    problem: "A version that passes its probes can still return errors. No manifest prevents that.",
    remedy: "Use a canary rollout, and let the ingress retry.",
    page: include_str!("page.md"),
    checks: &[Check::Crash, Check::Errors],
    proof: Proof::Run,
    example_of: &[Check::Errors],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(bad_version)];

/// Describes how many users a version that returns errors would reach. The check `errors` rolls out such a version;
/// returns `None` if that check did not run.
fn describe_exposure(case: &Case<'_>, rollout: &Rollout) -> Option<String> {
    let lost = case.behavior.observations.get(&Check::Errors)?.lost_to(CauseKind::ErrorResponse);
    let Some(Exposure { percent, gate }) = rollout.exposure_after(Duration::from_secs(BROKEN_VERSION_SECONDS)) else {
        let remedy = match rollout.method {
            Method::BlueGreen => "add a `prePromotionAnalysis`, or set `autoPromotionEnabled: false`",
            Method::Canary | Method::RoutedCanary => "add a longer pause or an analysis after a small `setWeight`",
        };
        return Some(format!("a version that returns errors soon reaches all users; {remedy}"));
    };
    let replicas = u64::from(case.workload.replicas.unsigned_abs());
    let entry = &case.model.services[case.workload.entry.as_ref()?.service];
    let uses_stable = rollout.stable_service() == Some(entry.object.name.as_str());
    let reach = match rollout.method {
        _ if (lost == 0 && percent == 0) || (uses_stable && rollout.method != Method::RoutedCanary) => {
            "no users".to_owned()
        }
        Method::BlueGreen => {
            return Some(
                "a version that returns errors reaches users at once, because they do not use the \
                         `activeService`"
                    .to_owned(),
            );
        }
        // Without traffic routing, the canary has at least one pod. It gets that pod's share of the requests, however
        // low its weight is.
        Method::Canary if percent * (replicas + 1) < 100 => {
            format!("only the canary's share (one pod in {}, though its weight is {percent}%)", replicas + 1)
        }
        Method::Canary => format!("only the canary's share (about {percent}% of the pods)"),
        Method::RoutedCanary => format!("only the canary's share ({percent}% of the requests)"),
    };
    let until = match gate {
        Gate::Promotion => "until it is promoted".to_owned(),
        Gate::Analysis => "until its analysis ends".to_owned(),
        Gate::Timer(time) if rollout.has_analysis() => format!("during a pause of {}", duration::format(time)),
        Gate::Timer(time) => format!("for {}; then the rollout goes on, unless it is aborted", duration::format(time)),
    };
    let caveat = if rollout.options.has_experiment { "; the pods of its experiments may reach more" } else { "" };
    Some(format!("a version that returns errors reaches {reach} {until}{caveat}"))
}

/// Estimates how many users a bad version would affect. A bad version passes its probes, and then fails.
fn bad_version(case: &Case<'_>) -> Option<Finding> {
    if let Some(rollout) = case.workload.rollout() {
        return Some(case.note(RULE, describe_exposure(case, rollout)?));
    }
    let reaches_users = case.shows(Symptom::Lost(CauseKind::ErrorResponse), Check::Errors)
        || case.shows(Symptom::Lost(CauseKind::Crash), Check::Crash);
    let message = "a version that passes its probes and then fails reaches users; use a canary rollout";
    (case.is_replicated() && reaches_users).then(|| case.note(RULE, message))
}

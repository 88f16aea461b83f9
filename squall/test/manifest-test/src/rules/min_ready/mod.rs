//! The rule `min-ready`.

use std::time::Duration;

use squall_api::limits::rounded_up;
use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::plan::{BROKEN_VERSION_SECONDS, tested_replicas};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::surge::may_allow_unavailable_pod;

pub const RULE: Rule = Rule(&Declaration {
    id: "min-ready",
    problem: "A version that crashes soon after it is ready replaces the pods that work.",
    remedy: "Set `minReadySeconds`.",
    page: include_str!("page.md"),
    checks: &[Check::Crash],
    proof: Proof::PatternAndRun,
    properties: &[Property::FollowsFrom("readiness"), Property::NeedsUsers],
    example_of: &[Check::Crash],
    overwrites: &["/minReadySeconds"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(min_ready)];

/// The proposed `minReadySeconds`.
const MIN_READY_SECONDS: i32 = 10;
/// The shortest progress deadline, in seconds, that leaves room for [`MIN_READY_SECONDS`].
const SUFFICIENT_DEADLINE_SECONDS: i32 = 120;

/// Reports a `minReadySeconds` that is too short. Each new pod then counts as available almost at once, so a version
/// that crashes after a few seconds replaces working pods.
fn min_ready(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let tested = tested_replicas(workload);
    let unavailable = match workload.kind {
        // Another rule may propose `maxUnavailable: 1`. That fix is verified together with this rule's fix, so assume
        // that it is applied.
        WorkloadKind::Deployment if may_allow_unavailable_pod(workload) => 1,
        WorkloadKind::Deployment => workload.limits()?.max_unavailable,
        WorkloadKind::DaemonSet => rounded_up(&workload.fields.update.max_unavailable, tested),
        WorkloadKind::StatefulSet => return None,
    };
    // A canary step replaces its share of the old pods on purpose, so tolerate the loss of those pods.
    let exposure = workload.rollout().and_then(|it| it.exposure_after(Duration::from_secs(BROKEN_VERSION_SECONDS)));
    let canary_pods =
        exposure.map_or(0, |exposure| (exposure.percent * u64::from(tested.unsigned_abs())).div_ceil(100));
    let tolerated = usize::try_from(unavailable).ok()?.saturating_add(usize::try_from(canary_pods).ok()?);
    let symptom = Symptom::Replaced { tolerated };
    let is_short = case.is_server() && workload.fields.min_ready_seconds < MIN_READY_SECONDS;
    let checks = case.checks_showing(symptom, &[Check::Crash]).filter(|_| is_short)?;
    let pointer = "/spec/minReadySeconds";
    let message = "a version that crashes a few seconds after it is ready replaces the pods that work";
    // The crash is invented, so the finding is only advice.
    let finding = case.finding(RULE, pointer, message, checks).advice_if(true);
    let finding = Finding { assumption: Some("a broken version crashes after 8 s"), ..finding };
    Some(
        match workload.fields.progress_deadline_seconds.is_some_and(|deadline| deadline < SUFFICIENT_DEADLINE_SECONDS) {
            true => finding
                .with_decision("Raise minReadySeconds to 10, and progressDeadlineSeconds by as much.", Vec::new()),
            false => finding.with_fix(
                vec![case.set(pointer, MIN_READY_SECONDS)],
                symptom,
                Some("each step of a rollout takes 10 s longer"),
            ),
        },
    )
}

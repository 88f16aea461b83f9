//! Rules about rollouts: how they replace pods, how fast they go, and when they count as failed.

use std::time::Duration;

use squall_api::intstr::IntOrString;
use squall_api::limits::rounded_up;
use squall_lab::scenario::WorkloadKind;

use super::Case;
use super::placement::may_allow_unavailable_pod;
use crate::check::Check;
use crate::escape::shell_word;
use crate::finding::{Finding, Symptom};
use crate::model::Strategy;
use crate::plan::{BROKEN_VERSION_SECONDS, tested_replicas};
use crate::rule::Rule;

/// The proposed `minReadySeconds`.
const MIN_READY_SECONDS: i32 = 10;
/// A readiness probe that succeeds within this many seconds lets almost any crashing version through.
const QUICK_PROBE_SECONDS: i32 = 5;
/// Kubernetes' default progress deadline, in seconds.
const DEFAULT_DEADLINE_SECONDS: i32 = 600;
/// The shortest progress deadline, in seconds, that leaves room for [`MIN_READY_SECONDS`].
const SUFFICIENT_DEADLINE_SECONDS: i32 = 120;

/// Reports a strategy that removes all pods before new ones are ready.
pub fn strategy(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let limits = workload.limits();
    let is_recreate = workload.strategy == Strategy::Recreate;
    if !case.overlaps_during_rollout()
        || !(is_recreate || limits.is_some_and(|limits| limits.max_unavailable >= workload.replicas))
    {
        return None;
    }
    let (symptom, checks) = case.outage(&[Check::Rollout, Check::Failover, Check::Scale, Check::Undo])?;
    let (pointer, message, cause) = match is_recreate {
        true => ("/spec/strategy/type", "all old pods exit before the first new one starts", "recreate"),
        false => {
            ("/spec/strategy/rollingUpdate/maxUnavailable", "a rollout may remove all pods at once", "max-unavailable")
        }
    };
    let finding = case.finding(Rule::Strategy, pointer, message, checks).caused_by(cause).shown_by(symptom);
    // A surge pod is safe only if it is certain to get a node and quota.
    let may_surge = workload.exclusion().is_none()
        && !workload.placement.is_full
        && !case.model.quota_namespaces.contains(&workload.object.namespace)
        && limits.is_none_or(|limits| limits.max_surge > 0);
    let value = match is_recreate {
        _ if case.has_exclusive_volume() => None,
        true => may_surge.then(|| "RollingUpdate".into()),
        false if may_surge => Some(serde_json::Value::from(0)),
        false => (workload.replicas > 1).then(|| 1.into()),
    };
    Some(match value {
        Some(value) => {
            let trade_off = "the old and the new version run side by side for a while, and must be compatible";
            finding.with_fix(vec![case.set(pointer, value)], symptom, Some(trade_off))
        }
        None => finding.advice_if(case.has_exclusive_volume()).with_decision(
            "Avoiding the outage needs an old and a new pod side by side. Check that its volumes, host ports, \
             anti-affinity, maxSurge and quota allow that before you change the strategy.",
            Vec::new(),
        ),
    })
}

/// Reports an autoscaled workload whose manifest sets `replicas`. Applying the manifest removes the pods that the
/// autoscaler has added.
pub fn autoscaled(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let declared = workload.declared_replicas.filter(|_| workload.autoscaler.is_some())?;
    let checks = case.checks_showing(Symptom::Shrunk, &[Check::Autoscaler])?;
    let message = format!("each apply takes away the pods that the autoscaler has added, and leaves {declared}");
    let text = format!(
        "Removing `replicas` ends that, but the first apply without the field scales the workload down to 1 pod. So \
         first remove the field with `kubectl apply edit-last-applied {}/{}`; with Helm or server-side apply, follow \
         \"Migrating Deployments and StatefulSets to horizontal autoscaling\" in Kubernetes' documentation.",
        shell_word(&workload.kind_name().to_lowercase()),
        shell_word(&workload.object.name),
    );
    Some(case.finding(Rule::Autoscaled, "/spec/replicas", message, checks).with_decision(text, Vec::new()))
}

/// Reports a `minReadySeconds` that is too short. Each new pod then counts as available almost at once, so a version
/// that crashes after a few seconds replaces working pods.
pub fn min_ready(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let tested = tested_replicas(workload);
    let unavailable = match workload.kind {
        // This fix is verified together with the one that lets a rollout remove an old pod first.
        WorkloadKind::Deployment if may_allow_unavailable_pod(workload) => 1,
        WorkloadKind::Deployment => workload.limits()?.max_unavailable,
        WorkloadKind::DaemonSet => {
            let amount = &workload.object.json["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"];
            rounded_up(&serde_json::from_value::<IntOrString>(amount.clone()).ok()?, tested)
        }
        WorkloadKind::StatefulSet => return None,
    };
    // The steps of a canary give up their share of the old pods on purpose.
    let exposure = workload.rollout().and_then(|it| it.exposure_after(Duration::from_secs(BROKEN_VERSION_SECONDS)));
    let canary_pods =
        exposure.map_or(0, |exposure| (exposure.percent * u64::from(tested.unsigned_abs())).div_ceil(100));
    let tolerated = usize::try_from(unavailable).ok()?.saturating_add(usize::try_from(canary_pods).ok()?);
    let symptom = Symptom::Replaced { tolerated };
    let is_short = case.is_server() && workload.min_ready_seconds < MIN_READY_SECONDS;
    let checks = case.checks_showing(symptom, &[Check::Crash]).filter(|_| is_short)?;
    let pointer = "/spec/minReadySeconds";
    let message = "a version that crashes a few seconds after it is ready replaces the pods that work";
    // Any positive `minReadySeconds` catches some crashes, and so does a slow readiness probe. In those cases the
    // finding is only advice, because the simulated crash time of eight seconds is arbitrary.
    let probe = workload.container().readiness_probe.as_deref();
    let delay = probe.map_or(0, |probe| probe.initial_delay_seconds.saturating_add(probe.period_seconds));
    let has_some_delay = workload.min_ready_seconds > 0 || delay > QUICK_PROBE_SECONDS;
    let finding = case.finding(Rule::MinReady, pointer, message, checks).advice_if(has_some_delay);
    let finding = Finding { assumption: has_some_delay.then_some("a broken version crashes after 8 s"), ..finding };
    Some(match workload.progress_deadline_seconds.is_some_and(|deadline| deadline < SUFFICIENT_DEADLINE_SECONDS) {
        true => {
            finding.with_decision("Raise minReadySeconds to 10, and progressDeadlineSeconds by as much.", Vec::new())
        }
        false => finding.with_fix(
            vec![case.set(pointer, MIN_READY_SECONDS)],
            symptom,
            Some("each step of a rollout takes 10 s longer"),
        ),
    })
}

/// Reports a progress deadline so short that a rollout that is only slow counts as failed.
pub fn deadline(case: &Case<'_>) -> Option<Finding> {
    let seconds = case.workload.progress_deadline_seconds.filter(|seconds| *seconds < DEFAULT_DEADLINE_SECONDS)?;
    let mut checks = case.checks_showing(Symptom::DeadlineExceeded, &[Check::Rollout, Check::SlowStart])?;
    checks.retain(|check| case.checks_showing(Symptom::Stall, &[*check]).is_none());
    let is_only_slow_start = *checks.first()? == Check::SlowStart;
    let pointer = "/spec/progressDeadlineSeconds";
    let message = format!("a rollout is reported as failed after {seconds} s, although it is only slow");
    let finding = case.finding(Rule::Deadline, pointer, message, checks).advice_if(is_only_slow_start);
    let finding =
        Finding { assumption: is_only_slow_start.then_some("a start may take 40 s, as with a cold cache"), ..finding };
    let change = case.set(pointer, DEFAULT_DEADLINE_SECONDS);
    Some(finding.with_fix(
        vec![change],
        Symptom::DeadlineExceeded,
        Some("a broken rollout is reported only after ten minutes"),
    ))
}

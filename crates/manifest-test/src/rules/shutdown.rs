//! Rules about what a pod does between its deletion and its exit.

use std::time::Duration;

use serde_json::json;
use squall_referee::evidence::CauseKind;

use super::{Case, POD};
use crate::change::Change;
use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::model::{PreStop, Shutdown};
use crate::rule::Rule;

const EARLY_END: Symptom = Symptom::Lost(CauseKind::EarlyEnd);
/// The checks in which healthy pods are deleted.
const CHECKS: [Check; 7] =
    [Check::Rollout, Check::Drain, Check::Failover, Check::Scale, Check::Undo, Check::Errors, Check::NodeDies];
/// How long a pod should keep serving after its deletion, so that every node has dropped its endpoint.
const ENDPOINT_PROPAGATION_SECONDS: u8 = 5;
/// A `preStop` hook of this length is enough for the nodes of the test cluster to drop the endpoint.
const MARGINAL_HOOK: Duration = Duration::from_secs(2);
/// Kubernetes' default grace period.
const DEFAULT_GRACE_SECONDS: u64 = 30;
/// The minor version of Kubernetes from which the `sleep` action is on by default.
const SLEEP_ACTION_SINCE: u32 = 30;

/// Reports pods that exit too soon after their deletion, and so lose the requests that nodes still send them.
pub fn pre_stop(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let stated = workload.facts.on_sigterm.or(workload.settings.delays_shutdown.then_some(Shutdown::Drain));
    if !case.overlaps_during_rollout()
        || (!case.runs_real_program() && stated.is_some_and(|shutdown| shutdown != Shutdown::Immediate))
    {
        return None;
    }
    let hook = PreStop::of(workload.container());
    let current = match hook {
        PreStop::None => Duration::ZERO,
        PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } => time,
        PreStop::Opaque { .. } => return None,
    };
    let mut checks = case.checks_showing(EARLY_END, &CHECKS)?;
    // Ignore drains and node failures for a singleton. No other pod takes over, so a hook cannot prevent the loss.
    checks.retain(|check| case.is_server() || !matches!(check, Check::Drain | Check::NodeDies));
    if checks.is_empty() || current.as_secs() >= ENDPOINT_PROPAGATION_SECONDS.into() {
        return None;
    }
    let assumption = (!case.runs_real_program() && stated.is_none())
        .then_some("the app stops accepting connections on SIGTERM; otherwise set `onSigterm: drain` in squall.yaml");
    let pointer = case.in_container("/lifecycle/preStop");
    let finding = case.finding(Rule::PreStop, &pointer, "pods exit while nodes still send them requests", checks);
    let cause = if hook == PreStop::None { "no-hook" } else { "short-hook" };
    let finding = Finding { assumption, ..finding }
        .caused_by(cause)
        .advice_if(current >= MARGINAL_HOOK && !case.runs_real_program());
    let change = match longer_hook(case, &hook, &pointer) {
        Ok(change) => change,
        Err(decision) => return Some(finding.with_decision(decision, Vec::new())),
    };
    // The hook counts against the grace period. If the user set that period, extend it so that the app keeps its full
    // shutdown time.
    let grace = format!("{POD}/terminationGracePeriodSeconds");
    let added = i64::from(ENDPOINT_PROPAGATION_SECONDS).saturating_sub_unsigned(current.as_secs());
    let longer = case.declared_field(&grace).map(|_| case.set(&grace, workload.grace_seconds().saturating_add(added)));
    let trade_off = match longer {
        Some(_) => "each pod takes up to 5 s longer to stop",
        None => "the hook uses 5 s of the default grace period of 30 s",
    };
    Some(finding.with_fix([change].into_iter().chain(longer).collect(), EARLY_END, Some(trade_off)))
}

/// Returns the change that makes the hook at `pointer` sleep long enough. If there is no safe change, the error
/// describes what the user has to decide.
fn longer_hook(case: &Case<'_>, hook: &PreStop, pointer: &str) -> Result<Change, &'static str> {
    let seconds = ENDPOINT_PROPAGATION_SECONDS;
    match hook {
        _ if case.workload.grace_seconds() == 0 => Err(
            "With a grace period of 0, no hook runs. Either allow 10 s and add a preStop sleep of 5 s, or accept the \
             loss.",
        ),
        PreStop::None if !case.has_kubernetes(SLEEP_ACTION_SINCE) => Err(
            "The `sleep` action needs Kubernetes 1.30. If the image has a `sleep` program, run `sleep 5` in a preStop \
             hook.",
        ),
        PreStop::None => Ok(case.set(pointer, json!({"sleep": {"seconds": seconds}}))),
        PreStop::Sleep { argument: None, .. } => Ok(case.set(&format!("{pointer}/sleep/seconds"), seconds)),
        PreStop::Sleep { argument: Some((index, number)), .. } => {
            let pointer = format!("{pointer}/exec/command");
            let mut command = case.declared_field(&pointer).cloned().unwrap_or_default();
            if let Some((before, after)) = command[index].as_str().and_then(|word| word.rsplit_once(number.as_str())) {
                command[index] = format!("{before}{seconds}{after}").into();
            }
            Ok(case.set(&pointer, command))
        }
        PreStop::Brief { .. } | PreStop::Opaque { .. } => Err(
            "The hook must wait 5 s before it does anything else. A hook has only one handler, so that needs a shell \
             and a `sleep` program in the image, or a delay in the app.",
        ),
    }
}

/// Reports a `preStop` hook that takes longer than the grace period. The kubelet then kills both the hook and the app.
pub fn grace_period(case: &Case<'_>) -> Option<Finding> {
    let (PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } | PreStop::Opaque { sleeps: time }) =
        PreStop::of(case.workload.container())
    else {
        return None;
    };
    let grace = case.workload.grace_seconds().unsigned_abs();
    let needed = u64::from(ENDPOINT_PROPAGATION_SECONDS);
    let pointer = format!("{POD}/terminationGracePeriodSeconds");
    let message =
        format!("pods are killed after {grace} s, before their preStop hook of {} s has finished", time.as_secs());
    let is_cut_short = case.overlaps_during_rollout() && grace < needed && time.as_secs() >= needed;
    let checks = case.checks_showing(EARLY_END, &CHECKS).filter(|_| is_cut_short);
    if checks.is_none() && (grace >= needed || is_cut_short) && time.as_secs() > grace {
        let text = "No new request is lost, but the app gets only 2 s to shut down. Shorten the hook, or raise the \
                    grace period.";
        return Some(
            case.finding(Rule::GracePeriod, &pointer, message, Vec::new())
                .advice_if(true)
                .with_decision(text, Vec::new()),
        );
    }
    let change =
        case.set(&pointer, time.as_secs().saturating_add(DEFAULT_GRACE_SECONDS).min(i32::MAX.unsigned_abs().into()));
    Some(case.finding(Rule::GracePeriod, &pointer, message, checks?).with_fix(
        vec![change],
        EARLY_END,
        Some("pods take longer to stop"),
    ))
}

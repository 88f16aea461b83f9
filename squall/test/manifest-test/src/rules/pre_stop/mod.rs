//! The rule `pre-stop`.

use std::time::Duration;

use serde_json::json;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::basis;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::stop_times::{
    DEFAULT_GRACE_SECONDS, EARLY_END, EARLY_END_AT_EDGE, ENDPOINT_PROPAGATION_SECONDS, MARGINAL_HOOK, StopTimes,
    describe_edge, grace_pointer, has_strict_users, misrouted, set_grace, slow_edge, whole_seconds,
};
use squall_manifest_files::change::Change;
use squall_manifest_model::{NodeChecks, PreStop};

pub const RULE: Rule = Rule(&Declaration {
    id: "pre-stop",
    problem: "Pods exit while nodes still send them requests.",
    remedy: "Delay SIGTERM with a `preStop` sleep, or let the app keep serving for a few seconds after it.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Errors, Check::Undo, Check::Scale, Check::Drain, Check::Failover, Check::NodeDies],
    proof: Proof::PatternAndRun,
    properties: &[
        Property::NeedsUsers,
        Property::Refutable,
        Property::FixMovesLoss,
        Property::FixNeeds("pre-stop"),
        Property::FixNeeds("container-exits-early"),
        Property::FixNeeds("grace-period"),
    ],
    example_of: &[Check::Rollout, Check::Undo, Check::Scale, Check::Failover],
    overwrites: &["/sleep/seconds", "/command/1", "/terminationGracePeriodSeconds"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(pre_stop), Detector::Unexplained(untested_hook)];

/// The minimum time that a proposed fix leaves for the app to exit. The kubelet never allows less.
const MIN_EXIT_SECONDS: u64 = 2;
/// The minor version of Kubernetes from which the `sleep` action is on by default.
const SLEEP_ACTION_SINCE: u32 = 30;
/// The first minor version of Kubernetes in which a node without a ready pod sends requests to its terminating pods.
const TERMINATING_ENDPOINTS_SINCE: u32 = 26;

/// Reports pods that exit too soon after their deletion. They lose the requests that still arrive from nodes or from
/// the edge (the ingress controller or load balancer).
fn pre_stop(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let times = StopTimes::of(case);
    if times.serves_long_enough() {
        return None;
    }
    let checks = misrouted(case)?;
    let hook = PreStop::of(workload.container());
    let slow_edge = slow_edge(case, &times);
    let is_opaque = matches!(hook, PreStop::Opaque { .. });
    if slow_edge.is_none() && (is_opaque || times.serving() >= ENDPOINT_PROPAGATION_SECONDS) {
        return None;
    }
    let message = match slow_edge {
        Some(edge) => format!("pods stop serving while {} still sends them requests", edge.title()),
        None => "pods exit while nodes still send them requests".to_owned(),
    };
    let is_marginal = Duration::from_secs(times.serving()) >= MARGINAL_HOOK && !case.runs_real_program();
    let is_advice = match slow_edge {
        Some(edge) => {
            let is_lenient = !has_strict_users(case) || edge.node_checks == Some(NodeChecks::Assumed);
            is_opaque || (is_lenient && case.checks_showing(EARLY_END, &checks).is_none())
        }
        None => is_marginal,
    };
    let pointer = case.in_container("/lifecycle/preStop");
    let details = slow_edge.map(|edge| describe_edge(case, edge)).or_else(|| hidden_by_edge(case)).unwrap_or_default();
    let finding = Finding { details, ..case.finding(RULE, &pointer, message, checks) }
        .with_basis(basis::shutdown(case, Symptom::Misrouted))
        .caused_by(if hook == PreStop::None { "no-hook" } else { "short-hook" })
        .advice_if(is_advice);
    if slow_edge.is_some_and(|edge| edge.node_checks.is_some()) && !case.has_kubernetes(TERMINATING_ENDPOINTS_SINCE) {
        let text = "Before Kubernetes 1.26, a node drops these requests even while a hook runs. Upgrade, or use \
                    `externalTrafficPolicy: Cluster`, which hides the addresses of clients.";
        return Some(finding.with_decision(text, Vec::new()));
    }
    let seconds = times.needed - times.delay;
    let mut changes = match longer_hook(case, &hook, &pointer, seconds) {
        Ok(change) => vec![change],
        Err(decision) => return Some(finding.with_decision(decision, Vec::new())),
    };
    let grace = grace_with_hook(case, &times, seconds);
    changes.extend(grace.map(|seconds| set_grace(case, seconds)));
    let trade_off = match grace {
        Some(_) => format!("each pod takes up to {seconds} s longer to stop"),
        None => format!("the hook uses {seconds} s of the default grace period of 30 s"),
    };
    Some(finding.with_fix(changes, Symptom::Misrouted, Some(&trade_off)))
}

/// Returns a remark if the ingress controller or load balancer hid the failed requests by retrying them.
fn hidden_by_edge(case: &Case<'_>) -> Option<Vec<String>> {
    let edge = case.workload.edge.as_ref().filter(|edge| edge.profile.tries > 1)?;
    let rollout = case.behavior.observations.get(&Check::Rollout).filter(|rollout| EARLY_END.measure(rollout) > 0)?;
    let is_hidden = Symptom::EdgeUnreachable.measure(rollout) == 0 && EARLY_END_AT_EDGE.measure(rollout) == 0;
    let effect = match edge.profile.retries_sent_requests {
        true => "hides the loss by retrying, but clients inside the cluster see it",
        false => "retries refused connections, but not requests that are cut; clients inside the cluster see both",
    };
    is_hidden.then(|| vec![format!("{} {effect}", edge.title())])
}

/// Returns the grace period needed for a `preStop` sleep of `hook` seconds; `None` if the default is enough.
///
/// The hook uses up part of the grace period. The period therefore grows by as much as the hook does, so that the app
/// keeps its full shutdown time.
fn grace_with_hook(case: &Case<'_>, times: &StopTimes, hook: u64) -> Option<u64> {
    let workload = case.workload;
    let open = workload.longest_request().max(workload.facts.traffic.stream).map_or(0, whole_seconds);
    let least = hook + times.delay + MIN_EXIT_SECONDS;
    let fits_default = hook <= ENDPOINT_PROPAGATION_SECONDS && least + open <= DEFAULT_GRACE_SECONDS;
    let is_declared = case.declares(&grace_pointer());
    (is_declared || !fits_default).then(|| times.grace.saturating_add(hook - times.hook).max(least))
}

/// Returns the change that makes the hook at `pointer` sleep for `seconds`. If there is no safe change, the error
/// describes what the user has to decide.
fn longer_hook(case: &Case<'_>, hook: &PreStop, pointer: &str, seconds: u64) -> Result<Change, String> {
    let has_sleep = case.workload.inspections.get(&case.workload.container().name).is_some_and(|image| image.has_sleep);
    match hook {
        _ if case.workload.grace_seconds() == 0 => Err(format!(
            "With a grace period of 0, no hook runs. Either allow {} s and add a preStop sleep of {seconds} s, or \
             accept the loss.",
            seconds + ENDPOINT_PROPAGATION_SECONDS,
        )),
        PreStop::None if has_sleep && !case.has_kubernetes(SLEEP_ACTION_SINCE) => {
            Ok(case.set(pointer, json!({"exec": {"command": ["sleep", seconds.to_string()]}})))
        }
        PreStop::None if !case.has_kubernetes(SLEEP_ACTION_SINCE) => Err(format!(
            "The `sleep` action needs Kubernetes 1.30. If the image has a `sleep` program, run `sleep {seconds}` in a \
             preStop hook, and keep the grace period longer than that."
        )),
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
        PreStop::Opaque { .. } => Err(format!(
            "Squall cannot run this hook. Make sure that the app keeps serving for {seconds} s after the hook has \
             started, and that the grace period is longer than that."
        )),
        PreStop::Brief { .. } => Err(format!(
            "The hook must wait {seconds} s before it does anything else. A hook has only one handler, so that needs a \
             shell and a `sleep` program in the image, or a delay in the app."
        )),
    }
}

/// Adds a note if Squall cannot run the `preStop` hook. Without the note, the user might take a rollout without
/// failures as proof that the hook works.
fn untested_hook(case: &Case<'_>, findings: &[Finding]) -> Vec<Finding> {
    let is_opaque = matches!(PreStop::of(case.workload.container()), PreStop::Opaque { .. });
    let is_simulated = !case.runs_real_program() && case.workload.measurement.is_none();
    let is_untested = is_opaque && is_simulated && case.is_server() && !StopTimes::of(case).serves_long_enough();
    let is_due =
        case.behavior.observations.contains_key(&Check::Rollout) && findings.iter().all(|one| one.rule != RULE);
    let message =
        "its preStop hook did not run; Squall assumes that it keeps the app serving, which --real-images tests";
    Vec::from_iter((is_untested && is_due).then(|| case.note(RULE, message).caused_by("untested-hook")))
}

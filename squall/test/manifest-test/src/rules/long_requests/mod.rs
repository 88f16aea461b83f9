//! The rule `long-requests`.

use std::time::Duration;

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::observation::ClientKind;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::basis;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::open_requests::{condition, known_shutdowns};
use crate::rules::stop_times::{StopTimes, grace_pointer, has_strict_users, set_grace, whole_seconds};
use squall_manifest_model::Shutdown;

pub const RULE: Rule = Rule(&Declaration {
    id: "long-requests",
    problem: "Pods exit before long requests or streams have finished.",
    remedy: "Make the grace period longer than the longest request, and let the app finish open requests.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::AboutOpenRequests],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(long_requests)];

/// A fix gives the app this many seconds to exit after its longest request.
const EXIT_SECONDS: u64 = 5;

/// Reports long requests or streams that outlive the `preStop` hook, the app's shutdown timeout or the grace period.
fn long_requests(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let rollout = case.behavior.observations.get(&Check::Rollout).filter(|_| has_strict_users(case))?;
    let stated = [(workload.longest_request(), ClientKind::Long), (workload.facts.traffic.stream, ClientKind::Stream)];
    let stated = stated.into_iter().filter_map(|(time, client)| Some((whole_seconds(time?), client)));
    let (seconds, client) = stated.max()?;
    let subject = format!("{} of {seconds} s", if client == ClientKind::Long { "requests" } else { "streams" });
    let times = StopTimes::of(case);
    // The last request may arrive just before the nodes or the load balancer stop routing to the pod. The grace period
    // must cover that request too.
    let grace = times.serving().max(times.needed).saturating_add(seconds + EXIT_SECONDS);
    let killed = format!("{subject} are cut when pods are killed after {} s", times.grace);
    if case.runs_real_program() {
        let finding = case.finding(RULE, &grace_pointer(), killed, Vec::new()).caused_by("grace-period");
        let text = "Squall cannot make a real program take that long, so it did not try a longer grace period.";
        return (seconds > times.grace)
            .then(|| finding.advice_if(true).with_decision(text, vec![set_grace(case, grace)]));
    }
    let symptom = Symptom::ClientLost(client, CauseKind::CutShort);
    if symptom.measure(rollout) == 0 {
        let affected = basis::affected(case, |observation| symptom.measure(observation) > 0);
        let effect = format!("{} are cut", client.title());
        return (!affected.is_empty()).then(|| case.note(RULE, condition(case, &effect, &affected)));
    }
    if let Some(finding) = cut_before_grace_period(case, &subject, seconds, grace) {
        return Some(finding);
    }
    if grace <= times.grace {
        return None;
    }
    let finding = case.finding(RULE, &grace_pointer(), killed, vec![Check::Rollout]);
    let trade_off = format!("a pod with open {} takes up to {grace} s to stop, which slows drains", client.title());
    Some(finding.with_basis(basis::shutdown(case, symptom)).caused_by("grace-period").with_fix(
        vec![set_grace(case, grace)],
        symptom,
        Some(&trade_off),
    ))
}

/// Reports an app that exits by itself during a request that takes `seconds`. A longer grace period alone cannot help
/// such an app.
fn cut_before_grace_period(case: &Case<'_>, subject: &str, seconds: u64, grace: u64) -> Option<Finding> {
    let serving = StopTimes::of(case).serving();
    let (timeout, known) = known_shutdowns(case).find_map(|known| {
        let timeout = if known.behavior == Shutdown::Immediate { Duration::ZERO } else { known.timeout? };
        (serving.saturating_add(timeout.as_secs()) <= seconds + 1).then_some((timeout.as_secs(), known))
    })?;
    let (message, remedy) = match timeout {
        0 => {
            (format!("{subject} are cut because the app exits at once on SIGTERM"), "Let the app finish open requests")
        }
        _ => (
            format!("{subject} are cut because the app waits only {timeout} s for them on shutdown"),
            "Raise the app's shutdown timeout",
        ),
    };
    let decision = format!(
        "{remedy}, or let the preStop hook sleep for {} s. Either way, the grace period must be at least {grace} s.",
        grace - EXIT_SECONDS,
    );
    let finding = case.finding(RULE, &case.in_container(""), message, vec![Check::Rollout]);
    Some(
        finding
            .caused_by("app")
            .advice_if(!known.is_certain())
            .with_basis(known.basis)
            .with_decision(decision, Vec::new()),
    )
}

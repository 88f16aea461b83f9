//! The rule `unfinished-work`.

use squall_application::Outcome;
use squall_manifest_model::{Member, Model, Role};

use crate::check::{Check, Occasion};
use crate::finding::Finding;
use crate::real_images::blame::{self, FailedHook};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::diagnosis::quote_log;
use crate::rules::open_requests::launcher;
use crate::rules::stop_times::grace_pointer;

pub const RULE: Rule = Rule(&Declaration {
    id: "unfinished-work",
    problem: "A Job never completes, or a rollout kills running tasks.",
    remedy: "Let each container of a Job exit, and give workers the time to finish.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[
        Property::Harms(Harm::Downtime(Occasion::Rollout)),
        Property::Reports(Outcome::WorkFinishes),
        Property::ExplainedBy(&["blocked-upgrade", "removed-config"]),
    ],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Target(failed_hook), Detector::Containers(killed_workers)];

/// Reports a deploy hook, such as a migration Job, that fails when its real image runs.
fn failed_hook(model: &Model) -> Vec<Finding> {
    let Some(FailedHook { task, failure, excuse: None }) = blame::failed_hook(model) else { return Vec::new() };
    let title = task.document.title();
    let message =
        format!("the deploy fails, because {} waits for {title}: {}", model.target.tool.title(), failure.reason);
    let finding =
        Finding { details: quote_log(&failure.log), ..Finding::new(RULE, title, task.document.location(""), message) };
    let finding = finding.caused_by("failed-hook").with_basis("your image, in two runs with real containers");
    vec![finding.with_decision("Correct the program of the hook, or its configuration.", Vec::new())]
}

fn killed_workers(case: &Case<'_>) -> Vec<Finding> {
    case.workload.chain.members().filter_map(|member| killed_worker(case, member)).collect()
}

/// Reports a real worker container that is still running at the end of its grace period. A worker is a container that
/// serves no requests. Squall cannot see whether the kill loses any work.
fn killed_worker(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let workload = case.workload;
    let takes_requests = workload.measured(&member.name)?.protocol.is_some() && workload.role != Role::Worker;
    if !member.outlasts_grace || takes_requests || member.is_behind_shell || launcher(case, member).is_some() {
        return None;
    }
    let signal = &workload.inspections.get(&member.name)?.stop_signal;
    let message = format!(
        "container {} still runs when the grace period of {} s ends, so every rollout kills it",
        member.name,
        workload.grace_seconds()
    );
    let text = format!(
        "If it finishes its current task first, make `terminationGracePeriodSeconds` longer than the longest task. \
         Otherwise give it a handler for {signal}, without which PID 1 ignores the signal."
    );
    let finding =
        case.finding(RULE, &grace_pointer(), message, Vec::new()).caused_by(format!("killed/{}", member.name));
    Some(finding.with_basis("your image, measured").advice_if(true).with_decision(text, Vec::new()))
}

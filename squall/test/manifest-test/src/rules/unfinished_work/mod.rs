//! The rule `unfinished-work`.

use squall_application::{Failure, Outcome};
use squall_manifest_files::change::Change;
use squall_manifest_model::{Field, Member, Model, PreStop, Role};
use squall_workload::known_images;

use crate::check::{Check, Occasion};
use crate::finding::Finding;
use crate::real_images::blame::{self, FailedHook};
use crate::rule::{Declaration, Harm, Proof, Property, Repair, Rule};
use crate::rules::case::Case;
use crate::rules::container_edits::{NATIVE_SIDECARS_SINCE, seconds};
use crate::rules::detector::Detector;
use crate::rules::diagnosis::with_log;
use crate::rules::open_requests::launcher;
use crate::rules::stop_times::grace_pointer;

pub const RULE: Rule = Rule(&Declaration {
    id: "unfinished-work",
    problem: "A Job never completes, or a rollout kills running tasks.",
    remedy: "Let each container of a Job exit, and give workers the time to finish.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    proof: Proof::Run,
    properties: &[Property::Harms(Harm::Downtime(Occasion::Rollout)), Property::Reports(Outcome::WorkFinishes)],
    overwrites: &["/terminationGracePeriodSeconds"],
    repair: |model, failure| longer_grace_period(model, failure).or_else(|| native_sidecar(model, failure)),
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Target(failed_hook), Detector::Containers(killed_workers)];

/// The time that a worker gets to exit after its longest task.
const EXIT_SECONDS: u32 = 10;

/// Lets a worker finish the longest task that the user has stated.
fn longer_grace_period(model: &Model, failure: &Failure) -> Option<Repair> {
    let workload = model.workloads.iter().find(|it| failure.key == "tasks" && it.object.id() == failure.subject)?;
    let Field { document, pointer } = workload.field(&grace_pointer());
    // The worker may start a task until its hook has ended.
    let hook = PreStop::of(workload.container()).sleeps();
    let value = (seconds(workload.facts.longest_task?.saturating_add(hook)) + EXIT_SECONDS).into();
    Some(Repair {
        changes: vec![Change::Set { document, pointer, value }],
        trade_off: "rollouts and drains wait for the running tasks",
    })
}

/// Turns a well-known daemon in a Job into a native sidecar, which Kubernetes stops when the work is done.
fn native_sidecar(model: &Model, failure: &Failure) -> Option<Repair> {
    let has_sidecars = model.kubernetes_minor.is_none_or(|minor| minor >= NATIVE_SIDECARS_SINCE);
    let container = Some(&failure.site.pointer).filter(|_| has_sidecars && failure.key == "endless")?;
    let (pod, index) = container.rsplit_once("/containers/")?;
    let job = model.objects.iter().find(|it| it.id() == failure.subject)?;
    let (document, index) = (job.document, index.parse::<usize>().ok()?);
    let containers = &job.content.pods.as_ref()?.template.spec.containers;
    let is_daemon = |image: &str| known_images::identify(image).is_some_and(|it| it.value.never_exits);
    let daemons = containers.iter().filter(|it| is_daemon(&it.image)).count();
    // The first container, or one with a command of its own, may be the one that does the work.
    containers.get(index).filter(|it| is_daemon(&it.image) && daemons == 1 && index > 0 && it.command.is_empty())?;
    let (from, to) = (format!("{pod}/containers"), format!("{pod}/initContainers"));
    let changes = vec![
        Change::Set { document, pointer: format!("{container}/restartPolicy"), value: "Always".into() },
        Change::Move { document, from, index, to },
    ];
    Some(Repair { changes, trade_off: "native sidecars need Kubernetes 1.29, and start before the other containers" })
}

/// Reports a deploy hook, such as a migration Job, that fails when its real image runs.
fn failed_hook(model: &Model) -> Vec<Finding> {
    let Some(FailedHook { task, failure, excuse: None }) = blame::failed_hook(model) else { return Vec::new() };
    let title = task.document.title();
    let message =
        format!("the deploy fails, because {} waits for {title}: {}", model.target.tool.title(), failure.reason);
    let finding = with_log(Finding::new(RULE, title, task.document.location(""), message), &failure.log);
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

//! The rule `shell-signal`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::image_defects;
use crate::rules::{container_edits, open_requests};
use squall_manifest_files::change::Change;
use squall_manifest_model::{ContainerRole, FirstProcess, Member};

pub const RULE: Rule = Rule(&Declaration {
    id: "shell-signal",
    problem: "A shell or a launcher such as npm does not forward the stop signal to the program.",
    remedy: "Start the program with `exec`, or without a shell.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout],
    proof: Proof::Image,
    properties: &[Property::NeedsUsers, Property::AboutOpenRequests],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(shells)];

/// Reports a shell that stays PID 1 and has no handler for the stop signal.
fn shell_signal(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let workload = case.workload;
    let inspection = workload.inspections.get(&member.name).filter(|_| member.is_behind_shell)?;
    let FirstProcess::Shell { shell, file, last_command } = &inspection.first_process else { return None };
    // Skip a container that exited by itself when Squall ran its real image. Such a container does not have to be
    // killed.
    if matches!(&workload.measurement, Some(Err(failure)) if failure.exited.as_ref() == Some(&member.name)) {
        return None;
    }
    let container = member.container(workload);
    let signal = &inspection.stop_signal;
    let message = format!(
        "{shell} is PID 1 and does not pass {signal} on, so the container is killed after {} s",
        workload.grace_seconds()
    );
    let rollout = case.behavior.observations.get(&Check::Rollout);
    let loses_requests = matches!(member.role, ContainerRole::App | ContainerRole::Proxy)
        && rollout.is_some_and(|rollout| open_requests::cut_requests(case, rollout) > 0);
    let field = if container.command.is_empty() { "/image" } else { "/command" };
    let checks = Vec::from_iter(loses_requests.then_some(Check::Rollout));
    let finding = case.finding(RULE, &container_edits::pointer(member, field), message, checks);
    let remedy = match (file, last_command) {
        (_, None) => {
            format!("Start the program with `exec` if nothing has to run after it, or pass {signal} on with a `trap`.")
        }
        (Some(file), Some(last)) => format!("End {file} with `exec {last}`."),
        (None, Some(last)) if container.command.is_empty() && container.args.is_empty() => {
            format!("In the Dockerfile, write `CMD` and `ENTRYPOINT` as JSON arrays, or use `exec {last}`.")
        }
        (None, Some(last)) => format!("End the script with `exec {last}`."),
    };
    let text = format!("{remedy} The program then needs its own handler for {signal}, and may need a preStop hook.");
    let change = last_command.as_ref().filter(|_| file.is_none()).and_then(|last| insert_exec(case, member, last));
    let basis = match workload.measured(&member.name) {
        Some(measured) => format!("your image, measured: {}", measured.describe_stop(signal)),
        None => image_defects::basis(container),
    };
    let finding = finding.caused_by(&member.name).with_basis(basis).advice_if(!loses_requests);
    Some(finding.with_decision(text, Vec::from_iter(change)))
}

/// Reports a launcher, such as npm, that runs the program in a shell. That shell exits on the stop signal, which ends
/// the container.
fn launcher(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let FirstProcess::Launcher { name, is_package_script, last_command } = open_requests::launcher(case, member)?
    else {
        return None;
    };
    let shutdown = member.shutdown.as_ref()?;
    let signal = &case.workload.inspections.get(&member.name)?.stop_signal;
    let rollout = case
        .behavior
        .observations
        .get(&Check::Rollout)
        .filter(|_| matches!(member.role, ContainerRole::App | ContainerRole::Proxy));
    let cut = rollout.map_or(0, |rollout| open_requests::cut_requests(case, rollout));
    let is_proven = cut > 0 && (shutdown.is_certain() || case.workload.measured(&member.name).is_some());
    let message =
        format!("{name} starts the program in a shell, so the program is killed before it can handle {signal}");
    let field = if member.container(case.workload).command.is_empty() { "/image" } else { "/command" };
    let checks = Vec::from_iter((cut > 0).then_some(Check::Rollout));
    let program = last_command.as_ref().map_or_else(|| "the program".to_owned(), |last| format!("`{last}`"));
    let text = match is_package_script {
        true => format!(
            "Start {program} directly, in `command` or in the image's `CMD`. It then needs its own handler for {signal}, \
             and {name} no longer sets variables or runs other scripts for it."
        ),
        false => format!("Put `exec` before {program}."),
    };
    let finding = case.finding(RULE, &container_edits::pointer(member, field), message, checks);
    Some(
        finding
            .caused_by(&member.name)
            .with_basis(&shutdown.basis)
            .advice_if(!is_proven)
            .with_decision(text, Vec::new()),
    )
}

/// Returns the change that adds `exec` to the last command of an inline script.
fn insert_exec(case: &Case<'_>, member: &Member, last: &str) -> Option<Change> {
    ["/args", "/command"].into_iter().find_map(|field| {
        let pointer = container_edits::pointer(member, field);
        let mut words = case.declared_field(&pointer)?.as_array()?.clone();
        let script = words.last_mut()?;
        *script = format!("{}exec {last}", script.as_str()?.trim_end().strip_suffix(last)?).into();
        Some(case.set(&pointer, words))
    })
}

fn shells(case: &Case<'_>) -> Vec<Finding> {
    case.workload
        .chain
        .members()
        .filter_map(|member| shell_signal(case, member).or_else(|| launcher(case, member)))
        .collect()
}

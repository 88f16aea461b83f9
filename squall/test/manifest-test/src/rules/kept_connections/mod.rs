//! The rule `kept-connections`.

use squall_lab::scenario::Protocol;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::observation::{ClientKind, Observation};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::open_requests::{condition, cut_requests, known_shutdowns, launcher};
use crate::rules::stop_times::has_strict_users;
use crate::rules::{basis, container_edits};
use squall_manifest_model::{ContainerRole, Member, Shutdown};

pub const RULE: Rule = Rule(&Declaration {
    id: "kept-connections",
    problem: "Pods exit while clients still use keep-alive connections to them.",
    remedy: "Let the app close its connections in an orderly way on SIGTERM.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::AboutOpenRequests],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(kept_connections)];

/// What an app must do so that no request fails on a keep-alive connection.
const ORDERLY_SHUTDOWN: &str = "Only the app can fix this; no preStop hook closes a connection. On SIGTERM, it must \
    stop accepting connections, close the idle ones, finish the open requests with `Connection: close` (GOAWAY in \
    HTTP/2 and gRPC), and then exit. As PID 1, a program needs a handler for SIGTERM, or it ignores the signal.";
/// The remedy when a shell remains PID 1.
const USE_EXEC: &str = "The container's command runs in a shell, which may keep SIGTERM from the app. Put `exec` \
    before the last command, and do not run that command in a pipe or in the background.";

/// Reports requests that fail on keep-alive connections. Such a connection stays with its pod after the pod has left
/// the Service.
fn kept_connections(case: &Case<'_>) -> Option<Finding> {
    let rollout = case.behavior.observations.get(&Check::Rollout).filter(|_| has_strict_users(case))?;
    // If the real image shows that a shell or a launcher such as npm blocks the signal, the rule `shell-signal` reports
    // that.
    let has_launcher = |member: &Member| member.role != ContainerRole::Backend && launcher(case, member).is_some();
    if case.workload.chain.path.iter().any(has_launcher)
        || behind_shell(case).is_some_and(|member| case.workload.inspections.contains_key(&member.name))
    {
        return stale_addresses(case, rollout);
    }
    cut_by_app(case, rollout)
        .or_else(|| stale_addresses(case, rollout))
        .or_else(|| depends_on_shell(case))
        .or_else(|| depends_on_app(case))
        .or_else(|| closed_while_idle(case, rollout))
}

fn cut_by_app(case: &Case<'_>, rollout: &Observation) -> Option<Finding> {
    let kept = rollout.clients.get(&ClientKind::Kept);
    if kept.is_some_and(|kept| kept.spoke(Protocol::Tcp)) {
        let message = "open TCP connections end when their pod exits; clients must reconnect";
        return (cut_requests(case, rollout) > 0).then(|| case.note(RULE, message));
    }
    // Some servers respond with 503 on the connections that are open at SIGTERM.
    let is_only_on_kept = case.runs_real_program() && rollout.lost_to(CauseKind::ErrorResponse) == 0;
    let rejected = kept.filter(|_| is_only_on_kept).map_or(0, |kept| kept.lost_to(CauseKind::ErrorResponse));
    let lost = Some(cut_requests(case, rollout) + rejected).filter(|lost| *lost > 0)?;
    let (when, basis, is_advice) = if case.runs_real_program() {
        // A single failure may be a race with a server that closes an idle connection.
        ("when pods shut down", case.workload.real_basis().to_owned(), lost == 1)
    } else {
        let (when, known) = known_shutdowns(case).find_map(|known| match known.behavior {
            Shutdown::Immediate => Some(("because the app exits at once on SIGTERM", known)),
            Shutdown::Ignore => Some(("because the app ignores SIGTERM, and is killed after the grace period", known)),
            Shutdown::Linger => Some(("because the app keeps them open after SIGTERM, until it is killed", known)),
            Shutdown::Finish | Shutdown::Delay | Shutdown::Drain => None,
        })?;
        let is_advice = !known.is_certain();
        (when, known.basis, is_advice)
    };
    let message = format!("keep-alive clients lose requests on their connections {when}");
    let finding = case.finding(RULE, &case.in_container(""), message, vec![Check::Rollout]);
    let command = case
        .workload
        .inspections
        .get(&case.workload.container().name)
        .and_then(|image| image.effective.command.first());
    let hint = command
        .map(|name| format!("if the app has a handler, check that `{name}` does not start it as a child process"));
    let finding = Finding { details: Vec::from_iter(hint), ..finding };
    let is_shell_deaf = behind_shell(case).is_some_and(|member| member.behavior() == Some(Shutdown::Ignore));
    let remedy = if is_shell_deaf { USE_EXEC } else { ORDERLY_SHUTDOWN };
    let decision = format!(
        "{remedy} If its clients keep no connections, set `apps: {{{}: {{traffic: {{keepAlive: false}}}}}}` \
         in squall.yaml.",
        case.workload.object.name,
    );
    Some(finding.with_basis(basis).caused_by("cut").advice_if(is_advice).with_decision(decision, Vec::new()))
}

/// Reports gRPC behind a headless Service. The clients connect to the pods' addresses, and learn of new pods late.
fn stale_addresses(case: &Case<'_>, rollout: &Observation) -> Option<Finding> {
    let service = &case.model.services[case.workload.entry.as_ref()?.service];
    let kept = rollout.clients.get(&ClientKind::Kept)?;
    if !service.is_headless() || (case.model.protocol(case.workload) != Protocol::Grpc && !kept.spoke(Protocol::Grpc)) {
        return None;
    }
    let message = "gRPC clients of a headless Service keep the addresses of old pods until they resolve the name again";
    if kept.avoidable() == 0 || rollout.lost() > 0 {
        return Some(case.note(RULE, format!("{message}; a fast rollout can leave them without a pod")));
    }
    let document = service.object.document;
    let finding = case.finding_in(document, RULE, "/spec/clusterIP", message, vec![Check::Rollout]);
    let decision = "grpc-go resolves a name at most every 30 s. Either set `minReadySeconds: 30`, so that a rollout \
                    takes longer than that, or give the Service a cluster IP, which ends client-side balancing.";
    Some(finding.caused_by("headless").advice_if(true).with_decision(decision, Vec::new()))
}

/// Returns the first proxy or app container whose program runs in a shell. Such a program may not get the stop signal.
fn behind_shell<'a>(case: &Case<'a>) -> Option<&'a Member> {
    case.workload.chain.path.iter().find(|member| member.is_behind_shell && member.role != ContainerRole::Backend)
}

/// Reports an app that is started by a shell. The app would lose requests if the shell did not pass SIGTERM on. Some
/// shells avoid the problem by replacing themselves with the last command.
fn depends_on_shell(case: &Case<'_>) -> Option<Finding> {
    let ignoring = case.behavior.by_shutdown.get(&Shutdown::Ignore)?;
    let member = behind_shell(case).filter(|_| cut_requests(case, ignoring) > 0)?;
    let message = "keep-alive clients lose requests on their connections if the shell keeps SIGTERM from the app";
    let finding = case.finding(RULE, &container_edits::pointer(member, "/command"), message, Vec::new());
    let basis = "if the image's shell stays the first process, as Debian's does and Alpine's does not";
    Some(finding.with_basis(basis).caused_by("shell").advice_if(true).with_decision(USE_EXEC, Vec::new()))
}

/// If the app's shutdown behavior is unknown, notes which behaviors would lose requests.
fn depends_on_app(case: &Case<'_>) -> Option<Finding> {
    let mut affected = basis::affected(case, |observation| cut_requests(case, observation) > 0);
    // Leave out `Delay`, whose losses may be an artifact: Squall chooses the length of the simulated delay, and that
    // length may exceed the grace period.
    affected.retain(|shutdown| *shutdown != Shutdown::Delay);
    (!affected.is_empty()).then(|| case.note(RULE, condition(case, "kept connections lose requests", &affected)))
}

fn closed_while_idle(case: &Case<'_>, rollout: &Observation) -> Option<Finding> {
    let message = "a kept connection can be closed just as its client uses it; let clients retry such a request";
    (Symptom::LostByAny(CauseKind::IdleClosed).measure(rollout) > 0).then(|| case.note(RULE, message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Severity;
    use crate::fixtures::{annotated, model};
    use crate::observation::Behavior;
    use crate::observation::fixtures::{behavior, client_losing};
    use crate::rules::find;

    fn findings(annotations: &str, behavior: Behavior) -> Vec<Finding> {
        find(&model(&annotated(annotations)), &[behavior])
    }

    fn rollout(client: ClientKind, cause_kind: CauseKind) -> Behavior {
        behavior([(Check::Rollout, client_losing(client, cause_kind, 2))])
    }

    #[test]
    fn idle_close_and_unknown_cause_are_only_notes() {
        use CauseKind::IdleClosed;
        use ClientKind::Kept;
        for (annotations, client, cause_kind, expected) in [
            ("squall.dev/on-sigterm: ignore", Kept, IdleClosed, (Rule::named("kept-connections"), Severity::Note, "")),
            ("", Kept, CauseKind::Unknown, (Rule::named("lost-requests"), Severity::Note, "rollout/unknown")),
        ] {
            let found = findings(annotations, rollout(client, cause_kind));
            let found: Vec<_> = found.iter().map(|finding| (finding.rule, finding.severity, &*finding.cause)).collect();
            assert_eq!(found, [expected], "{annotations}");
        }
    }

    #[test]
    fn finding_holds_for_any_app_only_if_every_behavior_shows_it() {
        let basis = |spared: Option<Shutdown>| {
            let mut behavior = rollout(ClientKind::Long, CauseKind::CutShort);
            for shutdown in Shutdown::ALTERNATIVES {
                let lost = usize::from(Some(shutdown) != spared);
                behavior.by_shutdown.insert(shutdown, client_losing(ClientKind::Long, CauseKind::CutShort, lost));
            }
            findings("squall.dev/traffic: '{longestRequest: 2m}'", behavior).remove(0).basis.unwrap()
        };
        assert!(basis(None).starts_with("for any app"));
        assert!(basis(Some(Shutdown::Drain)).ends_with("set `apps: {web: {onSigterm: drain}}` in squall.yaml"));
    }
}

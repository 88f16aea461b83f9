//! Rules about requests that are open when a pod goes away: those on kept connections, long ones, and streams.

use std::time::Duration;

use squall_edge::Targets;
use squall_lab::scenario::Protocol;
use squall_referee::evidence::CauseKind;

use super::shutdown::{StopTimes, grace_pointer, has_strict_users, set_grace, whole_seconds};
use super::{Case, basis, container_edits};
use crate::check::Check;
use crate::finding::{Finding, Severity, Symptom};
use crate::model::{ContainerRole, KnownShutdown, Member, Shutdown};
use crate::observation::{ClientKind, Observation};
use crate::rule::Rule;

/// The time that a fix allows beyond the longest request, in seconds.
const EXIT_SECONDS: u64 = 5;
/// What an app must do so that kept connections lose nothing.
const ORDERLY_SHUTDOWN: &str = "Only the app can fix this; no preStop hook closes a connection. On SIGTERM, it must \
    stop accepting connections, close the idle ones, finish the open requests with `Connection: close` (GOAWAY in \
    HTTP/2 and gRPC), and then exit. As PID 1, a program needs a handler for SIGTERM, or it ignores the signal.";
/// What to do about a shell that stays the first process.
const USE_EXEC: &str = "The container's command runs in a shell, which may keep SIGTERM from the app. Put `exec` \
    before the last command, and do not run that command in a pipe or in the background.";

/// Reports requests that fail on connections that clients keep. Such a connection stays with its pod after the pod has
/// left the Service.
pub fn kept_connections(case: &Case<'_>) -> Option<Finding> {
    let rollout = case.behavior.observations.get(&Check::Rollout).filter(|_| has_strict_users(case))?;
    // The rule `shell-signal` reports a shell that the real image shows.
    if behind_shell(case).is_some_and(|member| case.workload.inspections.contains_key(&member.name)) {
        return stale_addresses(case, rollout);
    }
    cut_by_app(case, rollout)
        .or_else(|| stale_addresses(case, rollout))
        .or_else(|| depends_on_shell(case))
        .or_else(|| depends_on_app(case))
        .or_else(|| closed_while_idle(case, rollout))
}

/// Returns the number of requests on kept connections that the exit of a pod cut. An edge that sends to the Service
/// instead of the pods does not know where its connections lead, so it is such a client too.
pub fn cut_requests(case: &Case<'_>, observation: &Observation) -> usize {
    let cut = |client| Symptom::ClientLost(client, CauseKind::CutShort).measure(observation);
    let mut profiles = case.workload.edge.iter().map(|edge| &edge.profile);
    let is_edge_blind = profiles.any(|profile| profile.keep_alive && profile.targets == Targets::Service);
    cut(ClientKind::Kept) + if is_edge_blind { cut(ClientKind::Edge) } else { 0 }
}

/// Returns what is known about the shutdown of the container that takes the connections, and of the app behind it.
fn known_shutdowns(case: &Case<'_>) -> impl Iterator<Item = KnownShutdown> {
    [case.workload.shutdown(), case.workload.app_shutdown()].into_iter().flatten()
}

fn cut_by_app(case: &Case<'_>, rollout: &Observation) -> Option<Finding> {
    let kept = rollout.clients.get(&ClientKind::Kept);
    if kept.is_some_and(|kept| kept.spoke(Protocol::Tcp)) {
        let message = "open TCP connections end when their pod exits; clients must reconnect";
        return (cut_requests(case, rollout) > 0).then(|| note(case, Rule::KeptConnections, message));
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
    let finding = case.finding(Rule::KeptConnections, &case.in_container(""), message, vec![Check::Rollout]);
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
        return Some(note(
            case,
            Rule::KeptConnections,
            format!("{message}; a fast rollout can leave them without a pod"),
        ));
    }
    let document = service.object.document;
    let finding = case.finding_in(document, Rule::KeptConnections, "/spec/clusterIP", message, vec![Check::Rollout]);
    let decision = "grpc-go resolves a name at most every 30 s. Either set `minReadySeconds: 30`, so that a rollout \
                    takes longer than that, or give the Service a cluster IP, which ends client-side balancing.";
    Some(finding.caused_by("headless").advice_if(true).with_decision(decision, Vec::new()))
}

/// Returns the proxy or the app whose shell may keep the stop signal from it.
fn behind_shell<'a>(case: &Case<'a>) -> Option<&'a Member> {
    case.workload.chain.path.iter().find(|member| member.is_behind_shell && member.role != ContainerRole::Backend)
}

/// Reports an app that loses requests if the shell of its image does not replace itself with the last command.
fn depends_on_shell(case: &Case<'_>) -> Option<Finding> {
    let ignoring = case.behavior.by_shutdown.get(&Shutdown::Ignore)?;
    let member = behind_shell(case).filter(|_| cut_requests(case, ignoring) > 0)?;
    let message = "keep-alive clients lose requests on their connections if the shell keeps SIGTERM from the app";
    let finding =
        case.finding(Rule::KeptConnections, &container_edits::pointer(member, "/command"), message, Vec::new());
    let basis = "if the image's shell stays the first process, as Debian's does and Alpine's does not";
    Some(finding.with_basis(basis).caused_by("shell").advice_if(true).with_decision(USE_EXEC, Vec::new()))
}

/// Notes with which behaviors an unknown app would lose requests.
fn depends_on_app(case: &Case<'_>) -> Option<Finding> {
    let mut affected = basis::affected(case, |observation| cut_requests(case, observation) > 0);
    // The length of that delay is Squall's choice, and may just exceed the grace period.
    affected.retain(|shutdown| *shutdown != Shutdown::Delay);
    (!affected.is_empty())
        .then(|| note(case, Rule::KeptConnections, condition(case, "kept connections lose requests", &affected)))
}

fn condition(case: &Case<'_>, effect: &str, affected: &[Shutdown]) -> String {
    format!(
        "{effect} if your app {} on SIGTERM; if it finishes open requests, set `onSigterm: finish` in squall.yaml",
        basis::describe_all(case, affected),
    )
}

fn closed_while_idle(case: &Case<'_>, rollout: &Observation) -> Option<Finding> {
    let message = "a kept connection can be closed just as its client uses it; let clients retry such a request";
    (Symptom::LostByAny(CauseKind::IdleClosed).measure(rollout) > 0).then(|| note(case, Rule::KeptConnections, message))
}

fn note(case: &Case<'_>, rule: Rule, message: impl Into<String>) -> Finding {
    Finding { severity: Severity::Note, ..case.finding(rule, "", message, Vec::new()) }
}

/// Reports long requests or streams that outlive the hook, the app's shutdown timeout or the grace period.
pub fn long_requests(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let rollout = case.behavior.observations.get(&Check::Rollout).filter(|_| has_strict_users(case))?;
    let stated = [(workload.longest_request(), ClientKind::Long), (workload.facts.traffic.stream, ClientKind::Stream)];
    let stated = stated.into_iter().filter_map(|(time, client)| Some((whole_seconds(time?), client)));
    let (seconds, client) = stated.max()?;
    let subject = format!("{} of {seconds} s", if client == ClientKind::Long { "requests" } else { "streams" });
    let times = StopTimes::of(case);
    // The last request reaches a pod just before the nodes or the edge drop it.
    let grace = times.serving().max(times.needed).saturating_add(seconds + EXIT_SECONDS);
    let killed = format!("{subject} are cut when pods are killed after {} s", times.grace);
    if case.runs_real_program() {
        let finding = case.finding(Rule::LongRequests, &grace_pointer(), killed, Vec::new()).caused_by("grace-period");
        let text = "Squall cannot make a real program take that long, so it did not try a longer grace period.";
        return (seconds > times.grace)
            .then(|| finding.advice_if(true).with_decision(text, vec![set_grace(case, grace)]));
    }
    let symptom = Symptom::ClientLost(client, CauseKind::CutShort);
    if symptom.measure(rollout) == 0 {
        let affected = basis::affected(case, |observation| symptom.measure(observation) > 0);
        let effect = format!("{} are cut", client.title());
        return (!affected.is_empty()).then(|| note(case, Rule::LongRequests, condition(case, &effect, &affected)));
    }
    if let Some(finding) = cut_before_grace_period(case, &subject, seconds, grace) {
        return Some(finding);
    }
    if grace <= times.grace {
        return None;
    }
    let finding = case.finding(Rule::LongRequests, &grace_pointer(), killed, vec![Check::Rollout]);
    let trade_off = format!("a pod with open {} takes up to {grace} s to stop, which slows drains", client.title());
    Some(finding.with_basis(basis::shutdown(case, symptom)).caused_by("grace-period").with_fix(
        vec![set_grace(case, grace)],
        symptom,
        Some(&trade_off),
    ))
}

/// Reports an app that gives up on requests of `seconds` by itself, so that a longer grace period alone cannot help.
fn cut_before_grace_period(case: &Case<'_>, subject: &str, seconds: u64, grace: u64) -> Option<Finding> {
    let serving = StopTimes::of(case).serving();
    let (patience, known) = known_shutdowns(case).find_map(|known| {
        let patience = if known.behavior == Shutdown::Immediate { Duration::ZERO } else { known.timeout? };
        (serving.saturating_add(patience.as_secs()) <= seconds + 1).then_some((patience.as_secs(), known))
    })?;
    let (message, remedy) = match patience {
        0 => {
            (format!("{subject} are cut because the app exits at once on SIGTERM"), "Let the app finish open requests")
        }
        _ => (
            format!("{subject} are cut because the app waits only {patience} s for them on shutdown"),
            "Raise the app's shutdown timeout",
        ),
    };
    let decision = format!(
        "{remedy}, or let the preStop hook sleep for {} s. Either way, the grace period must be at least {grace} s.",
        grace - EXIT_SECONDS,
    );
    let finding = case.finding(Rule::LongRequests, &case.in_container(""), message, vec![Check::Rollout]);
    Some(
        finding
            .caused_by("app")
            .advice_if(!known.is_certain())
            .with_basis(known.basis)
            .with_decision(decision, Vec::new()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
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
            ("squall.dev/on-sigterm: ignore", Kept, IdleClosed, (Rule::KeptConnections, Severity::Note, "")),
            ("", Kept, CauseKind::Unknown, (Rule::LostRequests, Severity::Note, "rollout/unknown")),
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

//! Finds the cause of a request that failed after it had reached a pod: a request that was cut, a kept connection that
//! was closed, or a container that could not reach another one.
//!
//! An established connection stays with its pod after the endpoint is removed, so the state of the endpoints does not
//! matter here. Only the state of the pod does.

use super::cause::Span;
use super::pod_exits::PodExit;
use super::pod_lifetimes::{self, PodLifetime};
use super::request_cause::{Cause, CauseFinder, STATUS_REPORT_DELAY};
use crate::evidence::{CauseKind, FailedRequest, Routing};

impl CauseFinder<'_> {
    /// Returns the cause of a request that was cut in flight. `name` is the pod's name, if a response included it.
    pub(super) fn cut_request(&self, failure: &FailedRequest, name: Option<&str>, during: Span) -> Option<Cause> {
        let end = Span::at(during.to);
        let pod = match self.closing_pod(failure, name, end) {
            Ok(pod) => pod.filter(|pod| pod.is_terminating_at(end.to))?,
            Err(cause) => return Some(cause),
        };
        let action = match (self.exit_near(Some(&pod.pod), end), self.routing) {
            (Some(exit), _) if exit.was_killed => "was killed",
            (Some(_), _) => "exited",
            (None, Routing::Edge(_)) => "was deregistered or closed the connection",
            (None, Routing::Nodes | Routing::Client(_)) => "closed the connection",
        };
        let text = format!("the pod {}, which {action} before it had finished the request", pod.pod);
        Some(Cause::certain(CauseKind::CutShort, text))
    }

    /// Returns the cause of a kept connection that was closed just as the client used it.
    pub(super) fn closed_connection(&self, failure: &FailedRequest, name: Option<&str>, during: Span) -> Cause {
        let pod = match self.closing_pod(failure, name, during) {
            Ok(pod) => pod.map(|pod| pod.pod.as_str()),
            Err(cause) => return cause,
        };
        let subject = describe_pod(pod);
        if pod.is_some() && self.exit_near(pod, during).is_some_and(|exit| exit.was_killed) {
            let text = format!("{subject}, which was killed while a client still used its connection");
            return Cause::certain(CauseKind::CutShort, text);
        }
        Cause::certain(
            CauseKind::IdleClosed,
            format!("{subject}, which closed a kept connection as the client used it"),
        )
    }

    /// Returns the cause of an error response from a container that could not reach another container of its pod.
    pub(super) fn failed_container(&self, failure: &FailedRequest, name: Option<&str>, during: Span) -> Cause {
        let pod = self.identified_pod(failure, name, during);
        let is_terminating = match pod {
            Some(pod) if pod.is_terminating_at(during.to) => true,
            Some(pod) if pod.was_down(during) => return Cause::crash(&pod.pod),
            Some(_) => false,
            None => self.exited_pod(during, None).is_some(),
        };
        let container = failure.container.as_deref().unwrap_or_default();
        let subject = format!("the container {container} of {}", describe_pod(pod.map(|pod| pod.pod.as_str())));
        if is_terminating {
            Cause::certain(CauseKind::ContainerEnded, format!("{subject}, which stopped while the pod still served"))
        } else {
            Cause::certain(CauseKind::ContainerLate, format!("{subject}, which did not listen yet"))
        }
    }

    /// Returns the pod that most likely closed a connection. If a fault or a crash closed it, returns that cause as the
    /// error instead.
    fn closing_pod(
        &self,
        failure: &FailedRequest,
        name: Option<&str>,
        during: Span,
    ) -> Result<Option<&PodLifetime>, Cause> {
        let identified = self.identified_pod(failure, name, during);
        // A connection also breaks with the node whose proxy forwards it.
        let fault = match identified {
            Some(pod) if pod.is_terminating_at(during.to) || pod.was_down(during) => self.pod_fault(pod, during),
            Some(pod) => self.pod_fault(pod, during).or_else(|| self.node_fault(during)),
            None => self.node_fault(during),
        };
        if let Some(fault) = fault {
            return Err(Cause::fault(fault));
        }
        let exited = || pod_lifetimes::named(&self.lifetimes, &self.exit_near(None, during)?.pod, during.from);
        match identified.or_else(exited).or_else(|| self.terminating_pod(during)) {
            Some(pod) if !pod.is_terminating_at(during.to) && pod.was_down(during) => Err(Cause::crash(&pod.pod)),
            pod => Ok(pod),
        }
    }

    /// Returns the pod that a node or an edge recorded for the request, or else the pod that a response named.
    fn identified_pod(&self, failure: &FailedRequest, name: Option<&str>, during: Span) -> Option<&PodLifetime> {
        // The connection was made before the request, so a pod that took over the IP or the name later is not meant.
        let at = failure.at.min(during.from);
        let by_ip = failure.pod_ip.and_then(|ip| pod_lifetimes::at(&self.lifetimes, &ip.to_string(), at));
        by_ip.or_else(|| pod_lifetimes::named(&self.lifetimes, name?, at))
    }

    /// Returns the exit that is closest to the end of a request, if it happened at that moment. With a `name`, only the
    /// exits of that pod count.
    fn exit_near(&self, name: Option<&str>, during: Span) -> Option<&PodExit> {
        let exits = self.exits.iter().filter(|exit| name.is_none_or(|name| name == exit.pod));
        let distance = |exit: &&PodExit| exit.at.abs_diff(during.to);
        exits.filter(|exit| distance(exit) <= STATUS_REPORT_DELAY).min_by_key(distance)
    }

    /// Returns the pod that has been terminating for the longest time, but had not exited when the request failed.
    fn terminating_pod(&self, during: Span) -> Option<&PodLifetime> {
        let exits_later = |pod: &&PodLifetime| {
            let mut exits = self.exits.iter().filter(|exit| exit.pod == pod.pod);
            exits.find(|exit| Some(exit.at) >= pod.terminating_since).is_some_and(|exit| exit.at >= during.to)
        };
        let terminating = self.lifetimes.iter().filter(|pod| pod.is_terminating_at(during.to));
        terminating.filter(exits_later).min_by_key(|pod| pod.terminating_since)
    }
}

fn describe_pod(name: Option<&str>) -> String {
    name.map_or_else(|| "a pod".to_owned(), |name| format!("the pod {name}"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use squall_api::core::v1::ContainerStateTerminated;

    use super::super::fixtures::{PodState, arm, history, pod, ready, seconds};
    use super::*;
    use crate::evidence::FailureMode;
    use crate::history::Subject;

    const OLD_IP: [u8; 4] = [127, 1, 0, 1];
    const NEW_IP: [u8; 4] = [127, 1, 0, 2];

    fn addressed(name: &str, ip: [u8; 4], state: PodState, exit_code: i32) -> Subject {
        let Subject::Pod(pod) = pod(name, "node-0", state) else { panic!("not a pod") };
        let mut pod = pod.as_ref().clone();
        pod.status.pod_ip = std::net::IpAddr::from(ip).to_string();
        pod.status.container_statuses[0].state.terminated =
            (state == PodState::Exited).then(|| ContainerStateTerminated { exit_code, ..Default::default() });
        Subject::Pod(pod.into())
    }

    /// The pod `old` is deleted at 10 s and exits at 20 s. The request fails at `second`.
    fn cause(routing: Routing, exit_code: i32, second: u64, mode: FailureMode, ip: Option<[u8; 4]>) -> Cause {
        let history = history(vec![
            (500, addressed("old", OLD_IP, PodState::Running, 0)),
            (900, ready(&[("old", "node-0")])),
            (5_000, addressed("new", NEW_IP, PodState::Running, 0)),
            (5_100, ready(&[("old", "node-0"), ("new", "node-0")])),
            (10_000, addressed("old", OLD_IP, PodState::Terminating, 0)),
            (10_100, ready(&[("new", "node-0")])),
            (20_000, addressed("old", OLD_IP, PodState::Exited, exit_code)),
        ]);
        let mut arm = arm(&[]);
        arm.load.as_mut().unwrap().routing = routing;
        let duration = Duration::from_millis(2);
        let pod_ip = ip.map(Into::into);
        let failure = FailedRequest { at: seconds(second), duration, mode, pod_ip, ..FailedRequest::default() };
        CauseFinder::new(&arm, &[], &[], &history).find_cause(&failure)
    }

    #[test]
    fn failure_at_a_pod_follows_from_the_state_of_the_pod() {
        let cut = |pod: Option<&str>| FailureMode::Cut { pod: pod.map(str::to_owned) };
        let idle = || FailureMode::IdleClosed { pod: None };
        let container = |pod: &str| FailureMode::ContainerError { pod: Some(pod.to_owned()) };
        for (exit_code, second, mode, ip, kind, text) in [
            (0, 20, cut(None), Some(OLD_IP), CauseKind::CutShort, "the pod old, which exited"),
            (0, 20, cut(Some("old")), None, CauseKind::CutShort, "the pod old, which exited"),
            (137, 20, cut(None), None, CauseKind::CutShort, "the pod old, which was killed"),
            (0, 15, cut(None), None, CauseKind::CutShort, "the pod old, which closed"),
            (0, 60, cut(None), None, CauseKind::Unknown, "an unknown cause"),
            (0, 15, idle(), None, CauseKind::IdleClosed, "the pod old,"),
            (137, 20, idle(), Some(OLD_IP), CauseKind::CutShort, "the pod old, which was killed"),
            (137, 20, idle(), Some(NEW_IP), CauseKind::IdleClosed, "the pod new,"),
            (0, 11, container("old"), None, CauseKind::ContainerEnded, "of the pod old"),
            (0, 11, container("new"), None, CauseKind::ContainerLate, "of the pod new"),
        ] {
            let found = cause(Routing::Nodes, exit_code, second, mode.clone(), ip);
            assert!(found.kind == kind && found.text.contains(text), "{mode:?} at {second} s: {found:?}");
        }
    }

    #[test]
    fn removal_delay_of_an_edge_is_no_overload() {
        for (mode, ip, kind) in [
            (FailureMode::ConnectionError, Some(OLD_IP), CauseKind::EarlyEnd),
            (FailureMode::ConnectionError, None, CauseKind::EarlyEnd),
            (FailureMode::Timeout, Some(OLD_IP), CauseKind::EarlyEnd),
            (FailureMode::NoTarget, None, CauseKind::Unregistered),
            (FailureMode::EdgeRejected { reason: "blocked".to_owned() }, None, CauseKind::EdgeRejected),
        ] {
            let found = cause(Routing::Edge(seconds(25)), 0, 34, mode.clone(), ip);
            assert_eq!((found.kind, found.may_be_overload), (kind, false), "{mode:?}");
        }
    }
}

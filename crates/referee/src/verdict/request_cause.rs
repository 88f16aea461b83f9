//! Finds the cause of a failed request: a pod that returned an error, a stopped node, a cut network link, a frozen
//! process, a pod that exited too early, or a user step.
//!
//! The client's error determines the candidates:
//! - An error response identifies its pod.
//! - A timeout comes from a frozen process or a cut link.
//! - A refused or reset connection comes from a node or pod that stopped. If both happened at about the same time, the
//!   fault on the node is chosen, provided that the node had endpoints.
//! - An edge says itself why it failed a request.
//! - The failures on established connections and between containers are in `connection_cause`.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use super::cause::{self, Span, describe_fault, latest_fault};
use super::listings::{Listing, listings};
use super::outage::Outage;
use super::pod_exits::{PodExit, pod_exits};
use super::pod_lifetimes::{self, PodLifetime, pod_lifetimes};
use super::service_port::Targets;
use crate::evidence::{ArmRecord, CauseKind, FailedRequest, FailureMode, FaultRecord, Harm, Routing};
use crate::history::History;

/// How long a node takes to learn that an endpoint was removed, when no fault delays it.
const ENDPOINT_PROPAGATION: Duration = Duration::from_secs(1);
/// The same with Kubernetes' timing, under which a node may wait for a second before it applies the removal.
const K8S_ENDPOINT_PROPAGATION: Duration = Duration::from_secs(2);
/// How long nodes on a slow machine may keep routing requests to a pod that has exited.
const SLOW_ENDPOINT_PROPAGATION: Duration = Duration::from_secs(3);
/// How long a pod may still be starting after it became an endpoint.
const MAX_STARTUP_TIME: Duration = Duration::from_secs(30);
/// The same with Kubernetes' timing.
const K8S_MAX_STARTUP_TIME: Duration = Duration::from_secs(300);
/// The maximum delay between a pod's exit and the recorder seeing that exit. The kubelet reports the exit only with its
/// next status update.
pub const STATUS_REPORT_DELAY: Duration = Duration::from_secs(1);
/// How long a node takes to stop. The connections that it forwards break during this time.
const NODE_STOP_TIME: Duration = Duration::from_millis(200);

/// The possible causes of the failed requests of one arm (one of a scenario's step lists).
pub struct CauseFinder<'a> {
    arm: &'a ArmRecord,
    faults: &'a [FaultRecord],
    outages: Vec<&'a Outage>,
    listings: Vec<Listing>,
    targets: Targets,
    /// The address of the pod and the time of each connection that failed.
    refusals: BTreeSet<(IpAddr, Duration)>,
    pub(super) exits: Vec<PodExit>,
    pub(super) lifetimes: Vec<PodLifetime>,
    pub(super) routing: Routing,
    endpoint_propagation: Duration,
    max_startup_time: Duration,
}

/// The cause of a failed request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cause {
    /// A description of the cause.
    pub text: String,
    /// The category of the cause.
    pub kind: CauseKind,
    /// Whether a slow process alone could explain the failure. If so, the real cause may be an overloaded machine.
    pub may_be_overload: bool,
}

impl Cause {
    pub(super) fn certain(kind: CauseKind, text: String) -> Self {
        Self { text, kind, may_be_overload: false }
    }

    pub(super) fn fault(fault: &FaultRecord) -> Self {
        Self::certain(CauseKind::Fault, describe_fault(fault))
    }

    pub(super) fn crash(pod: &str) -> Self {
        Self::certain(CauseKind::Crash, format!("the pod {pod}, whose program had exited"))
    }
}

impl<'a> CauseFinder<'a> {
    /// Collects the possible causes for an arm from the history.
    pub fn new(arm: &'a ArmRecord, faults: &'a [FaultRecord], outages: &'a [Outage], history: &History) -> Self {
        let service = arm.load.as_ref().map_or("", |loaded| loaded.service.as_str());
        let has_k8s_timing = history.time_divisor == 1;
        Self {
            endpoint_propagation: if has_k8s_timing { K8S_ENDPOINT_PROPAGATION } else { ENDPOINT_PROPAGATION },
            max_startup_time: if has_k8s_timing { K8S_MAX_STARTUP_TIME } else { MAX_STARTUP_TIME },
            routing: arm.load.as_ref().map(|load| load.routing).unwrap_or_default(),
            arm,
            faults,
            outages: outages.iter().filter(|outage| outage.arm == arm.name).collect(),
            listings: listings(history, arm.namespace(), service),
            targets: arm.load.as_ref().map(|load| Targets::new(history, arm.namespace(), load)).unwrap_or_default(),
            refusals: (arm.requests.failures.iter().filter(|failure| failure.mode == FailureMode::ConnectionError))
                .filter_map(|failure| Some((failure.pod_ip?, failure.at)))
                .collect(),
            exits: pod_exits(history, arm.namespace()),
            lifetimes: pod_lifetimes(history, arm.namespace()),
        }
    }

    /// Returns the cause of a failed request.
    pub fn find_cause(&self, failure: &FailedRequest) -> Cause {
        let during = Span { from: failure.at, to: failure.at + failure.duration };
        let found = match &failure.mode {
            FailureMode::ErrorResponse { pod } => {
                Some(Cause::certain(CauseKind::ErrorResponse, describe_error_response(pod.as_deref())))
            }
            FailureMode::Timeout => {
                let fault = self.stalling_fault(during).or_else(|| self.node_fault(during));
                fault.map(Cause::fault).or_else(|| self.vanished_target(failure, during))
            }
            FailureMode::ConnectionError => self.failed_connection(failure, during),
            FailureMode::Cut { pod } => {
                self.cut_request(failure, pod.as_deref(), during).or_else(|| self.failed_connection(failure, during))
            }
            FailureMode::IdleClosed { pod } => Some(self.closed_connection(failure, pod.as_deref(), during)),
            FailureMode::ContainerError { pod } => Some(self.failed_container(failure, pod.as_deref(), during)),
            FailureMode::Blocked { policy } => Some(Cause::certain(
                CauseKind::Blocked,
                format!("the NetworkPolicy {policy}, which locks the client out"),
            )),
            FailureMode::NoTarget => self.gap(during).or_else(|| {
                let text = "the edge, which had not registered any of the ready pods".to_owned();
                Some(Cause::certain(CauseKind::Unregistered, text))
            }),
            FailureMode::EdgeRejected { reason } => {
                Some(Cause::certain(CauseKind::EdgeRejected, describe_rejection(reason)))
            }
        };
        found.unwrap_or_else(|| {
            let text = cause::fallback(Some(self.arm), self.faults, during);
            Cause { text, kind: CauseKind::Unknown, may_be_overload: true }
        })
    }

    /// Returns the cause of a new connection that was refused or reset.
    fn failed_connection(&self, failure: &FailedRequest, during: Span) -> Option<Cause> {
        let known = || self.known_pod(failure, during);
        // The exit of another pod does not explain why this pod refused.
        let exited = || self.exited_pod(during, self.recorded_pod(failure, during).map(|pod| pod.pod.as_str()));
        let guessed = || self.node_fault(during).map(Cause::fault).or_else(exited);
        self.gap(during).or_else(known).or_else(guessed)
    }

    /// Returns the cause of a timeout if an edge was waiting for a pod that no longer existed.
    fn vanished_target(&self, failure: &FailedRequest, during: Span) -> Option<Cause> {
        let Routing::Edge(_) = self.routing else { return None };
        self.known_pod(failure, during).filter(|cause| cause.kind == CauseKind::EarlyEnd)
    }

    /// Returns the outage during which the request failed, if any. The outage is extended by the time that nodes take
    /// to learn of a new endpoint.
    fn gap(&self, Span { from, to }: Span) -> Option<Cause> {
        let outage =
            self.outages.iter().find(|outage| outage.from <= to && from <= outage.to + self.endpoint_propagation)?;
        let gap = format!("a gap in which {} had no ready endpoint", outage.service);
        let text = match outage.attributed_to.as_str() {
            cause::UNKNOWN => gap,
            cause => format!("{gap}, caused by {cause}"),
        };
        Some(Cause::certain(CauseKind::Gap, text))
    }

    /// Returns the cause if a node recorded which pod received the request.
    fn known_pod(&self, failure: &FailedRequest, during: Span) -> Option<Cause> {
        let lifetime = self.recorded_pod(failure, during)?;
        if let Some(fault) = self.pod_fault(lifetime, during) {
            return Some(Cause::fault(fault));
        }
        // A node or an edge may still have used the previous target.
        let times = [during.to, during.from.saturating_sub(self.removal_time())];
        if let Some(port) = times.into_iter().find_map(|at| self.targets.missed_by(lifetime, at)) {
            let text = format!("a gap in which the Service targeted port {port} of pods that did not listen on it");
            return Some(Cause::certain(CauseKind::Gap, text));
        }
        let is_new =
            |listing: &Listing| listing.pod == lifetime.pod && during.from <= listing.from + self.max_startup_time;
        // A weighted route also sends requests to the pods of another Service, such as those of a canary.
        let is_new_behind_edge =
            matches!(self.routing, Routing::Edge(_)) && during.from <= lifetime.from + self.max_startup_time;
        let is_starting = !lifetime.was_down(during) && (is_new_behind_edge || self.listings.iter().any(is_new));
        let early = || {
            Cause::certain(
                CauseKind::EarlyStart,
                format!("the pod {}, which got requests before it listened", lifetime.pod),
            )
        };
        // Blame the slow start of a new pod that was deleted later, or that was deleted before it listened.
        let is_before_exit = |deleted| during.to < deleted || self.is_still_refusing(failure, lifetime, deleted);
        if is_starting && lifetime.terminating_since.is_some_and(is_before_exit) {
            return Some(early());
        }
        if lifetime.is_terminating_at(during.to) {
            let late = || Cause {
                may_be_overload: self.routing == Routing::Nodes,
                ..Cause::certain(CauseKind::EarlyEnd, self.describe_early_exit(&lifetime.pod))
            };
            return Some(self.exited_pod(during, Some(&lifetime.pod)).unwrap_or_else(late));
        }
        if lifetime.was_down(during) {
            return Some(Cause::crash(&lifetime.pod));
        }
        is_starting.then(early)
    }

    /// Returns whether a pod refused connections just before it was `deleted`, and still ran after `failure`.
    fn is_still_refusing(&self, failure: &FailedRequest, lifetime: &PodLifetime, deleted: Duration) -> bool {
        let since = deleted.saturating_sub(self.endpoint_propagation).max(lifetime.from).min(deleted);
        failure.pod_ip.is_some_and(|ip| self.refusals.range((ip, since)..(ip, deleted)).next().is_some())
            && self.exited_before(failure.at + failure.duration).all(|exit| exit.pod != lifetime.pod)
    }

    fn recorded_pod(&self, failure: &FailedRequest, during: Span) -> Option<&PodLifetime> {
        pod_lifetimes::at(&self.lifetimes, &failure.pod_ip?.to_string(), during.to)
    }

    /// Returns a fault that broke the connections of a pod.
    pub(super) fn pod_fault(&self, lifetime: &PodLifetime, during: Span) -> Option<&FaultRecord> {
        let affects_pod = |fault: &FaultRecord| match &fault.harm {
            // A pod that started after the node recovered was not affected by the fault.
            Harm::Stops(nodes) | Harm::Restarts(nodes) => {
                nodes.contains(&lifetime.node) && lifetime.from <= fault.recovered_at()
            }
            Harm::Pods(_) => fault.harm.aims_at(self.arm.namespace(), Some(&lifetime.pod)),
            Harm::Resets(_) => true,
            Harm::ControlPlane | Harm::Stalls(_) | Harm::StaleEndpoints(_) => false,
        };
        latest_fault(self.faults, during, affects_pod)
    }

    fn stalling_fault(&self, during: Span) -> Option<&FaultRecord> {
        latest_fault(self.faults, during, |fault| {
            matches!(fault.harm, Harm::Stalls(_)) || fault.harm.aims_at(self.arm.namespace(), None)
        })
    }

    /// Returns a fault that stopped a node while requests were still routed to its pods or through it.
    pub(super) fn node_fault(&self, during: Span) -> Option<&FaultRecord> {
        let Span { from, to } = during;
        let ends = |fault: &FaultRecord| match &fault.harm {
            Harm::Stops(nodes) | Harm::Restarts(nodes) => {
                let was_in_flight = from <= fault.from + NODE_STOP_TIME && fault.from <= to;
                was_in_flight || self.routed_to(nodes, during, fault.recovered_at())
            }
            Harm::Resets(_) => true,
            Harm::ControlPlane | Harm::Pods(_) | Harm::Stalls(_) | Harm::StaleEndpoints(_) => false,
        };
        latest_fault(self.faults, during, ends)
    }

    /// Returns whether requests were routed to pods on `nodes`. Pods that became endpoints after `healed` are healthy.
    fn routed_to(&self, nodes: &BTreeSet<String>, Span { from, to }: Span, healed: Duration) -> bool {
        self.listings.iter().any(|listing| {
            let in_time = listing.from <= to.min(healed) && from <= listing.until.saturating_add(self.removal_time());
            in_time && nodes.contains(&listing.node)
        })
    }

    /// Returns the cause if a pod had exited while nodes still routed requests to it. Either the pod exited too early,
    /// or a fault delayed the endpoint update. `pod` is the pod's name, if known.
    pub(super) fn exited_pod(&self, during: Span, pod: Option<&str>) -> Option<Cause> {
        let Span { from, to } = during;
        let is_candidate = |exit: &&PodExit| pod.is_none_or(|pod| pod == exit.pod);
        let too_early = |timeout: Duration| {
            let near = self.exited_before(to).filter(is_candidate).filter(|exit| from <= exit.announced_at + timeout);
            let exit = near.max_by_key(|exit| exit.at)?;
            // If the pod exited before the endpoint update could reach the nodes, requests fail even on an idle
            // machine. Only a later exit may be due to overload.
            let may_be_overload =
                self.routing == Routing::Nodes && exit.at > exit.announced_at + self.endpoint_propagation;
            Some(Cause { text: self.describe_early_exit(&exit.pod), kind: CauseKind::EarlyEnd, may_be_overload })
        };
        let delayed_update = |fault: &FaultRecord| {
            self.exited_before(to).filter(is_candidate).any(|exit| self.delayed_endpoint_update(fault, exit, from))
        };
        let hidden = || latest_fault(self.faults, during, delayed_update).map(Cause::fault);
        let slow_removal_time = SLOW_ENDPOINT_PROPAGATION + self.routing.delay();
        too_early(self.removal_time()).or_else(hidden).or_else(|| too_early(slow_removal_time))
    }

    /// Returns how long a pod may get new requests after its deletion, when no fault delays the endpoint update.
    fn removal_time(&self) -> Duration {
        self.endpoint_propagation + self.routing.delay()
    }

    fn describe_early_exit(&self, pod: &str) -> String {
        let sender = match self.routing {
            Routing::Nodes => "nodes still sent it requests",
            Routing::Edge(_) => "the edge still sent it requests",
            Routing::Client(_) => "clients still had its address",
        };
        format!("the pod {pod}, which exited while {sender}")
    }

    /// Returns the pods that had been endpoints and had exited by the time `to`.
    fn exited_before(&self, to: Duration) -> impl Iterator<Item = &PodExit> {
        let was_listed =
            move |exit: &PodExit| self.listings.iter().any(|listing| listing.pod == exit.pod && listing.from <= to);
        self.exits.iter().filter(move |exit| exit.at <= to + STATUS_REPORT_DELAY && was_listed(exit))
    }

    /// Returns whether nodes still did not know of a pod's exit at `failed_at`, because of `fault`.
    fn delayed_endpoint_update(&self, fault: &FaultRecord, exit: &PodExit, failed_at: Duration) -> bool {
        let meanwhile = fault.from <= exit.at && exit.announced_at <= fault.to;
        let stayed_listed = |listing: &Listing| {
            let until = listing.until;
            listing.pod == exit.pod
                && until > exit.announced_at + self.endpoint_propagation
                && failed_at <= until.saturating_add(self.endpoint_propagation)
        };
        meanwhile
            && match fault.harm {
                Harm::StaleEndpoints(_) | Harm::Stalls(_) => true,
                Harm::ControlPlane => self.listings.iter().any(stayed_listed),
                Harm::Stops(_) | Harm::Restarts(_) | Harm::Resets(_) | Harm::Pods(_) => false,
            }
    }
}

fn describe_rejection(reason: &str) -> String {
    match reason {
        "no-route" => "the edge, which had no route for the request".to_owned(),
        "blocked" => "a NetworkPolicy that blocks the edge".to_owned(),
        "route-timeout" => "the edge, which ended the request at the timeout of its route".to_owned(),
        other => format!("the edge, which rejected the request ({other})"),
    }
}

fn describe_error_response(pod: Option<&str>) -> String {
    match pod {
        Some(name) => format!("the pod {name}, which responded with an error"),
        None => "a pod that responded with an error".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{PodState, arm, fault, history, nodes, pod, ready};
    use super::super::outage::outages;
    use super::*;
    use crate::history::Subject;

    const RESET: FailureMode = FailureMode::ConnectionError;
    const TIMED_OUT: FailureMode = FailureMode::Timeout;

    /// Returns a history with pods on three nodes from the first second, followed by the changes in `then`.
    fn rollout(then: Vec<(u64, Subject)>) -> History {
        let pods = [("a", "node-0"), ("b", "node-1"), ("c", "node-2")];
        let mut stored: Vec<_> = pods.iter().map(|(name, node)| (500, pod(name, node, PodState::Running))).collect();
        stored.push((900, ready(&pods)));
        stored.extend(then);
        history(stored)
    }

    /// Pod `a` is deleted at 10 s and exits almost immediately.
    fn too_early() -> Vec<(u64, Subject)> {
        vec![
            (10_000, pod("a", "node-0", PodState::Terminating)),
            (10_100, ready(&[("b", "node-1"), ("c", "node-2")])),
            (10_300, pod("a", "node-0", PodState::Exited)),
        ]
    }

    /// Pod `a` is deleted at 10 s and keeps serving for another 5 s.
    fn in_time() -> Vec<(u64, Subject)> {
        vec![
            (10_000, pod("a", "node-0", PodState::Terminating)),
            (10_100, ready(&[("b", "node-1"), ("c", "node-2")])),
            (15_000, pod("a", "node-0", PodState::Exited)),
        ]
    }

    /// The Service has no endpoints from 10 s to 12 s.
    fn no_endpoints() -> Vec<(u64, Subject)> {
        vec![(10_000, ready(&[])), (12_000, ready(&[("b", "node-1")]))]
    }

    fn kill(node: &str) -> FaultRecord {
        fault("kill", 9..19, Harm::Stops(nodes(&[node])))
    }

    fn cause_of(history: &History, faults: &[FaultRecord], at: u64, mode: FailureMode) -> String {
        let arm = arm(&[("ctl set image deployment web web=web:v2", 9, 9)]);
        let outages = outages(&arm, faults, history);
        let at = Duration::from_millis(at);
        let duration = Duration::from_millis(2);
        let failure = FailedRequest { at, duration, mode, ..FailedRequest::default() };
        CauseFinder::new(&arm, faults, &outages, history).find_cause(&failure).text
    }

    /// Tests each cause alone, and together with an unrelated event at about the same time.
    #[test]
    fn failed_request_is_attributed_to_its_cause() {
        let apiserver = || fault("follower", 9..19, Harm::ControlPlane);
        let pause = Harm::Stalls(nodes(&["node-1"]));
        let cut = Harm::Resets(nodes(&["node-0", "node-1"]));
        let pause = fault("pause", 9..19, pause);
        let cut = fault("cut", 9..19, cut);
        let stale = || fault("hold", 9..19, Harm::StaleEndpoints(nodes(&["node-1"])));
        let bad = || FailureMode::ErrorResponse { pod: Some("b".to_owned()) };
        let step = "the step \"ctl set image deployment web web=web:v2\"";
        let gap = format!("a gap in which web had no ready endpoint, caused by {step}");
        let ended = "the pod a, which exited while";
        let responded = "the pod b, which responded with an error";
        for (case, then, faults, at, mode, cause) in [
            ("an error response", vec![], vec![], 10_200, bad(), responded),
            ("and a dead node", too_early(), vec![kill("node-1")], 10_200, bad(), responded),
            ("a dead node", vec![], vec![kill("node-1")], 12_000, RESET, "the fault kill"),
            ("and a pod that ended in time", in_time(), vec![kill("node-1")], 15_100, RESET, "the fault kill"),
            ("and a pod that ended too early", too_early(), vec![kill("node-1")], 10_400, RESET, "the fault kill"),
            ("a pod that ended too early", too_early(), vec![], 10_400, RESET, ended),
            ("and a dead apiserver", too_early(), vec![apiserver()], 10_400, RESET, ended),
            ("and a frozen node", too_early(), vec![pause.clone()], 10_400, RESET, ended),
            ("and a dead node without pods", too_early(), vec![kill("node-7")], 10_400, RESET, ended),
            ("a frozen node", vec![], vec![pause.clone()], 10_400, TIMED_OUT, "the fault pause"),
            ("and a pod that ended too early", too_early(), vec![pause], 10_400, TIMED_OUT, "the fault pause"),
            ("a cut link", vec![], vec![cut.clone()], 10_400, RESET, "the fault cut"),
            ("and a pod that ended in time", in_time(), vec![cut], 15_100, RESET, "the fault cut"),
            ("nodes with stale endpoints", in_time(), vec![stale()], 15_100, RESET, "the fault hold"),
            ("and a dead apiserver", in_time(), vec![apiserver(), stale()], 15_100, RESET, "the fault hold"),
            ("the user", vec![], vec![], 10_400, RESET, step),
            ("and a dead apiserver", in_time(), vec![apiserver()], 15_100, RESET, step),
            ("a gap", no_endpoints(), vec![], 11_000, RESET, gap.as_str()),
            ("and a dead node", no_endpoints(), vec![kill("node-1")], 11_000, RESET, gap.as_str()),
        ] {
            let found = cause_of(&rollout(then), &faults, at, mode);
            assert!(found.starts_with(cause), "{case}: {found}");
        }
    }

    /// In this test, a node has recorded which pod received the request. Pod `a` has exited, and pod `c` is new or has
    /// crashed.
    #[test]
    fn known_pod_is_attributed_by_its_own_state() {
        let addressed = |name: &str, node: &str, state: PodState| {
            let Subject::Pod(pod) = pod(name, node, state) else { panic!("not a pod") };
            let mut pod = pod.as_ref().clone();
            pod.status.pod_ip = format!("127.0.0.{}", name.bytes().next().unwrap());
            pod.status.container_statuses[0].restart_count = i32::from(state == PodState::Exited);
            Subject::Pod(pod.into())
        };
        let then = vec![
            (9_000, addressed("a", "node-0", PodState::Running)),
            (9_000, addressed("c", "node-2", PodState::Running)),
            (10_000, addressed("a", "node-0", PodState::Terminating)),
            (10_200, addressed("a", "node-0", PodState::Exited)),
        ];
        let leaving = "the pod a, which exited while";
        let starting = "the pod c, which got requests before it listened";
        let crash = (10_100, addressed("c", "node-2", PodState::Exited));
        for (pod, crashes, faults, cause) in [
            ("a", false, vec![], leaving),
            ("c", false, vec![], starting),
            ("c", true, vec![], "the pod c, whose program had exited"),
            ("c", true, vec![kill("node-2")], "the fault kill"),
            ("c", false, vec![kill("node-0")], starting),
        ] {
            let mut then = then.clone();
            then.extend(crashes.then(|| crash.clone()));
            let arm = arm(&[]);
            let failure = FailedRequest {
                at: Duration::from_millis(10_300),
                mode: RESET,
                pod_ip: format!("127.0.0.{}", pod.bytes().next().unwrap()).parse().ok(),
                ..FailedRequest::default()
            };
            let history = rollout(then);
            let found = CauseFinder::new(&arm, &faults, &[], &history).find_cause(&failure).text;
            assert!(found.starts_with(cause), "{pod}: {found}");
        }
    }

    /// Pod `a` is deleted at 10 s, and refuses a request at 10.3 s.
    #[test]
    fn pod_that_is_deleted_before_it_listens_has_not_exited_early() {
        for (refused_before, exits_at, kind) in [
            (Some(9_500), 15_000, CauseKind::EarlyStart),
            (Some(9_500), 10_200, CauseKind::EarlyEnd),
            // The pod has served since then, so it has closed its listener.
            (Some(2_000), 15_000, CauseKind::EarlyEnd),
            (None, 15_000, CauseKind::EarlyEnd),
        ] {
            let states = [(1_000, PodState::Running), (10_000, PodState::Terminating), (exits_at, PodState::Exited)];
            let changes = states.map(|(at, state)| {
                let Subject::Pod(mut pod) = pod("a", "node-0", state) else { panic!("not a pod") };
                std::sync::Arc::make_mut(&mut pod).status.pod_ip = "127.0.0.9".to_owned();
                (at, Subject::Pod(pod))
            });
            let refused = |at| FailedRequest {
                at: Duration::from_millis(at),
                mode: RESET,
                pod_ip: "127.0.0.9".parse().ok(),
                ..FailedRequest::default()
            };
            let mut arm = arm(&[]);
            arm.requests.failures = refused_before.into_iter().chain([10_300]).map(refused).collect();
            let found = CauseFinder::new(&arm, &[], &[], &rollout(changes.into())).find_cause(&refused(10_300));
            assert_eq!(found.kind, kind, "{refused_before:?}, {exits_at}");
        }
    }

    #[test]
    fn canary_behind_another_service_can_start_too_early() {
        let Subject::Pod(mut canary) = pod("canary", "node-0", PodState::Running) else { panic!("not a pod") };
        std::sync::Arc::make_mut(&mut canary).status.pod_ip = "127.0.0.9".to_owned();
        let history = rollout(vec![(9_000, Subject::Pod(canary))]);
        let mut arm = arm(&[]);
        arm.load.as_mut().unwrap().routing = Routing::Edge(Duration::ZERO);
        let pod_ip = "127.0.0.9".parse().ok();
        let failure = FailedRequest { at: Duration::from_secs(10), mode: RESET, pod_ip, ..FailedRequest::default() };
        assert_eq!(CauseFinder::new(&arm, &[], &[], &history).find_cause(&failure).kind, CauseKind::EarlyStart);
    }

    #[test]
    fn stopped_node_is_not_cause_after_endpoint_removal_or_recovery() {
        let no_endpoints = vec![(11_000, ready(&[("a", "node-0"), ("c", "node-2")]))];
        let back = vec![(11_000, ready(&[("a", "node-0")])), (20_000, ready(&[("a", "node-0"), ("b", "node-1")]))];
        for (then, at, is_cause) in
            [(no_endpoints.clone(), 11_500, true), (no_endpoints, 13_000, false), (back, 21_000, false)]
        {
            let found = cause_of(&rollout(then), &[kill("node-1")], at, RESET);
            assert_eq!(found.starts_with("the fault kill"), is_cause, "{at}: {found}");
        }
    }

    #[test]
    fn error_response_without_pod_name_is_attributed_to_unnamed_pod() {
        let found = cause_of(&rollout(vec![]), &[], 10_200, FailureMode::ErrorResponse { pod: None });
        assert_eq!(found, "a pod that responded with an error");
    }
}

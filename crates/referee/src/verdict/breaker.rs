//! Finds the cause of a failed request: a pod that returned an error, a stopped node, a cut link, a frozen process, a
//! pod that exited too early, or a user step.
//!
//! The client's error determines the candidates:
//! - An error response identifies its pod.
//! - A timeout comes from a frozen process or a cut link.
//! - A refused or reset connection comes from something that stopped. A fault on a node with endpoints takes precedence
//!   over a pod that exited at about the same time.

use std::collections::BTreeSet;
use std::time::Duration;

use super::cause::{self, Span, latest, named};
use super::endings::{Ending, endings};
use super::listings::{Listing, listings};
use super::lives::{self, Life, lives};
use super::outage::Outage;
use crate::evidence::{ArmRecord, Breaker, FailedRequest, FaultRecord, Harm};
use crate::history::History;

/// How long a node takes to learn that an endpoint was removed, when no fault delays it.
const NEWS: Duration = Duration::from_secs(1);
/// How long nodes on a slow machine may keep routing requests to a pod that has exited.
const LISTED: Duration = Duration::from_secs(3);
/// How long a pod may still be starting after it became an endpoint.
const STARTING: Duration = Duration::from_secs(30);
/// How long before the recorder sees it a pod may have exited. The kubelet reports the exit with its next status
/// update.
const UNREPORTED: Duration = Duration::from_secs(1);
/// How long a node takes to stop. The connections that it forwards break during this time.
const MOMENT: Duration = Duration::from_millis(200);

/// How a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Loss {
    /// The client received an error response.
    Answered,
    /// The client received no response in time.
    Silent,
    /// The connection was refused, or closed before the response.
    Broken,
}

impl Loss {
    fn of(error: &str) -> Self {
        match error {
            answer if answer.starts_with("HTTP ") => Self::Answered,
            time_out if time_out.starts_with("no answer within ") => Self::Silent,
            _ => Self::Broken,
        }
    }
}

/// The possible causes of the failed requests of one arm.
pub struct Suspects<'a> {
    arm: &'a ArmRecord,
    faults: &'a [FaultRecord],
    outages: Vec<&'a Outage>,
    listings: Vec<Listing>,
    endings: Vec<Ending>,
    lives: Vec<Life>,
}

/// The cause of a failed request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cause {
    /// A description of the cause.
    pub text: String,
    /// The category of the cause.
    pub breaker: Breaker,
    /// Whether a delayed process is enough to explain the failure, so that an overloaded machine may be the real cause.
    pub may_be_lateness: bool,
}

impl Cause {
    fn certain(breaker: Breaker, text: String) -> Self {
        Self { text, breaker, may_be_lateness: false }
    }

    fn fault(fault: &FaultRecord) -> Self {
        Self::certain(Breaker::Fault, named(fault))
    }
}

impl<'a> Suspects<'a> {
    /// Collects the possible causes for an arm from the history.
    pub fn of(arm: &'a ArmRecord, faults: &'a [FaultRecord], outages: &'a [Outage], history: &History) -> Self {
        let service = arm.loaded.as_ref().map_or("", |loaded| loaded.service.as_str());
        Self {
            arm,
            faults,
            outages: outages.iter().filter(|outage| outage.arm == arm.name).collect(),
            listings: listings(history, arm.namespace(), service),
            endings: endings(history, arm.namespace()),
            lives: lives(history, arm.namespace()),
        }
    }

    /// Returns the cause of a failed request.
    pub fn breaker(&self, failure: &FailedRequest) -> Cause {
        let during = (failure.at, failure.at + failure.took);
        let found = match Loss::of(&failure.error) {
            Loss::Answered => Some(Cause::certain(Breaker::BadAnswer, answered(&failure.error))),
            Loss::Silent => self.silencer(during).or_else(|| self.dead_node(during)).map(Cause::fault),
            Loss::Broken => {
                let known = || self.known_pod(failure, during);
                let guessed = || self.dead_node(during).map(Cause::fault).or_else(|| self.ended_pod(during, None));
                self.gap(during).or_else(known).or_else(guessed)
            }
        };
        found.unwrap_or_else(|| {
            let text = cause::elsewhere(Some(self.arm), self.faults, during);
            Cause { text, breaker: Breaker::Unknown, may_be_lateness: true }
        })
    }

    /// Returns the outage during which the request failed, if any. Nodes learn of the end of an outage slightly later.
    fn gap(&self, (from, to): Span) -> Option<Cause> {
        let outage = self.outages.iter().find(|outage| outage.from <= to && from <= outage.to + NEWS)?;
        let text = format!("a gap in which {} had no ready endpoint, caused by {}", outage.service, outage.charged_to);
        Some(Cause::certain(Breaker::Gap, text))
    }

    /// Returns the cause if a node recorded which pod received the request.
    fn known_pod(&self, failure: &FailedRequest, during: Span) -> Option<Cause> {
        let life = lives::at(&self.lives, &failure.pod_ip?.to_string(), during.1)?;
        let broke_it = |fault: &FaultRecord| match &fault.harm {
            // A pod that started after the node recovered was not affected by the fault.
            Harm::Ends(nodes) | Harm::Restarts(nodes) => nodes.contains(&life.node) && life.from <= fault.over(),
            Harm::Resets(_) => true,
            Harm::ControlPlane | Harm::Silences(_) | Harm::Deafens(_) => false,
        };
        if let Some(fault) = latest(self.faults, during, broke_it) {
            return Some(Cause::fault(fault));
        }
        let is_new = |listing: &Listing| listing.pod == life.pod && during.0 <= listing.from + STARTING;
        let starts = !life.was_down(during) && self.listings.iter().any(is_new);
        let early = || {
            Cause::certain(Breaker::EarlyStart, format!("the pod {}, which got requests before it listened", life.pod))
        };
        // The pod was new and not yet terminating. A pod that never listened may also be deleted soon afterwards.
        if starts && life.leaving.is_some_and(|leaving| during.1 < leaving) {
            return Some(early());
        }
        if life.leaving.is_some_and(|leaving| leaving <= during.1 + UNREPORTED) {
            let late = || Cause { may_be_lateness: true, ..Cause::certain(Breaker::EarlyEnd, ended_early(&life.pod)) };
            return Some(self.ended_pod(during, Some(&life.pod)).unwrap_or_else(late));
        }
        let pod = &life.pod;
        if life.was_down(during) {
            return Some(Cause::certain(Breaker::Crash, format!("the pod {pod}, whose program had exited")));
        }
        starts.then(early)
    }

    fn silencer(&self, during: Span) -> Option<&FaultRecord> {
        latest(self.faults, during, |fault| matches!(fault.harm, Harm::Silences(_)))
    }

    /// Returns a fault that stopped a node while requests were still routed to its pods or through it.
    fn dead_node(&self, during: Span) -> Option<&FaultRecord> {
        let (from, to) = during;
        let ends = |fault: &FaultRecord| match &fault.harm {
            Harm::Ends(nodes) | Harm::Restarts(nodes) => {
                let was_in_flight = from <= fault.from + MOMENT && fault.from <= to;
                was_in_flight || self.sent_to(nodes, during, fault.over())
            }
            Harm::Resets(_) => true,
            Harm::ControlPlane | Harm::Silences(_) | Harm::Deafens(_) => false,
        };
        latest(self.faults, during, ends)
    }

    /// Returns whether requests were routed to pods on `nodes`. Pods that became endpoints after `healed` are healthy.
    fn sent_to(&self, nodes: &BTreeSet<String>, (from, to): Span, healed: Duration) -> bool {
        self.listings.iter().any(|listing| {
            let in_time = listing.from <= to.min(healed) && from <= listing.until.saturating_add(NEWS);
            in_time && nodes.contains(&listing.node)
        })
    }

    /// Returns the cause if a pod had exited while nodes still routed requests to it. Either the pod exited too early,
    /// or a fault delayed the endpoint update. `pod` is the pod's name, if known.
    fn ended_pod(&self, during: Span, pod: Option<&str>) -> Option<Cause> {
        let (from, to) = during;
        let is_it = |ending: &&Ending| pod.is_none_or(|pod| pod == ending.pod);
        let too_early = |patience: Duration| {
            let near = self.ended_before(to).filter(is_it).filter(|ending| from <= ending.known + patience);
            let ending = near.max_by_key(|ending| ending.at)?;
            // A pod that exits immediately fails requests even if no node is delayed.
            let may_be_lateness = ending.at > ending.known + NEWS;
            Some(Cause { text: ended_early(&ending.pod), breaker: Breaker::EarlyEnd, may_be_lateness })
        };
        let kept_the_news =
            |fault: &FaultRecord| self.ended_before(to).filter(is_it).any(|ending| self.hid(fault, ending, from));
        let hidden = || latest(self.faults, during, kept_the_news).map(Cause::fault);
        too_early(NEWS).or_else(hidden).or_else(|| too_early(LISTED))
    }

    /// Returns the pods that had been endpoints and had exited by the time `to`.
    fn ended_before(&self, to: Duration) -> impl Iterator<Item = &Ending> {
        let was_listed =
            move |ending: &Ending| self.listings.iter().any(|listing| listing.pod == ending.pod && listing.from <= to);
        self.endings.iter().filter(move |ending| ending.at <= to + UNREPORTED && was_listed(ending))
    }

    /// Returns whether `fault` kept nodes from learning of a pod's exit until a request failed at `failed_at`.
    fn hid(&self, fault: &FaultRecord, ending: &Ending, lost: Duration) -> bool {
        let meanwhile = fault.from <= ending.at && ending.known <= fault.to;
        let stayed_listed = |listing: &Listing| {
            let until = listing.until;
            listing.pod == ending.pod && until > ending.known + NEWS && lost <= until.saturating_add(NEWS)
        };
        meanwhile
            && match fault.harm {
                Harm::Deafens(_) | Harm::Silences(_) => true,
                Harm::ControlPlane => self.listings.iter().any(stayed_listed),
                Harm::Ends(_) | Harm::Restarts(_) | Harm::Resets(_) => false,
            }
    }
}

fn ended_early(pod: &str) -> String {
    format!("the pod {pod}, which exited while nodes still sent it requests")
}

/// Describes the pod that returned an error. Simulated images include their pod name in the response: `... This is pod
/// kubia-x`.
fn answered(error: &str) -> String {
    let name = error.split_once("pod ").and_then(|(_, rest)| rest.split_whitespace().next());
    match name {
        Some(name) => format!("the pod {name}, which responded with an error"),
        None => "a pod that responded with an error".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{Is, arm, fault, history, nodes, pod, ready};
    use super::super::outage::outages;
    use super::*;
    use crate::history::Subject;

    const REFUSED: &str = "connection reset by peer";
    const SILENT: &str = "no answer within 5s";

    /// Returns a history with pods on three nodes from the first second, followed by the changes in `then`.
    fn rollout(then: Vec<(u64, Subject)>) -> History {
        let pods = [("a", "node-0"), ("b", "node-1"), ("c", "node-2")];
        let mut stored: Vec<_> = pods.iter().map(|(name, node)| (500, pod(name, node, Is::Running))).collect();
        stored.push((900, ready(&pods)));
        stored.extend(then);
        history(stored)
    }

    /// Pod `a` is deleted at 10 s and exits almost immediately.
    fn too_early() -> Vec<(u64, Subject)> {
        vec![
            (10_000, pod("a", "node-0", Is::Leaving)),
            (10_100, ready(&[("b", "node-1"), ("c", "node-2")])),
            (10_300, pod("a", "node-0", Is::Ended)),
        ]
    }

    /// Pod `a` is deleted at 10 s and keeps serving for another 5 s.
    fn in_time() -> Vec<(u64, Subject)> {
        vec![
            (10_000, pod("a", "node-0", Is::Leaving)),
            (10_100, ready(&[("b", "node-1"), ("c", "node-2")])),
            (15_000, pod("a", "node-0", Is::Ended)),
        ]
    }

    /// The Service has no endpoints from 10 s to 12 s.
    fn gone() -> Vec<(u64, Subject)> {
        vec![(10_000, ready(&[])), (12_000, ready(&[("b", "node-1")]))]
    }

    fn kill(node: &str) -> FaultRecord {
        fault("kill", (9, 19), Harm::Ends(nodes(&[node])))
    }

    fn blamed(history: &History, faults: &[FaultRecord], at: u64, error: &str) -> String {
        let arm = arm(&[("ctl set image deployment web web=web:v2", 9, 9)]);
        let outages = outages(&arm, faults, history);
        let (at, took) = (Duration::from_millis(at), Duration::from_millis(2));
        let failure = FailedRequest { at, took, error: error.to_owned(), ..FailedRequest::default() };
        Suspects::of(&arm, faults, &outages, history).breaker(&failure).text
    }

    /// Tests each cause alone, and together with an unrelated event at about the same time.
    #[test]
    fn a_lost_request_is_charged_to_what_broke_its_connection() {
        let apiserver = || fault("follower", (9, 19), Harm::ControlPlane);
        let (pause, cut) = (Harm::Silences(nodes(&["node-1"])), Harm::Resets(nodes(&["node-0", "node-1"])));
        let (pause, cut) = (fault("pause", (9, 19), pause), fault("cut", (9, 19), cut));
        let deaf = || fault("hold", (9, 19), Harm::Deafens(nodes(&["node-1"])));
        let bad = "HTTP 500 Internal Server Error: no! This is pod b";
        let step = "the step \"ctl set image deployment web web=web:v2\"";
        let gap = format!("a gap in which web had no ready endpoint, caused by {step}");
        let (ended, answered) = ("the pod a, which exited while", "the pod b, which responded with an error");
        for (case, then, faults, at, error, cause) in [
            ("an error response", vec![], vec![], 10_200, bad, answered),
            ("and a dead node", too_early(), vec![kill("node-1")], 10_200, bad, answered),
            ("a dead node", vec![], vec![kill("node-1")], 12_000, REFUSED, "the fault kill"),
            ("and a pod that ended in time", in_time(), vec![kill("node-1")], 15_100, REFUSED, "the fault kill"),
            ("and a pod that ended too early", too_early(), vec![kill("node-1")], 10_400, REFUSED, "the fault kill"),
            ("a pod that ended too early", too_early(), vec![], 10_400, REFUSED, ended),
            ("and a dead apiserver", too_early(), vec![apiserver()], 10_400, REFUSED, ended),
            ("and a frozen node", too_early(), vec![pause.clone()], 10_400, REFUSED, ended),
            ("and a dead node without pods", too_early(), vec![kill("node-7")], 10_400, REFUSED, ended),
            ("a frozen node", vec![], vec![pause.clone()], 10_400, SILENT, "the fault pause"),
            ("and a pod that ended too early", too_early(), vec![pause], 10_400, SILENT, "the fault pause"),
            ("a cut link", vec![], vec![cut.clone()], 10_400, REFUSED, "the fault cut"),
            ("and a pod that ended in time", in_time(), vec![cut], 15_100, REFUSED, "the fault cut"),
            ("nodes with stale endpoints", in_time(), vec![deaf()], 15_100, REFUSED, "the fault hold"),
            ("and a dead apiserver", in_time(), vec![apiserver(), deaf()], 15_100, REFUSED, "the fault hold"),
            ("the user", vec![], vec![], 10_400, REFUSED, step),
            ("and a dead apiserver", in_time(), vec![apiserver()], 15_100, REFUSED, step),
            ("a gap", gone(), vec![], 11_000, REFUSED, gap.as_str()),
            ("and a dead node", gone(), vec![kill("node-1")], 11_000, REFUSED, gap.as_str()),
        ] {
            let found = blamed(&rollout(then), &faults, at, error);
            assert!(found.starts_with(cause), "{case}: {found}");
        }
    }

    /// A node has recorded which pod received the request: `a` has exited, and `c` is new or has crashed.
    #[test]
    fn a_pod_that_is_known_is_charged_with_its_own_state_alone() {
        let addressed = |name: &str, node: &str, is: Is| {
            let Subject::Pod(mut pod) = pod(name, node, is) else { panic!("not a pod") };
            pod.status.pod_ip = format!("127.0.0.{}", name.bytes().next().unwrap());
            pod.status.container_statuses[0].restart_count = i32::from(is == Is::Ended);
            Subject::Pod(pod)
        };
        let then = vec![
            (9_000, addressed("a", "node-0", Is::Running)),
            (9_000, addressed("c", "node-2", Is::Running)),
            (10_000, addressed("a", "node-0", Is::Leaving)),
            (10_200, addressed("a", "node-0", Is::Ended)),
        ];
        let (leaving, starting) = ("the pod a, which exited while", "the pod c, which got requests before it listened");
        let crash = (10_100, addressed("c", "node-2", Is::Ended));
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
                error: REFUSED.to_owned(),
                pod_ip: format!("127.0.0.{}", pod.bytes().next().unwrap()).parse().ok(),
                ..FailedRequest::default()
            };
            let history = rollout(then);
            let found = Suspects::of(&arm, &faults, &[], &history).breaker(&failure).text;
            assert!(found.starts_with(cause), "{pod}: {found}");
        }
    }

    #[test]
    fn a_dead_node_is_innocent_once_its_pods_are_no_endpoints_and_once_it_is_well() {
        let gone = vec![(11_000, ready(&[("a", "node-0"), ("c", "node-2")]))];
        let back = vec![(11_000, ready(&[("a", "node-0")])), (20_000, ready(&[("a", "node-0"), ("b", "node-1")]))];
        for (then, at, is_guilty) in [(gone.clone(), 11_500, true), (gone, 13_000, false), (back, 21_000, false)] {
            let found = blamed(&rollout(then), &[kill("node-1")], at, REFUSED);
            assert_eq!(found.starts_with("the fault kill"), is_guilty, "{at}: {found}");
        }
    }

    #[test]
    fn an_answer_names_its_pod_if_it_can() {
        let error = "HTTP 500 Internal Server Error: Some internal error has occurred! This is pod kubia-x";
        assert_eq!(answered(error), "the pod kubia-x, which responded with an error");
        assert_eq!(answered("HTTP 500 Internal Server Error: no"), "a pod that responded with an error");
    }
}

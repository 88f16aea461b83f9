//! Decides what an API fault does to an intercepted request. The apiserver reports each stage of the request as a
//! *step*, and the rule returns a *verdict* on how to continue. This module does no I/O.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_server::faults::taps::{Call, Stage, Step, Verdict};

use super::applied::AppliedWrites;
use super::position::{EVENT, Position, is_bookkeeping, is_write, name_matches};

/// The HTTP status codes for an expired revision, a conflict and a timeout.
const GONE: i32 = 410;
const CONFLICT: i32 = 409;
const TIMEOUT: i32 = 504;

/// When a crash happens relative to a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum CrashSide {
    /// Before the write is applied
    Before,
    /// After the write is applied, but before the response arrives
    After,
}

/// What a fault does to a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// The client is killed at a write.
    Crash(CrashSide),
    /// The request is applied, but the connection breaks before the response.
    LoseResponse,
    /// The request fails with this status code. With 504, a write is still applied.
    Error(i32),
    /// The request, or each event of a watch, is delayed by this duration.
    Delay(Duration),
    /// Watch events are withheld until the fault is healed.
    Hold,
    /// Like [`Self::Hold`], but the watches then end with 410, so the withheld events are never delivered.
    Skip,
    /// Watches end with 410.
    Expire,
    /// Watches are closed without an error.
    Close,
    /// Watches stay this many revisions behind the store.
    Lag(u64),
    /// Lists that accept any revision are served from this many revisions ago.
    StaleList(u64),
    /// Lists that accept any revision are served from this revision, and later events are withheld until the fault is
    /// healed.
    Rewind(u64),
    /// The response to a successful write is withheld until the fault is healed, and so are the components' later writes.
    Suspend,
    /// Like [`Self::Suspend`], but all other requests go on.
    HoldResponse,
    /// Like [`Self::LoseResponse`], but only successful writes count toward the position.
    LoseResponseToWrite,
}

/// Selects which requests of a client a fault affects. An empty field matches every request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Target {
    /// The RBAC verb, such as `create`.
    pub verb: String,
    /// The kind or its plural, such as `Pod` or `pods`.
    pub kind: String,
    /// The namespace of the object.
    pub namespace: String,
    /// The name of the object, or a prefix followed by `*`.
    pub name: String,
    /// A group that the client's user must belong to.
    pub group: String,
    /// Selects the write with this number among the matching writes.
    pub write: Option<usize>,
    /// Selects this position among the matching requests.
    pub request: Option<Position>,
}

/// What a suspended step waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Until {
    Time(Duration),
    Revision(u64),
    Healed,
    Crashed,
}

/// The decision for a step: send a verdict now, or suspend the step.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Decision {
    Reply(Option<Verdict>),
    Wait(Until),
}

const PASS: Decision = Decision::Reply(None);

/// An active API fault: its action, its target, and the requests that it has counted.
#[derive(Debug)]
pub struct FaultRule {
    action: Action,
    target: Target,
    /// The number of requests or events that have counted toward the position.
    counted: usize,
    /// The revisions of the counted events. They prevent counting an event twice when several watches deliver it.
    events: BTreeSet<u64>,
    /// The revision of the event that `target.request` selects, once that event has occurred.
    since: Option<u64>,
    /// The requests whose responses will be replaced, as apiserver index and request ID.
    pending_responses: BTreeSet<(usize, u64)>,
    writes: AppliedWrites,
    hits: usize,
    first_hit: String,
    /// Whether the first hit was a request of one of the cluster's own components.
    has_hit_component: bool,
}

impl FaultRule {
    /// Creates a rule that has not counted any requests.
    #[must_use]
    pub fn new(action: Action, target: Target) -> Self {
        let (events, pending_responses, writes, first_hit) = Default::default();
        let (counted, since, hits, has_hit_component) = (0, None, 0, false);
        Self { action, target, counted, events, since, pending_responses, writes, hits, first_hit, has_hit_component }
    }

    /// Returns how often the fault took effect, and a description of the first time.
    #[must_use]
    pub fn hits(&self) -> (usize, &str) {
        (self.hits, &self.first_hit)
    }

    /// Returns whether the fault first took effect on a component of the cluster, and not on a client.
    pub(super) const fn has_hit_component(&self) -> bool {
        self.has_hit_component
    }

    /// Returns whether the rule depends on the current revision of the store.
    #[must_use]
    pub const fn needs_revision(&self) -> bool {
        matches!(self.action, Action::Lag(_) | Action::StaleList(_))
    }

    /// Returns whether the rule ends watches that are already open. An idle watch reports no steps, so the apiservers
    /// must be told to report their open watches.
    pub(super) const fn ends_watches(&self) -> bool {
        matches!(self.action, Action::Expire | Action::Close) && self.target.request.is_none()
    }

    /// Returns the verdict for the steps that are still suspended when the fault is healed.
    pub(super) fn verdict_on_heal(&self) -> Option<Verdict> {
        (self.action == Action::Skip).then_some(Verdict::Answer(GONE))
    }

    /// Decides what happens at a step. `member` is the index of the apiserver that reported it. `revision` is the
    /// current revision of the store.
    pub(super) fn decide(&mut self, member: usize, step: &Step, revision: u64) -> Decision {
        let (Some(call), Some(position)) = (&step.call, Position::of(step)) else { return PASS };
        let decision = match step.stage() {
            _ if matches!(self.action, Action::Suspend | Action::HoldResponse) => self.suspend(call, step),
            _ if self.action == Action::LoseResponseToWrite => {
                Decision::Reply(self.is_at_write(step).then_some(Verdict::Lose(true)))
            }
            Stage::Done if self.pending_responses.remove(&(member, call.id)) => self.on_response(step),
            _ if !self.matches(call, step, &position) => PASS,
            Stage::Asked => self.on_request(member, call, &position, revision),
            Stage::Event => self.on_event(step, &position, revision),
            Stage::Open if self.ends_watches() => self.end_watch(),
            Stage::Open | Stage::Done | Stage::Initial => PASS,
        };
        if decision != PASS {
            self.hits = self.hits.saturating_add(1);
            if self.first_hit.is_empty() {
                self.first_hit = format!("{position} by {}", call.user);
                self.has_hit_component = is_component(call);
            }
        }
        decision
    }

    fn matches(&self, call: &Call, step: &Step, position: &Position) -> bool {
        let Target { verb, kind, namespace, name, group, request, .. } = &self.target;
        let is_kind = kind.eq_ignore_ascii_case(&call.kind) || *kind == call.plural;
        let is_requested = request.as_ref().is_some_and(|request| request.resource == position.resource);
        let object = step.objects.first().filter(|_| step.stage() == Stage::Event);
        let (object_namespace, object_name) =
            object.map_or((&call.namespace, &call.name), |it| (&it.namespace, &it.name));
        (verb.is_empty() || *verb == call.verb)
            && (is_kind || kind.is_empty() && (is_requested || !is_bookkeeping(call)))
            && (namespace.is_empty()
                || namespace == object_namespace
                || step.stage() == Stage::Open && object_namespace.is_empty())
            && (name_matches(name, object_name) || name_matches(name, &position.name))
            && (group.is_empty() || call.groups.contains(group))
    }

    /// Counts a request or an event, and returns whether it is at the target position.
    fn is_at_position(&mut self, position: &Position, is_write: bool) -> bool {
        let (counts, number) = match (&self.target.request, self.target.write) {
            (Some(request), _) => (request.matches(position), request.number),
            (None, Some(number)) => (is_write, Some(number)),
            (None, None) => (true, None),
        };
        self.counted = self.counted.saturating_add(counts.into());
        counts && number.is_none_or(|number| number == self.counted)
    }

    fn on_request(&mut self, member: usize, call: &Call, position: &Position, revision: u64) -> Decision {
        let targets_events = self.target.request.as_ref().is_some_and(|request| request.method == EVENT);
        if targets_events || !self.is_at_position(position, is_write(call)) {
            return PASS;
        }
        let stale_list =
            |revision| if call.version == "0" { Decision::Reply(Some(Verdict::Older(revision))) } else { PASS };
        match self.action {
            Action::Crash(_) if !is_write(call) || self.hits > 0 => PASS,
            Action::Crash(CrashSide::Before) => Decision::Wait(Until::Crashed),
            Action::Error(TIMEOUT) if !is_write(call) => Decision::Reply(Some(Verdict::Answer(TIMEOUT))),
            Action::LoseResponse if !is_write(call) && self.target.verb.is_empty() && self.target.request.is_none() => {
                PASS
            }
            Action::Crash(CrashSide::After) | Action::LoseResponse | Action::Error(TIMEOUT) => {
                self.pending_responses.insert((member, call.id));
                PASS
            }
            Action::Error(CONFLICT) if !may_conflict(call) => PASS,
            Action::Error(code) => Decision::Reply(Some(Verdict::Answer(code))),
            Action::Delay(time) => Decision::Wait(Until::Time(time)),
            Action::StaleList(by) => stale_list(revision.saturating_sub(by).max(1)),
            Action::Rewind(to) => stale_list(to),
            Action::Hold
            | Action::Skip
            | Action::Expire
            | Action::Close
            | Action::Lag(_)
            | Action::Suspend
            | Action::HoldResponse
            | Action::LoseResponseToWrite => PASS,
        }
    }

    fn is_at_write(&mut self, step: &Step) -> bool {
        self.writes.position(step).is_some_and(|position| self.is_at_position(&position, true))
    }

    fn suspend(&mut self, call: &Call, step: &Step) -> Decision {
        let is_suspended = match self.hits {
            0 => self.is_at_write(step),
            // The fault that is injected meanwhile may have to write, as the admin.
            _ => self.action == Action::Suspend && step.stage() == Stage::Asked && is_component(call),
        };
        if is_suspended { Decision::Wait(Until::Healed) } else { PASS }
    }

    fn on_response(&self, step: &Step) -> Decision {
        match self.action {
            Action::Crash(_) if self.hits > 0 => PASS,
            Action::Crash(_) => Decision::Wait(Until::Crashed),
            // A rejected write keeps its real response.
            Action::Error(_) if step.code >= 400 => PASS,
            Action::Error(code) => Decision::Reply(Some(Verdict::Answer(code))),
            _ => Decision::Reply(Some(Verdict::Lose(true))),
        }
    }

    fn on_event(&mut self, step: &Step, position: &Position, revision: u64) -> Decision {
        let changed = step.objects.first().map_or(0, |object| object.revision);
        if self.target.request.is_some() || self.target.write.is_some() {
            let is_target_resource = self.target.request.as_ref().is_some_and(|it| it.resource == position.resource);
            if self.since.is_none()
                && is_target_resource
                && self.events.insert(changed)
                && self.is_at_position(position, false)
            {
                self.since = Some(changed);
            }
            let is_once = matches!(self.action, Action::Expire | Action::Close);
            if !is_target_resource || self.since.is_none_or(|since| changed < since) || is_once && self.hits > 0 {
                return PASS;
            }
        }
        match self.action {
            Action::Hold | Action::Skip => Decision::Wait(Until::Healed),
            // Withhold events only after a stale list was served. Only a watch that starts from such a list would
            // replay old events.
            Action::Rewind(_) if self.hits > 0 => Decision::Wait(Until::Healed),
            Action::Delay(time) if self.target.verb == "watch" || self.since.is_some() => {
                Decision::Wait(Until::Time(time))
            }
            Action::Lag(by) if changed.saturating_add(by) > revision => {
                Decision::Wait(Until::Revision(changed.saturating_add(by)))
            }
            Action::Expire | Action::Close if self.since.is_some() => self.end_watch(),
            _ => PASS,
        }
    }

    fn end_watch(&self) -> Decision {
        Decision::Reply(Some(if self.action == Action::Expire { Verdict::Answer(GONE) } else { Verdict::Lose(true) }))
    }
}

fn is_component(call: &Call) -> bool {
    call.user.starts_with("system:")
}

/// Returns whether a request can fail with a conflict. In Kubernetes, that requires an update or patch that specifies a
/// `resourceVersion`.
pub fn may_conflict(call: &Call) -> bool {
    let names_version = String::from_utf8_lossy(&call.body).contains("\"resourceVersion\"");
    matches!(call.verb.as_str(), "update" | "patch") && names_version
}

#[cfg(test)]
mod tests {
    use squall_server::faults::taps::Sighting;

    use super::*;

    /// The steps of a client, as stage, verb, kind, name and object revision.
    const STEPS: [(Stage, &str, &str, &str, u64); 12] = [
        (Stage::Asked, "list", "Pod", "", 0),
        (Stage::Asked, "update", "Lease", "lock", 0),
        (Stage::Asked, "create", "Pod", "a", 0),
        (Stage::Done, "create", "Pod", "a", 0),
        (Stage::Event, "watch", "Pod", "a", 7),
        (Stage::Event, "watch", "Pod", "a", 7),
        (Stage::Asked, "update", "Box", "one", 0),
        (Stage::Done, "update", "Box", "one", 0),
        (Stage::Event, "watch", "Box", "one", 8),
        (Stage::Asked, "create", "Pod", "b", 0),
        (Stage::Event, "watch", "Pod", "b", 9),
        (Stage::Open, "watch", "Pod", "", 0),
    ];

    /// Returns the indexes of the steps that the fault affects.
    fn affected_steps(action: Action, target: Target) -> Vec<usize> {
        let mut rule = FaultRule::new(action, target);
        let decisions = STEPS.iter().enumerate().filter(|(_, (stage, verb, kind, name, revision))| {
            let call = Call {
                id: name.len() as u64,
                verb: (*verb).to_owned(),
                group: if *kind == "Lease" { "coordination.k8s.io".to_owned() } else { String::new() },
                kind: (*kind).to_owned(),
                plural: format!("{}s", kind.to_lowercase()),
                name: if *verb == "watch" { String::new() } else { (*name).to_owned() },
                version: "0".to_owned(),
                body: br#"{"metadata": {"resourceVersion": "1"}}"#.as_slice().into(),
                ..Call::default()
            };
            let objects = vec![Sighting { name: (*name).to_owned(), revision: *revision, ..Sighting::default() }];
            rule.decide(0, &Step { call: Some(call), stage: (*stage).into(), objects, ..Step::default() }, 10) != PASS
        });
        decisions.map(|(number, _)| number).collect()
    }

    #[test]
    fn each_action_affects_only_steps_that_real_apiserver_could_fail() {
        let all = Target::default;
        let at = |text: &str| Target { request: Some(text.parse().unwrap()), ..all() };
        let cases = [
            (Action::Crash(CrashSide::Before), all(), vec![2]),
            (Action::Crash(CrashSide::After), Target { write: Some(2), ..all() }, vec![7]),
            (Action::Crash(CrashSide::Before), at("POST pods #2"), vec![9]),
            (Action::LoseResponse, at("POST pods a"), vec![3]),
            (Action::Error(409), all(), vec![6]),
            (Action::Error(500), all(), vec![0, 2, 6, 9]),
            (Action::Error(503), Target { kind: "Lease".to_owned(), ..all() }, vec![1]),
            (Action::Error(504), Target { name: "o*".to_owned(), ..all() }, vec![7]),
            (Action::Error(429), Target { group: "others".to_owned(), ..all() }, vec![]),
            (Action::Hold, Target { kind: "pods".to_owned(), ..all() }, vec![4, 5, 10]),
            (Action::Skip, at("EVENT pods #2"), vec![10]),
            (Action::Lag(2), all(), vec![10]),
            (Action::Expire, all(), vec![11]),
            (Action::Close, at("EVENT pods #1"), vec![4]),
            (Action::StaleList(3), Target { verb: "list".to_owned(), ..all() }, vec![0]),
            (Action::Delay(Duration::from_secs(1)), Target { verb: "watch".to_owned(), ..all() }, vec![4, 5, 8, 10]),
        ];
        for (action, target, expected) in cases {
            assert_eq!(affected_steps(action, target.clone()), expected, "{action:?} {target:?}");
        }
    }
}

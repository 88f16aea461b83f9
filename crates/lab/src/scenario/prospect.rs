//! Determines whether a condition that is false can still become true.

use std::collections::BTreeSet;

use squall_api::apps::v1::Deployment;

use super::condition::{Condition, Seen, first_image, is_in};
use super::count::Count;
use super::workload::has_ended;
use crate::faults::CommandState;

/// Whether a false condition can still become true, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Prospect {
    /// The cluster may make the condition true on its own.
    Open,
    /// A user must create or change an object first.
    NeedsAChange,
    /// The condition can never become true: a counter has passed its limit, or a required command has exited.
    None,
}

impl Condition {
    /// Returns the prospect of the condition, assuming that it is false now.
    #[must_use]
    pub fn prospect(&self, seen: &Seen<'_>) -> Prospect {
        let needs_a_change = |is_missing: bool| if is_missing { Prospect::NeedsAChange } else { Prospect::Open };
        match self {
            Self::FailedRequests(count) => grown(*count, seen.failed),
            Self::Served { version, requests } => grown(*requests, seen.answers.get(version).copied().unwrap_or(0)),
            Self::Acknowledged(count) => grown(*count, seen.acknowledged),
            Self::Command { name, is: CommandState::Running | CommandState::Stopped }
                if seen.gone.contains_key(name) =>
            {
                Prospect::None
            }
            Self::RolledOut(rollout) => needs_a_change(!rollout.is_begun(seen)),
            Self::Job(job) => needs_a_change(job.find(seen).is_none_or(has_ended)),
            Self::Jobs(jobs) => needs_a_change(jobs.find(seen).is_none()),
            Self::NewReplicaSet { deployment, image, .. } => {
                let is_as_wanted = |found: &Deployment| {
                    let has = first_image(&found.spec.template.spec.containers);
                    image.as_ref().is_none_or(|wanted| wanted == has)
                };
                needs_a_change(!seen.deployment(deployment).is_ok_and(is_as_wanted))
            }
            Self::OldReplicaSets { deployment, .. } => needs_a_change(seen.deployment(deployment).is_err()),
            Self::Controller { name, .. } => {
                needs_a_change(!seen.world.controllers().any(|found| is_in(&found.metadata, seen.namespace, name)))
            }
            Self::All(conditions) => {
                let failing = conditions.iter().filter(|condition| condition.holds(seen).is_err());
                failing.map(|condition| condition.prospect(seen)).max().unwrap_or(Prospect::Open)
            }
            Self::Command { .. }
            | Self::Claim(_)
            | Self::Objects(_)
            | Self::NoController(_)
            | Self::Pods { .. }
            | Self::Endpoints { .. }
            | Self::Restarts { .. }
            | Self::Events { .. } => Prospect::Open,
        }
    }

    /// Returns whether the condition counts failed requests, each of which is attributed to a cause.
    #[must_use]
    pub fn is_about_lost_requests(&self) -> bool {
        match self {
            Self::FailedRequests(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::is_about_lost_requests),
            _ => false,
        }
    }

    /// Returns whether the condition needs objects of every kind to be read.
    #[must_use]
    pub fn is_about_any_kind(&self) -> bool {
        match self {
            Self::Objects(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::is_about_any_kind),
            _ => false,
        }
    }

    /// Returns the commands that the condition expects to have exited.
    #[must_use]
    pub fn ending_commands(&self) -> BTreeSet<String> {
        match self {
            Self::Command { name, is: CommandState::Ended } => BTreeSet::from([name.clone()]),
            Self::All(conditions) => conditions.iter().flat_map(Self::ending_commands).collect(),
            _ => BTreeSet::new(),
        }
    }
}

/// Returns the prospect of a condition on a counter that only increases.
fn grown(wanted: Count, number: impl TryInto<i64>) -> Prospect {
    let number = number.try_into().unwrap_or(i64::MAX);
    let is_past = match wanted {
        Count::Exactly(most) | Count::AtMost(most) => number > most,
        Count::AtLeast(_) => false,
    };
    if is_past { Prospect::None } else { Prospect::Open }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use squall_api::batch::v1::Job;
    use squall_api::kinds::OneKind;
    use squall_api::{Kind, Object};
    use squall_referee::history::{Change, Fate, Subject, World};

    use super::*;

    /// Returns a world with the Deployment `web` (image `web:v2`), the complete Job `done` and the running Job `busy`.
    fn world() -> World {
        let meta = |name: &str| json!({"name": name, "namespace": "arm", "uid": name});
        let template = json!({"spec": {"containers": [{"name": "app", "image": "web:v2"}]}});
        let complete = json!({"succeeded": 5, "conditions": [{"type": "Complete", "status": "True"}]});
        let mut world = World::default();
        for (revision, (kind, object)) in (1..).zip([
            (Kind::Deployment, json!({"metadata": meta("web"), "spec": {"template": template}})),
            (Job::kind(), json!({"metadata": meta("done"), "status": complete})),
            (Job::kind(), json!({"metadata": meta("busy")})),
        ]) {
            let subject = Subject::of(Object::from_json(kind, object).unwrap()).unwrap();
            world.apply(&Change { revision, subject, fate: Fate::Stored, at: Duration::ZERO });
        }
        world
    }

    #[test]
    fn what_cannot_come_to_hold_any_more_is_known_at_once() {
        let world = world();
        let seen = Seen {
            objects: None,
            world: &world,
            namespace: "arm",
            commands: [("mine".to_owned(), CommandState::Ended)].into(),
            answers: [("v1".to_owned(), 7)].into(),
            failed: 3,
            acknowledged: 0,
            gone: [("mine".to_owned(), "exited with 1: no".to_owned())].into(),
        };
        for (condition, prospect) in [
            (json!({"failedRequests": 0}), Prospect::None),
            (json!({"failedRequests": "<=2"}), Prospect::None),
            (json!({"failedRequests": 4}), Prospect::Open),
            (json!({"failedRequests": ">=9"}), Prospect::Open),
            (json!({"served": {"version": "v1", "requests": "<=6"}}), Prospect::None),
            (json!({"served": {"version": "v2", "requests": ">=1"}}), Prospect::Open),
            (json!({"command": {"name": "mine", "is": "running"}}), Prospect::None),
            (json!({"command": {"name": "other", "is": "running"}}), Prospect::Open),
            (json!({"rolledOut": {"deployment": "web"}}), Prospect::Open),
            (json!({"rolledOut": {"deployment": "web", "image": "web:v3"}}), Prospect::NeedsAChange),
            (json!({"rolledOut": {"deployment": "wob"}}), Prospect::NeedsAChange),
            (json!({"controller": {"name": "web"}}), Prospect::NeedsAChange),
            (json!({"job": {"name": "busy", "succeeded": 4}}), Prospect::Open),
            (json!({"job": {"name": "done", "succeeded": 4}}), Prospect::NeedsAChange),
            (json!({"all": [{"rolledOut": {"deployment": "wob"}}, {"failedRequests": 0}]}), Prospect::None),
            (json!({"all": [{"rolledOut": {"deployment": "web"}}, {"failedRequests": 3}]}), Prospect::Open),
        ] {
            let read: Condition = serde_json::from_value(condition.clone()).unwrap();
            assert_eq!(read.prospect(&seen), prospect, "{condition}");
        }
    }
}

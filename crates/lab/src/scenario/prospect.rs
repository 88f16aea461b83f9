//! Determines whether a condition that is false can still become true.

use std::collections::BTreeSet;

use squall_api::apps::v1::Deployment;

use super::condition::Condition;
use super::count::Count;
use super::observation::{Observation, first_image, has_name};
use super::workload::is_finished;
use crate::faults::CommandState;

/// Whether a false condition can still become true, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Prospect {
    /// The cluster may make the condition true on its own.
    Open,
    /// A user must create or change an object first.
    NeedsChange,
    /// The condition can never become true: a counter has passed its limit, or a required command has exited.
    Impossible,
}

impl Condition {
    /// Returns the prospect of the condition, assuming that it is false now.
    #[must_use]
    pub fn prospect(&self, observed: &Observation<'_>) -> Prospect {
        let needs_change = |is_missing: bool| if is_missing { Prospect::NeedsChange } else { Prospect::Open };
        match self {
            Self::FailedRequests(count) => counter_prospect(*count, observed.failed),
            // Waiting would only dilute the bad requests with good ones.
            Self::Requests(_) if observed.failed > 0 || !observed.responses.is_empty() => Prospect::Impossible,
            Self::Served { version, requests } => {
                counter_prospect(*requests, observed.responses.get(version).copied().unwrap_or(0))
            }
            Self::Restarts { labels, count } => counter_prospect(*count, observed.restarts(labels)),
            Self::Events { reason, object, count } => {
                counter_prospect(*count, observed.events(reason, object.as_deref()))
            }
            Self::Acknowledged(count) => counter_prospect(*count, observed.acknowledged),
            Self::Command { name, is: CommandState::Running | CommandState::Stopped }
                if observed.exited.contains_key(name) =>
            {
                Prospect::Impossible
            }
            Self::RolledOut(rollout) => needs_change(!rollout.is_started(observed)),
            Self::ArgoRollout(rollout) => needs_change(rollout.find(observed.world, observed.namespace).is_none()),
            Self::Job(job) => needs_change(job.find(observed).is_none_or(is_finished)),
            Self::Jobs(jobs) => needs_change(jobs.find(observed).is_none()),
            Self::NewReplicaSet { deployment, image, .. } => {
                let has_expected_image = |found: &Deployment| {
                    let actual = first_image(&found.spec.template.spec.containers);
                    image.as_ref().is_none_or(|expected| expected == actual)
                };
                needs_change(!observed.deployment(deployment).is_ok_and(has_expected_image))
            }
            Self::OldReplicaSets { deployment, .. } => needs_change(observed.deployment(deployment).is_err()),
            Self::Controller { name, .. } => needs_change(
                !observed.world.controllers().any(|found| has_name(&found.metadata, observed.namespace, name)),
            ),
            Self::All(conditions) => {
                let failing = conditions.iter().filter(|condition| condition.holds(observed).is_err());
                failing.map(|condition| condition.prospect(observed)).max().unwrap_or(Prospect::Open)
            }
            Self::Command { .. }
            | Self::Requests(_)
            | Self::Settled
            | Self::AllSettled { .. }
            | Self::Claim(_)
            | Self::Objects(_)
            | Self::NoController(_)
            | Self::Pods { .. }
            | Self::Gone { .. }
            | Self::Endpoints { .. } => Prospect::Open,
        }
    }

    /// Returns whether the condition, or any part of it, counts failed requests.
    #[must_use]
    pub fn counts_failed_requests(&self) -> bool {
        match self {
            Self::FailedRequests(_) | Self::Requests(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::counts_failed_requests),
            _ => false,
        }
    }

    /// Returns whether the condition holds once the cluster has nothing left to do.
    #[must_use]
    pub const fn is_settled(&self) -> bool {
        matches!(self, Self::Settled | Self::AllSettled { .. })
    }

    /// Returns whether the condition needs objects of every kind to be read.
    #[must_use]
    pub fn needs_all_objects(&self) -> bool {
        match self {
            Self::Objects(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::needs_all_objects),
            _ => false,
        }
    }

    /// Returns whether the condition needs the response time of every request.
    #[must_use]
    pub fn needs_response_times(&self) -> bool {
        match self {
            Self::Requests(_) => true,
            Self::All(conditions) => conditions.iter().any(Self::needs_response_times),
            _ => false,
        }
    }

    /// Returns the commands that the condition expects to have exited.
    #[must_use]
    pub fn commands_expected_to_exit(&self) -> BTreeSet<String> {
        match self {
            Self::Command { name, is: CommandState::Ended } => BTreeSet::from([name.clone()]),
            Self::All(conditions) => conditions.iter().flat_map(Self::commands_expected_to_exit).collect(),
            _ => BTreeSet::new(),
        }
    }
}

/// Returns the prospect of a condition on a counter that only increases.
fn counter_prospect(expected: Count, number: impl TryInto<i64>) -> Prospect {
    let number = number.try_into().unwrap_or(i64::MAX);
    let is_past = match expected {
        Count::Exactly(max) | Count::AtMost(max) => number > max,
        Count::AtLeast(_) => false,
    };
    if is_past { Prospect::Impossible } else { Prospect::Open }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use squall_api::batch::v1::Job;
    use squall_api::kinds::OneKind;
    use squall_api::{Kind, Object};
    use squall_referee::history::{Change, ChangeType, Subject, World};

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
            world.apply(&Change { revision, object: subject, change_type: ChangeType::Stored, at: Duration::ZERO });
        }
        world
    }

    #[test]
    fn prospect_detects_conditions_that_cannot_become_true() {
        let world = world();
        let observed = Observation {
            response_times: Vec::new(),
            removed: &[],
            objects: None,
            world: &world,
            namespace: "arm",
            commands: [("mine".to_owned(), CommandState::Ended)].into(),
            responses: [("v1".to_owned(), 7)].into(),
            failed: 3,
            acknowledged: 0,
            exited: [("mine".to_owned(), "exited with 1: no".to_owned())].into(),
        };
        for (condition, prospect) in [
            (json!({"failedRequests": 0}), Prospect::Impossible),
            (json!({"failedRequests": "<=2"}), Prospect::Impossible),
            (json!({"failedRequests": 4}), Prospect::Open),
            (json!({"failedRequests": ">=9"}), Prospect::Open),
            (json!({"served": {"version": "v1", "requests": "<=6"}}), Prospect::Impossible),
            (json!({"served": {"version": "v2", "requests": ">=1"}}), Prospect::Open),
            (json!({"command": {"name": "mine", "is": "running"}}), Prospect::Impossible),
            (json!({"command": {"name": "other", "is": "running"}}), Prospect::Open),
            (json!({"rolledOut": {"deployment": "web"}}), Prospect::Open),
            (json!({"rolledOut": {"deployment": "web", "image": "web:v3"}}), Prospect::NeedsChange),
            (json!({"rolledOut": {"deployment": "wob"}}), Prospect::NeedsChange),
            (json!({"controller": {"name": "web"}}), Prospect::NeedsChange),
            (json!({"job": {"name": "busy", "succeeded": 4}}), Prospect::Open),
            (json!({"job": {"name": "done", "succeeded": 4}}), Prospect::NeedsChange),
            (json!({"all": [{"rolledOut": {"deployment": "wob"}}, {"failedRequests": 0}]}), Prospect::Impossible),
            (json!({"all": [{"rolledOut": {"deployment": "web"}}, {"failedRequests": 3}]}), Prospect::Open),
        ] {
            let read: Condition = serde_json::from_value(condition.clone()).unwrap();
            assert_eq!(read.prospect(&observed), prospect, "{condition}");
        }
    }
}

//! Working copies of the objects of a Rollout. A strategy edits the copies, and each changed object becomes one write.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::Object;
use squall_api::apps::v1::ReplicaSet;
use squall_api::core::v1::Service;
use squall_api::counts::total;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::{CustomObject, Meta};
use squall_server::Timing;

use super::observed::Observed;
use super::revision::{DESIRED_REPLICAS, SCALE_DOWN_DEADLINE, hash_in, hash_of, revision_of, size_of};
use super::spec::{HASH_LABEL, MANAGED_BY, Spec, StrategyOptions};
use super::status::{PauseCondition, Status};
use crate::runtime::{Action, Plan};

/// The inputs and the results of one reconciliation.
pub struct Draft<'a> {
    pub observed: &'a Observed,
    pub rollout: &'a CustomObject,
    pub spec: &'a Spec,
    pub options: &'a StrategyOptions,
    /// The stored status.
    pub previous: &'a Status,
    pub timing: &'a Timing,
    pub now: Timestamp,
    /// The Rollout's ReplicaSets, in the order of their creation.
    pub sets: Vec<ReplicaSet>,
    /// The position of the new version in `sets`.
    pub new: usize,
    /// The position of the version that the stored status names as stable.
    pub stable: Option<usize>,
    /// The Services that the strategy names.
    pub services: Vec<Service>,
    pub status: Status,
    /// The writes to other objects, and the requeue delay.
    pub plan: Plan,
    /// The events to record once all writes have succeeded.
    pub events: Vec<EventRecord>,
}

impl Draft<'_> {
    pub fn new_set(&self) -> &ReplicaSet {
        &self.sets[self.new]
    }

    pub fn stable_set(&self) -> Option<&ReplicaSet> {
        self.sets.get(self.stable?)
    }

    /// Returns the position of the stable version during an update, when it differs from the new version.
    pub fn outgoing(&self) -> Option<usize> {
        self.stable.filter(|stable| *stable != self.new)
    }

    /// Returns the positions of the versions that are neither new nor stable.
    pub fn old(&self) -> Vec<usize> {
        (0..self.sets.len()).filter(|index| *index != self.new && Some(*index) != self.stable).collect()
    }

    /// Adds up a count over the old versions.
    pub fn old_total(&self, count: impl Fn(&ReplicaSet) -> i32) -> i32 {
        total(self.old().into_iter().map(|index| count(&self.sets[index])))
    }

    /// Returns whether `spec.replicas` has changed since the new or the stable version was sized.
    pub fn is_rescaled(&self) -> bool {
        let active = self.stable_set().into_iter().chain([self.new_set()]).filter(|set| size_of(set) > 0);
        let replicas = self.spec.replicas().to_string();
        active.filter_map(|set| set.metadata.annotations.get(DESIRED_REPLICAS)).any(|sized_for| *sized_for != replicas)
    }

    /// Returns whether the new version is an earlier one that `rollbackWindow` allows to skip all steps.
    pub fn is_in_rollback_window(&self) -> bool {
        let distance = self.outgoing().and_then(|stable| stable.checked_sub(self.new));
        distance.is_some_and(|distance| distance <= self.spec.rollback_window.revisions)
    }

    /// Sets the size of a ReplicaSet. Returns whether the size has changed.
    pub fn scale(&mut self, index: usize, size: i32) -> bool {
        let size = size.max(0);
        let set = &mut self.sets[index];
        set.metadata.annotations.insert(DESIRED_REPLICAS.to_owned(), self.spec.replicas().to_string());
        // An aborted version keeps its deadline, so that the delay does not start again.
        if size == 0 && index != self.new {
            set.metadata.annotations.remove(SCALE_DOWN_DEADLINE);
        }
        set.spec.replicas.replace(size) != Some(size)
    }

    pub fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.metadata.name == name)
    }

    /// Returns the version that a Service selects, or an empty string.
    pub fn selected_by(&self, name: &str) -> &str {
        self.service(name).map_or("", |service| hash_in(&service.spec.selector))
    }

    /// Points a Service at a version. Does nothing if `name` is empty.
    pub fn switch(&mut self, name: &str, index: usize) {
        let Some(service) = self.services.iter_mut().find(|service| service.metadata.name == name) else { return };
        service.spec.selector.insert(HASH_LABEL.to_owned(), hash_of(&self.sets[index]).to_owned());
        service.metadata.annotations.insert(MANAGED_BY.to_owned(), self.observed.name.clone());
    }

    /// Starts a pause, unless one is under way or a user has just ended it.
    pub fn pause(&mut self, reason: &str) {
        if self.previous.pause_conditions.is_empty() && !self.previous.controller_pause {
            let pause = PauseCondition { reason: reason.to_owned(), start_time: self.now.to_string() };
            self.status.pause_conditions.push(pause);
            self.status.controller_pause = true;
            self.record("RolloutPaused", format!("Rollout is paused ({reason})"));
        }
    }

    /// Returns whether the current pause has lasted for `seconds`.
    pub fn has_paused_for(&mut self, seconds: i32) -> bool {
        let pause = self.previous.pause_conditions.first();
        pause.is_some_and(|pause| self.has_elapsed(&pause.start_time, seconds))
    }

    /// Returns whether `seconds` have passed since a time. If not, requests a reconciliation for that moment. A time
    /// that cannot be read counts as long ago, so that it cannot block the Rollout.
    pub fn has_elapsed(&mut self, since: &str, seconds: i32) -> bool {
        let end = self.after(since.parse().unwrap_or(Timestamp::UNIX_EPOCH), seconds);
        let remaining = Duration::try_from(end.duration_since(self.now)).unwrap_or_default();
        if !remaining.is_zero() {
            self.plan.requeue(remaining);
        }
        remaining.is_zero()
    }

    /// Adds seconds from the spec to a time, shortened as the cluster's timing profile demands.
    pub fn after(&self, time: Timestamp, seconds: i32) -> Timestamp {
        time.checked_add(self.timing.seconds(seconds.into())).unwrap_or(Timestamp::MAX)
    }

    /// Ends any pause and any abort.
    pub fn unblock(&mut self) {
        self.status.pause_conditions.clear();
        self.status.controller_pause = false;
        self.status.abort = false;
    }

    /// Forgets the state of the current update, and continues at a step.
    pub fn reset_to_step(&mut self, index: usize) {
        self.unblock();
        self.status.promote_full = false;
        self.status.blue_green.scale_up_preview_check_point = false;
        self.go_to_step(index);
    }

    pub fn go_to_step(&mut self, index: usize) {
        self.status.current_step_index = (!self.spec.steps().is_empty()).then_some(index);
    }

    /// Makes the new version the stable one. Returns `false` if it already was.
    pub fn promote(&mut self) -> bool {
        self.reset_to_step(self.spec.steps().len());
        if self.stable == Some(self.new) {
            return false;
        }
        let hash = hash_of(self.new_set()).to_owned();
        let revision = revision_of(self.rollout.meta());
        self.record("RolloutCompleted", format!("Rollout completed update to revision {revision} ({hash})"));
        self.status.stable_hash = hash;
        true
    }

    pub fn record(&mut self, reason: &'static str, message: String) {
        self.events.push(event(self.rollout, EventType::Normal, reason, message));
    }

    pub fn warn(&mut self, reason: &'static str, message: String) {
        self.events.push(event(self.rollout, EventType::Warning, reason, message));
    }

    /// Records that something which only Argo can run was skipped.
    pub fn assume_success(&mut self, what: &str) {
        self.warn("AssumedSuccessful", format!("Squall does not run {what}, and counts it as successful"));
    }

    /// Returns the writes. Traffic moves before pods are removed, and the status is written last.
    pub fn into_plan(self) -> Plan {
        let mut actions: Vec<Action> = self.services.iter().filter_map(|service| self.write_service(service)).collect();
        let sets: Vec<Action> = self.sets.iter().filter_map(|set| self.write_set(set)).collect();
        actions.extend(self.plan.actions.into_iter().chain(sets));
        actions.extend((self.status != *self.previous).then(|| update_status(self.rollout, &self.status)));
        actions.extend(self.events.into_iter().map(Action::Record));
        Plan { actions, ..self.plan }
    }

    fn write_service(&self, service: &Service) -> Option<Action> {
        let name = &service.metadata.name;
        let stored = self.observed.services.iter().find(|stored| stored.metadata.name == *name)?;
        let (from, to) = (hash_in(&stored.spec.selector), hash_in(&service.spec.selector));
        let message = format!("Switched selector for service '{name}' from '{from}' to '{to}'");
        (**stored != *service).then(|| self.update(service.clone().into(), "SwitchService", message))
    }

    fn write_set(&self, set: &ReplicaSet) -> Option<Action> {
        let name = &set.metadata.name;
        let stored = self.observed.replica_sets.iter().find(|stored| stored.metadata.name == *name)?;
        let (from, to) = (size_of(stored), size_of(set));
        if from == to {
            return (**stored != *set).then(|| Action::Update(Box::new(set.clone().into())));
        }
        let direction = if from < to { "up" } else { "down" };
        let revision = revision_of(&set.metadata);
        let message = format!("Scaled {direction} ReplicaSet {name} (revision {revision}) from {from} to {to}");
        Some(self.update(set.clone().into(), "ScalingReplicaSet", message))
    }

    fn update(&self, object: Object, reason: &'static str, message: String) -> Action {
        let done = event(self.rollout, EventType::Normal, reason, message);
        Action::WithEvent { action: Box::new(Action::Update(Box::new(object))), done, failed: None }
    }
}

/// Returns the action that replaces the status of a Rollout.
pub fn update_status(rollout: &CustomObject, status: &Status) -> Action {
    let mut updated = rollout.clone();
    updated.fields_mut().insert("status".to_owned(), status.to_json());
    Action::UpdateStatus(Box::new(Object::from(updated)))
}

/// Returns an event about a Rollout.
pub fn event(rollout: &CustomObject, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
    EventRecord { object: ObjectId::of_object(&Object::from(rollout.clone())), event_type, reason, message }
}

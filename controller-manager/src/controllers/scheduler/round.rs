//! One scheduling round. Each placement reduces the capacity available to the following pods.

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::{Pod, PodCondition};
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::kinds::{pod_condition, set_pod_condition};
use squall_api::policy::v1::PodDisruptionBudget;

use super::fit::{self, Unfit};
use super::needs::Needs;
use super::preemption::{self, priority};
use super::room::Room;
use super::storage::Storage;
use crate::runtime::Action;

/// The node state after the placements so far, and the resulting actions.
pub struct Round<'a> {
    rooms: Vec<Room<'a>>,
    storage: Storage,
    budgets: &'a [Arc<PodDisruptionBudget>],
    /// The lowest priority of any scheduled pod.
    lowest: Option<i32>,
    /// The UIDs of the pods evicted in this round.
    ended: HashSet<&'a str>,
    /// The UIDs of the controllers for whose pods preemption failed. Their other pods are identical, so they are
    /// skipped.
    hopeless: HashSet<&'a str>,
    /// Whether no scheduled pod has anti-affinity.
    is_sociable: bool,
    /// Status updates and events for unschedulable pods.
    pub reports: Vec<Action>,
    /// The evictions of preemption victims.
    pub evictions: Vec<Action>,
    /// Pod bindings, and the volume writes that must precede a binding.
    pub bindings: Vec<Action>,
    /// Whether any pod was unschedulable.
    pub has_unfit: bool,
}

impl<'a> Round<'a> {
    /// Starts a round with the given nodes and their pods.
    pub fn new(
        rooms: Vec<Room<'a>>,
        storage: Storage,
        budgets: &'a [Arc<PodDisruptionBudget>],
        lowest: Option<i32>,
    ) -> Self {
        let (ended, hopeless) = (HashSet::new(), HashSet::new());
        let (reports, evictions, bindings) = (Vec::new(), Vec::new(), Vec::new());
        let is_sociable = rooms.iter().all(|room| room.unsociable.is_empty());
        Self {
            rooms,
            storage,
            budgets,
            lowest,
            ended,
            hopeless,
            is_sociable,
            reports,
            evictions,
            bindings,
            has_unfit: false,
        }
    }

    /// Schedules a pod, or reports why it is unschedulable. The search starts at node `offset`.
    pub fn place(&mut self, pod: &'a Pod, first: usize, now: Timestamp) {
        let mut needs = Needs { is_welcome: self.is_sociable, ..Needs::of(pod) };
        let found = match self.storage.claims(pod) {
            Ok(claims) => {
                needs.claims = claims;
                fit::choose(&self.rooms, &needs, &self.storage, first)
            }
            Err(why) => Err(Unfit { message: fit::unavailable(self.rooms.len(), &why), contended: Vec::new() }),
        };
        let place = match found {
            Ok(place) => {
                self.assign(&needs, place);
                Some(place)
            }
            Err(unfit) => {
                self.has_unfit = true;
                let nominated = self.preempt(&needs, &unfit.contended, now);
                let name = nominated.and_then(|place| self.rooms.get(place)).map_or("", |room| room.name());
                self.reports.extend(unschedulable(pod, unfit.message, name, now));
                nominated
            }
        };
        // Reserve capacity on a nominated node too, because the following pods have no higher priority.
        if let Some(room) = place.and_then(|place| self.rooms.get_mut(place)) {
            room.take(&needs);
            self.is_sociable &= room.unsociable.is_empty();
        }
    }

    /// Binds a pod to its node, or first requests volumes on that node for its unbound claims.
    fn assign(&mut self, needs: &Needs<'a>, place: usize) {
        let Some(room) = self.rooms.get(place) else { return };
        if needs.claims.are_incomplete() {
            self.bindings.extend(self.storage.assign(&needs.claims, room.node));
        } else {
            self.bindings.push(bind(needs.pod, room.name()));
        }
    }

    /// Evicts lower-priority pods if that lets the pod fit. Returns the index of the nominated node.
    fn preempt(&mut self, needs: &Needs<'a>, contended: &[usize], now: Timestamp) -> Option<usize> {
        let pod = needs.pod;
        let is_lowest = self.lowest.is_none_or(|lowest| priority(pod) <= lowest);
        if contended.is_empty() || is_lowest || self.hopeless.contains(needs.owner) {
            return None;
        }
        if !preemption::may_preempt(pod, &self.rooms, contended) {
            return self.rooms.iter().position(|room| room.name() == pod.status.nominated_node_name);
        }
        let Some(victims) = preemption::victims(&mut self.rooms, contended, needs, &self.storage, self.budgets) else {
            if !needs.owner.is_empty() {
                self.hopeless.insert(needs.owner);
            }
            return None;
        };
        let node = self.rooms.get(victims.place)?.name();
        // As in Kubernetes, a victim that is already terminating is not evicted again.
        for victim in victims.pods.into_iter().filter(|victim| victim.metadata.deletion_timestamp.is_none()) {
            if self.ended.insert(&victim.metadata.uid) {
                self.evictions.push(preemption::end(victim, pod, node, now));
            }
        }
        Some(victims.place)
    }
}

fn bind(pod: &Pod, node: &str) -> Action {
    let message = format!("Successfully assigned {}/{} to {node}", pod.metadata.namespace, pod.metadata.name);
    let namespace = pod.metadata.namespace.clone();
    let action = Action::Bind { namespace, name: pod.metadata.name.clone(), node: node.to_owned() };
    let done = event(pod, EventType::Normal, "Scheduled", message);
    Action::WithEvent { action: Box::new(action), done, failed: None }
}

fn event(pod: &Pod, event_type: EventType, reason: &'static str, message: String) -> Happening {
    Happening { object: ObjectId::of(pod), event_type, reason, message }
}

/// Reports in the pod's status and in an event why the pod is unschedulable, and sets its nominated node. Skips what
/// has already been reported.
fn unschedulable(pod: &Pod, message: String, nominated: &str, now: Timestamp) -> Vec<Action> {
    let before = pod_condition(pod, "PodScheduled").filter(|condition| condition.status == "False");
    let is_told = before.is_some_and(|condition| condition.message == message);
    if is_told && pod.status.nominated_node_name == nominated {
        return Vec::new();
    }
    let mut changed = pod.clone();
    nominated.clone_into(&mut changed.status.nominated_node_name);
    let condition = PodCondition {
        r#type: "PodScheduled".to_owned(),
        status: "False".to_owned(),
        reason: "Unschedulable".to_owned(),
        message: message.clone(),
        ..PodCondition::default()
    };
    set_pod_condition(&mut changed, condition, now);
    let event = Action::Record(event(pod, EventType::Warning, "FailedScheduling", message));
    let event = (!is_told).then_some(event);
    [Action::UpdateStatus(Box::new(changed.into()))].into_iter().chain(event).collect()
}

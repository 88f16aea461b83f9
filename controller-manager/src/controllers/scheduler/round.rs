//! One round of the scheduler: the nodes fill up with each pod that is placed.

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

/// The nodes as they are after the pods that were placed so far, and what is to be done.
pub struct Round<'a> {
    rooms: Vec<Room<'a>>,
    storage: Storage,
    budgets: &'a [Arc<PodDisruptionBudget>],
    /// The lowest priority of a pod that has a node.
    lowest: Option<i32>,
    /// The uids of pods that end.
    ended: HashSet<&'a str>,
    /// The controllers whose pods no preemption helps. Their other pods are the same.
    hopeless: HashSet<&'a str>,
    /// Whether no pod with a node has anti-affinity.
    is_sociable: bool,
    /// Why pods fit nowhere.
    pub reports: Vec<Action>,
    /// The ends of pods for others.
    pub evictions: Vec<Action>,
    /// Bindings, and what pods need before they can be bound.
    pub bindings: Vec<Action>,
    /// Whether a pod fits nowhere.
    pub has_unfit: bool,
}

impl<'a> Round<'a> {
    /// Begins with these nodes and the pods on them.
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

    /// Places a pod, or says why it fits nowhere. `first` is the node to begin with.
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
        // A node that is kept for a pod is not for those that come after it: they matter less.
        if let Some(room) = place.and_then(|place| self.rooms.get_mut(place)) {
            room.take(&needs);
            self.is_sociable &= room.unsociable.is_empty();
        }
    }

    /// Binds a pod to its node, or has its claims get their volumes there first.
    fn assign(&mut self, needs: &Needs<'a>, place: usize) {
        let Some(room) = self.rooms.get(place) else { return };
        if needs.claims.are_incomplete() {
            self.bindings.extend(self.storage.assign(&needs.claims, room.node));
        } else {
            self.bindings.push(bind(needs.pod, room.name()));
        }
    }

    /// Ends pods of lower priority if that makes room for a pod. Returns the node that is kept for it.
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
        // Kubernetes: one that is being deleted already only has to be waited for.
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

/// Reports in the pod's status and in an event why it fits nowhere, and which node is kept for it, unless that has been
/// reported already.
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

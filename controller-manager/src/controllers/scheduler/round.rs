//! One scheduling round, which places a batch of waiting pods. Each placement reduces the capacity available to the
//! following pods.

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::{Pod, PodCondition};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::{pod_condition, set_pod_condition};
use squall_api::policy::v1::PodDisruptionBudget;

use super::fit::{self, FitError};
use super::node_info::NodeInfo;
use super::pod_info::PodInfo;
use super::preemption::{self, priority};
use super::storage::Storage;
use crate::runtime::Action;

/// The node state after the placements so far, and the resulting actions.
pub struct Round<'a> {
    node_infos: Vec<NodeInfo<'a>>,
    storage: Storage,
    budgets: &'a [Arc<PodDisruptionBudget>],
    /// The lowest priority of any scheduled pod.
    lowest_priority: Option<i32>,
    /// The UIDs of the pods evicted in this round.
    evicted: HashSet<&'a str>,
    /// The UIDs of the controllers that have a pod for which preemption failed in this round. Preemption is not tried
    /// for their other pods, because those pods are identical.
    preemption_failed: HashSet<&'a str>,
    /// Whether no scheduled pod has anti-affinity.
    no_anti_affinity: bool,
    /// Status updates and events for unschedulable pods.
    pub reports: Vec<Action>,
    /// The evictions of preemption victims.
    pub evictions: Vec<Action>,
    /// Pod bindings, and the volume writes that must precede a binding.
    pub bindings: Vec<Action>,
    /// Whether any pod was unschedulable.
    pub has_unschedulable: bool,
}

impl<'a> Round<'a> {
    /// Starts a round with the given nodes and their pods.
    pub fn new(
        node_infos: Vec<NodeInfo<'a>>,
        storage: Storage,
        budgets: &'a [Arc<PodDisruptionBudget>],
        lowest_priority: Option<i32>,
    ) -> Self {
        let evicted = HashSet::new();
        let preemption_failed = HashSet::new();
        let reports = Vec::new();
        let evictions = Vec::new();
        let bindings = Vec::new();
        let no_anti_affinity = node_infos.iter().all(|node_info| node_info.pods_with_anti_affinity.is_empty());
        Self {
            node_infos,
            storage,
            budgets,
            lowest_priority,
            evicted,
            preemption_failed,
            no_anti_affinity,
            reports,
            evictions,
            bindings,
            has_unschedulable: false,
        }
    }

    /// Schedules a pod, or reports why it is unschedulable. The search starts at node `offset`.
    pub fn schedule(&mut self, pod: &'a Pod, offset: usize, now: Timestamp) {
        let mut pod_info = PodInfo { skip_existing_anti_affinity: self.no_anti_affinity, ..PodInfo::new(pod) };
        let found = match self.storage.claims(pod) {
            Ok(claims) => {
                pod_info.claims = claims;
                fit::choose(&self.node_infos, &pod_info, &self.storage, offset)
            }
            Err(cause) => Err(FitError {
                message: fit::unavailable_message(self.node_infos.len(), &cause),
                preemption_candidates: Vec::new(),
            }),
        };
        let index = match found {
            Ok(index) => {
                self.assign(&pod_info, index);
                Some(index)
            }
            Err(error) => {
                self.has_unschedulable = true;
                let nominated = self.preempt(&pod_info, &error.preemption_candidates, now);
                let name =
                    nominated.and_then(|index| self.node_infos.get(index)).map_or("", |node_info| node_info.name());
                self.reports.extend(unschedulable(pod, error.message, name, now));
                nominated
            }
        };
        // Reserve capacity on a nominated node too. Pods are scheduled in priority order, so no later pod in this round
        // may take that capacity.
        if let Some(node_info) = index.and_then(|index| self.node_infos.get_mut(index)) {
            node_info.add_pod(&pod_info);
            self.no_anti_affinity &= node_info.pods_with_anti_affinity.is_empty();
        }
    }

    /// Binds a pod to its node. If the pod has unbound claims, requests volumes on that node instead; a later round
    /// binds the pod.
    fn assign(&mut self, pod_info: &PodInfo<'a>, index: usize) {
        let Some(node_info) = self.node_infos.get(index) else { return };
        if pod_info.claims.has_unbound() {
            self.bindings.extend(self.storage.assign(&pod_info.claims, node_info.node));
        } else {
            self.bindings.push(bind(pod_info.pod, node_info.name()));
        }
    }

    /// Evicts lower-priority pods if that lets the pod fit. Returns the index of the nominated node.
    fn preempt(&mut self, pod_info: &PodInfo<'a>, candidates: &[usize], now: Timestamp) -> Option<usize> {
        let pod = pod_info.pod;
        let is_lowest = self.lowest_priority.is_none_or(|lowest_priority| priority(pod) <= lowest_priority);
        if candidates.is_empty() || is_lowest || self.preemption_failed.contains(pod_info.owner) {
            return None;
        }
        if !preemption::may_preempt(pod, &self.node_infos, candidates) {
            return self.node_infos.iter().position(|node_info| node_info.name() == pod.status.nominated_node_name);
        }
        let Some(victims) =
            preemption::select_victims(&mut self.node_infos, candidates, pod_info, &self.storage, self.budgets)
        else {
            if !pod_info.owner.is_empty() {
                self.preemption_failed.insert(pod_info.owner);
            }
            return None;
        };
        let node = self.node_infos.get(victims.node_index)?.name();
        // As in Kubernetes, a victim that is already terminating is not evicted again.
        for victim in victims.pods.into_iter().filter(|victim| victim.metadata.deletion_timestamp.is_none()) {
            if self.evicted.insert(&victim.metadata.uid) {
                self.evictions.push(preemption::evict(victim, pod, node, now));
            }
        }
        Some(victims.node_index)
    }
}

fn bind(pod: &Pod, node: &str) -> Action {
    let message = format!("Successfully assigned {}/{} to {node}", pod.metadata.namespace, pod.metadata.name);
    let namespace = pod.metadata.namespace.clone();
    let action = Action::Bind { namespace, name: pod.metadata.name.clone(), node: node.to_owned() };
    let done = event(pod, EventType::Normal, "Scheduled", message);
    Action::WithEvent { action: Box::new(action), done, failed: None }
}

fn event(pod: &Pod, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
    EventRecord { object: ObjectId::of(pod), event_type, reason, message }
}

/// Reports in the pod's status and in an event why the pod is unschedulable, and sets its nominated node. Skips what
/// has already been reported.
fn unschedulable(pod: &Pod, message: String, nominated: &str, now: Timestamp) -> Vec<Action> {
    let before = pod_condition(pod, "PodScheduled").filter(|condition| condition.status == "False");
    let is_reported = before.is_some_and(|condition| condition.message == message);
    if is_reported && pod.status.nominated_node_name == nominated {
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
    let event = (!is_reported).then_some(event);
    [Action::UpdateStatus(Box::new(changed.into()))].into_iter().chain(event).collect()
}

//! Follows every pod change in a simulation, and counts the ready and started pods of the *subjects*. The subjects are
//! the objects whose rollout must complete.

use squall_api::Object;
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::labels::Selector;
use squall_api::meta::controller_of;

use crate::copy::ABSENT_OWNER;
use crate::objects::{claims, selector};
use crate::trial::Cost;

pub struct Census {
    subjects: Vec<(Object, Option<Selector>)>,
    pub cost: Cost,
    /// The number of the subjects' pods that have started.
    pub started: usize,
}

impl Census {
    pub fn new(subjects: &[Object]) -> Self {
        let subjects = subjects.iter().map(|subject| (subject.clone(), selector(subject))).collect();
        Self { subjects, cost: Cost::default(), started: 0 }
    }

    /// Returns whether a pod is a subject, belongs to a subject, or uses a claim that is a subject.
    pub fn includes(&self, pod: &Pod) -> bool {
        let meta = &pod.metadata;
        let mut nearby = self.subjects.iter().filter(|(subject, _)| subject.meta().namespace == meta.namespace);
        nearby.any(|(subject, selector)| {
            let name = &subject.meta().name;
            match (subject, selector) {
                (Object::Pod(_), _) => meta.name == *name,
                (_, None) => claims(pod).any(|claim| claim == *name),
                // A matching selector is not enough, because selectors can overlap. For example, `web` may select the
                // pods of `web-canary`. So also require that the pod's owner was copied into the simulation. This
                // excludes most unrelated pods, because their owners are usually not copied.
                (_, Some(selector)) => selector.matches(&meta.labels) && has_copied_owner(pod),
            }
        })
    }

    /// Restarts the measurement of the cost.
    pub fn reset_cost(&mut self) {
        let ready = self.cost.ready_after;
        self.cost = Cost { ready_before: ready, fewest_ready: ready, ready_after: ready, ..Cost::default() };
    }

    pub fn record(&mut self, old: Option<&Pod>, new: Option<&Pod>) {
        let ready = |pod: Option<&Pod>| {
            usize::from(pod.is_some_and(|pod| is_pod_ready(pod) && is_pod_active(pod) && self.includes(pod)))
        };
        self.cost.ready_after = self.cost.ready_after.saturating_add(ready(new)).saturating_sub(ready(old));
        self.cost.fewest_ready = self.cost.fewest_ready.min(self.cost.ready_after);
        let Some(old) = old else { return };
        if !self.includes(old) {
            self.cost.disrupts_other_pods |= is_pod_active(old)
                && new.is_none_or(|new| new.metadata.deletion_timestamp.is_some() || new.status.phase == "Failed");
        } else if old.status.phase == "Pending"
            && new.is_some_and(|new| is_pod_ready(new) || new.status.phase == "Succeeded")
        {
            self.started = self.started.saturating_add(1);
        }
    }
}

pub fn has_copied_owner(pod: &Pod) -> bool {
    controller_of(&pod.metadata).is_some_and(|owner| owner.api_version != ABSENT_OWNER)
}

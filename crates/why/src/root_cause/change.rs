//! Builds the remedies that change a workload's template, strategy or size.

use serde_json::{Value, json};
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::core::v1::{Container, Pod, PodSpec};
use squall_api::kinds::{is_pod_ready, pod_condition};
use squall_api::limits::{Limits, rounded_up};
use squall_api::meta;
use squall_objects::difference::json_patch;

use super::workload::{Controller, Workload, containers_mut, count};
use crate::remedy::{Action, Remedy, Target};
use crate::status::{self, is_working, ordinal};
use crate::text::counted;

const STOP_FIRST: &str = "stop an old pod before starting a new one (maxSurge 0, maxUnavailable 1)";

/// Whether an additional pod fits once the present rollout is complete.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Surge {
    FitsLater,
    NeverFits,
}

impl Workload<'_> {
    /// Edits the pod template. Returns `None` if the edit changes nothing, or the template cannot be edited.
    pub fn edit(&self, summary: impl AsRef<str>, edit: impl FnOnce(&mut PodSpec)) -> Option<Remedy> {
        let mut spec = self.template.spec.clone();
        edit(&mut spec);
        let operations = json_patch("/spec/template/spec", &json!(self.template.spec), &json!(spec));
        if operations.is_empty() || matches!(self.controller, Controller::Other) {
            return None;
        }
        let patch = Action::json_patch(self.object, operations.into());
        Some(self.replacing_blocked_pods(self.remedy(summary, patch)))
    }

    /// Edits one container of the pod template.
    pub fn edit_container(
        &self,
        name: &str,
        summary: impl AsRef<str>,
        edit: impl FnOnce(&mut Container),
    ) -> Option<Remedy> {
        self.edit(summary, |spec| {
            if let Some(container) = containers_mut(spec).find(|container| container.name == name) {
                edit(container);
            }
        })
    }

    /// Merges fields into the workload's spec.
    pub fn set_spec(&self, summary: impl AsRef<str>, spec: Value) -> Remedy {
        self.remedy(summary, Action::merge(self.object, json!({"spec": spec})))
    }

    /// Builds a remedy from one write to the workload. The remedy warns if an operator may revert the write.
    pub fn remedy(&self, summary: impl AsRef<str>, action: Action) -> Remedy {
        let remedy = Remedy::new(summary, [action]);
        match meta::controller_of(self.meta()) {
            Some(owner) => remedy.but(format!("its owner, the {} {}, may revert this change", owner.kind, owner.name)),
            None => remedy,
        }
    }

    /// Takes a remedy that changes the template, and adds a step that replaces the unready pods. Some controllers do
    /// not replace those pods themselves.
    pub fn replacing_blocked_pods(&self, remedy: Remedy) -> Remedy {
        let is_affected = |pod: &Pod| !(remedy.is_rollback() && self.is_old(pod));
        let blocked = broken_pods(self.active_pods().filter(|pod| is_affected(pod)));
        match &self.controller {
            Controller::Deployment(deployment)
                if deployment.spec.strategy.r#type == "Recreate" && self.active_pods().any(is_pod_ready) =>
            {
                remedy.but("there is downtime, because all pods stop first (strategy Recreate)")
            }
            _ if blocked.is_empty() => remedy,
            Controller::StatefulSet(set) => remedy.and(replace_pods(set, &blocked)),
            Controller::DaemonSet(set) if set.spec.update_strategy.r#type == "OnDelete" => {
                remedy.and(delete_pods(&blocked))
            }
            Controller::Replicas => remedy.and(delete_pods(&blocked)),
            Controller::Deployment(_) | Controller::DaemonSet(_) | Controller::Other => remedy,
        }
    }

    /// Changes the strategy so that the rollout can stop another old pod without waiting for a new one. Returns `None`
    /// if the strategy already allows that.
    pub fn stop_old_pod_first(&self) -> Option<Remedy> {
        match &self.controller {
            Controller::Deployment(_) => self.raise_max_unavailable(
                Action::AwaitUpdated { target: self.target(), replicas: self.desired },
                Surge::NeverFits,
            ),
            Controller::DaemonSet(set) if Budget::of(set).is_surge() => {
                let strategy = json!({"updateStrategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}});
                Some(self.set_spec(STOP_FIRST, strategy).but("each node has downtime while its pod is replaced"))
            }
            _ => None,
        }
    }

    /// Lets the rollout of a Deployment stop another old pod. If later rollouts need less than that, the remedy runs
    /// `wait` and then sets the strategy that they need.
    pub fn raise_max_unavailable(&self, wait: Action, surge: Surge) -> Option<Remedy> {
        let Controller::Deployment(deployment) = self.controller else { return None };
        let remaining = deployment.status.available_replicas.min(self.desired).saturating_sub(1).max(0);
        let (unavailable, allowed) = (self.desired.saturating_sub(remaining), Limits::of(deployment).max_unavailable);
        if deployment.spec.strategy.r#type == "Recreate" || unavailable <= allowed {
            return None;
        }
        let strategy =
            |unavailable| json!({"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": unavailable}}});
        let suits_later_rollouts = allowed > 0 || surge == Surge::FitsLater;
        if unavailable == 1 && !suits_later_rollouts {
            return Some(self.set_spec(STOP_FIRST, strategy(1)).but(match remaining {
                0 => "each rollout has downtime until a new pod is ready".to_owned(),
                _ => format!("only {remaining} of {} pods serve during a rollout", self.desired),
            }));
        }
        let (ending, lasting) = match suits_later_rollouts {
            true => ("restore the strategy", json!({"strategy": deployment.spec.strategy})),
            false => ("lower maxUnavailable to 1", strategy(1)),
        };
        let summary =
            format!("stop old pods first for this rollout (maxSurge 0, maxUnavailable {unavailable}), then {ending}");
        let mut remedy = self.set_spec(summary, strategy(unavailable));
        remedy.actions.extend([wait, Action::merge(self.object, json!({"spec": lasting}))]);
        Some(
            remedy
                .but(format!("as few as {remaining} of {} pods serve during this rollout", self.desired))
                .but("if the wait fails, still run the last command"),
        )
    }

    /// Changes a Deployment's strategy so that all old pods stop first.
    pub fn recreate(&self) -> Option<Remedy> {
        let Controller::Deployment(deployment) = self.controller else { return None };
        let strategy = json!({"strategy": {"type": "Recreate", "rollingUpdate": null}});
        (deployment.spec.strategy.r#type != "Recreate").then(|| {
            self.set_spec("stop all old pods before starting new ones (strategy Recreate)", strategy)
                .but("each rollout has downtime until a new pod is ready")
        })
    }

    /// Lowers the number of replicas. Returns `None` if a ready pod would have to stop. A StatefulSet is never scaled
    /// down, because its members may need a quorum.
    pub fn scale_down(&self, replicas: i32) -> Option<Remedy> {
        let ready = count(self.active_pods().filter(|pod| is_pod_ready(pod)));
        let is_scalable = matches!(self.controller, Controller::Deployment(_) | Controller::Replicas);
        (is_scalable && (ready.max(1)..self.desired).contains(&replicas)).then(|| {
            self.remedy(
                format!("scale to {}", counted(replicas, "replica")),
                Action::Scale { target: self.target(), replicas },
            )
            .but(format!("the workload has less capacity than the {} replicas that it asks for", self.desired))
        })
    }

    /// Returns whether resources are about to become free without a remedy. Either a pod is stopping, or the rollout is
    /// about to stop an old pod.
    pub fn is_freeing_room(&self) -> bool {
        let is_stopping = |pod: &Pod| status::is_stopping_on_time(self.snapshot, pod);
        let may_delete = match self.controller {
            Controller::Deployment(deployment) => {
                let available = deployment.status.available_replicas;
                let may_scale_down = available > Limits::of(deployment).min_available();
                let is_counted = count(self.active_pods().filter(|pod| is_pod_ready(pod))) == available;
                self.old_pods().next().is_some() && (may_scale_down || !is_counted)
            }
            _ => false,
        };
        may_delete || self.pods().any(is_stopping)
    }

    /// Returns whether a pod is ready, but has been ready for less than `minReadySeconds`.
    pub fn is_maturing(&self, pod: &Pod) -> bool {
        let seconds = self.json["spec"]["minReadySeconds"].as_i64().unwrap_or(0);
        let ready = pod_condition(pod, "Ready").filter(|condition| condition.status == "True");
        let since = ready.map(|condition| condition.last_transition_time.timestamp());
        since.is_some_and(|since| seconds > 0 && self.snapshot.seconds_since(since) < seconds)
    }
}

/// Returns the unready pods that need to be replaced. If some pods cannot run at all, returns only those pods. The
/// other unready pods may just be waiting for them.
pub fn broken_pods<'a>(pods: impl Iterator<Item = &'a Pod>) -> Vec<&'a Pod> {
    let (working, stopped): (Vec<&Pod>, Vec<&Pod>) =
        pods.filter(|pod| !is_pod_ready(pod)).partition(|pod| is_working(pod));
    if stopped.is_empty() { working } else { stopped }
}

/// Deletes pods, so that their controller recreates them.
pub fn delete_pods(pods: &[&Pod]) -> Remedy {
    let names: Vec<&str> = pods.iter().map(|pod| pod.metadata.name.as_str()).collect();
    let deletions = pods.iter().map(|pod| Action::Delete { target: Target::of(*pod) });
    let remedy = Remedy::new(format!("recreate {} from the current template", names.join(", ")), deletions);
    if pods.iter().all(|pod| pod.status.phase != "Running") {
        return remedy;
    }
    remedy.but("the deleted pods stop at once, and lose what they keep in memory or in emptyDir volumes")
}

/// How many nodes a DaemonSet updates at once, and the field that says so.
pub struct Budget {
    pub field: &'static str,
    pub nodes: i32,
}

impl Budget {
    pub fn of(set: &DaemonSet) -> Self {
        let rolling = set.spec.update_strategy.rolling_update.clone().unwrap_or_default();
        let resolve = |amount| rounded_up(&amount, set.status.desired_number_scheduled);
        match rolling.max_surge.map_or(0, resolve) {
            0 => Self { field: "maxUnavailable", nodes: rolling.max_unavailable.map_or(1, resolve).max(1) },
            nodes => Self { field: "maxSurge", nodes },
        }
    }

    pub fn is_surge(&self) -> bool {
        self.field == "maxSurge"
    }
}

/// Makes the controller recreate these pods from the newest template.
pub fn replace_pods(set: &StatefulSet, pods: &[&Pod]) -> Remedy {
    // Without a `rollingUpdate` field, Kubernetes recreates the first `currentReplicas` pods from the old template.
    let first_updated = partition(set).unwrap_or(set.status.current_replicas);
    let lowest =
        pods.iter().filter_map(|pod| ordinal(pod)).min().map(|lowest| lowest.saturating_sub(first_ordinal(set)));
    let held = lowest.filter(|lowest| *lowest < first_updated && set.spec.update_strategy.r#type != "OnDelete");
    let lower_partition = held.map(|lowest| set_partition(set, partition(set).map_or(0, |_| lowest)));
    let mut remedy = delete_pods(pods);
    remedy.actions.splice(..0, lower_partition);
    match held.filter(|_| partition(set).is_some()) {
        Some(lowest) => remedy.but(format!("the partition drops to {lowest}, so the pods above it are updated too")),
        None => remedy,
    }
}

pub fn partition(set: &StatefulSet) -> Option<i32> {
    set.spec.update_strategy.rolling_update.as_ref()?.partition
}

pub fn first_ordinal(set: &StatefulSet) -> i32 {
    set.spec.ordinals.as_ref().map_or(0, |ordinals| ordinals.start)
}

pub fn set_partition(set: &StatefulSet, partition: i32) -> Action {
    Action::merge(Target::of(set), json!({"spec": {"updateStrategy": {"rollingUpdate": {"partition": partition}}}}))
}

pub fn remove_priority_class(workload: &Workload<'_>) -> Option<Remedy> {
    Some(
        workload
            .edit("remove priorityClassName", |spec| spec.priority_class_name.clear())?
            .but("the pods get the default priority"),
    )
}

//! Plans the next actions for a Deployment, one scaling step at a time.

use std::cmp::Reverse;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::apps::v1::{Deployment, DeploymentStatus, ReplicaSet};
use squall_api::counts::total;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::labels::Selector;
use squall_api::revision::{DESIRED, MAX_REPLICAS, REVISION, find_new};
use squall_collections::Order;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::proportional::{self, ActiveSet};
use super::rolling::{self, Limits, Sizes};
use super::{Observed, history, revision, status};
use crate::runtime::ownership::{Claim, claim, claim_action};
use crate::runtime::{Action, Plan, Scaling};

/// Decides what to do for a Deployment.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let deployment = observed.deployment.as_ref();
    let Some(selector) =
        Selector::from_label_selector(deployment.spec.selector.as_ref()).filter(|s| !s.is_everything())
    else {
        return plan_for_empty_selector(deployment);
    };
    let claims: Vec<Claim> =
        observed.replica_sets.iter().map(|set| claim(&deployment.metadata, &selector, &set.metadata)).collect();
    let ownership_actions: Vec<Action> = claims
        .iter()
        .zip(&observed.replica_sets)
        .filter_map(|(claim, set)| claim_action(*claim, deployment, set.as_ref()))
        .collect();
    if !ownership_actions.is_empty() {
        return Plan::of(ownership_actions);
    }
    let keep = |(claim, set): (&Claim, &Arc<ReplicaSet>)| (*claim == Claim::Keep).then(|| set.clone());
    let mut owned: Vec<Arc<ReplicaSet>> = claims.iter().zip(&observed.replica_sets).filter_map(keep).collect();
    let is_new_generation = deployment.status.observed_generation < deployment.metadata.generation;
    let ignore_new = is_new_generation && Mutant::TrustStatus.is_on();
    let new = find_new(deployment, &mut owned).filter(|_| !ignore_new);
    let step = Reconciliation { observed, deployment, limits: Limits::of(deployment), timing, now, owned, new };
    let plan = step.plan();
    Plan { scaling: step.describe_scaling(&plan.actions), ..plan }
}

/// Handles a selector that matches everything. As in Kubernetes, this only records a warning and updates the observed
/// generation.
fn plan_for_empty_selector(deployment: &Deployment) -> Plan {
    let message = "This deployment is selecting all pods. A non-empty selector is required.".to_owned();
    let mut actions = vec![record(deployment, EventType::Warning, "SelectingAll", message)];
    if deployment.status.observed_generation < deployment.metadata.generation {
        let mut changed = deployment.clone();
        changed.status.observed_generation = deployment.metadata.generation;
        actions.push(Action::UpdateStatus(Box::new(changed.into())));
    }
    Plan::of(actions)
}

fn record(deployment: &Deployment, event_type: EventType, reason: &'static str, message: String) -> Action {
    Action::Record(EventRecord { object: ObjectId::of(deployment), event_type, reason, message })
}

/// One reconciliation of a Deployment.
struct Reconciliation<'a> {
    observed: &'a Observed,
    deployment: &'a Deployment,
    limits: Limits,
    timing: &'a Timing,
    now: Timestamp,
    /// The Deployment's ReplicaSets, oldest first.
    owned: Vec<Arc<ReplicaSet>>,
    /// Index of the new ReplicaSet in `owned`.
    new: Option<usize>,
}

impl Reconciliation<'_> {
    fn plan(&self) -> Plan {
        let deployment = self.deployment;
        if deployment.metadata.deletion_timestamp.is_some() {
            return self.finish(Vec::new(), &self.owned, self.new, UpdateProgress::No);
        }
        let mut updated = deployment.status.clone();
        if status::update_paused_condition(deployment, &mut updated, self.now) {
            return Plan::of(vec![self.update_status(updated, None)]);
        }
        if let Some(set) = self.new_set()
            && let Some(synced) = revision::synced(deployment, set, revision::next_revision(self.old_sets()))
        {
            return Plan::of(vec![Action::Update(Box::new(synced.into()))]);
        }
        if deployment.spec.paused || self.is_scaling_event() {
            return self.scale_only();
        }
        if deployment.spec.strategy.r#type == "Recreate" { self.recreate() } else { self.roll() }
    }

    fn describe_scaling(&self, actions: &[Action]) -> Option<Scaling> {
        let messages = actions.iter().filter_map(|action| match action {
            Action::Record(event) if event.reason == "ScalingReplicaSet" => Some(event.message.replacen('S', "s", 1)),
            _ => None,
        });
        let what = messages.reduce(|all, next| format!("{all}, and {next}"))?;
        let Limits { desired, .. } = self.limits;
        let available = total(self.owned.iter().map(|set| set.status.available_replicas));
        let why = match self.deployment.spec.strategy.r#type.as_str() {
            _ if self.deployment.spec.paused || self.is_scaling_event() || self.old_sets().next().is_none() => {
                format!("replicas is {desired}")
            }
            "Recreate" => "the strategy Recreate removes all old pods before it creates new ones".to_owned(),
            _ => format!(
                "rolling update with {available} pods available; it keeps at least {} available, and at most {} in all",
                self.limits.min_available(),
                self.limits.max_total()
            ),
        };
        Some(Scaling { what, why })
    }

    fn new_set(&self) -> Option<&ReplicaSet> {
        self.new.map(|index| self.owned[index].as_ref())
    }

    /// Returns the old ReplicaSets, oldest first.
    fn old_sets(&self) -> impl Iterator<Item = &ReplicaSet> {
        self.owned.iter().enumerate().filter(|(index, _)| Some(*index) != self.new).map(|(_, set)| set.as_ref())
    }

    /// Returns the indexes of the ReplicaSets whose requested size is not 0, oldest first.
    fn active(&self) -> Vec<usize> {
        (0..self.owned.len()).filter(|index| size(&self.owned[*index]) > 0).collect()
    }

    /// Returns whether `spec.replicas` has changed since an active ReplicaSet was last resized.
    fn is_scaling_event(&self) -> bool {
        let mut active = self.owned.iter().filter(|set| size(set) > 0);
        active.any(|set| annotated_desired(set).is_some_and(|desired| desired != self.limits.desired))
    }

    fn roll(&self) -> Plan {
        let mut actions = Vec::new();
        let mut sets = self.owned.clone();
        let new =
            match self.get_or_create_new(&mut sets, &mut actions, |total| rolling::new_size(&self.limits, 0, total)) {
                Ok(index) => index,
                Err(plan) => return plan,
            };
        let total = total(sets.iter().map(|set| size(set)));
        let desired = rolling::new_size(&self.limits, size(&sets[new]), total);
        if self.resize(&mut sets[new], desired, &mut actions) {
            return self.finish(actions, &sets, Some(new), UpdateProgress::Yes);
        }
        let old: Vec<usize> = (0..sets.len()).filter(|index| *index != new && size(&sets[*index]) > 0).collect();
        let sizes: Vec<Sizes> = old.iter().map(|index| sizes_of(&sets[*index])).collect();
        let desired = match Mutant::NoFloor.is_on() {
            true => vec![0; sizes.len()],
            false => rolling::old_sizes(&self.limits, sizes_of(&sets[new]), &sizes),
        };
        for (index, desired) in old.into_iter().zip(desired) {
            self.resize(&mut sets[index], desired, &mut actions);
        }
        self.prune_if_complete(&mut actions);
        self.finish(actions, &sets, Some(new), UpdateProgress::Yes)
    }

    fn recreate(&self) -> Plan {
        let mut actions = Vec::new();
        let mut sets = self.owned.clone();
        let old: Vec<usize> = (0..sets.len()).filter(|index| Some(*index) != self.new).collect();
        for index in &old {
            self.resize(&mut sets[*index], 0, &mut actions);
        }
        let pods_left = |index: &usize| {
            let uid = &sets[*index].metadata.uid;
            let observed_index = self.observed.replica_sets.iter().position(|set| set.metadata.uid == *uid);
            sets[*index].status.replicas > 0
                || observed_index.is_some_and(|observed_index| self.observed.pod_counts[observed_index] > 0)
        };
        if !actions.is_empty() || old.iter().any(pods_left) {
            return self.finish(actions, &sets, self.new, UpdateProgress::Yes);
        }
        match self.get_or_create_new(&mut sets, &mut actions, |_| self.limits.desired) {
            Err(plan) => plan,
            Ok(new) => {
                self.resize(&mut sets[new], self.limits.desired, &mut actions);
                self.prune_if_complete(&mut actions);
                self.finish(actions, &sets, Some(new), UpdateProgress::Yes)
            }
        }
    }

    /// Deletes old revisions once a rollout has nothing else to do.
    fn prune_if_complete(&self, actions: &mut Vec<Action>) {
        if actions.is_empty() && status::is_complete(self.deployment, &self.deployment.status) {
            actions.extend(history::prune(self.deployment, &self.old_sets().collect::<Vec<_>>()));
        }
    }

    /// Returns the index of the new ReplicaSet, and plans its creation if it does not exist. If the name is already
    /// taken, returns `Err` with a plan that increments the collision count. The next attempt then gets a different
    /// hash, and so a different name.
    fn get_or_create_new(
        &self,
        sets: &mut Vec<Arc<ReplicaSet>>,
        actions: &mut Vec<Action>,
        replicas: impl Fn(i32) -> i32,
    ) -> Result<usize, Plan> {
        if let Some(index) = self.new {
            return Ok(index);
        }
        let name = revision::new_replica_set_name(self.deployment);
        let has_name = |set: &Arc<ReplicaSet>| set.metadata.name == name;
        if self.observed.taken_names.contains(&name) || sets.iter().any(has_name) {
            let mut status = self.deployment.status.clone();
            status.collision_count = Some(status.collision_count.unwrap_or(0).saturating_add(1));
            return Err(Plan::of(vec![self.update_status(status, None)]));
        }
        actions.extend(self.creation_failed(&name));
        let replicas = replicas(total(sets.iter().map(|set| size(set))));
        let next_revision = revision::next_revision(sets.iter().map(Arc::as_ref));
        let set = revision::new_replica_set(self.deployment, next_revision, replicas, self.limits.max_total());
        actions.push(Action::Create(Box::new(set.clone().into())));
        if replicas > 0 {
            let message = format!("Scaled up replica set {name} from 0 to {replicas}");
            actions.push(record(self.deployment, EventType::Normal, "ScalingReplicaSet", message));
        }
        let index = sets.len();
        sets.push(Arc::new(set));
        Ok(index)
    }

    /// Returns the event and status update that report a failed previous attempt to create the new ReplicaSet, if there
    /// was one. The caller still retries the creation.
    fn creation_failed(&self, name: &str) -> Vec<Action> {
        const REASON: &str = "ReplicaSetCreateError";
        let Some(failure) = &self.observed.failure else { return Vec::new() };
        let message = format!("Failed to create new replica set {name:?}: {failure}");
        let mut actions = vec![record(self.deployment, EventType::Warning, REASON, message.clone())];
        let mut updated = self.deployment.status.clone();
        if status::has_deadline(self.deployment) {
            status::set_progressing(&mut updated, "False", REASON, message, self.now);
        }
        if updated != self.deployment.status {
            actions.push(self.update_status(updated, None));
        }
        actions
    }

    /// Resizes a ReplicaSet and updates its replica annotations. Returns `true` if the size changes.
    fn resize(&self, set: &mut Arc<ReplicaSet>, desired: i32, actions: &mut Vec<Action>) -> bool {
        let before = size(set);
        if before == desired {
            return false;
        }
        self.update_size_and_annotations(set, desired, actions);
        let direction = if desired > before { "up" } else { "down" };
        let message = format!("Scaled {direction} replica set {} from {before} to {desired}", set.metadata.name);
        actions.push(record(self.deployment, EventType::Normal, "ScalingReplicaSet", message));
        true
    }

    fn update_size_and_annotations(&self, set: &mut Arc<ReplicaSet>, desired: i32, actions: &mut Vec<Action>) {
        let mut changed = set.as_ref().clone();
        changed.spec.replicas = Some(desired);
        revision::set_replica_annotations(
            &mut changed.metadata.annotations,
            self.limits.desired,
            self.limits.max_total(),
        );
        if changed != **set {
            actions.push(Action::Update(Box::new(changed.clone().into())));
            *set = Arc::new(changed);
        }
    }

    /// Like [`Self::resize`], but updates the replica annotations even if the size is unchanged.
    fn resize_and_annotate(&self, set: &mut Arc<ReplicaSet>, desired: i32, actions: &mut Vec<Action>) {
        if !self.resize(set, desired, actions) {
            self.update_size_and_annotations(set, desired, actions);
        }
    }

    /// Adjusts the ReplicaSet sizes of a paused or scaled Deployment, without advancing the rollout.
    fn scale_only(&self) -> Plan {
        let mut actions = Vec::new();
        let mut sets = self.owned.clone();
        let mut active = self.active();
        let saturated = self.new_set().is_some_and(|set| {
            let desired = self.limits.desired;
            size(set) == desired && annotated_desired(set) == Some(desired) && set.status.available_replicas == desired
        });
        match active.as_slice() {
            [] => {
                if let Some(index) = self.new.or(sets.len().checked_sub(1)) {
                    self.resize(&mut sets[index], self.limits.desired, &mut actions);
                }
            }
            // If the size is already right, the stale annotation stays. The scaling event then never ends, and the rollout
            // hangs, as in Kubernetes (issue 102551).
            &[only] => {
                self.resize(&mut sets[only], self.limits.desired, &mut actions);
            }
            _ if saturated => {
                for index in active.into_iter().filter(|index| Some(*index) != self.new) {
                    self.resize(&mut sets[index], 0, &mut actions);
                }
            }
            _ if self.deployment.spec.strategy.r#type == "RollingUpdate" => {
                self.scale_proportionally(&mut sets, &mut active, &mut actions);
            }
            // `Recreate` scales neither of two active ReplicaSets, and hangs too (issue 125568).
            _ => {}
        }
        if self.deployment.spec.paused {
            actions.extend(history::prune(self.deployment, &self.old_sets().collect::<Vec<_>>()));
        }
        self.finish(actions, &sets, self.new, UpdateProgress::No)
    }

    fn scale_proportionally(&self, sets: &mut [Arc<ReplicaSet>], active: &mut [usize], actions: &mut Vec<Action>) {
        let allowed = if self.limits.desired > 0 { self.limits.max_total() } else { 0 };
        let total = total(active.iter().map(|index| size(&sets[*index])));
        // Sort by size, largest first. Among equal sizes, put the newer ReplicaSet first when scaling up, and the older
        // one first when scaling down.
        active.order_by_key(|index| {
            let creation_order = i32::try_from(*index).unwrap_or(i32::MAX);
            (
                Reverse(size(&sets[*index])),
                if allowed > total { creation_order.saturating_neg() } else { creation_order },
            )
        });
        let previous_max_total = |set: &ReplicaSet| {
            let annotated = set.metadata.annotations.get(MAX_REPLICAS).and_then(|text| text.parse().ok());
            annotated.filter(|max| *max > 0).unwrap_or(self.deployment.status.replicas)
        };
        let to_active_set =
            |index: &usize| ActiveSet { spec: size(&sets[*index]), max_before: previous_max_total(&sets[*index]) };
        let active_sets: Vec<ActiveSet> = active.iter().map(to_active_set).collect();
        for (index, desired) in active.iter().zip(proportional::scale(&active_sets, allowed)) {
            self.resize_and_annotate(&mut sets[*index], desired, actions);
        }
    }

    /// Completes the plan by appending a status update, based on the planned ReplicaSets.
    fn finish(
        &self,
        mut actions: Vec<Action>,
        sets: &[Arc<ReplicaSet>],
        new: Option<usize>,
        update_progress: UpdateProgress,
    ) -> Plan {
        let deployment = self.deployment;
        let all: Vec<&ReplicaSet> = sets.iter().map(Arc::as_ref).collect();
        let new_set = new.map(|index| all[index]);
        let mut next = status::compute(deployment, &all, new_set, &self.limits, self.now);
        let mut requeue_after = None;
        if let Some(set) = new_set.filter(|_| status::has_deadline(deployment)) {
            let name = &set.metadata.name;
            if self.new.is_none() {
                status::set_progressing(
                    &mut next,
                    "True",
                    "NewReplicaSetCreated",
                    format!("Created new replica set {name:?}"),
                    self.now,
                );
            } else if !status::has_progressing(&next) {
                status::set_progressing(
                    &mut next,
                    "True",
                    "FoundNewReplicaSet",
                    format!("Found new replica set {name:?}"),
                    self.now,
                );
            }
        }
        if update_progress == UpdateProgress::Yes {
            // `Recreate` also makes progress, or times out, while it waits for the old pods.
            if self.new == new {
                requeue_after = status::update_progress(deployment, &mut next, new_set, self.timing, self.now);
            }
            status::update_replica_failure(&mut next, &all, new_set, self.now);
        }
        let revision = new_set.and_then(|set| set.metadata.annotations.get(REVISION)).cloned();
        let same_revision = revision.is_none() || deployment.metadata.annotations.get(REVISION) == revision.as_ref();
        if next != deployment.status || !same_revision {
            actions.push(self.update_status(next, revision));
        }
        Plan { requeue_after, ..Plan::of(actions) }
    }

    fn update_status(&self, status: DeploymentStatus, revision: Option<String>) -> Action {
        let mut deployment = self.deployment.clone();
        deployment.status = status;
        deployment.metadata.annotations.extend(revision.map(|revision| (REVISION.to_owned(), revision)));
        Action::UpdateStatus(Box::new(deployment.into()))
    }
}

/// Whether to update the conditions `Progressing` and `ReplicaFailure`. They are not updated while the Deployment is
/// paused or only being scaled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum UpdateProgress {
    Yes,
    No,
}

fn size(set: &ReplicaSet) -> i32 {
    set.spec.replicas.unwrap_or(1)
}

fn annotated_desired(set: &ReplicaSet) -> Option<i32> {
    set.metadata.annotations.get(DESIRED)?.parse().ok()
}

fn sizes_of(set: &ReplicaSet) -> Sizes {
    Sizes::of(size(set), set.status.available_replicas)
}

//! Decides which pods of a StatefulSet to create, replace and remove next.
//!
//! With `OrderedReady`, each step waits:
//! - A pod is created once all lower ordinals are available.
//! - A surplus pod is removed once all desired pods are available.
//! - An update starts once no surplus pod remains.
//!
//! A pod that never becomes available therefore blocks all later steps, even the update that would fix it (Kubernetes
//! issue 67250). With `Parallel`, only updates wait for other pods.

use squall_api::apps::v1::StatefulSet;

/// Maximum number of pods to create at once, as in Kubernetes.
const MAX_BATCH_SIZE: usize = 500;

/// The properties of a pod that affect ordering.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PodState {
    pub ordinal: i32,
    pub state: State,
    /// Whether the pod is being deleted.
    pub is_terminating: bool,
    /// Whether the pod uses the update revision, which has the latest template.
    pub is_updated: bool,
}

/// The lifecycle state of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The pod's containers have not started yet.
    Pending,
    /// The pod is running, but has not been ready for `minReadySeconds`.
    Unavailable,
    /// The pod has been ready for `minReadySeconds`.
    Available,
    /// The pod has failed or succeeded, and must be replaced.
    Terminal,
}

impl PodState {
    fn is_available(&self) -> bool {
        self.state == State::Available && !self.is_terminating
    }

    /// Returns whether an update must delete the pod.
    fn is_outdated(&self) -> bool {
        !self.is_updated && !self.is_terminating && self.state != State::Terminal
    }
}

/// The desired state of a StatefulSet's pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DesiredState {
    /// The first ordinal.
    pub start: i32,
    /// The number of pods.
    pub replicas: i32,
    /// The number of pods, counted from the lowest ordinal, that are created from the current (old) revision instead of
    /// the update revision.
    pub old_revision_replicas: i32,
    /// Whether the pod management policy is `Parallel`, so that creations and removals do not wait for other pods.
    pub is_parallel: bool,
    pub update: UpdateStrategy,
}

/// How pods are updated to a new template.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpdateStrategy {
    /// A pod is updated only when a user deletes it.
    OnDelete,
    /// Pods are replaced one at a time, from the highest ordinal down. The first `partition` pods are never replaced.
    Rolling { partition: i32 },
    /// All outdated pods are replaced together. Only the mutant `no-limit` does that.
    AtOnce,
}

/// A step for the pod with this ordinal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Create the pod's claims, and then the pod.
    Create(i32),
    /// Delete the pod.
    Delete(i32),
    /// Create the missing claims of a pending pod.
    AddClaims(i32),
    /// Correct the pod's labels and volumes, and the owners of its claims.
    Correct(i32),
    /// Correct the owners of the claims of a pod that will be removed.
    UpdateClaimOwners(i32),
}

impl DesiredState {
    /// Returns the desired state of a StatefulSet. `current` is the number of its pods that use the current revision.
    pub fn of(set: &StatefulSet, old_revision_replicas: i32) -> Self {
        let spec = &set.spec;
        let replicas = spec.replicas.unwrap_or(1);
        let rolling = spec.update_strategy.rolling_update.as_ref();
        let partition = rolling.and_then(|rolling| rolling.partition).unwrap_or(0);
        let (old_revision_replicas, update) = match spec.update_strategy.r#type.as_str() {
            "OnDelete" => (0, UpdateStrategy::OnDelete),
            // As in Kubernetes, without `rollingUpdate` settings, a pod that is lost during an update is recreated at
            // its old revision.
            _ if rolling.is_none() => (old_revision_replicas, UpdateStrategy::Rolling { partition }),
            _ => (partition, UpdateStrategy::Rolling { partition }),
        };
        Self {
            start: spec.ordinals.as_ref().map_or(0, |ordinals| ordinals.start),
            replicas,
            old_revision_replicas,
            is_parallel: spec.pod_management_policy == "Parallel",
            update,
        }
    }

    /// Returns the desired ordinals. `pods` is the number of existing pods; the result has at most one batch more than
    /// that.
    pub fn ordinals(&self, pods: usize) -> impl Iterator<Item = i32> + use<> {
        let start = self.start;
        (0..self.replicas).map_while(move |index| start.checked_add(index)).take(pods.saturating_add(MAX_BATCH_SIZE))
    }

    /// Returns whether the ordinal is within the desired range.
    pub fn includes(&self, ordinal: i32) -> bool {
        (0..self.replicas).contains(&ordinal.saturating_sub(self.start))
    }

    /// Returns whether the pod with this ordinal is created from the current revision instead of the update revision.
    pub fn is_current(&self, ordinal: i32) -> bool {
        ordinal.saturating_sub(self.start) < self.old_revision_replicas
    }

    /// Returns the next steps for `pods`, which must be sorted by ordinal. Each batch of steps starts after the
    /// previous batch.
    pub fn steps(&self, pods: &[PodState]) -> Vec<Vec<Step>> {
        let (desired_pods, surplus): (Vec<PodState>, Vec<PodState>) =
            pods.iter().copied().partition(|pod| self.includes(pod.ordinal));
        let mut steps = vec![self.ensure_pods(&desired_pods)];
        let is_complete = usize::try_from(self.replicas).is_ok_and(|replicas| desired_pods.len() == replicas);
        if self.is_parallel || (is_complete && desired_pods.iter().all(PodState::is_available)) {
            steps.push(surplus.iter().rev().map(|pod| Step::UpdateClaimOwners(pod.ordinal)).collect());
            steps.push(self.remove(&surplus));
            if self.is_parallel || surplus.is_empty() {
                steps.push(self.update(&desired_pods));
            }
        }
        steps
    }

    /// Creates missing pods, and deletes terminal pods.
    fn ensure_pods(&self, desired_pods: &[PodState]) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut pods = desired_pods.iter().peekable();
        for ordinal in self.ordinals(desired_pods.len()) {
            let pod = pods.next_if(|pod| pod.ordinal == ordinal);
            let is_available = pod.is_some_and(PodState::is_available);
            match pod {
                None => steps.push(Step::Create(ordinal)),
                Some(PodState { state: State::Terminal, is_terminating, .. }) => {
                    steps.extend((!is_terminating).then_some(Step::Delete(ordinal)));
                }
                Some(pod) => {
                    steps.extend((pod.state == State::Pending).then_some(Step::AddClaims(ordinal)));
                    steps.extend((self.is_parallel || is_available).then_some(Step::Correct(ordinal)));
                }
            }
            if !self.is_parallel && !is_available {
                break;
            }
        }
        steps
    }

    /// Deletes surplus pods. With `OrderedReady`, deletes only the pod with the highest ordinal. As in Kubernetes, if
    /// that pod is unavailable, it is not deleted while a surplus pod with a lower ordinal is also unavailable.
    fn remove(&self, surplus: &[PodState]) -> Vec<Step> {
        let first_unavailable = surplus.iter().find(|pod| !pod.is_available());
        let is_due = |pod: &&PodState| pod.is_available() || first_unavailable == Some(*pod);
        let candidates = surplus.iter().rev().take(if self.is_parallel { surplus.len() } else { 1 });
        let due = candidates.filter(|pod| !pod.is_terminating && (self.is_parallel || is_due(pod)));
        due.map(|pod| Step::Delete(pod.ordinal)).collect()
    }

    /// Deletes outdated pods so that they are recreated.
    fn update(&self, desired_pods: &[PodState]) -> Vec<Step> {
        let partition = match self.update {
            UpdateStrategy::OnDelete => return Vec::new(),
            UpdateStrategy::Rolling { partition } => partition,
            UpdateStrategy::AtOnce => {
                return desired_pods
                    .iter()
                    .filter(|pod| pod.is_outdated())
                    .map(|pod| Step::Delete(pod.ordinal))
                    .collect();
            }
        };
        let first = self.start.saturating_add(partition);
        let last = self.start.saturating_add(self.replicas).saturating_sub(1);
        let mut slots = (first..=last).rev().zip(desired_pods.iter().rev());
        // Find the highest ordinal that is not finished updating. If its pod is missing or unavailable, wait for that pod
        // instead of deleting another.
        let next = slots.find(|(ordinal, pod)| pod.ordinal != *ordinal || pod.is_outdated() || !pod.is_available());
        let outdated = next.filter(|(ordinal, pod)| pod.ordinal == *ordinal && pod.is_outdated());
        outdated.map(|(ordinal, _)| Step::Delete(ordinal)).into_iter().collect()
    }
}

//! Pure `PodDisruptionBudget` logic: how many disruptions a budget allows, and how an eviction changes it.
//!
//! The disruption controller maintains the status of a budget (Kubernetes: `trySync`), and evictions are checked
//! against that status (`checkAndDecrement`).

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use jiff::Timestamp;
use squall_proto::core::v1::Pod;
use squall_proto::intstr::IntOrString;
use squall_proto::meta::v1::{Condition, OwnerReference, Time};
use squall_proto::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetStatus};

use crate::counts::total;
use crate::kinds::is_pod_ready;
use crate::labels::Selector;
use crate::meta::controller_of;
use crate::timing::left;
use crate::{Error, Kind, Object};

const DISRUPTION_ALLOWED: &str = "DisruptionAllowed";
const SYNC_FAILED: &str = "SyncFailed";
/// How long a pod in `disruptedPods` counts as disrupted while it has not been deleted (Kubernetes: `DeletionTimeout`).
const DELETION_TIMEOUT: Duration = Duration::from_secs(2 * 60);
/// The maximum size of `disruptedPods`. Further evictions wait for the controller (Kubernetes: `MaxDisruptedPodSize`).
const MAX_DISRUPTED_PODS: usize = 2_000;
/// The retry delay for an eviction that arrives before the controller has processed the budget.
const RETRY_AFTER_SECONDS: i32 = 10;

/// The computed counts of a `PodDisruptionBudget`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Budget {
    /// How many pods should exist.
    pub expected: i32,
    /// How many of them are healthy.
    pub healthy: i32,
    /// How many must stay healthy.
    pub desired: i32,
    /// The pods whose eviction was approved, with the time of approval. They do not count as healthy.
    pub disrupted: BTreeMap<String, Time>,
}

impl Budget {
    /// Returns how many pods may be evicted. As in Kubernetes, this is 0 if no pods are expected, so that new pods
    /// cannot be evicted before the controller has counted them.
    #[must_use]
    pub fn allowed(&self) -> i32 {
        if self.expected > 0 { self.healthy.saturating_sub(self.desired).max(0) } else { 0 }
    }

    /// Returns the status of the budget. `now` becomes the transition time of a condition that changes.
    #[must_use]
    pub fn status(&self, budget: &PodDisruptionBudget, now: Timestamp) -> PodDisruptionBudgetStatus {
        let mut status = PodDisruptionBudgetStatus {
            observed_generation: budget.metadata.generation,
            disrupted_pods: self.disrupted.clone(),
            disruptions_allowed: self.allowed(),
            current_healthy: self.healthy,
            desired_healthy: self.desired,
            expected_pods: self.expected,
            conditions: budget.status.conditions.clone(),
        };
        set_allowed(&mut status, now);
        status
    }

    /// Returns the time until the first entry of `disrupted` expires, or `None` if there are no entries.
    #[must_use]
    pub fn recount_after(&self, now: Timestamp) -> Option<Duration> {
        self.disrupted.values().map(|time| left(DELETION_TIMEOUT, time.timestamp(), now)).min()
    }
}

/// Sets the `DisruptionAllowed` condition from the number of allowed disruptions.
fn set_allowed(status: &mut PodDisruptionBudgetStatus, now: Timestamp) {
    let is_allowed = status.disruptions_allowed > 0;
    let (value, reason) = if is_allowed { ("True", "SufficientPods") } else { ("False", "InsufficientPods") };
    set_condition(status, value, reason, String::new(), now);
}

fn set_condition(status: &mut PodDisruptionBudgetStatus, value: &str, reason: &str, message: String, now: Timestamp) {
    let before = status.conditions.iter_mut().find(|condition| condition.r#type == DISRUPTION_ALLOWED);
    let since = before.as_ref().filter(|condition| condition.status == value);
    let condition = Condition {
        r#type: DISRUPTION_ALLOWED.to_owned(),
        status: value.to_owned(),
        observed_generation: status.observed_generation,
        last_transition_time: since.map_or_else(|| Time::from_timestamp(now), |found| found.last_transition_time),
        reason: reason.to_owned(),
        message,
    };
    match before {
        Some(before) => *before = condition,
        None => status.conditions.push(condition),
    }
}

/// Returns the status of a budget that could not be computed: no disruptions are allowed, and a condition gives the
/// reason.
#[must_use]
pub fn failed(budget: &PodDisruptionBudget, reason: String, now: Timestamp) -> PodDisruptionBudgetStatus {
    let mut status = PodDisruptionBudgetStatus { disruptions_allowed: 0, ..budget.status.clone() };
    set_condition(&mut status, "False", SYNC_FAILED, reason, now);
    status
}

/// Returns whether the budget selects a pod in its namespace. An empty selector selects all pods.
#[must_use]
pub fn is_for(budget: &PodDisruptionBudget, pod: &Pod) -> bool {
    budget.metadata.namespace == pod.metadata.namespace
        && Selector::from_label_selector(budget.spec.selector.as_ref())
            .is_some_and(|selector| selector.matches(&pod.metadata.labels))
}

/// Returns whether the budget depends on the desired replicas of the pods' controllers. If it does not, the expected
/// count is the number of existing pods.
#[must_use]
pub fn is_relative(budget: &PodDisruptionBudget) -> bool {
    let spec = &budget.spec;
    spec.max_unavailable.is_some() || spec.min_available.as_ref().is_some_and(|min| min.as_int().is_none())
}

/// The scale of a workload controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scale {
    /// The UID of the scaled object.
    pub uid: String,
    /// The desired number of replicas.
    pub replicas: i32,
}

/// The total desired replicas of the controllers of a set of pods.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ExpectedScale {
    /// The sum of the controllers' scales.
    pub pods: i32,
    /// Whether some pods have no controller. Such pods are not counted.
    pub has_unmanaged: bool,
}

/// Sums the scales of the pods' controllers. `find` returns the scale that applies to a controller's pods, or `None` if
/// the controller no longer exists.
///
/// # Errors
///
/// Fails with a user-facing message if a controller has no scale or no longer exists.
pub fn expected_scale<'a>(
    pods: impl Iterator<Item = &'a Pod>,
    mut find: impl FnMut(&str, &OwnerReference) -> Result<Option<Scale>, String>,
) -> Result<ExpectedScale, String> {
    let mut scales = BTreeMap::new();
    let mut known = HashSet::new();
    let mut has_unmanaged = false;
    for pod in pods {
        let Some(owner) = controller_of(&pod.metadata) else {
            has_unmanaged = true;
            continue;
        };
        if known.insert(&owner.uid) {
            let scale = find(&pod.metadata.namespace, owner)?;
            let scale = scale.ok_or_else(|| format!("found no controllers for pod {:?}", pod.metadata.name))?;
            scales.insert(scale.uid, scale.replicas);
        }
    }
    Ok(ExpectedScale { pods: total(scales.into_values()), has_unmanaged })
}

/// Returns the object whose scale applies to a controller's pods. For a ReplicaSet that a Deployment controls, this is
/// the Deployment, because a Deployment has several ReplicaSets during a rollout.
pub fn scaled(
    namespace: &str,
    owner: &OwnerReference,
    find: impl Fn(&str, &OwnerReference) -> Option<Object>,
) -> Option<Object> {
    let found = find(namespace, owner)?;
    let parent =
        controller_of(found.meta()).filter(|parent| found.kind() == Kind::ReplicaSet && parent.kind == "Deployment");
    Some(parent.and_then(|parent| find(namespace, parent)).unwrap_or(found))
}

/// Returns the total desired replicas of the pods' controllers, counting missing controllers as 0. Use
/// [`expected_scale`] to get an error instead.
pub fn expected<'a>(
    pods: impl Iterator<Item = &'a Pod>,
    find: impl Fn(&str, &OwnerReference) -> Option<Object>,
) -> i32 {
    let scale = |namespace: &str, owner: &OwnerReference| {
        let mut found = scaled(namespace, owner, &find);
        let replicas = found.as_mut().and_then(Object::replicas_mut).and_then(|replicas| *replicas).unwrap_or(0);
        Ok(Some(Scale { uid: found.map_or_else(String::new, |found| found.meta().uid.clone()), replicas }))
    };
    expected_scale(pods, scale).map_or(0, |expected_scale| expected_scale.pods)
}

/// Computes the counts of a budget from the pods that it selects. `expected` is the total desired replicas of their
/// controllers, and is used only if the budget [`is_relative`].
#[must_use]
pub fn budget<'a>(
    budget: &PodDisruptionBudget,
    pods: impl Iterator<Item = &'a Pod>,
    expected: i32,
    now: Timestamp,
) -> Budget {
    let mut count = 0_usize;
    let mut healthy = 0_usize;
    let mut disrupted = BTreeMap::new();
    for pod in pods {
        count = count.saturating_add(1);
        if pod.metadata.deletion_timestamp.is_some() {
            continue;
        }
        match disruption_time(budget, pod, now) {
            Some(time) => drop(disrupted.insert(pod.metadata.name.clone(), time)),
            None => healthy = healthy.saturating_add(usize::from(is_pod_ready(pod))),
        }
    }
    let number = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
    let spec = &budget.spec;
    let (expected, desired) = match (&spec.max_unavailable, &spec.min_available) {
        (Some(max), _) => (expected, expected.saturating_sub(amount(max, expected))),
        (None, Some(min)) if is_relative(budget) => (expected, amount(min, expected)),
        (None, Some(min)) => (number(count), amount(min, 0)),
        (None, None) => (0, 0),
    };
    Budget { expected, healthy: number(healthy), desired: desired.max(0), disrupted }
}

/// Returns the pod's time in `status.disruptedPods`, or `None` if the pod is not listed or the entry has expired.
fn disruption_time(budget: &PodDisruptionBudget, pod: &Pod, now: Timestamp) -> Option<Time> {
    let time = budget.status.disrupted_pods.get(&pod.metadata.name)?;
    Some(*time).filter(|time| !left(DELETION_TIMEOUT, time.timestamp(), now).is_zero())
}

fn amount(amount: &IntOrString, whole: i32) -> i32 {
    let percent = amount.as_str().and_then(|text| text.strip_suffix('%')).and_then(|digits| digits.parse::<i64>().ok());
    match (amount.as_int(), percent) {
        (Some(number), _) => number,
        (None, Some(percent)) => {
            let hundredths = i64::from(whole).saturating_mul(percent).saturating_add(99);
            i32::try_from(hundredths.div_euclid(100)).unwrap_or(i32::MAX)
        }
        (None, None) => 0,
    }
}

/// Returns the budget's status after evicting `pod`, or `None` if the eviction does not consume the budget.
///
/// # Errors
///
/// Fails if the budget does not currently allow the eviction.
pub fn evict(
    budget: &PodDisruptionBudget,
    pod: &Pod,
    now: Timestamp,
) -> Result<Option<PodDisruptionBudgetStatus>, Error> {
    let name = &budget.metadata.name;
    let status = &budget.status;
    if !is_pod_ready(pod) {
        // An unhealthy pod may be evicted while enough other pods are healthy, or always under the `AlwaysAllow`
        // policy.
        let always = budget.spec.unhealthy_pod_eviction_policy.as_deref() == Some("AlwaysAllow");
        if always || (status.desired_healthy > 0 && status.current_healthy >= status.desired_healthy) {
            return Ok(None);
        }
    }
    if status.observed_generation < budget.metadata.generation {
        let mut error =
            Error::eviction_rejected(format!("The disruption budget {name} is still being processed by the server."));
        if let Some(details) = &mut error.status.details {
            details.retry_after_seconds = RETRY_AFTER_SECONDS;
        }
        return Err(error);
    }
    if status.disrupted_pods.len() > MAX_DISRUPTED_PODS {
        let detail = "DisruptedPods map too big - too many evictions not confirmed by PDB controller";
        return Err(Error::forbidden(Kind::PodDisruptionBudget, name, detail));
    }
    if status.disruptions_allowed <= 0 {
        return Err(Error::eviction_rejected(rejection_cause(name, status)));
    }
    let mut charged = status.clone();
    charged.disruptions_allowed = charged.disruptions_allowed.saturating_sub(1);
    charged.disrupted_pods.insert(pod.metadata.name.clone(), Time::from_timestamp(now));
    if charged.disruptions_allowed == 0 {
        set_allowed(&mut charged, now);
    }
    Ok(Some(charged))
}

/// Returns the reason that a budget allows no disruptions.
fn rejection_cause(name: &str, status: &PodDisruptionBudgetStatus) -> String {
    let desired = status.desired_healthy;
    let healthy = status.current_healthy;
    let condition = status.conditions.iter().find(|condition| condition.r#type == DISRUPTION_ALLOWED);
    match condition.filter(|condition| condition.status == "False" && !condition.message.is_empty()) {
        Some(Condition { reason, message, .. }) if reason == SYNC_FAILED => {
            format!(
                "The disruption budget {name} does not allow evicting pods currently because it failed sync: {message}"
            )
        }
        _ if healthy <= desired => {
            format!("The disruption budget {name} needs {desired} healthy pods and has {healthy} currently")
        }
        Some(Condition { reason, message, .. }) => {
            format!("The disruption budget {name} does not allow evicting pods currently ({reason}): {message}")
        }
        None => format!("The disruption budget {name} does not allow evicting pods currently"),
    }
}

#[cfg(test)]
mod tests;

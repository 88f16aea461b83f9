//! Calculates the replica count that a load needs (Kubernetes: `replica_calculator.go`).
//!
//! Pods with unknown usage dampen the change. When scaling up, pods that have no metrics or have just started count as
//! idle. When scaling down, pods that have no metrics count as busy.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::kinds::pod_condition;
use squall_api::timing::left;
use squall_server::Timing;

use super::requests;

/// How long after a pod's start its CPU usage may be caused by initialization (Kubernetes:
/// `--horizontal-pod-autoscaler-cpu-initialization-period`).
const CPU_INITIALIZATION_SECONDS: i64 = 300;
/// A pod that became unready within this time of its start is assumed never to have been ready (Kubernetes:
/// `--horizontal-pod-autoscaler-initial-readiness-delay`).
const INITIAL_READINESS_DELAY_SECONDS: i64 = 30;

/// The measured usage of one pod, in milli-units.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sample {
    pub value: i64,
    /// The end of the measurement window.
    pub time: Timestamp,
    /// The length of the measurement window.
    pub window: Duration,
}

/// How far usage can deviate from its target without scaling, as a fraction of the target.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tolerances {
    pub up: f64,
    pub down: f64,
}

/// The usage that pods should have on average.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// A usage per pod, in milli-units.
    Average(i64),
    /// A percentage of the pods' requests.
    Percentage(i32),
}

/// The replica count that a load needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposal {
    pub replicas: i32,
    /// The average usage of the measured pods, in milli-units.
    pub average: i64,
    /// The average usage as a percentage of requests, if the target is a percentage.
    pub percentage: Option<i32>,
}

/// The load of the pods of an autoscaler.
pub struct Load<'a> {
    pub pods: &'a [Arc<Pod>],
    /// The samples, by pod name.
    pub samples: BTreeMap<&'a str, Sample>,
    pub resource: &'a str,
    /// The container that was measured; `None` for whole pods.
    pub container: Option<&'a str>,
    /// The current replica count.
    pub current_replicas: i32,
    pub tolerances: Tolerances,
    pub timing: &'a Timing,
    pub now: Timestamp,
}

/// How a pod is treated in the calculation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PodClass {
    Measured,
    Unready,
    Unmeasured,
    /// The pod is terminating or has failed.
    Ignored,
}

/// Amounts by pod name.
type Values<'a> = BTreeMap<&'a str, i64>;

/// The usage compared with its target. A ratio of 1 means that the target is met exactly.
struct Comparison {
    ratio: f64,
    average: i64,
    percentage: Option<i32>,
}

impl Load<'_> {
    /// Calculates how many pods are needed to meet a target.
    pub fn proposal(&self, target: Target) -> Result<Proposal, String> {
        if self.pods.is_empty() {
            return Err("no pods returned by selector while calculating replica count".to_owned());
        }
        let classes: Vec<(&str, PodClass)> =
            self.pods.iter().map(|pod| (pod.metadata.name.as_str(), self.classify(pod))).collect();
        let pods_in = |class| classes.iter().filter(move |(_, other)| *other == class).map(|(name, _)| *name);
        let unready: Vec<&str> = pods_in(PodClass::Unready).collect();
        let unmeasured: Vec<&str> = pods_in(PodClass::Unmeasured).collect();
        let value = |name: &str| self.samples.get(name).map_or(0, |sample| sample.value);
        let mut values: Values<'_> = pods_in(PodClass::Measured).map(|name| (name, value(name))).collect();
        if values.is_empty() {
            return Err("did not receive metrics for targeted pods (pods might be unready)".to_owned());
        }
        let requests = match target {
            Target::Average(_) => BTreeMap::new(),
            Target::Percentage(_) => {
                requests::by_pod(self.pods.iter().map(Arc::as_ref), self.resource, self.container)?
            }
        };
        let first = compare(&values, target, &requests)?;
        let proposal = |replicas| Proposal { replicas, average: first.average, percentage: first.percentage };
        let is_growing = first.ratio > 1.0;
        if unmeasured.is_empty() && (unready.is_empty() || !is_growing) {
            let replicas = if self.is_within_tolerance(first.ratio) {
                self.current_replicas
            } else {
                replicas_for_ratio(first.ratio, values.len())
            };
            return Ok(proposal(replicas));
        }
        if is_growing {
            values.extend(unmeasured.iter().chain(&unready).map(|name| (*name, 0)));
        } else if first.ratio < 1.0 {
            values.extend(unmeasured.iter().map(|name| (*name, fallback_usage(name, target, &requests))));
        }
        let second = compare(&values, target, &requests)?.ratio;
        let replicas = replicas_for_ratio(second, values.len());
        let changes_direction = if is_growing {
            second < 1.0 || replicas < self.current_replicas
        } else {
            second > 1.0 || replicas > self.current_replicas
        };
        Ok(proposal(if self.is_within_tolerance(second) || changes_direction {
            self.current_replicas
        } else {
            replicas
        }))
    }

    fn is_within_tolerance(&self, ratio: f64) -> bool {
        (1.0 - self.tolerances.down..=1.0 + self.tolerances.up).contains(&ratio)
    }

    fn classify(&self, pod: &Pod) -> PodClass {
        let phase = pod.status.phase.as_str();
        if pod.metadata.deletion_timestamp.is_some() || phase == "Failed" {
            return PodClass::Ignored;
        }
        if phase == "Pending" {
            return PodClass::Unready;
        }
        match self.samples.get(pod.metadata.name.as_str()) {
            None => PodClass::Unmeasured,
            Some(sample) if self.resource == "cpu" && self.is_initializing(pod, sample) => PodClass::Unready,
            Some(_) => PodClass::Measured,
        }
    }

    /// Returns whether the pod's CPU usage may be caused by initialization.
    fn is_initializing(&self, pod: &Pod, sample: &Sample) -> bool {
        let (Some(ready), Some(start)) = (pod_condition(pod, "Ready"), pod.status.start_time) else { return true };
        let is_unready = ready.status == "False";
        let since = ready.last_transition_time.timestamp();
        let seconds = |seconds| self.timing.seconds(seconds);
        if left(seconds(CPU_INITIALIZATION_SECONDS), start.timestamp(), self.now).is_zero() {
            // After the initialization period, a pod counts as initializing only if it has never been ready.
            is_unready && !left(seconds(INITIAL_READINESS_DELAY_SECONDS), start.timestamp(), since).is_zero()
        } else {
            // During the initialization period, a pod counts as initializing if it is unready, or if the measurement
            // started before it became ready.
            is_unready || !left(sample.window, since, sample.time).is_zero()
        }
    }
}

/// Compares the pods' usage with the target.
fn compare(values: &Values<'_>, target: Target, requests: &Values<'_>) -> Result<Comparison, String> {
    let used = total(values.values());
    let average = used.checked_div(i64::try_from(values.len()).unwrap_or(i64::MAX)).unwrap_or(0);
    let (percentage, ratio) = match target {
        Target::Average(target_value) => (None, average as f64 / target_value.max(1) as f64),
        Target::Percentage(target_value) => {
            let requested = total(values.keys().filter_map(|name| requests.get(*name)));
            let percentage = used.saturating_mul(100).checked_div(requested);
            let percentage = percentage.ok_or("no metrics returned matched known pods")?;
            let percentage = i32::try_from(percentage).unwrap_or(i32::MAX);
            (Some(percentage), f64::from(percentage) / f64::from(target_value.max(1)))
        }
    };
    Ok(Comparison { ratio, average, percentage })
}

fn total<'a>(amounts: impl Iterator<Item = &'a i64>) -> i64 {
    amounts.fold(0, |sum, amount| sum.saturating_add(*amount))
}

/// Returns the usage to assume for a pod without metrics when scaling down.
fn fallback_usage(name: &str, target: Target, requests: &Values<'_>) -> i64 {
    match target {
        Target::Average(target_value) => target_value,
        Target::Percentage(target_value) => {
            requests.get(name).copied().unwrap_or(0).saturating_mul(target_value.max(100).into()) / 100
        }
    }
}

/// Returns the replica count that meets the target, given the usage `ratio` across `pods` pods.
fn replicas_for_ratio(ratio: f64, pods: usize) -> i32 {
    (ratio * pods as f64).ceil() as i32
}

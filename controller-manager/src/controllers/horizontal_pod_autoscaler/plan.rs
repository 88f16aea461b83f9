//! Plans the next actions for an autoscaler, in the same order as Kubernetes' `reconcileAutoscaler`.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use jiff::Timestamp;
use squall_api::autoscaling::v2::{
    HorizontalPodAutoscaler, HorizontalPodAutoscalerStatus, HpaScalingRules, MetricStatus,
};
use squall_api::event_record::EventType::{self, Normal, Warning};
use squall_api::event_record::{EventRecord, ObjectId};
use squall_api::metav1::v1::Time;
use squall_api::quantity;
use squall_server::Timing;

use super::Observed;
use super::history::ScalingHistory;
use super::limits::{Limits, ScaleRequest};
use super::metrics::{self, Failure};
use super::replicas::{Load, Tolerances};
use super::scale::Scale;
use super::status::{ABLE_TO_SCALE, SCALING_ACTIVE, SCALING_LIMITED, set_condition};
use crate::runtime::{Action, Plan};

/// Time between two reconciliations (Kubernetes: `--horizontal-pod-autoscaler-sync-period`).
const SYNC_PERIOD_SECONDS: i64 = 15;
/// The longest stabilization window that a spec can have.
const MAX_WINDOW_SECONDS: i64 = 3_600;
/// How far usage can deviate from its target without scaling (Kubernetes: `--horizontal-pod-autoscaler-tolerance`).
const TOLERANCE: f64 = 0.1;

/// Returns the plan for an autoscaler and its updated history.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> (Plan, ScalingHistory) {
    let autoscaler = &observed.autoscaler;
    let status = autoscaler.status.clone();
    let mut reconciliation =
        Reconciliation { observed, timing, now, status, actions: Vec::new(), history: observed.history.clone() };
    let scale_action = match &observed.scale {
        Ok(scale) => reconciliation.scale(scale),
        Err(problem) => {
            reconciliation.record(Warning, "FailedGetScale", problem.clone());
            let message = format!("the HPA controller was unable to get the target's current scale: {problem}");
            reconciliation.set_condition(ABLE_TO_SCALE, false, "FailedGetScale", message);
            None
        }
    };
    let Reconciliation { status, mut actions, history, .. } = reconciliation;
    let status_update = (status != autoscaler.status).then(|| update_status(autoscaler, status));
    // A failed action skips the rest of the plan. If the last attempt to scale failed, write the status first, so that
    // it reports the failure. Otherwise scale first, so that the status reports only a change that succeeded.
    let (first, second) =
        if observed.failure.is_some() { (status_update, scale_action) } else { (scale_action, status_update) };
    actions.extend(first.into_iter().chain(second));
    let period = timing.seconds(SYNC_PERIOD_SECONDS);
    (Plan { requeue_after: Some(period), cooldown: period, ..Plan::of(actions) }, history)
}

fn update_status(autoscaler: &HorizontalPodAutoscaler, status: HorizontalPodAutoscalerStatus) -> Action {
    Action::UpdateStatus(Box::new(HorizontalPodAutoscaler { status, ..autoscaler.clone() }.into()))
}

/// One reconciliation of an autoscaler.
struct Reconciliation<'a> {
    observed: &'a Observed,
    timing: &'a Timing,
    now: Timestamp,
    /// The new status.
    status: HorizontalPodAutoscalerStatus,
    /// The events to record.
    actions: Vec<Action>,
    history: ScalingHistory,
}

/// A desired replica count, with the reason and the metrics behind it.
struct DesiredSize {
    replicas: i32,
    reason: String,
    metrics: Vec<MetricStatus>,
}

impl Reconciliation<'_> {
    fn event(&self, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
        EventRecord { object: ObjectId::of(&self.observed.autoscaler), event_type, reason, message }
    }

    fn record(&mut self, event_type: EventType, reason: &'static str, message: String) {
        self.actions.push(Action::Record(self.event(event_type, reason, message)));
    }

    fn set_condition(&mut self, condition_type: &str, is_true: bool, reason: &str, message: String) {
        set_condition(&mut self.status, condition_type, is_true, reason, message, self.now);
    }

    /// Decides the replica count of the target. Returns the action that changes it, if any.
    fn scale(&mut self, scale: &Scale) -> Option<Action> {
        let message = "the HPA controller was able to get the target's current scale";
        self.set_condition(ABLE_TO_SCALE, true, "SucceededGetScale", message.to_owned());
        let spec = &self.observed.autoscaler.spec;
        let current = scale.replicas;
        let min = spec.min_replicas.unwrap_or(1);
        let max = spec.max_replicas;
        self.history.observe_size(current, self.now);
        self.status.current_replicas = current;
        let bound = |replicas, which| {
            let reason = format!("Current number of replicas {which}");
            DesiredSize { replicas, reason, metrics: Vec::new() }
        };
        let size = if current == 0 && min != 0 {
            let message = "scaling is disabled since the replica count of the target is zero";
            self.set_condition(SCALING_ACTIVE, false, "ScalingDisabled", message.to_owned());
            DesiredSize { replicas: 0, reason: String::new(), metrics: Vec::new() }
        } else if current > max {
            bound(max, "above Spec.MaxReplicas")
        } else if current < min {
            bound(min, "below Spec.MinReplicas")
        } else {
            self.size_from_metrics(scale, min, max)?
        };
        self.status.current_metrics = size.metrics;
        let change = (size.replicas != current).then(|| self.change(scale, size.replicas, &size.reason));
        if self.observed.failure.is_none() || change.is_none() {
            self.status.desired_replicas = size.replicas;
        }
        change
    }

    /// Plans the change of the target's size.
    fn change(&mut self, scale: &Scale, replicas: i32, reason: &str) -> Action {
        match &self.observed.failure {
            Some(failure) => {
                let message = format!("the HPA controller was unable to update the target scale: {failure}");
                self.set_condition(ABLE_TO_SCALE, false, "FailedUpdateScale", message);
            }
            None => {
                let message = format!("the HPA controller was able to update the target scale to {replicas}");
                self.set_condition(ABLE_TO_SCALE, true, "SucceededRescale", message);
                self.status.last_scale_time = Some(Time::from_timestamp(self.now));
            }
        }
        self.history.request_change(scale.replicas, replicas, self.now);
        let message = format!("New size: {replicas}; reason: {reason}");
        let failed = self.event(Warning, "FailedRescale", format!("{message}; error: "));
        Action::WithEvent {
            action: Box::new(Action::Scale { object: Box::new(scale.object.clone()), replicas }),
            done: self.event(Normal, "SuccessfulRescale", message),
            failed: Some(failed),
        }
    }

    /// Returns the replica count that the metrics recommend, or `None` if there are not enough metrics.
    fn size_from_metrics(&mut self, scale: &Scale, min: i32, max: i32) -> Option<DesiredSize> {
        if let Err(problem) = self.check_selector(scale) {
            self.status.current_metrics.clear();
            self.record(Warning, "FailedComputeMetricsReplicas", problem);
            return None;
        }
        let current = scale.replicas;
        let ((desired, name), metrics) = self.read_metrics(current)?;
        let reason = match desired.cmp(&current) {
            Ordering::Greater => format!("{name} above target"),
            Ordering::Less => "All metrics below target".to_owned(),
            Ordering::Equal => String::new(),
        };
        let behavior = self.observed.autoscaler.spec.behavior.as_ref();
        let limits = Limits { history: &self.history, behavior, timing: self.timing, now: self.now };
        let decision = limits.apply(ScaleRequest { current, desired, min, max });
        self.history.recommend(desired, self.now, self.timing.seconds(MAX_WINDOW_SECONDS));
        self.set_condition(ABLE_TO_SCALE, true, decision.stabilization.0, decision.stabilization.1.to_owned());
        self.set_condition(SCALING_LIMITED, decision.is_limited, decision.limit.0, decision.limit.1.to_owned());
        Some(DesiredSize { replicas: decision.replicas, reason, metrics })
    }

    /// Reports an error if the target's selector is empty, or if it selects pods that another autoscaler also controls.
    fn check_selector(&mut self, scale: &Scale) -> Result<(), String> {
        if scale.selector.is_empty() {
            let problem = "selector is required".to_owned();
            self.record(Warning, "SelectorRequired", problem.clone());
            let message = "the HPA target's scale is missing a selector";
            self.set_condition(SCALING_ACTIVE, false, "InvalidSelector", message.to_owned());
            return Err(problem);
        }
        if let Some(conflicting) = self.observed.conflicting_autoscalers.first() {
            let metadata = &self.observed.autoscaler.metadata;
            let selector = &scale.selector;
            let namespace = &metadata.namespace;
            let which = format!("[{{{} {namespace}}} {{{conflicting} {namespace}}}]", metadata.name);
            let problem = format!("pods by selector {selector} are controlled by more than one HPA (e.g. {which})");
            self.record(Warning, "AmbiguousSelector", problem.clone());
            self.set_condition(SCALING_ACTIVE, false, "AmbiguousSelector", problem.clone());
            return Err(problem);
        }
        Ok(())
    }

    /// Evaluates all metrics. Returns `((replicas, metric name), statuses)`: the highest recommended replica count, the
    /// metric that recommends it, and the status of each metric.
    ///
    /// Returns `None` if no metric is available, or if some metric is unavailable and the others recommend scaling
    /// down.
    fn read_metrics(&mut self, current: i32) -> Option<((i32, String), Vec<MetricStatus>)> {
        let observed = self.observed;
        let specs = &observed.autoscaler.spec.metrics;
        let load = Load {
            pods: &observed.pods,
            samples: BTreeMap::new(),
            resource: "",
            container: None,
            current_replicas: current,
            tolerances: tolerances(&observed.autoscaler),
            timing: self.timing,
            now: self.now,
        };
        let mut largest = None::<(i32, String)>;
        let mut statuses = Vec::new();
        let mut failures = Vec::new();
        for spec in specs {
            match metrics::read(spec, observed, &load) {
                Ok(reading) => {
                    statuses.push(reading.status);
                    if largest.as_ref().is_none_or(|(replicas, _)| reading.replicas > *replicas) {
                        largest = Some((reading.replicas, reading.name));
                    }
                }
                Err(failure) => {
                    statuses.push(MetricStatus::default());
                    self.record(Warning, failure.reason, failure.message.clone());
                    failures.push(failure);
                }
            }
        }
        let largest = largest.filter(|(replicas, _)| failures.is_empty() || *replicas >= current);
        if let (None, Some(Failure { reason, message, summary })) = (&largest, failures.first()) {
            let message = format!("the HPA was unable to compute the replica count: {message}");
            self.set_condition(SCALING_ACTIVE, false, reason, message);
            let failed = failures.len();
            let all = specs.len();
            let summary = format!("invalid metrics ({failed} invalid out of {all}), first error is: {summary}");
            self.record(Warning, "FailedComputeMetricsReplicas", summary);
            self.status.current_metrics = statuses;
            return None;
        }
        let (replicas, name) = largest?;
        let message = format!("the HPA was able to successfully calculate a replica count from {name}");
        self.set_condition(SCALING_ACTIVE, true, "ValidMetricFound", message);
        Some(((replicas, name), statuses))
    }
}

fn tolerances(autoscaler: &HorizontalPodAutoscaler) -> Tolerances {
    let behavior = autoscaler.spec.behavior.as_ref();
    let configured = |rules: Option<&HpaScalingRules>| {
        let tolerance = quantity::parse(rules?.tolerance.as_ref()?)?;
        Some(tolerance.0 as f64 / 1_000.0)
    };
    Tolerances {
        up: configured(behavior.and_then(|behavior| behavior.scale_up.as_ref())).unwrap_or(TOLERANCE),
        down: configured(behavior.and_then(|behavior| behavior.scale_down.as_ref())).unwrap_or(TOLERANCE),
    }
}

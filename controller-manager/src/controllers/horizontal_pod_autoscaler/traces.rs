//! Golden traces of a Deployment's size after each reconciliation. The total load is spread evenly over its ready pods.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use squall_api::apps::v1::Deployment;
use squall_api::autoscaling::v2::HorizontalPodAutoscaler;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::Time;
use squall_api::{Kind, Object};
use squall_server::Timing;

use super::history::ScalingHistory;
use super::scale::Scale;
use super::usage::Usage;
use super::{Observed, plan};
use crate::runtime::Action;

/// A Deployment whose pods become ready five seconds after they are created. Each pod requests 100m of CPU.
struct Simulation {
    deployment: Deployment,
    autoscaler: HorizontalPodAutoscaler,
    /// The second at which each pod becomes ready.
    ready: Vec<i64>,
    history: ScalingHistory,
    second: i64,
    /// The total CPU usage of all pods, in millicores.
    load: i64,
    /// The event reasons of the last reconciliation.
    events: Vec<&'static str>,
}

impl Simulation {
    /// Creates a simulation whose target is 50% CPU utilization.
    fn new(size: i32, spec: serde_json::Value) -> Self {
        let deployment = json!({"metadata": {"name": "web", "namespace": "default"},
            "spec": {"replicas": size, "selector": {"matchLabels": {"app": "web"}}}});
        let mut autoscaler = json!({"metadata": {"name": "web", "namespace": "default"}, "spec": {
            "scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": 20,
            "metrics": [{"type": "Resource",
                "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]}});
        for (name, value) in spec.as_object().unwrap() {
            autoscaler["spec"][name] = value.clone();
        }
        let mut autoscaler = Object::from_json(HorizontalPodAutoscaler::kind(), autoscaler).unwrap();
        autoscaler.set_defaults();
        Self {
            deployment: Deployment::try_from(Object::from_json(Kind::Deployment, deployment).unwrap()).unwrap(),
            autoscaler: HorizontalPodAutoscaler::try_from(autoscaler).unwrap(),
            ready: vec![-1_000; usize::try_from(size).unwrap()],
            history: ScalingHistory::default(),
            second: 0,
            load: 0,
            events: Vec::new(),
        }
    }

    fn size(&self) -> i32 {
        self.deployment.spec.replicas.unwrap()
    }

    fn observed(&self) -> Observed {
        let serving = self.ready.iter().filter(|since| **since <= self.second).count().max(1);
        let time = Timestamp::from_second(self.second).unwrap();
        let used = self.load / i64::try_from(serving).unwrap();
        let amounts = BTreeMap::from([("cpu".to_owned(), BTreeMap::from([("web".to_owned(), used)]))]);
        let usage = Usage { time, window: Duration::from_secs(15), amounts };
        let pods: Vec<Arc<Pod>> = self.ready.iter().enumerate().map(|(index, since)| pod(index, *since)).collect();
        Observed {
            autoscaler: self.autoscaler.clone(),
            scale: Scale::read(self.deployment.clone().into(), None),
            usage: Ok(pods.iter().map(|pod| (pod.metadata.name.clone(), usage.clone())).collect()),
            pods,
            conflicting_autoscalers: Vec::new(),
            history: self.history.clone(),
            failure: None,
        }
    }

    /// Reconciles once and applies the plan.
    fn reconcile(&mut self, observed: &Observed) {
        let (plan, history) = plan::plan(observed, &Timing::KUBERNETES, Timestamp::from_second(self.second).unwrap());
        self.history = history;
        self.events.clear();
        for action in plan.actions {
            match action {
                Action::WithEvent { action, done, .. } => {
                    let Action::Scale { replicas, .. } = *action else { unreachable!("{action:?}") };
                    self.deployment.spec.replicas = Some(replicas);
                    self.ready.resize(usize::try_from(self.size()).unwrap(), self.second + 5);
                    self.events.push(done.reason);
                }
                Action::UpdateStatus(object) => {
                    self.autoscaler = HorizontalPodAutoscaler::try_from(*object).unwrap();
                }
                Action::Record(event) => self.events.push(event.reason),
                other => unreachable!("{other:?}"),
            }
        }
        assert_eq!(plan.requeue_after, Some(Duration::from_secs(15)));
    }

    /// Reconciles every 15 seconds under `load`. Returns the size after each reconciliation.
    fn run(&mut self, load: i64, rounds: usize) -> Vec<i32> {
        self.load = load;
        let reconcile = |_| {
            self.reconcile(&self.observed());
            self.second += 15;
            self.size()
        };
        (0..rounds).map(reconcile).collect()
    }

    fn condition(&self, kind: &str) -> (&str, &str) {
        let condition = self.autoscaler.status.conditions.iter().find(|condition| condition.r#type == kind);
        condition.map_or(("", ""), |condition| (&condition.status, &condition.reason))
    }
}

fn pod(index: usize, ready: i64) -> Arc<Pod> {
    let time = |seconds| Time { seconds, nanos: 0 };
    let mut pod: Pod = serde_json::from_value(json!({"metadata": {"name": format!("web-{index}")},
        "spec": {"containers": [{"name": "web", "resources": {"requests": {"cpu": "100m"}}}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}))
    .unwrap();
    pod.status.start_time = Some(time(ready - 5));
    pod.status.conditions[0].last_transition_time = time(ready);
    Arc::new(pod)
}

#[test]
fn scales_up_quickly_and_down_slowly() {
    let mut sim = Simulation::new(1, json!({}));
    // The load needs ten pods, but one step can at most double the size or raise it to four.
    assert_eq!(sim.run(500, 1), [4]);
    assert_eq!(sim.condition("ScalingLimited"), ("True", "ScaleUpLimit"));
    assert_eq!(sim.run(500, 6), [8, 10, 10, 10, 10, 10]);
    assert_eq!(sim.condition("ScalingActive"), ("True", "ValidMetricFound"));
    // The last recommendation of 10 replicas was made at second 90.
    let sizes = sim.run(100, 20);
    assert_eq!(sizes[..19], [10; 19]);
    assert_eq!(sim.size(), 2);
    assert_eq!((sim.second, sim.events.as_slice()), (405, &["SuccessfulRescale"][..]));
    let status = &sim.autoscaler.status;
    assert_eq!((status.current_replicas, status.desired_replicas), (10, 2));
    assert_eq!(status.last_scale_time.unwrap().seconds, 390);
}

#[test]
fn min_and_max_replicas_hold_under_any_load() {
    let mut sim = Simulation::new(1, json!({"minReplicas": 2, "maxReplicas": 3}));
    assert_eq!(sim.run(900, 4), [2, 3, 3, 3]);
    assert_eq!(sim.condition("ScalingLimited"), ("True", "TooManyReplicas"));
    let mut sim = Simulation::new(9, json!({"maxReplicas": 5}));
    assert_eq!(sim.run(0, 1), [5]);
    let mut sim = Simulation::new(0, json!({}));
    assert_eq!(sim.run(900, 2), [0, 0]);
    assert_eq!(sim.condition("ScalingActive"), ("False", "ScalingDisabled"));
}

#[test]
fn policies_limit_scaling_rate_in_each_direction() {
    let one_a_minute = json!({"policies": [{"type": "Pods", "value": 1, "periodSeconds": 60}]});
    let mut sim = Simulation::new(2, json!({"behavior": {"scaleUp": one_a_minute}}));
    assert_eq!(sim.run(900, 9), [3, 3, 3, 3, 4, 4, 4, 4, 5]);
    assert_eq!(sim.condition("ScalingLimited"), ("True", "ScaleUpLimit"));
    let immediate = json!({"stabilizationWindowSeconds": 0});
    assert_eq!(Simulation::new(8, json!({"behavior": {"scaleDown": immediate}})).run(50, 1), [1]);
    let half =
        json!({"stabilizationWindowSeconds": 0, "policies": [{"type": "Percent", "value": 50, "periodSeconds": 15}]});
    assert_eq!(Simulation::new(8, json!({"behavior": {"scaleDown": half}})).run(50, 4), [4, 2, 1, 1]);
    let never = json!({"selectPolicy": "Disabled"});
    assert_eq!(Simulation::new(8, json!({"behavior": {"scaleDown": never}})).run(50, 30), [8; 30]);
    let stabilized = json!({"stabilizationWindowSeconds": 60});
    assert_eq!(Simulation::new(2, json!({"behavior": {"scaleUp": stabilized}})).run(200, 6), [2, 2, 2, 2, 4, 4]);
}

#[test]
fn custom_tolerance_overrides_default() {
    assert_eq!(Simulation::new(4, json!({})).run(216, 2), [4, 4], "8% over the target is within the tolerance");
    let narrow = json!({"tolerance": "0.05"});
    assert_eq!(Simulation::new(4, json!({"behavior": {"scaleUp": narrow}})).run(216, 1), [5]);
}

/// Reconciles an overloaded Deployment after `sabotage` breaks an input. Returns the reason of the given condition, and
/// the event reasons.
fn reported(kind: &str, sabotage: fn(&mut Observed)) -> (String, Vec<&'static str>) {
    let mut sim = Simulation::new(2, json!({}));
    sim.load = 900;
    let mut observed = sim.observed();
    sabotage(&mut observed);
    sim.reconcile(&observed);
    assert_eq!((sim.size(), sim.condition(kind).0), (2, "False"));
    (sim.condition(kind).1.to_owned(), sim.events)
}

#[test]
fn scaling_failures_are_reported() {
    let all_fail = |reason: &'static str| (reason.to_owned(), vec![reason, "FailedComputeMetricsReplicas"]);
    let no_scale = reported("AbleToScale", |observed| observed.scale = Err("not found".to_owned()));
    assert_eq!(no_scale, ("FailedGetScale".to_owned(), vec!["FailedGetScale"]));
    let no_usage = reported("ScalingActive", |observed| observed.usage = Ok(BTreeMap::new()));
    assert_eq!(no_usage, all_fail("FailedGetResourceMetric"));
    let timed_out = reported("ScalingActive", |observed| observed.usage = Err("timed out".to_owned()));
    assert_eq!(timed_out, all_fail("FailedGetResourceMetric"));
    let conflict = reported("ScalingActive", |observed| observed.conflicting_autoscalers.push("other".to_owned()));
    assert_eq!(conflict, all_fail("AmbiguousSelector"));
}

#[test]
fn unknown_metric_allows_only_scale_up() {
    let metrics = json!([
        {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}},
        {"type": "Pods", "pods": {"metric": {"name": "hits"}, "target": {"type": "AverageValue", "averageValue": "1"}}},
    ]);
    assert_eq!(Simulation::new(2, json!({"metrics": metrics})).run(400, 1), [4]);
    let mut sim = Simulation::new(4, json!({"metrics": metrics}));
    assert_eq!(sim.run(0, 30), [4; 30]);
    assert_eq!(sim.condition("ScalingActive"), ("False", "FailedGetPodsMetric"));
}

#[test]
fn failed_rescale_is_written_to_status_before_retry() {
    let mut sim = Simulation::new(1, json!({}));
    sim.load = 200;
    let observed = Observed { failure: Some("exceeded quota".to_owned()), ..sim.observed() };
    let (plan, _) = plan::plan(&observed, &Timing::KUBERNETES, Timestamp::UNIX_EPOCH);
    let [Action::UpdateStatus(object), Action::WithEvent { .. }] = &plan.actions[..] else { unreachable!("{plan:?}") };
    let status = HorizontalPodAutoscaler::try_from(object.as_ref().clone()).unwrap().status;
    let able = status.conditions.iter().find(|condition| condition.r#type == "AbleToScale").unwrap();
    assert_eq!(able.message, "the HPA controller was unable to update the target scale: exceeded quota");
}

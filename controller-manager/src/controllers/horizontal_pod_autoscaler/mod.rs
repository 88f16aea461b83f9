//! The HorizontalPodAutoscaler controller, which scales an object based on the resource usage of its pods.
//!
//! `plan` drives one reconciliation. `scale` finds the target. `usage` reads what the target's pods use, and `requests`
//! reads what they request. `metrics` and `replicas` calculate the desired replica count. `limits` restricts the rate
//! of change, based on the past changes in `history`.

#[cfg(test)]
mod exhaustive_tests;
mod history;
mod limits;
mod metrics;
mod plan;
mod replicas;
mod requests;
mod scale;
mod status;
#[cfg(test)]
mod traces;
mod usage;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::apps::v1::StatefulSet;
use squall_api::autoscaling::v2::HorizontalPodAutoscaler;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::labels::Selector;
use squall_client::{Client, ResourceRef};
use squall_server::Timing;

use history::ScalingHistory;
use scale::Scale;
use usage::{Usage, Usages};

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Timeout for reading pod metrics.
const METRICS_TIMEOUT: Duration = Duration::from_secs(10);

/// Scales objects by the usage of their pods.
pub struct HorizontalPodAutoscalerController {
    timing: Timing,
    histories: Mutex<HashMap<Key, ScalingHistory>>,
    /// The metrics fetched for the next reconciliation of each autoscaler.
    usages: Mutex<HashMap<Key, Usages>>,
}

impl HorizontalPodAutoscalerController {
    /// Creates a controller with no scaling history.
    pub fn new(timing: Timing) -> Self {
        Self { timing, histories: Mutex::default(), usages: Mutex::default() }
    }
}

/// The observed state of an autoscaler.
#[derive(Debug, Clone)]
pub struct Observed {
    pub autoscaler: HorizontalPodAutoscaler,
    /// The scale of the target, or the error from reading it.
    pub scale: Result<Scale, String>,
    /// The pods that the scale selects.
    pub pods: Vec<Arc<Pod>>,
    pub usage: Usages,
    /// The names of other autoscalers that select some of the same pods.
    pub conflicting_autoscalers: Vec<String>,
    pub history: ScalingHistory,
    /// The error of the previous reconciliation, if it failed.
    pub failure: Option<String>,
}

impl Controller for HorizontalPodAutoscalerController {
    type Observed = Observed;
    const NAME: &'static str = "horizontal-pod-autoscaler";
    const WORKERS: usize = 5;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![HorizontalPodAutoscaler::kind(), StatefulSet::kind()]
    }

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        match (change.kind, change.latest()) {
            (CachedKind::Untyped(kind), Some(meta)) if kind == HorizontalPodAutoscaler::kind() => {
                vec![Key::new(&meta.namespace, &meta.name)]
            }
            _ => Vec::new(),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(HorizontalPodAutoscaler::kind())
    }

    async fn prepare(&self, caches: &Caches, key: &Key, client: &Client) {
        let Some(autoscaler) = caches.get_as::<HorizontalPodAutoscaler>(&key.namespace, &key.name) else { return };
        let scale = scale::get(caches, &key.namespace, &autoscaler.spec.scale_target_ref);
        let Some(selector) = scale.ok().map(|scale| scale.selector).filter(|selector| !selector.is_empty()) else {
            return;
        };
        let pods = ResourceRef::collection(Kind::Pod, &key.namespace);
        let metrics = client.with_deadline(METRICS_TIMEOUT).usage(&pods, &selector, "").await;
        let usages = metrics.map_err(|error| error.to_string()).map(|metrics| {
            metrics.iter().map(|metrics| (metrics.metadata.name.clone(), Usage::from_metrics(metrics))).collect()
        });
        self.usages.lock().insert(key.clone(), usages);
    }

    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Observed> {
        let usage = self.usages.lock().remove(key);
        let Some(autoscaler) = caches.get_as::<HorizontalPodAutoscaler>(&key.namespace, &key.name) else {
            self.histories.lock().remove(key);
            return None;
        };
        let scale = scale::get(caches, &key.namespace, &autoscaler.spec.scale_target_ref);
        let pods = scale.as_ref().map(|scale| selected_pods(caches, &key.namespace, scale)).unwrap_or_default();
        Some(Observed {
            usage: usage.unwrap_or_else(|| Ok(BTreeMap::new())),
            conflicting_autoscalers: conflicting_autoscalers(caches, key, &pods),
            history: self.histories.lock().get(key).cloned().unwrap_or_default(),
            failure: failure.map(str::to_owned),
            autoscaler,
            scale,
            pods,
        })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        let metadata = &observed.autoscaler.metadata;
        let key = Key::new(&metadata.namespace, &metadata.name);
        let (plan, history) = plan::plan(&observed, &self.timing, now);
        self.histories.lock().insert(key, history);
        plan
    }
}

/// Returns the pods that a scale selects. An empty selector selects no pods.
fn selected_pods(caches: &Caches, namespace: &str, scale: &Scale) -> Vec<Arc<Pod>> {
    let Ok(selector) = Selector::parse(&scale.selector) else { return Vec::new() };
    if selector.is_everything() {
        return Vec::new();
    }
    caches.pods.selected_by(namespace, &selector)
}

fn conflicting_autoscalers(caches: &Caches, key: &Key, pods: &[Arc<Pod>]) -> Vec<String> {
    let others = caches.list_as::<HorizontalPodAutoscaler>(&key.namespace);
    let shares_pods = |other: &HorizontalPodAutoscaler| {
        let scale = scale::get(caches, &key.namespace, &other.spec.scale_target_ref);
        let other_pods = scale.map(|scale| selected_pods(caches, &key.namespace, &scale)).unwrap_or_default();
        other_pods.iter().any(|pod| pods.iter().any(|own| own.metadata.uid == pod.metadata.uid))
    };
    let others = others.into_iter().filter(|other| other.metadata.name != key.name);
    others.filter(shares_pods).map(|other| other.metadata.name).collect()
}

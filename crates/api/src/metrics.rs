//! The resource usage of pods and nodes in the `metrics.k8s.io` API. Usage is measured on request and never stored.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_proto::meta::v1::{ObjectMeta, Time};

use crate::quantity::{self, Milli, Quantity};

/// The API group.
pub const GROUP: &str = "metrics.k8s.io";
/// The API version.
pub const VERSION: &str = "v1beta1";

/// The usage of a pod or node during a time window. A `PodMetrics` lists its containers, and a `NodeMetrics` has only a
/// total.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Metrics {
    /// The name and the labels of the pod or node.
    pub metadata: ObjectMeta,
    /// The end of the measurement.
    pub timestamp: Time,
    /// The length of the measurement window.
    #[serde(with = "crate::duration")]
    pub window: Duration,
    /// The usage of each container of a pod.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub containers: Vec<ContainerMetrics>,
    /// The usage of a node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub usage: BTreeMap<String, Quantity>,
}

/// The usage of a container.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ContainerMetrics {
    /// The container's name.
    pub name: String,
    /// The amounts, by resource.
    pub usage: BTreeMap<String, Quantity>,
}

impl Metrics {
    /// Returns the total usage of each resource.
    #[must_use]
    pub fn total(&self) -> BTreeMap<&str, Milli> {
        let mut total = BTreeMap::<&str, Milli>::new();
        let of_containers = self.containers.iter().flat_map(|container| &container.usage);
        for (resource, amount) in of_containers.chain(&self.usage) {
            let sum = total.entry(resource).or_default();
            *sum = sum.plus(quantity::parse(amount).unwrap_or_default());
        }
        total
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn metrics_json_matches_kubernetes() {
        let pod = json!({
            "metadata": {"name": "web", "namespace": "default", "creationTimestamp": "2026-01-02T03:04:05Z"},
            "timestamp": "2026-01-02T03:04:05Z", "window": "15s",
            "containers": [
                {"name": "web", "usage": {"cpu": "1500001n", "memory": "20Mi"}},
                {"name": "log", "usage": {"cpu": "3m", "memory": "1Mi"}},
            ],
        });
        let read: Metrics = serde_json::from_value(pod.clone()).unwrap();
        assert_eq!(read.total(), BTreeMap::from([("cpu", Milli(5)), ("memory", Milli(21 * 1_024 * 1_024 * 1_000))]));
        assert_eq!(serde_json::to_value(&read).unwrap(), pod);
        let node = json!({"metadata": {"name": "a", "creationTimestamp": "2026-01-02T03:04:05Z"},
            "timestamp": "2026-01-02T03:04:05Z", "window": "1.5s", "usage": {"cpu": "2"}});
        let read: Metrics = serde_json::from_value(node.clone()).unwrap();
        assert_eq!((read.window, read.total()["cpu"]), (Duration::from_millis(1_500), Milli(2_000)));
        assert_eq!(serde_json::to_value(&read).unwrap(), node);
    }
}

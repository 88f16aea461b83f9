//! Pod resource usage, as reported by `metrics.k8s.io`.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::metrics::Metrics;
use squall_api::quantity;

/// The usage of a pod's containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Usage {
    /// The end of the measurement window.
    pub time: Timestamp,
    /// The length of the measurement window.
    pub window: Duration,
    /// Usage in milli-units, by resource and then by container.
    pub amounts: BTreeMap<String, BTreeMap<String, i64>>,
}

/// Usage by pod name, or the error from fetching it.
pub type Usages = Result<BTreeMap<String, Usage>, String>;

impl Usage {
    /// Reads the metrics of a pod.
    pub fn from_metrics(metrics: &Metrics) -> Self {
        let mut amounts = BTreeMap::<String, BTreeMap<String, i64>>::new();
        for container in &metrics.containers {
            for (resource, amount) in &container.usage {
                let amount = quantity::parse(amount).and_then(|amount| i64::try_from(amount.0).ok());
                let by_container = amounts.entry(resource.clone()).or_default();
                by_container.extend(amount.map(|amount| (container.name.clone(), amount)));
            }
        }
        Self { time: metrics.timestamp.timestamp(), window: metrics.window, amounts }
    }

    /// Returns the total usage of a resource by all containers, or `None` if it was not measured.
    pub fn total(&self, resource: &str) -> Option<i64> {
        Some(self.amounts.get(resource)?.values().fold(0, |sum: i64, amount| sum.saturating_add(*amount)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn pod_usage_is_sum_of_containers() {
        let metrics: Metrics = serde_json::from_value(json!({
            "metadata": {"name": "a"}, "timestamp": "1970-01-01T00:00:15Z", "window": "15s",
            "containers": [
                {"name": "web", "usage": {"cpu": "1500001n", "memory": "1Ki"}},
                {"name": "log", "usage": {"cpu": "3m"}},
            ],
        }))
        .unwrap();
        let usage = Usage::from_metrics(&metrics);
        assert_eq!((usage.time.as_second(), usage.window), (15, Duration::from_secs(15)));
        assert_eq!(usage.amounts["cpu"]["web"], 2, "Kubernetes rounds up");
        assert_eq!((usage.total("cpu"), usage.total("memory")), (Some(5), Some(1_024_000)));
        assert_eq!(usage.total("disk"), None);
    }
}

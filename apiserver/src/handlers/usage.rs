//! Computes the usage of a pod or a node from the measurements of its kubelet and from annotations. Pure functions.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Node, Pod};
use squall_api::metav1::v1::{ObjectMeta, Time};
use squall_api::metrics::{ContainerMetrics, Metrics};
use squall_api::quantity::{self, Milli, Quantity};
use squall_collections::CollectMap;
use squall_proto::squall::cri::v1::ContainerUsage;

/// The annotations with which a pod declares its usage. A plain quantity such as `300m` applies to the first container.
/// A list such as `web=300m,log=10m` names the containers.
const CPU_ANNOTATION: &str = "squall.dev/cpu";
const MEMORY_ANNOTATION: &str = "squall.dev/memory";
/// Nanocores per millicore.
const NANOS_PER_MILLI: i64 = 1_000_000;

/// Amounts by container.
type Amounts = BTreeMap<String, i64>;

/// The measurements from one node.
#[derive(Debug, Clone, Default)]
pub struct Reading {
    /// The length of the measurement window.
    pub window: Duration,
    /// The usage of the node's containers, or `None` if the kubelet did not respond.
    pub containers: Option<Vec<ContainerUsage>>,
}

/// The usage of a pod's containers over a time window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodUsage {
    time: Timestamp,
    window: Duration,
    /// In nanocores.
    cpu: Amounts,
    /// In bytes.
    memory: Amounts,
}

impl PodUsage {
    /// Returns the usage of a running pod. Returns `None` if the pod has no usage annotations and one of its containers
    /// has not been measured.
    pub fn from_reading(pod: &Pod, reading: &Reading, now: Timestamp) -> Option<Self> {
        if pod.status.phase != "Running" {
            return None;
        }
        let measured = measured(pod, reading.containers.as_deref().unwrap_or_default());
        let oldest = measured.iter().flatten().min_by_key(|container| container.measured_at);
        let amounts = |amount: fn(&ContainerUsage) -> i64| {
            let amounts = measured.iter().flatten().map(|container| (container.name.clone(), amount(container)));
            amounts.collect::<Amounts>()
        };
        let declared = |annotation: &str| parse_usage_annotation(pod, pod.metadata.annotations.get(annotation)?);
        let cpu = declared(CPU_ANNOTATION);
        let memory = declared(MEMORY_ANNOTATION);
        let (time, window) = match oldest {
            Some(oldest) if cpu.is_none() && memory.is_none() => {
                (timestamp_from_nanos(oldest.measured_at), nanos(oldest.window_nanos))
            }
            None if cpu.is_none() && memory.is_none() => return None,
            _ => (now, reading.window),
        };
        Some(Self {
            time,
            window,
            cpu: cpu.map_or_else(
                || cap_at_cpu_limits(pod, amounts(|container| container.cpu_nanos)),
                |declared| {
                    declared.into_iter().map(|(name, milli)| (name, milli.saturating_mul(NANOS_PER_MILLI))).collect()
                },
            ),
            memory: memory.map_or_else(
                || amounts(|container| container.memory_bytes),
                |declared| declared.into_iter().map(|(name, milli)| (name, milli / 1_000)).collect(),
            ),
        })
    }

    /// Returns the usage in Kubernetes' form.
    pub fn metrics(&self, pod: &Pod, now: Timestamp) -> Metrics {
        let mut containers = BTreeMap::<&str, BTreeMap<String, Quantity>>::new();
        let cpu = self.cpu.iter().map(|(name, amount)| (name, "cpu", cpu(*amount)));
        let memory = self.memory.iter().map(|(name, amount)| (name, "memory", memory(*amount)));
        for (name, resource, amount) in cpu.chain(memory) {
            containers.entry(name).or_default().insert(resource.to_owned(), amount);
        }
        let containers = containers.into_iter().map(|(name, usage)| ContainerMetrics { name: name.to_owned(), usage });
        Metrics {
            metadata: metadata(&pod.metadata, now),
            timestamp: Time::from_timestamp(self.time),
            window: self.window,
            containers: containers.collect(),
            usage: BTreeMap::new(),
        }
    }
}

/// Returns the usage of a node: the sum over its pods. Returns `None` if the kubelet did not respond.
pub fn node_usage<'a>(
    node: &Node,
    pods: impl Iterator<Item = &'a Pod>,
    reading: &Reading,
    now: Timestamp,
) -> Option<Metrics> {
    reading.containers.as_ref()?;
    let pods: Vec<PodUsage> = pods.filter_map(|pod| PodUsage::from_reading(pod, reading, now)).collect();
    let sum = |amounts: fn(&PodUsage) -> &Amounts| {
        pods.iter().flat_map(|pod| amounts(pod).values()).fold(0_i64, |sum, amount| sum.saturating_add(*amount))
    };
    let usage = [("cpu", cpu(sum(|pod| &pod.cpu))), ("memory", memory(sum(|pod| &pod.memory)))];
    Some(Metrics {
        metadata: metadata(&node.metadata, now),
        timestamp: Time::from_timestamp(now),
        window: reading.window,
        containers: Vec::new(),
        usage: usage.map(|(name, amount)| (name.to_owned(), amount)).into(),
    })
}

/// Returns the metadata of a metrics object. As in Kubernetes, it has the labels of the measured object, and its
/// creation timestamp is the time of the request.
fn metadata(source: &ObjectMeta, now: Timestamp) -> ObjectMeta {
    ObjectMeta {
        name: source.name.clone(),
        namespace: source.namespace.clone(),
        labels: source.labels.clone(),
        creation_timestamp: Time::from_timestamp(now),
        ..ObjectMeta::default()
    }
}

/// Returns the measurements of a pod's running containers, or `None` if any container has no measurement yet.
fn measured<'a>(pod: &Pod, containers: &'a [ContainerUsage]) -> Option<Vec<&'a ContainerUsage>> {
    let statuses = pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses);
    let mut running = statuses.filter(|status| status.state.running.is_some()).peekable();
    running.peek()?;
    let find = |name: &str| {
        containers.iter().find(|container| container.pod_uid == pod.metadata.uid && container.name == name)
    };
    running.map(|status| find(&status.name)).collect()
}

/// Caps each container's CPU usage at its limit.
fn cap_at_cpu_limits(pod: &Pod, mut used: Amounts) -> Amounts {
    for container in &pod.spec.containers {
        let limit = container.resources.limits.get("cpu").and_then(quantity::parse);
        let limit = limit.and_then(|limit| i64::try_from(limit.0).ok()).filter(|limit| *limit > 0);
        if let (Some(limit), Some(used)) = (limit, used.get_mut(&container.name)) {
            *used = limit.saturating_mul(NANOS_PER_MILLI).min(*used);
        }
    }
    used
}

/// Parses a usage annotation into milli-units per container. Unlisted containers use 0. Returns `None` if the text is
/// invalid.
fn parse_usage_annotation(pod: &Pod, text: &str) -> Option<Amounts> {
    let containers = &pod.spec.containers;
    let first = containers.first()?.name.as_str();
    let mut amounts: Amounts = containers.iter().map(|container| (container.name.clone(), 0)).collect_map();
    for part in text.split(',').map(str::trim) {
        let (name, amount) = part.split_once('=').unwrap_or((first, part));
        let amount = quantity::parse(&Quantity { string: amount.to_owned() })?;
        *amounts.get_mut(name)? = i64::try_from(amount.0).ok().filter(|amount| *amount >= 0)?;
    }
    Some(amounts)
}

fn cpu(nanos: i64) -> Quantity {
    let string = format!("{nanos}n");
    Quantity { string: squall_proto::canonical(&string).unwrap_or(string) }
}

fn memory(bytes: i64) -> Quantity {
    Quantity { string: quantity::binary(Milli(i128::from(bytes).saturating_mul(1_000))) }
}

fn timestamp_from_nanos(nanos: i64) -> Timestamp {
    Timestamp::from_nanosecond(nanos.into()).unwrap_or(Timestamp::UNIX_EPOCH)
}

fn nanos(nanos: i64) -> Duration {
    Duration::from_nanos(u64::try_from(nanos).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const START: &str = "1970-01-01T00:00:00Z";

    /// Returns a pod with the containers `web` (limited to 500m CPU) and `log`. `running` lists the running containers.
    fn pod(running: &[&str], annotations: serde_json::Value) -> Pod {
        let statuses: Vec<_> =
            running.iter().map(|name| json!({"name": name, "state": {"running": {"startedAt": START}}})).collect();
        serde_json::from_value(json!({
            "metadata": {"name": "a", "namespace": "b", "uid": "u", "labels": {"app": "web"}, "annotations": annotations},
            "spec": {"containers": [{"name": "web", "resources": {"limits": {"cpu": "500m"}}}, {"name": "log"}]},
            "status": {"phase": "Running", "containerStatuses": statuses},
        }))
        .unwrap()
    }

    /// Returns a reading that covers the first 15 s. `measured` has pairs of container name and millicores.
    fn reading(measured: &[(&str, i64)]) -> Reading {
        let usage = |(name, milli): &(&str, i64)| ContainerUsage {
            pod_uid: "u".to_owned(),
            name: (*name).to_owned(),
            measured_at: 15_000_000_000,
            window_nanos: 15_000_000_000,
            cpu_nanos: milli * NANOS_PER_MILLI,
            memory_bytes: 1 << 20,
        };
        Reading { window: Duration::from_secs(15), containers: Some(measured.iter().map(usage).collect()) }
    }

    /// Returns the end time of the measurement in seconds, and a text with the usage of each container.
    fn used(pod: &Pod, reading: &Reading) -> Option<(i64, String)> {
        let now = Timestamp::from_second(20).unwrap();
        let metrics = PodUsage::from_reading(pod, reading, now)?.metrics(pod, now);
        let amounts = |usage: &BTreeMap<String, Quantity>| {
            usage.values().map(|amount| amount.string.clone()).collect::<Vec<_>>().join("/")
        };
        let texts =
            metrics.containers.iter().map(|container| format!("{} {}", container.name, amounts(&container.usage)));
        Some((metrics.timestamp.seconds, texts.collect::<Vec<_>>().join(", ")))
    }

    #[test]
    fn pod_usage_requires_all_running_containers_measured() {
        let none = json!({});
        for (running, measured, expected) in [
            (&["web", "log"][..], &[("web", 30), ("log", 2)][..], Some("log 2m/1Mi, web 30m/1Mi")),
            (&["web", "log"], &[("web", 30)], None),
            (&["web"], &[("web", 30)], Some("web 30m/1Mi")),
            (&["web"], &[("web", 900)], Some("web 500m/1Mi")),
            (&[], &[("web", 30)], None),
        ] {
            let found = used(&pod(running, none.clone()), &reading(measured));
            assert_eq!(found, expected.map(|text| (15, text.to_owned())), "{running:?} {measured:?}");
        }
        let mut other = pod(&["web"], none);
        other.metadata.uid = "v".to_owned();
        assert_eq!(
            used(&other, &reading(&[("web", 30)])),
            None,
            "the measurement belongs to an earlier pod with the same name"
        );
        other.status.phase = "Succeeded".to_owned();
        assert_eq!(used(&other, &reading(&[])), None);
    }

    #[test]
    fn usage_annotations_override_measurements() {
        let usage_with = |annotations| used(&pod(&["web"], annotations), &reading(&[("web", 30)]));
        assert_eq!(usage_with(json!({CPU_ANNOTATION: "900m"})), Some((20, "log 0, web 900m/1Mi".to_owned())));
        assert_eq!(
            usage_with(json!({CPU_ANNOTATION: "1", MEMORY_ANNOTATION: "log=2Mi"})),
            Some((20, "log 0/2Mi, web 1/0".to_owned()))
        );
        assert_eq!(usage_with(json!({CPU_ANNOTATION: "much"})), Some((15, "web 30m/1Mi".to_owned())));
        let unreachable = Reading { window: Duration::from_secs(15), containers: None };
        assert_eq!(used(&pod(&[], json!({CPU_ANNOTATION: "1"})), &unreachable), Some((20, "log 0, web 1".to_owned())));
    }

    #[test]
    fn usage_annotation_is_parsed_per_container() {
        let pod = pod(&[], json!({}));
        let used = |text: &str| parse_usage_annotation(&pod, text).map(|amounts| (amounts["web"], amounts["log"]));
        assert_eq!(used("300m"), Some((300, 0)));
        assert_eq!(used("web=1.5, log=10m"), Some((1_500, 10)));
        assert_eq!(used("log=10m"), Some((0, 10)));
        for bad in ["much", "db=10m", "-1"] {
            assert_eq!(used(bad), None, "{bad}");
        }
    }

    #[test]
    fn node_usage_is_sum_of_pod_usage() {
        let now = Timestamp::UNIX_EPOCH;
        let pods = [pod(&["web"], json!({})), pod(&[], json!({CPU_ANNOTATION: "2"}))];
        let node = Node::default();
        let metrics = node_usage(&node, pods.iter(), &reading(&[("web", 30)]), now).unwrap();
        assert_eq!((metrics.usage["cpu"].string.as_str(), metrics.usage["memory"].string.as_str()), ("2030m", "1Mi"));
        let idle = node_usage(&node, [].iter(), &reading(&[]), now).unwrap();
        assert_eq!((idle.usage["cpu"].string.as_str(), idle.usage["memory"].string.as_str()), ("0", "0"));
        assert_eq!(node_usage(&node, pods.iter(), &Reading::default(), now), None, "the kubelet did not respond");
    }
}

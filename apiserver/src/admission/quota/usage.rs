//! Computes how much of the quota-limited resources an object uses.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;
use squall_api::core::v1::{Pod, Service};
use squall_api::kinds::pod_spec::{has_resources, pod_limits, pod_requests, spec_during_resize};
use squall_api::kinds::{SchemaDefinedObject, is_pod_terminal};
use squall_api::quantity::{self, Milli, Quantity};
use squall_api::timing::shifted;
use squall_api::{Kind, Object};

/// Amounts by resource name.
pub type Amounts = BTreeMap<String, Milli>;

/// Returns the object's quota usage. As in Kubernetes, events do not count. A pod that is terminal or past its deletion
/// deadline counts only toward `count/pods`.
#[must_use]
pub fn usage(object: &Object, now: Timestamp) -> Amounts {
    let kind = object.kind();
    let mut used = Amounts::new();
    if kind == Kind::Event {
        return used;
    }
    let one = Milli(1_000);
    used.insert(format!("count/{}", kind.info().plural_group()), one);
    match object {
        Object::Pod(pod) if !is_pod_terminal(pod) && !is_overdue(pod, now) => add_pod(pod, &mut used),
        Object::Service(service) => add_service(service, &mut used),
        Object::Kept(claim) if claim.kind().name() == "PersistentVolumeClaim" => add_claim(claim, &mut used),
        Object::ConfigMap(_) | Object::Secret(_) | Object::ReplicationController(_) | Object::ResourceQuota(_) => {
            used.insert(kind.info().plural.to_owned(), one);
        }
        _ => {}
    }
    used
}

/// Returns whether the pod is past its deletion deadline. Such a pod stops counting against the quota, because a pod on
/// a lost node is never removed and would block its replacement. Like Kubernetes, this function adds the grace period
/// to `deletionTimestamp`, although that timestamp already includes the grace period.
fn is_overdue(pod: &Pod, now: Timestamp) -> bool {
    let meta = &pod.metadata;
    let deadline = meta.deletion_timestamp.zip(meta.deletion_grace_period_seconds);
    deadline.is_some_and(|(time, grace)| now > shifted(time.timestamp(), grace))
}

fn add_pod(pod: &Pod, used: &mut Amounts) {
    used.insert("pods".to_owned(), Milli(1_000));
    let resizing = spec_during_resize(pod);
    let spec = resizing.as_ref().unwrap_or(&pod.spec);
    add_requirements(pod_requests(spec, &[]), pod_limits(spec), used);
}

/// Adds requests and limits under the resource names that quotas use.
fn add_requirements<'a>(
    requests: impl IntoIterator<Item = (&'a str, Milli)>,
    limits: impl IntoIterator<Item = (&'a str, Milli)>,
    used: &mut Amounts,
) {
    for (name, amount) in requests {
        used.insert(format!("requests.{name}"), amount);
        if is_native(name) {
            used.insert(name.to_owned(), amount);
        }
    }
    for (name, amount) in limits.into_iter().filter(|(name, _)| is_native(name)) {
        used.insert(format!("limits.{name}"), amount);
    }
}

/// Whether the resource is built in, such as `cpu`, and not an extended resource, such as `example.com/gpu`.
fn is_native(resource: &str) -> bool {
    !resource.contains('/')
}

fn amounts(list: &BTreeMap<String, Quantity>) -> impl Iterator<Item = (&str, Milli)> {
    list.iter().filter_map(|(name, amount)| Some((name.as_str(), quantity::parse(amount)?)))
}

/// Adds a claim's usage, both in total and for its storage class. As in Kubernetes, the size is the larger of the
/// requested and the allocated storage.
fn add_claim(claim: &SchemaDefinedObject, used: &mut Amounts) {
    let text = |path| claim.at(path).and_then(Value::as_str).unwrap_or_default().to_owned();
    let amount = |path| quantity::parse(&Quantity { string: text(path) }).unwrap_or_default();
    let size = amount("spec.resources.requests.storage").max(amount("status.allocatedResources.storage"));
    let beta_annotation = claim.metadata.annotations.get("volume.beta.kubernetes.io/storage-class");
    let class = beta_annotation.cloned().unwrap_or_else(|| text("spec.storageClassName"));
    let class_prefix = (!class.is_empty()).then(|| format!("{class}.storageclass.storage.k8s.io/"));
    for prefix in std::iter::once(String::new()).chain(class_prefix) {
        used.insert(format!("{prefix}persistentvolumeclaims"), Milli(1_000));
        used.insert(format!("{prefix}requests.storage"), size);
    }
}

fn add_service(service: &Service, used: &mut Amounts) {
    let count = |number: usize| Milli(i128::try_from(number).unwrap_or(i128::MAX).saturating_mul(1_000));
    let spec = &service.spec;
    used.insert("services".to_owned(), count(1));
    // Kubernetes: without automatic node port allocation, a load balancer only uses the node ports that it specifies.
    let node_ports = match spec.r#type.as_str() {
        "LoadBalancer" if spec.allocate_load_balancer_node_ports == Some(false) => {
            spec.ports.iter().filter(|port| port.node_port != 0).count()
        }
        "LoadBalancer" | "NodePort" => spec.ports.len(),
        _ => 0,
    };
    used.insert("services.nodeports".to_owned(), count(node_ports));
    used.insert("services.loadbalancers".to_owned(), count(usize::from(spec.r#type == "LoadBalancer")));
}

/// For each resource in the quota, lists the containers that do not specify an amount. Kubernetes: if a quota limits
/// CPU or memory, every container must specify an amount, unless the pod has pod-level resources.
#[must_use]
pub fn unspecified<'a>(pod: &Pod, limited: impl Iterator<Item = &'a String>) -> BTreeMap<String, Vec<String>> {
    const REQUIRED_RESOURCES: [&str; 6] =
        ["cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory"];
    let required: Vec<&String> = limited.filter(|name| REQUIRED_RESOURCES.contains(&name.as_str())).collect();
    let mut missing = BTreeMap::<String, Vec<String>>::new();
    if has_resources(&pod.spec) {
        return missing;
    }
    for container in pod.spec.containers.iter().chain(&pod.spec.init_containers) {
        let requests = amounts(&container.resources.requests);
        let limits = amounts(&container.resources.limits);
        let mut given = Amounts::new();
        add_requirements(requests, limits, &mut given);
        for resource in required.iter().filter(|resource| !given.contains_key(resource.as_str())) {
            missing.entry((*resource).clone()).or_default().push(container.name.clone());
        }
    }
    for containers in missing.values_mut() {
        containers.sort();
        containers.dedup();
    }
    missing
}

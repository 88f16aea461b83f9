//! Reduces the number of pods to simulate. Most pods outside the diagnosed workloads matter only because they take up
//! room on a node. Such pods are merged, for each node and priority, into one *aggregate* pod. The aggregate requests
//! the sum of their resources.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::{Container, PersistentVolumeClaim, Pod, PodAffinityTerm, Taint, Toleration};
use squall_api::kinds::pod_spec::{pod_requests, spec_during_resize};
use squall_api::kinds::{OneKind, is_pod_terminal};
use squall_api::labels::Selector;
use squall_api::quantity::{self, Milli, Quantity};
use squall_api::{Kind, Object};
use squall_collections::CollectMap;

use crate::objects::{claims, containers, described_pod};

/// The namespace of the aggregate pods.
pub const AGGREGATE_NAMESPACE: &str = "squall-other-pods";
/// One pod, as an amount of the resource `pods`.
const ONE_POD: Milli = Milli(1_000);

/// Returns a smaller set of pods that replaces `pods`.
///
/// Merging leaves fewer pods on a node. The node's pod capacity in `environment` is lowered to match, so that the node
/// gains no free slots. `involved` has the workloads and pods that the simulation copies in full.
pub fn reduce(pods: Vec<Pod>, involved: &[Object], environment: &mut [Object]) -> Vec<Pod> {
    let interests = Interests::of(involved, environment);
    let mut kept = Vec::new();
    let mut totals: BTreeMap<(String, i32), BTreeMap<String, Milli>> = BTreeMap::new();
    let mut saved: BTreeMap<String, Milli> = BTreeMap::new();
    for pod in pods {
        if interests.includes(&pod) {
            kept.push(pod);
        } else if !pod.spec.node_name.is_empty() && !is_pod_terminal(&pod) {
            let group = (pod.spec.node_name.clone(), pod.spec.priority.unwrap_or_default());
            if totals.contains_key(&group) {
                add(&mut saved, &pod.spec.node_name, ONE_POD);
            }
            let total = totals.entry(group).or_default();
            let spec = spec_during_resize(&pod).unwrap_or(pod.spec);
            pod_requests(&spec, &[]).into_iter().for_each(|(resource, amount)| add(total, resource, amount));
        }
    }
    let mut tolerations = BTreeMap::new();
    for object in environment {
        let Object::Node(node) = object else { continue };
        // An aggregate pod tolerates exactly its node's current taints, because the real pods have survived those
        // taints. If a fix adds a taint, the pod can still be evicted.
        let tolerate = |taint: &Taint| Toleration {
            key: taint.key.clone(),
            operator: "Exists".to_owned(),
            ..Toleration::default()
        };
        tolerations.insert(node.metadata.name.clone(), node.spec.taints.iter().map(tolerate).collect::<Vec<_>>());
        if let Some(saved) = saved.get(&node.metadata.name)
            && let Some(capacity) = node.status.allocatable.get_mut("pods")
        {
            *capacity = to_quantity(quantity::parse(capacity).unwrap_or_default().minus(*saved).max(Milli(0)));
        }
    }
    for (index, ((node, priority), requests)) in totals.into_iter().enumerate() {
        let mut pod = aggregate(index, node, priority, requests);
        pod.spec.tolerations = tolerations.get(&pod.spec.node_name).cloned().unwrap_or_default();
        kept.push(pod);
    }
    kept
}

fn add(totals: &mut BTreeMap<String, Milli>, name: &str, amount: Milli) {
    let total = totals.entry(name.to_owned()).or_default();
    *total = total.plus(amount);
}

fn to_quantity(amount: Milli) -> Quantity {
    Quantity { string: quantity::decimal(amount) }
}

fn aggregate(index: usize, node: String, priority: i32, requests: BTreeMap<String, Milli>) -> Pod {
    let mut container = Container { name: "total".to_owned(), image: "none".to_owned(), ..Container::default() };
    container.resources.requests = requests.into_iter().map(|(name, amount)| (name, to_quantity(amount))).collect_map();
    container.resources.limits = container.resources.requests.clone();
    let mut pod = Pod::default();
    pod.metadata.name = format!("other-pods-{index}");
    pod.metadata.uid.clone_from(&pod.metadata.name);
    AGGREGATE_NAMESPACE.clone_into(&mut pod.metadata.namespace);
    pod.spec.node_name = node;
    pod.spec.priority = Some(priority);
    pod.spec.containers = vec![container];
    "Running".clone_into(&mut pod.status.phase);
    pod
}

/// The ways in which another pod can affect the *involved* pods, other than by using up resources. The involved pods
/// are those that are copied in full.
#[derive(Default)]
struct Interests {
    /// The selectors of required affinity terms and of topology spread constraints, by their [`scope`] and text.
    selectors: BTreeMap<(Option<String>, String), Selector>,
    /// The namespaces and labels of the involved pods. Another pod's anti-affinity may select them.
    labels: BTreeSet<(String, BTreeMap<String, String>)>,
    host_ports: BTreeSet<i32>,
    /// The claims, by namespace.
    claims: BTreeMap<String, BTreeSet<String>>,
    /// The namespaces in which a quota counts the pods.
    quota_namespaces: BTreeSet<String>,
}

impl Interests {
    fn of(involved: &[Object], environment: &[Object]) -> Self {
        let mut interests = Self::default();
        for pod in involved.iter().filter_map(described_pod) {
            let affinity = pod.spec.affinity.iter().flat_map(|affinity| &affinity.pod_affinity);
            let affinity = affinity.flat_map(|affinity| &affinity.required_during_scheduling_ignored_during_execution);
            let terms = affinity.chain(anti_affinity(&pod)).map(|term| (scope(term, &pod), &term.label_selector));
            let spread = pod
                .spec
                .topology_spread_constraints
                .iter()
                .map(|constraint| (Some(&pod.metadata.namespace), &constraint.label_selector));
            for (scope, selector) in terms.chain(spread) {
                let selector = Selector::from_label_selector(selector.as_ref());
                interests.selectors.extend(selector.map(|selector| ((scope.cloned(), selector.to_string()), selector)));
            }
            interests.host_ports.extend(host_ports(&pod));
            interests.claims.entry(pod.metadata.namespace.clone()).or_default().extend(claims(&pod));
            interests.labels.insert((pod.metadata.namespace, pod.metadata.labels));
        }
        for claim in involved.iter().filter(|object| object.kind() == PersistentVolumeClaim::kind()) {
            interests.claims.entry(claim.meta().namespace.clone()).or_default().insert(claim.meta().name.clone());
        }
        let quotas = environment.iter().filter(|object| object.kind() == Kind::ResourceQuota);
        interests.quota_namespaces = quotas.map(|quota| quota.meta().namespace.clone()).collect();
        interests
    }

    /// Returns whether the pod must be copied individually instead of being merged.
    fn includes(&self, pod: &Pod) -> bool {
        let meta = &pod.metadata;
        let covers = |scope: Option<&String>, namespace: &String| scope.is_none_or(|scope| scope == namespace);
        let repels = |term: &PodAffinityTerm| {
            let Some(selector) = Selector::from_label_selector(term.label_selector.as_ref()) else { return false };
            self.labels
                .iter()
                .any(|(namespace, labels)| covers(scope(term, pod), namespace) && selector.matches(labels))
        };
        let mut selectors = self.selectors.iter().filter(|((scope, _), _)| covers(scope.as_ref(), &meta.namespace));
        self.quota_namespaces.contains(&meta.namespace)
            || selectors.any(|(_, selector)| selector.matches(&meta.labels))
            || anti_affinity(pod).any(repels)
            || host_ports(pod).any(|port| self.host_ports.contains(&port))
            || self.claims.get(&meta.namespace).is_some_and(|used| claims(pod).any(|claim| used.contains(&claim)))
    }
}

/// Returns the namespace in which an affinity term applies. By default, that is the namespace of `pod`. Returns `None`
/// if the term specifies its own namespaces.
fn scope<'a>(term: &PodAffinityTerm, pod: &'a Pod) -> Option<&'a String> {
    (term.namespaces.is_empty() && term.namespace_selector.is_none()).then_some(&pod.metadata.namespace)
}

fn anti_affinity(pod: &Pod) -> impl Iterator<Item = &PodAffinityTerm> {
    let rules = pod.spec.affinity.iter().flat_map(|affinity| &affinity.pod_anti_affinity);
    rules.flat_map(|rules| &rules.required_during_scheduling_ignored_during_execution)
}

fn host_ports(pod: &Pod) -> impl Iterator<Item = i32> {
    let ports = containers(&pod.spec).flat_map(|container| &container.ports);
    ports.map(|port| if pod.spec.host_network { port.container_port } else { port.host_port }).filter(|port| *port > 0)
}

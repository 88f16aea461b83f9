//! Builds the daemon pod for a node, and finds the node that a pod targets.

use squall_api::apps::v1::DaemonSet;
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{Pod, PodSpec, Toleration};
use squall_api::{meta, node_affinity};

/// The template generation is stored in two places. This pod label holds the generation that the pod was created from.
/// The DaemonSet annotation below holds the latest generation.
const GENERATION_LABEL: &str = "pod-template-generation";
const GENERATION_ANNOTATION: &str = "deprecated.daemonset.template.generation";

/// The taints that every daemon pod tolerates, so that it stays on unhealthy nodes and starts on nodes that other pods
/// avoid.
const TOLERATED_TAINTS: [(&str, &str); 6] = [
    ("node.kubernetes.io/not-ready", "NoExecute"),
    ("node.kubernetes.io/unreachable", "NoExecute"),
    ("node.kubernetes.io/disk-pressure", "NoSchedule"),
    ("node.kubernetes.io/memory-pressure", "NoSchedule"),
    ("node.kubernetes.io/pid-pressure", "NoSchedule"),
    ("node.kubernetes.io/unschedulable", "NoSchedule"),
];
/// A host-network pod also tolerates this taint, because it may be the pod that sets up the network.
const TOLERATED_ON_HOST_NETWORK: (&str, &str) = ("node.kubernetes.io/network-unavailable", "NoSchedule");

/// Returns the template's spec with the daemon pod tolerations added.
pub fn with_daemon_tolerations(template: &PodSpec) -> PodSpec {
    let mut spec = template.clone();
    let on_host = spec.host_network.then_some(TOLERATED_ON_HOST_NETWORK);
    for (key, effect) in TOLERATED_TAINTS.into_iter().chain(on_host) {
        let toleration = Toleration {
            key: key.to_owned(),
            operator: "Exists".to_owned(),
            effect: effect.to_owned(),
            ..Toleration::default()
        };
        // A matching toleration in the template may have a time limit. Remove the limit.
        let mut is_present = false;
        for existing in &mut spec.tolerations {
            if (&existing.key, &existing.operator, &existing.value, &existing.effect)
                == (&toleration.key, &toleration.operator, &toleration.value, &toleration.effect)
            {
                existing.toleration_seconds = None;
                is_present = true;
            }
        }
        if !is_present {
            spec.tolerations.push(toleration);
        }
    }
    spec
}

/// The latest pod template of a DaemonSet.
pub struct LatestTemplate<'a> {
    set: &'a DaemonSet,
    /// The pod spec, including the daemon pod tolerations.
    pub spec: PodSpec,
    /// The revision hash, which is set as a label on the pods.
    hash: String,
    /// The template generation, if the apiserver tracks it.
    generation: Option<String>,
}

impl<'a> LatestTemplate<'a> {
    /// Returns the template of a DaemonSet whose current revision has `hash`.
    pub fn new(set: &'a DaemonSet, hash: &str) -> Self {
        let generation = set.metadata.annotations.get(GENERATION_ANNOTATION).filter(|text| text.parse::<i64>().is_ok());
        let spec = with_daemon_tolerations(&set.spec.template.spec);
        Self { set, spec, hash: hash.to_owned(), generation: generation.cloned() }
    }

    /// Builds the pod for a node.
    pub fn pod_for(&self, node: &str) -> Pod {
        let template = &self.set.spec.template.metadata;
        let mut pod = Pod { spec: self.spec.clone(), ..Pod::default() };
        node_affinity::pin(&mut pod.spec, node);
        pod.metadata.generate_name = format!("{}-", self.set.metadata.name);
        pod.metadata.namespace.clone_from(&self.set.metadata.namespace);
        pod.metadata.labels.clone_from(&template.labels);
        pod.metadata.labels.insert(REVISION_LABEL.to_owned(), self.hash.clone());
        pod.metadata.labels.extend(self.generation.clone().map(|number| (GENERATION_LABEL.to_owned(), number)));
        pod.metadata.annotations.clone_from(&template.annotations);
        pod.metadata.finalizers.clone_from(&template.finalizers);
        pod.metadata.owner_references.push(meta::controller_reference(self.set));
        pod
    }

    /// Returns whether a pod was created from this template, by comparing the hash or the generation.
    pub fn matches(&self, pod: &Pod) -> bool {
        let label = |name: &str| pod.metadata.labels.get(name);
        label(REVISION_LABEL) == Some(&self.hash)
            || self.generation.is_some() && label(GENERATION_LABEL) == self.generation.as_ref()
    }
}

/// Returns the node that a pod is bound to or, if it is not bound yet, the node that it targets.
pub fn node_of(pod: &Pod) -> Option<&str> {
    match pod.spec.node_name.as_str() {
        "" => node_affinity::pinned_to(&pod.spec),
        name => Some(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn daemon_tolerations_are_added_without_time_limit() {
        let time_limited = json!({"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute",
            "tolerationSeconds": 300});
        let custom = json!({"key": "gpu", "operator": "Exists"});
        let template: PodSpec = serde_json::from_value(json!({"tolerations": [time_limited, custom]})).unwrap();
        let spec = with_daemon_tolerations(&template);
        assert_eq!(spec.tolerations.len(), 7);
        assert_eq!(spec.tolerations[0].toleration_seconds, None);
        assert_eq!(spec.tolerations[1].key, "gpu");
        assert_eq!(with_daemon_tolerations(&spec), spec);
        assert_eq!(with_daemon_tolerations(&PodSpec { host_network: true, ..template }).tolerations.len(), 8);
    }

    #[test]
    fn pod_matches_template_by_hash_or_generation() {
        let set = |generation: &str| -> DaemonSet {
            serde_json::from_value(json!({"metadata": {"annotations": {GENERATION_ANNOTATION: generation}}})).unwrap()
        };
        let pod = |hash: &str, generation: &str| -> Pod {
            serde_json::from_value(
                json!({"metadata": {"labels": {REVISION_LABEL: hash, GENERATION_LABEL: generation}}}),
            )
            .unwrap()
        };
        let matches = |set: DaemonSet, pod: &Pod| LatestTemplate::new(&set, "h2").matches(pod);
        assert!(matches(set("3"), &pod("h2", "1")), "a rolled-back template has its old hash");
        assert!(matches(set("3"), &pod("", "3")));
        assert!(!matches(set("3"), &pod("h1", "1")));
        assert!(!matches(set("none"), &pod("h1", "none")));
    }

    #[test]
    fn unbound_pod_targets_its_pinned_node() {
        let mut pod = LatestTemplate::new(&DaemonSet::default(), "h").pod_for("kubelet-0");
        assert_eq!(node_of(&pod), Some("kubelet-0"));
        pod.spec.node_name = "kubelet-1".to_owned();
        assert_eq!(node_of(&pod), Some("kubelet-1"));
        assert_eq!(node_of(&Pod::default()), None);
    }
}

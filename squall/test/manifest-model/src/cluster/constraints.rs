//! Reads a workload's scheduling constraints from its manifest alone, without looking at any cluster.

use squall_api::core::v1::PodAffinityTerm;
use squall_api::limits::rounded_up;
use squall_lab::scenario::WorkloadKind;

use super::shape::HOSTNAME_LABEL;
use crate::spec::{Strategy, WorkloadSpec};

/// The taint of a node that does not respond.
const UNREACHABLE_TAINT: &str = "node.kubernetes.io/unreachable";

/// The part of a cluster to which a workload is restricted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pin {
    /// One node.
    Node,
    /// One zone.
    Zone,
}

/// The part of a cluster that can hold at most one pod of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exclusion {
    /// At most one pod per node, because of a host port or required anti-affinity.
    Node,
    /// At most one pod per zone, because of required anti-affinity.
    Zone,
}

/// What keeps a new pod away from the node or zone of an old pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SurgeConflict {
    /// Both pods need this host port.
    HostPort(i32),
    /// The required anti-affinity term with this index.
    AntiAffinity(usize),
}

impl WorkloadSpec {
    /// Returns the node or zone restriction in the pod template.
    #[must_use]
    pub fn restriction(&self) -> Option<Pin> {
        let pod = self.pod();
        let affinity = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let required =
            affinity.and_then(|affinity| affinity.required_during_scheduling_ignored_during_execution.as_ref());
        // Several terms are alternatives, so only a single term can pin the pods.
        let terms = required.map(|required| required.node_selector_terms.as_slice()).filter(|terms| terms.len() == 1);
        let expressions = terms.into_iter().flatten().flat_map(|term| &term.match_expressions);
        let single = expressions.filter(|expression| expression.operator == "In" && expression.values.len() == 1);
        let keys: Vec<&String> = pod.node_selector.keys().chain(single.map(|expression| &expression.key)).collect();
        if !pod.node_name.is_empty() || keys.iter().any(|key| *key == HOSTNAME_LABEL) {
            return Some(Pin::Node);
        }
        keys.iter().any(|key| is_zone_label(key)).then_some(Pin::Zone)
    }

    /// Returns the workload's limit of one pod per node or per zone; `None` if it has no such limit.
    #[must_use]
    pub fn exclusion(&self) -> Option<Exclusion> {
        if self.self_anti_affinity().any(|(_, term)| is_zone_label(&term.topology_key)) {
            return Some(Exclusion::Zone);
        }
        (self.self_anti_affinity().next().is_some() || self.host_port().is_some()).then_some(Exclusion::Node)
    }

    /// Finds the toleration that keeps the pods on a dead node. Returns its index and its duration in seconds. A
    /// duration of `None` means forever.
    #[must_use]
    pub fn dead_node_toleration(&self) -> Option<(usize, Option<i64>)> {
        // Kubernetes uses the first toleration that matches a taint.
        let mut tolerations = self.pod().tolerations.iter().enumerate();
        let found = tolerations.find(|(_, toleration)| {
            ["", UNREACHABLE_TAINT].contains(&toleration.key.as_str())
                && ["", "NoExecute"].contains(&&*toleration.effect)
        });
        found.map(|(index, toleration)| (index, toleration.toleration_seconds))
    }

    /// Returns a host port that each pod needs.
    #[must_use]
    pub fn host_port(&self) -> Option<i32> {
        let ports = self.running_containers().flat_map(|container| &container.ports);
        let mut numbers = ports.map(|port| if self.pod().host_network { port.container_port } else { port.host_port });
        numbers.find(|number| *number != 0)
    }

    /// Returns the required anti-affinity terms that keep the workload's own pods apart, with their indexes.
    pub fn self_anti_affinity(&self) -> impl Iterator<Item = (usize, &PodAffinityTerm)> {
        let anti_affinity = self.pod().affinity.iter().filter_map(|affinity| affinity.pod_anti_affinity.as_ref());
        let terms = anti_affinity.flat_map(|anti| &anti.required_during_scheduling_ignored_during_execution);
        terms.enumerate().filter(|(_, term)| {
            let is_in_namespace = term.namespaces.is_empty()
                || term.namespace_selector.is_some()
                || term.namespaces.contains(&self.object.namespace);
            let excludes_own =
                term.mismatch_label_keys.iter().any(|key| self.template.metadata.labels.contains_key(key));
            is_in_namespace && !excludes_own && self.is_selected_by(term.label_selector.as_ref())
        })
    }

    /// Whether an affinity term applies only between pods of one version. This is assumed if `matchLabelKeys` names a
    /// label outside the workload's selector, such as `pod-template-hash`. Such a label may change with each version.
    #[must_use]
    pub fn is_per_release(&self, term: &PodAffinityTerm) -> bool {
        term.match_label_keys.iter().any(|key| !self.fields.selector.match_labels.contains_key(key))
    }

    /// Returns what keeps a new pod away from an old pod. An anti-affinity term that applies only between pods of one
    /// version is ignored.
    #[must_use]
    pub fn surge_conflict(&self) -> Option<SurgeConflict> {
        let term = self.self_anti_affinity().find(|(_, term)| !self.is_per_release(term));
        term.map(|(index, _)| SurgeConflict::AntiAffinity(index))
            .or_else(|| self.host_port().map(SurgeConflict::HostPort))
    }

    /// Whether a rollout waits for a new pod to be available before it removes any old pod.
    #[must_use]
    pub fn needs_surge(&self) -> bool {
        if self.kind == WorkloadKind::DaemonSet && self.strategy == Strategy::InPlace {
            return rounded_up(&self.fields.update.max_surge, 1) > 0;
        }
        self.limits().is_some_and(|limits| limits.max_unavailable == 0)
    }

    /// Returns the required and preferred pod affinity terms whose topology is a single node.
    pub(crate) fn same_node_terms(&self) -> impl Iterator<Item = &PodAffinityTerm> {
        let affinity = self.pod().affinity.iter().filter_map(|affinity| affinity.pod_affinity.as_ref());
        let terms = affinity.flat_map(|affinity| {
            let preferred = affinity.preferred_during_scheduling_ignored_during_execution.iter();
            let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
            affinity.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
        });
        terms.filter(|term| term.topology_key == HOSTNAME_LABEL)
    }
}

/// Whether `key` is the current or the deprecated node label for zones.
#[must_use]
pub fn is_zone_label(key: &str) -> bool {
    key.ends_with("/zone")
}

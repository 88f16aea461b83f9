//! Required affinity and anti-affinity between pods.

use squall_api::core::v1::{Node, Pod, PodAffinityTerm, PodSpec};
use squall_api::labels::Selector;
use squall_api::metav1::v1::{LabelSelector, ObjectMeta};

use crate::label;

/// How much of a pod's affinity terms is already resolved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Terms {
    /// The apiserver has merged the label keys into the label selector, and the scheduler has added the namespaces that
    /// the namespace selector matches to the list of namespaces.
    Resolved,
    /// The terms may come from a template. Their label keys apply, and a namespace selector is assumed to match.
    AsWritten,
}

impl Terms {
    /// Returns whether a term of the pod `owner` selects the pod `other`.
    #[must_use]
    pub fn selects(self, term: &PodAffinityTerm, owner: &ObjectMeta, other: &ObjectMeta) -> bool {
        let is_in_scope = match &term.namespace_selector {
            Some(selector) => self == Self::AsWritten || is_empty(selector),
            None => term.namespaces.is_empty() && owner.namespace == other.namespace,
        };
        let shares = |key: &String| owner.labels.get(key).map(|own| other.labels.get(key) == Some(own));
        let satisfies_label_keys = || {
            term.match_label_keys.iter().filter_map(shares).all(|is_same| is_same)
                && term.mismatch_label_keys.iter().filter_map(shares).all(|is_same| !is_same)
        };
        (is_in_scope || term.namespaces.contains(&other.namespace))
            && Selector::from_label_selector(term.label_selector.as_ref())
                .is_some_and(|selector| selector.matches(&other.labels))
            && (self == Self::Resolved || satisfies_label_keys())
    }

    /// Returns the required anti-affinity terms of `owner` that select `other`. The two pods cannot share a domain of
    /// such a term.
    pub fn repelling<'a>(self, owner: &'a Pod, other: &Pod) -> impl Iterator<Item = &'a PodAffinityTerm> {
        anti_affinity_terms(&owner.spec).iter().filter(move |term| self.selects(term, &owner.metadata, &other.metadata))
    }

    /// Returns whether `other` is a *companion* of `pod`: it matches all required affinity terms of `pod`. A pod that
    /// matches only some of the terms satisfies none of them.
    #[must_use]
    pub fn is_companion(self, pod: &Pod, other: &Pod) -> bool {
        affinity_terms(&pod.spec).iter().all(|term| self.selects(term, &pod.metadata, &other.metadata))
    }

    /// Returns the first required affinity term of a pod that a node does not satisfy.
    ///
    /// `has_companion` tells whether a [companion](Self::is_companion) runs on a node that has a label. It gets the key
    /// of the label, and its value or `None` for any value.
    pub fn unmet_affinity<'a>(
        self,
        pod: &'a Pod,
        node: &Node,
        has_companion: impl Fn(&str, Option<&str>) -> bool,
    ) -> Option<&'a PodAffinityTerm> {
        let terms = affinity_terms(&pod.spec);
        if let Some(term) = terms.iter().find(|term| label(node, &term.topology_key).is_none()) {
            return Some(term);
        }
        let unmet = terms.iter().find(|term| !has_companion(&term.topology_key, label(node, &term.topology_key)))?;
        // As in Kubernetes, a pod that is its own companion can be scheduled anywhere while it has no other. Otherwise
        // the first pod of such a group could never be scheduled.
        let is_first = self.is_companion(pod, pod) && !terms.iter().any(|term| has_companion(&term.topology_key, None));
        (!is_first).then_some(unmet)
    }
}

/// Returns the required affinity terms of a pod.
#[must_use]
pub fn affinity_terms(spec: &PodSpec) -> &[PodAffinityTerm] {
    let affinity = spec.affinity.as_ref().and_then(|affinity| affinity.pod_affinity.as_ref());
    affinity.map_or(&[], |affinity| &affinity.required_during_scheduling_ignored_during_execution)
}

/// Returns the required anti-affinity terms of a pod.
#[must_use]
pub fn anti_affinity_terms(spec: &PodSpec) -> &[PodAffinityTerm] {
    let affinity = spec.affinity.as_ref().and_then(|affinity| affinity.pod_anti_affinity.as_ref());
    affinity.map_or(&[], |affinity| &affinity.required_during_scheduling_ignored_during_execution)
}

/// Returns whether a selector has no requirements, and so matches everything.
#[must_use]
pub fn is_empty(selector: &LabelSelector) -> bool {
    selector.match_labels.is_empty() && selector.match_expressions.is_empty()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_terms_as_written_apply_label_keys_and_assume_namespaces() {
        let meta = |namespace: &str, version: &str| -> ObjectMeta {
            from_value(json!({"namespace": namespace, "labels": {"version": version}})).unwrap()
        };
        for (mut term, other, expected) in [
            (json!({}), meta("shop", "2"), [true, true]),
            (json!({}), meta("bank", "1"), [false, false]),
            (json!({"namespaces": ["bank"]}), meta("bank", "1"), [true, true]),
            (json!({"namespaces": ["bank"]}), meta("shop", "1"), [false, false]),
            (json!({"namespaceSelector": {}}), meta("bank", "1"), [true, true]),
            (json!({"namespaceSelector": {"matchLabels": {"team": "a"}}}), meta("bank", "1"), [false, true]),
            (json!({"matchLabelKeys": ["version"]}), meta("shop", "2"), [true, false]),
            (json!({"matchLabelKeys": ["version", "absent"]}), meta("shop", "1"), [true, true]),
            (json!({"mismatchLabelKeys": ["version"]}), meta("shop", "1"), [true, false]),
        ] {
            term["labelSelector"] = json!({});
            let typed = from_value(term.clone()).unwrap();
            let selects = |terms: Terms| terms.selects(&typed, &meta("shop", "1"), &other);
            assert_eq!([Terms::Resolved, Terms::AsWritten].map(selects), expected, "{term} {other:?}");
        }
    }
}

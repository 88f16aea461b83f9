//! Finds the Pod Security policy of each namespace, from its labels in the manifests or from the user's settings.

use std::collections::BTreeMap;

use squall_api::labels::Labels;
use squall_api::pod_security::{ENFORCE_LABEL, LABEL_PREFIX, Policy, Standard};
use squall_manifest_files::target::{Input, Target};

use super::context::Context;
use super::links::LinkedWorkload;
use super::manifests::Manifests;
use crate::reading::documents::namespace_labels_of_application;

/// The key in [`Context::pod_security`] whose level applies to every namespace without its own entry.
pub const ANY_NAMESPACE: &str = "*";

/// The policy of a namespace.
#[derive(Debug, Clone)]
pub struct NamespacePolicy {
    /// The standards to enforce and to warn about. Their versions are capped at the Kubernetes version of the user's
    /// cluster.
    pub policy: Policy,
    /// Whether the enforced standard comes from the user's settings, and not from a label of the namespace.
    pub is_stated: bool,
}

/// Returns the policy of each namespace that has objects or workloads.
pub fn policies(
    manifests: &Manifests,
    workloads: &[LinkedWorkload],
    context: &Context,
) -> BTreeMap<String, NamespacePolicy> {
    let own: BTreeMap<&String, &Labels> =
        manifests.objects_of("Namespace").map(|one| (&one.name, &one.content.metadata.labels)).collect();
    let policy = |name: &String| {
        let of_release = || managed_labels(&manifests.target).filter(|_| *name == manifests.target.namespace);
        let mut labels = own.get(name).copied().cloned().or_else(of_release).unwrap_or_default();
        labels.retain(|key, _| key.starts_with(LABEL_PREFIX));
        let labelled = Policy::from_labels(&labels);
        let stated = context.pod_security.get(name).or_else(|| context.pod_security.get(ANY_NAMESPACE));
        let stated = stated.copied().filter(|_| !labels.contains_key(ENFORCE_LABEL));
        let [enforce, warn] = [stated.unwrap_or(labelled.enforce), labelled.warn].map(|standard| Standard {
            minor: standard.minor.into_iter().chain(context.kubernetes_minor.map(u64::from)).min(),
            ..standard
        });
        NamespacePolicy { policy: Policy { enforce, warn }, is_stated: stated.is_some() }
    };
    let mut all = BTreeMap::new();
    for object in manifests.objects.iter().chain(workloads.iter().map(|workload| &workload.object)) {
        all.entry(object.namespace.clone()).or_insert_with_key(policy);
    }
    all
}

/// Returns the namespace labels from the `managedNamespaceMetadata` of a chart's Argo CD `Application`.
fn managed_labels(target: &Target) -> Option<Labels> {
    let Input::Chart(chart) = &target.input else { return None };
    chart.release_object.as_ref().map(namespace_labels_of_application)
}

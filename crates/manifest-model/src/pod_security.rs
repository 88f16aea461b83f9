//! Finds the Pod Security policy of each namespace, in the manifests or in what the user states.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use squall_api::pod_security::{ENFORCE_LABEL, LABEL_PREFIX, Policy, Standard};
use squall_manifest_files::target::{Document, Input, Target};

use super::context::Context;
use super::links::LinkedWorkload;
use super::manifests::Manifests;

/// The key of a stated level that applies to all other namespaces.
pub const ANY_NAMESPACE: &str = "*";
const LABELS: &str = "/metadata/labels";
/// Where an Argo CD `Application` has the labels of the namespace that it creates.
const MANAGED_LABELS: &str = "/spec/syncPolicy/managedNamespaceMetadata/labels";

/// The policy of a namespace.
#[derive(Debug, Clone)]
pub struct NamespacePolicy {
    /// The standards, at versions that the user's cluster knows.
    pub policy: Policy,
    /// Whether the user has stated the enforced standard, instead of labelling the namespace.
    pub is_stated: bool,
}

type Labels = BTreeMap<String, String>;

/// Returns the policy of each namespace that has objects or workloads.
pub fn policies(
    manifests: &Manifests,
    workloads: &[LinkedWorkload],
    context: &Context,
) -> BTreeMap<String, NamespacePolicy> {
    let own: BTreeMap<&String, &Value> = manifests.objects_of("Namespace").map(|one| (&one.name, &one.json)).collect();
    let policy = |name: &String| {
        let of_release = || {
            let managed = labels_at(&release_object(&manifests.target)?.json, MANAGED_LABELS);
            managed.filter(|_| *name == manifests.target.namespace)
        };
        let labels = own.get(name).map_or_else(of_release, |json| labels_at(json, LABELS)).unwrap_or_default();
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

fn release_object(target: &Target) -> Option<&Document> {
    let Input::Chart(chart) = &target.input else { return None };
    chart.release_object.as_ref()
}

fn labels_at(json: &Value, pointer: &str) -> Option<Labels> {
    let mut labels = Labels::deserialize(json.pointer(pointer)?).ok()?;
    labels.retain(|key, _| key.starts_with(LABEL_PREFIX));
    Some(labels)
}

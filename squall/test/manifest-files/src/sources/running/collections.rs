//! What to read from a cluster.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_objects::ObjectId;

use crate::sources::workload;
use crate::target::{Document, Target};

/// The kinds that are read from the cluster even if the manifests have no such objects, grouped by API version.
const USUAL_KINDS: [(&str, &[&str]); 9] = [
    (
        "v1",
        &[
            "ConfigMap",
            "LimitRange",
            "Namespace",
            "PersistentVolumeClaim",
            "Pod",
            "ResourceQuota",
            "Secret",
            "Service",
            "ServiceAccount",
        ],
    ),
    ("admissionregistration.k8s.io/v1", &["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"]),
    ("apps/v1", &["DaemonSet", "Deployment", "StatefulSet"]),
    ("argoproj.io/v1alpha1", &["Rollout"]),
    ("autoscaling/v2", &["HorizontalPodAutoscaler"]),
    ("batch/v1", &["CronJob", "Job"]),
    ("gateway.networking.k8s.io/v1", &["HTTPRoute"]),
    ("networking.k8s.io/v1", &["Ingress", "NetworkPolicy"]),
    ("policy/v1", &["PodDisruptionBudget"]),
];

/// The objects of one kind in one namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Collection {
    /// The API version.
    pub api_version: String,
    /// The kind.
    pub kind: String,
    /// The namespace; empty for a cluster-scoped built-in kind.
    pub namespace: String,
}

/// What was read from a cluster.
#[derive(Debug, Default)]
pub struct Listings {
    /// The objects of each readable collection. A Secret has only its name.
    pub objects: BTreeMap<Collection, Vec<Value>>,
    /// The collections whose kind the cluster does not serve.
    pub unserved: BTreeSet<Collection>,
}

impl Collection {
    pub(super) fn of(document: &Document, target: &Target) -> Self {
        Self::new(document.text("/apiVersion"), document.kind(), document.namespace_or(&target.namespace))
    }

    pub(super) fn new(api_version: &str, kind: &str, namespace: &str) -> Self {
        let namespace = ObjectId::of(&json!({"apiVersion": api_version, "kind": kind}), namespace).namespace;
        Self { api_version: api_version.to_owned(), kind: kind.to_owned(), namespace }
    }

    /// Returns whether these objects must be readable to compare the manifests with the cluster.
    #[must_use]
    pub fn is_essential(&self) -> bool {
        self.api_version == "apps/v1" || self.kind == "Service"
    }
}

/// Returns the collections to read from the cluster. Of Secrets, the caller must request only the names.
#[must_use]
pub fn collections(targets: &[Target]) -> BTreeSet<Collection> {
    let mut all = BTreeSet::new();
    let mut namespaces = BTreeSet::new();
    for target in targets {
        all.extend(
            target.documents.iter().filter(|it| it.stand_in.is_none()).map(|document| Collection::of(document, target)),
        );
        let has_custom_objects = target.ids().any(|id| !id.group.is_empty());
        all.extend(
            has_custom_objects.then(|| Collection::new("apiextensions.k8s.io/v1", "CustomResourceDefinition", "")),
        );
        let workloads = target.own_documents().filter(|document| workload::is_workload(document));
        namespaces.extend(workloads.map(|document| document.namespace_or(&target.namespace)));
    }
    for namespace in namespaces {
        for (api_version, kinds) in USUAL_KINDS {
            all.extend(kinds.iter().map(|kind| Collection::new(api_version, kind, namespace)));
        }
    }
    // The namespace becomes a part of a URL, where a character such as `/` could select another resource.
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    all.retain(|it| is_name(&it.namespace));
    all
}

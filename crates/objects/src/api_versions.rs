//! Distinguishes removed or misspelled built-in kinds from custom kinds.

use squall_api::{Kind, spelling};
use squall_collections::Order;

/// The API versions that Kubernetes has removed, with the minor version that removed each. The source is the
/// "Deprecated API Migration Guide". `extensions/v1beta1` and `storage.k8s.io/v1beta1` were removed in stages; see
/// [`removed_in`].
const REMOVED: [(&str, u32); 21] = [
    ("apps/v1beta1", 16),
    ("apps/v1beta2", 16),
    ("extensions/v1beta1", 16),
    ("batch/v2alpha1", 21),
    ("apiextensions.k8s.io/v1beta1", 22),
    ("apiregistration.k8s.io/v1beta1", 22),
    ("certificates.k8s.io/v1beta1", 22),
    ("coordination.k8s.io/v1beta1", 22),
    ("networking.k8s.io/v1beta1", 22),
    ("rbac.authorization.k8s.io/v1beta1", 22),
    ("scheduling.k8s.io/v1beta1", 22),
    ("autoscaling/v2beta1", 25),
    ("batch/v1beta1", 25),
    ("discovery.k8s.io/v1beta1", 25),
    ("events.k8s.io/v1beta1", 25),
    ("node.k8s.io/v1beta1", 25),
    ("policy/v1beta1", 25),
    ("autoscaling/v2beta2", 26),
    ("flowcontrol.apiserver.k8s.io/v1beta1", 26),
    ("flowcontrol.apiserver.k8s.io/v1beta2", 29),
    ("flowcontrol.apiserver.k8s.io/v1beta3", 32),
];

/// Substrings that identify recently added kinds. A cluster may still serve the alpha or beta versions of these kinds.
const RECENT_KINDS: [&str; 4] = ["AdmissionPolicy", "IPAddress", "ServiceCIDR", "VolumeAttributesClass"];

/// For an `apiVersion` and `kind` that Squall does not serve, whether a real cluster might serve them.
#[derive(Debug, PartialEq, Eq)]
pub enum Unserved {
    /// No cluster serves the kind. The message names the replacement.
    Invalid(String),
    /// The user's cluster may serve the kind.
    Unknown,
}

/// Classifies a kind that Squall does not serve, for a cluster with the given minor version.
#[must_use]
pub fn classify(api_version: &str, kind: &str, kubernetes_minor: Option<u32>) -> Unserved {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let served = Kind::ALL.iter().map(|kind| kind.info());
    let mut same_name: Vec<_> = served.clone().filter(|info| info.kind == kind).collect();
    same_name.order_by_key(|info| (info.group != group, std::cmp::Reverse(info.version)));
    if let Some(minor) = removed_in(api_version, kind) {
        if kubernetes_minor.is_some_and(|cluster_minor| cluster_minor < minor) {
            return Unserved::Unknown;
        }
        let replacement = match (same_name.first(), kind) {
            (Some(info), _) => format!("apiVersion {}", info.api_version()),
            (None, "PodSecurityPolicy") => "Pod Security Admission".to_owned(),
            (None, _) => format!("apiVersion {group}/v1"),
        };
        return Unserved::Invalid(format!("{api_version} was removed in Kubernetes 1.{minor}; use {replacement}"));
    }
    let groups = || served.clone().map(|info| info.group);
    // The group of a custom resource always contains a dot.
    let is_built_in = !group.contains('.') || groups().any(|known| known == group);
    // Groups below `k8s.io` are reserved, and none of them reuses the name of a built-in kind.
    let is_reserved = is_built_in || group.ends_with(".k8s.io");
    let is_preview = (version.contains("alpha") || version.contains("beta"))
        && (group == "resource.k8s.io" || RECENT_KINDS.iter().any(|part| kind.contains(part)));
    if let Some(info) = same_name.first() {
        let is_typo = !is_built_in && strsim::damerau_levenshtein(group, info.group) <= 1;
        if is_typo || (is_reserved && !is_preview) {
            let correct = info.api_version();
            return Unserved::Invalid(format!("{api_version} has no kind {kind}; use apiVersion {correct}"));
        }
    } else if is_built_in {
        let lower = kind.to_ascii_lowercase();
        let by_alias = served.clone().find(|info| [info.singular, info.plural].contains(&lower.as_str()));
        let nearest = spelling::nearest(kind, served.clone().map(|info| info.kind));
        if let Some(info) = by_alias.or_else(|| served.clone().find(|info| Some(info.kind) == nearest)) {
            let correct = format!("kind {} with apiVersion {}", info.kind, info.api_version());
            return Unserved::Invalid(format!("{api_version} has no kind {kind}; use {correct}"));
        }
        if ["apps", "autoscaling", "batch", "policy"].contains(&group) {
            return Unserved::Invalid(format!("{api_version} has no kind {kind}"));
        }
    }
    Unserved::Unknown
}

/// Returns the Kubernetes minor version in which `api_version` stopped serving `kind`. The API version alone is not
/// enough, because Kubernetes has reused some removed beta versions for newer kinds.
#[must_use]
pub fn removed_in(api_version: &str, kind: &str) -> Option<u32> {
    match (api_version, kind) {
        ("extensions/v1beta1", "Ingress")
        | ("storage.k8s.io/v1beta1", "CSIDriver" | "CSINode" | "StorageClass" | "VolumeAttachment")
        | ("admissionregistration.k8s.io/v1beta1", "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration") => {
            Some(22)
        }
        ("storage.k8s.io/v1beta1", "CSIStorageCapacity") => Some(27),
        (_, "ClusterTrustBundle" | "IPAddress" | "LeaseCandidate" | "PodCertificateRequest" | "ServiceCIDR") => None,
        _ => REMOVED.iter().find(|(removed, _)| *removed == api_version).map(|(_, minor)| *minor),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_and_misspelled_kinds_name_their_replacement() {
        for (api_version, kind, ending) in [
            ("extensions/v1beta1", "Deployment", "1.16; use apiVersion apps/v1"),
            ("extensions/v1beta1", "Ingress", "1.22; use apiVersion networking.k8s.io/v1"),
            ("policy/v1beta1", "PodDisruptionBudget", "1.25; use apiVersion policy/v1"),
            ("policy/v1beta1", "PodSecurityPolicy", "use Pod Security Admission"),
            ("autoscaling/v2beta2", "HorizontalPodAutoscaler", "use apiVersion autoscaling/v2"),
            ("apiregistration.k8s.io/v1beta1", "APIService", "use apiVersion apiregistration.k8s.io/v1"),
            ("v1", "Deployment", "use apiVersion apps/v1"),
            ("apps.k8s.io/v1", "Deployment", "use apiVersion apps/v1"),
            ("networking.k8s.io/v1alpha1", "Ingress", "use apiVersion networking.k8s.io/v1"),
            ("app/v1", "Deployment", "use apiVersion apps/v1"),
            ("apps/v2", "Deployment", "use apiVersion apps/v1"),
            ("networking.k8.io/v1", "Ingress", "use apiVersion networking.k8s.io/v1"),
            ("apps/v1", "deployment", "use kind Deployment with apiVersion apps/v1"),
            ("apps/v1", "Deploymnet", "use kind Deployment with apiVersion apps/v1"),
            ("v1", "Configmap", "use kind ConfigMap with apiVersion v1"),
            ("apps/v1", "Application", "has no kind Application"),
        ] {
            let found = classify(api_version, kind, None);
            assert!(matches!(&found, Unserved::Invalid(text) if text.ends_with(ending)), "{kind}: {found:?}");
        }
    }

    #[test]
    fn kinds_that_a_cluster_may_serve_are_not_errors() {
        for (api_version, kind) in [
            ("argoproj.io/v1alpha1", "Rollout"),
            ("serving.knative.dev/v1", "Service"),
            ("projectcalico.org/v3", "NetworkPolicy"),
            ("gateway.networking.k8s.io/v1beta1", "HTTPRoute"),
            ("admissionregistration.k8s.io/v1beta1", "ValidatingAdmissionPolicy"),
        ] {
            assert_eq!(classify(api_version, kind, None), Unserved::Unknown, "{kind}");
        }
        assert_eq!(classify("policy/v1beta1", "PodDisruptionBudget", Some(24)), Unserved::Unknown);
    }
}

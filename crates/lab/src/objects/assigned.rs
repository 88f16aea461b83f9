//! The fields that the cluster assigns, by kind and path. Every other field is compared exactly.

use squall_api::metav1::v1::ManagedFieldsEntry;

/// How a field is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Treatment {
    /// It is left out.
    Ignored,
    /// It is left out, unless the writer of the object has chosen it.
    IgnoredUnlessChosen,
    /// Only its presence counts.
    Opaque,
    /// The order of its items does not count.
    Unordered,
}

/// A kind, the keys that lead to a field, and how that field is compared. `*` at the end of a kind or a key matches any
/// text, and `**` any number of keys. The key of a list item is its name.
pub type Rule = (&'static str, &'static [&'static str], Treatment);

const RULES: &[Rule] = {
    use Treatment::{Ignored, IgnoredUnlessChosen, Opaque, Unordered};
    &[
        ("*", &["metadata", "uid"], Ignored),
        ("*", &["metadata", "resourceVersion"], Ignored),
        ("*", &["metadata", "generation"], Ignored),
        ("*", &["metadata", "creationTimestamp"], Ignored),
        ("*", &["metadata", "deletionTimestamp"], Ignored),
        ("*", &["metadata", "deletionGracePeriodSeconds"], Ignored),
        ("*", &["metadata", "finalizers"], Unordered),
        // kubectl and `squall` keep these records of their own commands.
        ("*", &["metadata", "annotations", "squall.dev/change"], Ignored),
        ("*", &["metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"], Ignored),
        ("*", &["status", "collisionCount"], Ignored),
        ("*", &["status", "**", "conditions"], Unordered),
        ("*", &["status", "**", "generation"], Ignored),
        ("*", &["status", "**", "observedGeneration"], Ignored),
        ("*", &["status", "**", "resourceVersion"], Ignored),
        ("*", &["status", "**", "nodeName"], Ignored),
        ("*", &["status", "**", "message"], Opaque),
        ("*", &["status", "**", "lastHeartbeatTime"], Opaque),
        ("*", &["status", "**", "lastProbeTime"], Opaque),
        ("*", &["status", "**", "lastTransitionTime"], Opaque),
        ("*", &["status", "**", "lastUpdateTime"], Opaque),
        ("CronJob", &["status", "lastScheduleTime"], Opaque),
        ("CronJob", &["status", "lastSuccessfulTime"], Opaque),
        ("DaemonSet", &["metadata", "annotations", "deprecated.daemonset.template.generation"], Ignored),
        ("Deployment", &["metadata", "annotations", "deployment.kubernetes.io/revision"], Ignored),
        ("Endpoints", &["metadata", "annotations", "endpoints.kubernetes.io/last-change-trigger-time"], Ignored),
        ("Endpoints", &["subsets", "*", "addresses"], Unordered),
        ("Endpoints", &["subsets", "*", "notReadyAddresses"], Unordered),
        ("Endpoints", &["subsets", "*", "*", "*", "nodeName"], Ignored),
        ("Endpoints", &["subsets", "*", "*", "*", "targetRef", "resourceVersion"], Ignored),
        ("HorizontalPodAutoscaler", &["status", "lastScaleTime"], Opaque),
        ("Job", &["status", "startTime"], Opaque),
        ("Job", &["status", "completionTime"], Opaque),
        ("Node", &["spec", "taints", "node.kubernetes.io/*"], Ignored),
        ("PersistentVolume", &["spec", "claimRef", "resourceVersion"], Ignored),
        ("PersistentVolume", &["status", "lastPhaseTransitionTime"], Opaque),
        ("PersistentVolumeClaim", &["metadata", "annotations", "volume.kubernetes.io/selected-node"], Ignored),
        ("Pod", &["metadata", "labels", "pod-template-generation"], Ignored),
        ("Pod", &["spec", "nodeName"], IgnoredUnlessChosen),
        ("Pod", &["spec", "volumes", "kube-api-access-*"], Ignored),
        ("Pod", &["spec", "*", "*", "volumeMounts", "kube-api-access-*"], Ignored),
        ("ReplicaSet", &["metadata", "annotations", "deployment.kubernetes.io/*"], Ignored),
        ("Rollout", &["metadata", "annotations", "rollout.argoproj.io/revision"], Ignored),
        ("Service", &["spec", "healthCheckNodePort"], IgnoredUnlessChosen),
        ("Service", &["spec", "ports", "*", "nodePort"], IgnoredUnlessChosen),
    ]
};

/// Returns the rules for a kind.
pub fn rules(kind: &str) -> Vec<&'static Rule> {
    RULES.iter().filter(|(pattern, ..)| matches_text(pattern, kind)).collect()
}

/// Returns whether the keys of a rule lead to the field at `path`.
pub fn matches(keys: &[&str], path: &[String]) -> bool {
    match (keys, path) {
        ([], []) => true,
        (["**", rest @ ..], _) => (0..=path.len()).any(|skipped| matches(rest, &path[skipped..])),
        ([pattern, rest @ ..], [key, further @ ..]) => matches_text(pattern, key) && matches(rest, further),
        ([], _) | (_, []) => false,
    }
}

/// Returns the names of the fields that the cluster would have assigned, but that a writer has chosen.
pub fn chosen(kind: &str, owners: &[ManagedFieldsEntry]) -> Vec<&'static str> {
    let of_writers = owners.iter().filter(|owner| owner.subresource.is_empty());
    let owned = of_writers.filter_map(|owner| str::from_utf8(&owner.fields_v1.as_ref()?.raw).ok());
    let optional = rules(kind).into_iter().filter(|(.., treatment)| *treatment == Treatment::IgnoredUnlessChosen);
    let names = optional.filter_map(|(_, keys, _)| keys.last().copied());
    names.filter(|name| owned.clone().any(|fields| fields.contains(&format!("\"f:{name}\"")))).collect()
}

/// Describes the fields outside the status that are not compared.
pub fn descriptions() -> impl Iterator<Item = String> {
    RULES.iter().filter(|(_, keys, _)| keys[0] != "status").map(|(kind, keys, treatment)| {
        let field = format!("{kind}.{}", keys.join("."));
        match treatment {
            Treatment::Ignored | Treatment::Opaque => field,
            Treatment::IgnoredUnlessChosen => format!("{field}, unless the client has set it"),
            Treatment::Unordered => format!("the order of {field}"),
        }
    })
}

fn matches_text(pattern: &str, text: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == text, |prefix| text.starts_with(prefix))
}

//! The PriorityClasses and the StorageClass that a new cluster starts with.

use serde_json::json;
use squall_api::Object;

use super::classes::{PRIORITIES, STORAGE};

/// Returns the built-in PriorityClasses.
pub(super) fn default_priority_classes() -> Vec<Object> {
    let classes = [
        (
            "system-cluster-critical",
            2_000_000_000,
            "Used for system critical pods that must run in the cluster, but can be moved to another node if \
             necessary.",
        ),
        (
            "system-node-critical",
            2_000_001_000,
            "Used for system critical pods that must not be moved from their current node.",
        ),
    ];
    let class = |(name, value, description): (&str, i64, &str)| {
        let json = json!({"metadata": {"name": name}, "value": value, "description": description});
        Object::from_json(PRIORITIES.kind()?, json).ok()
    };
    classes.into_iter().filter_map(class).collect()
}

/// Returns the default StorageClass. As in clusters made with the `kind` tool, a volume is provisioned on the node of
/// the first pod that uses it.
pub(super) fn default_storage_class() -> Option<Object> {
    let json = json!({
        "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": "rancher.io/local-path",
        "reclaimPolicy": "Delete",
        "volumeBindingMode": "WaitForFirstConsumer",
    });
    Object::from_json(STORAGE.kind()?, json).ok()
}

#[cfg(test)]
mod tests {
    use squall_api::field::Errors;

    use super::*;

    #[test]
    fn default_classes_are_valid() {
        let classes: Vec<Object> = default_priority_classes().into_iter().chain(default_storage_class()).collect();
        assert_eq!(classes.len(), 3);
        for class in classes {
            let mut errors = Errors::default();
            class.validate(&mut errors);
            assert!(errors.is_empty(), "{}", class.meta().name);
        }
    }
}

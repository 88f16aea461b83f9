//! The rules and table columns that Deployment, ReplicaSet and ReplicationController share.

use squall_proto::core::v1::PodSpec;
use squall_proto::meta::v1::LabelSelector;

use super::label_selector::check_selector;
use crate::field::{Errors, Path};
use crate::labels::Selector;
use crate::table::or_none;

/// Defines the [`Resource`](super::Resource) methods that are the same for ReplicaSet and ReplicationController.
/// This is a macro because the two generated types have the same field names but no common trait.
macro_rules! replica_owner_methods {
    () => {
        fn prepare_create(&mut self) {
            self.status = Default::default();
            self.metadata.generation = 1;
        }

        fn prepare_update(&mut self, old: &Self) {
            self.status = old.status.clone();
            if self.spec != old.spec {
                self.metadata.generation = old.metadata.generation.saturating_add(1);
            }
        }

        fn prepare_status_update(&mut self, old: &Self) -> super::StatusUpdate {
            self.spec = old.spec.clone();
            super::StatusUpdate::Taken
        }

        fn replicas_mut(&mut self) -> Option<&mut Option<i32>> {
            Some(&mut self.spec.replicas)
        }
    };
}
pub(super) use replica_owner_methods;

/// Validates a required selector. Returns whether the template can be validated against it.
pub(super) fn validate_selector(selector: Option<&LabelSelector>, errors: &mut Errors) -> bool {
    let path = Path::new("spec").child("selector");
    match selector {
        None => errors.required(&path, ""),
        Some(selector) if selector.match_labels.is_empty() && selector.match_expressions.is_empty() => {
            // Kubernetes says "deployment" here for a ReplicaSet too.
            errors.invalid(&path, selector, "empty selector is invalid for deployment");
        }
        Some(selector) => {
            let is_valid = check_selector(selector, &path, errors);
            if !is_valid {
                errors.invalid(&path, selector, "invalid label selector");
            }
            return is_valid;
        }
    }
    true
}

/// Rejects a change of a workload's selector.
pub(super) fn validate_selector_update(new: Option<&LabelSelector>, old: Option<&LabelSelector>, errors: &mut Errors) {
    if new != old {
        errors.invalid(&Path::new("spec").child("selector"), &new, "field is immutable");
    }
}

/// Formats the names of the containers for a table.
pub(super) fn container_names(spec: &PodSpec) -> String {
    let names: Vec<&str> = spec.containers.iter().map(|container| container.name.as_str()).collect();
    or_none(&names.join(","))
}

/// Formats the images of the containers for a table.
pub(super) fn container_images(spec: &PodSpec) -> String {
    let images: Vec<&str> = spec.containers.iter().map(|container| container.image.as_str()).collect();
    or_none(&images.join(","))
}

/// Formats a selector for a table.
pub(super) fn selector_text(selector: Option<&LabelSelector>) -> String {
    or_none(&Selector::from_label_selector(selector).map(|selector| selector.to_string()).unwrap_or_default())
}

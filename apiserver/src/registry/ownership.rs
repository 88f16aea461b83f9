//! Updates `managedFields` for the fields that a write changes.

use squall_api::metav1::v1::{ManagedFieldsEntry, Time};
use squall_api::{Kind, Object, apply};

use super::Registry;
use crate::request::{Ownership, ResourceRef, WriteOptions};

impl Registry {
    /// Records the field manager as the owner of the changed fields and their defaults, unless ownership is already
    /// recorded. As in Kubernetes, `new` is the object as it was submitted: what admission adds later has no owner.
    pub(crate) fn record_owner(
        &self,
        old: Option<&Object>,
        new: &mut Object,
        resource: &ResourceRef,
        options: &WriteOptions,
    ) {
        let name = options.field_manager.as_str();
        let is_tracked = old.map_or(!name.is_empty(), |old| !old.meta().managed_fields.is_empty())
            || !new.meta().managed_fields.is_empty();
        if options.ownership == Ownership::AlreadyRecorded || !is_tracked {
            return;
        }
        let subresource = resource.subresource.as_str();
        let manager = apply::Manager { name, subresource, now: Time::from_timestamp(self.now()) };
        let mut defaulted = new.clone();
        defaulted.set_defaults();
        if defaulted.kind() == Kind::Secret {
            // The writer of `stringData` owns the entries of `data` that result from it.
            defaulted.prepare_create();
        }
        apply::updated(old, &mut defaulted, &manager);
        new.meta_mut().managed_fields = std::mem::take(&mut defaulted.meta_mut().managed_fields);
    }
}

/// Returns whether two lists of entries differ at most in their times, and in the order that follows from those.
pub(super) fn has_same_owners(one: &[ManagedFieldsEntry], other: &[ManagedFieldsEntry]) -> bool {
    let timeless = |entries: &[ManagedFieldsEntry]| {
        // JSON evens out how clients have formatted the fields.
        let text = |entry: &ManagedFieldsEntry| {
            serde_json::to_string(&ManagedFieldsEntry { time: None, ..entry.clone() }).ok()
        };
        let mut entries: Vec<_> = entries.iter().map(text).collect();
        entries.sort_unstable();
        entries
    };
    one == other || timeless(one) == timeless(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_owners_are_not_compared() {
        let entry = |manager: &str, seconds| ManagedFieldsEntry {
            manager: manager.to_owned(),
            time: Some(Time { seconds, nanos: 0 }),
            ..ManagedFieldsEntry::default()
        };
        assert!(has_same_owners(&[entry("a", 1), entry("b", 2)], &[entry("b", 2), entry("a", 3)]));
        assert!(!has_same_owners(&[entry("a", 1)], &[entry("b", 1)]));
    }
}

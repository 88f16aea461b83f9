//! Reads and writes the entries of `metadata.managedFields`, which record who owns which fields. The Kubernetes
//! equivalent is `managedfields/internal`.

use serde_json::Value;
use squall_collections::Order;
use squall_proto::meta::v1::{FieldsV1, ManagedFieldsEntry, Time};

use super::fields::FieldSet;

/// The maximum number of `Update` entries. Beyond it, the oldest entries are merged into one.
const MAX_UPDATERS: usize = 10;
/// The manager name of the merged entry.
const ANCIENT_CHANGES_MANAGER: &str = "ancient-changes";
const FIELDS_TYPE: &str = "FieldsV1";

/// The operation by which a manager took ownership of fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// A server-side apply.
    Apply,
    /// Any other write.
    Update,
}

impl Operation {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Apply => "Apply",
            Self::Update => "Update",
        }
    }
}

/// The field manager of a write, and the time of the write.
#[derive(Debug, Clone, Copy)]
pub struct Manager<'a> {
    /// The name of the manager. If empty, the written fields get no owner.
    pub name: &'a str,
    /// The subresource that is written, or an empty string for the object itself.
    pub subresource: &'a str,
    /// The time of the write.
    pub now: Time,
}

impl Manager<'_> {
    /// Returns the time for an entry, truncated to whole seconds. JSON has only that precision, and patches go through
    /// JSON. With a more precise time, even a no-op patch would change the entry.
    pub(super) fn timestamp(&self) -> Time {
        Time { nanos: 0, ..self.now }
    }
}

/// A `managedFields` entry with its parsed fields.
#[derive(Debug, Clone)]
pub(super) struct Owner {
    pub(super) entry: ManagedFieldsEntry,
    pub(super) fields: FieldSet,
}

impl Owner {
    /// Creates an owner without fields. The entry's time stays unset until the manager changes a field.
    pub(super) fn new(manager: &Manager<'_>, operation: Operation, api_version: String) -> Self {
        let entry = ManagedFieldsEntry {
            manager: manager.name.to_owned(),
            operation: operation.as_str().to_owned(),
            api_version,
            subresource: manager.subresource.to_owned(),
            ..ManagedFieldsEntry::default()
        };
        Self { entry, fields: FieldSet::default() }
    }

    /// Returns whether this entry belongs to `manager`. An `Apply` entry matches regardless of the API version.
    pub(super) fn belongs_to(&self, manager: &Manager<'_>, operation: Operation, api_version: &str) -> bool {
        self.entry.manager == manager.name
            && self.entry.operation == operation.as_str()
            && self.entry.subresource == manager.subresource
            && (operation == Operation::Apply || self.entry.api_version == api_version)
    }

    /// Formats the manager for a conflict message, as Kubernetes does.
    pub(super) fn display_name(&self) -> String {
        let entry = &self.entry;
        let mut text = format!("{:?}", entry.manager);
        if !entry.subresource.is_empty() {
            text.push_str(&format!(" with subresource {:?}", entry.subresource));
        }
        if entry.operation == Operation::Update.as_str() {
            text.push_str(&format!(" using {}", entry.api_version));
        }
        text
    }

    fn seconds(&self) -> i64 {
        self.entry.time.map_or(0, |time| time.seconds)
    }
}

/// Returns the entries that a write starts from.
///
/// The stored entries are kept if the request has no entries, has invalid ones, or is for a subresource. A list with a
/// single empty entry clears all owners.
pub(super) fn initial_entries(
    stored: &[ManagedFieldsEntry],
    requested: Vec<ManagedFieldsEntry>,
    subresource: &str,
) -> Vec<ManagedFieldsEntry> {
    match requested.as_slice() {
        [one] if subresource.is_empty() && *one == ManagedFieldsEntry::default() => Vec::new(),
        [_, ..] if subresource.is_empty() && parse_entries(&requested).is_some() => requested,
        _ => stored.to_vec(),
    }
}

/// Parses entries. Returns `None` if any entry is invalid.
pub(super) fn parse_entries(entries: &[ManagedFieldsEntry]) -> Option<Vec<Owner>> {
    let owner = |entry: &ManagedFieldsEntry| {
        let is_known = [Operation::Apply, Operation::Update].iter().any(|known| known.as_str() == entry.operation);
        let is_valid = is_known && !entry.api_version.is_empty() && entry.fields_type == FIELDS_TYPE;
        let fields = match &entry.fields_v1 {
            Some(fields) => serde_json::from_slice(&fields.raw).ok().filter(Value::is_object)?,
            None => Value::Null,
        };
        is_valid.then(|| Owner { fields: FieldSet::parse(&fields), entry: entry.clone() })
    };
    entries.iter().map(owner).collect()
}

/// Returns the entries of the owners that have fields. `Apply` entries come before `Update` entries, and each group is
/// sorted oldest first.
pub(super) fn to_entries(mut owners: Vec<Owner>) -> Vec<ManagedFieldsEntry> {
    owners.retain(|owner| !owner.fields.is_empty());
    owners.order_by_key(|owner| (owner.entry.operation.clone(), age_key(owner)));
    let entry = |owner: Owner| ManagedFieldsEntry {
        fields_type: FIELDS_TYPE.to_owned(),
        fields_v1: Some(FieldsV1 { raw: owner.fields.to_value().to_string().into_bytes() }),
        ..owner.entry
    };
    owners.into_iter().map(entry).collect()
}

fn age_key(owner: &Owner) -> (i64, String, String, String) {
    let entry = &owner.entry;
    (owner.seconds(), entry.manager.clone(), entry.api_version.clone(), entry.subresource.clone())
}

/// Merges the oldest `Update` entries until at most [`MAX_UPDATERS`] remain.
pub(super) fn cap_updaters(owners: Vec<Owner>) -> Vec<Owner> {
    let is_updater = |owner: &Owner| owner.entry.operation == Operation::Update.as_str() && !owner.fields.is_empty();
    let mut surplus = owners.iter().filter(|owner| is_updater(owner)).count().saturating_sub(MAX_UPDATERS);
    if surplus == 0 {
        return owners;
    }
    let (mut updaters, mut kept): (Vec<Owner>, Vec<Owner>) = owners.into_iter().partition(is_updater);
    updaters.order_by_key(age_key);
    for owner in updaters {
        let version = &owner.entry.api_version;
        let older = kept.iter_mut().find(|older| is_updater(older) && older.entry.api_version == *version);
        match older.filter(|_| surplus > 0) {
            Some(older) => {
                surplus = surplus.saturating_sub(1);
                ANCIENT_CHANGES_MANAGER.clone_into(&mut older.entry.manager);
                older.entry.subresource.clear();
                older.fields = std::mem::take(&mut older.fields).union(&owner.fields);
                older.entry.time = owner.entry.time;
            }
            None => kept.push(owner),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn owner(name: &str, operation: Operation, seconds: i64) -> Owner {
        let manager = Manager { name, subresource: "", now: Time { seconds, nanos: 0 } };
        let mut owner = Owner::new(&manager, operation, "v1".to_owned());
        owner.entry.time = Some(manager.timestamp());
        owner.fields = FieldSet::parse(&json!({"f:data": {format!("f:{name}"): {}}}));
        owner
    }

    fn names(entries: &[ManagedFieldsEntry]) -> Vec<&str> {
        entries.iter().map(|entry| entry.manager.as_str()).collect()
    }

    #[test]
    fn entries_are_sorted_by_operation_then_time() {
        use Operation::{Apply, Update};
        let owners = vec![owner("a", Update, 3), owner("b", Update, 1), owner("d", Apply, 9), owner("c", Apply, 9)];
        assert_eq!(names(&to_entries(owners)), ["c", "d", "b", "a"]);
    }

    #[test]
    fn oldest_updaters_are_merged_into_ancient_changes() {
        let mut owners: Vec<Owner> =
            (0..12).map(|number| owner(&format!("m{number:02}"), Operation::Update, number)).collect();
        owners.push(owner("apply", Operation::Apply, 0));
        let entries = to_entries(cap_updaters(owners));
        assert_eq!(names(&entries)[..3], ["apply", ANCIENT_CHANGES_MANAGER, "m03"]);
        assert_eq!(entries.len(), MAX_UPDATERS + 1);
        let fields = String::from_utf8(entries[1].fields_v1.clone().unwrap().raw).unwrap();
        assert_eq!(fields, r#"{"f:data":{"f:m00":{},"f:m01":{},"f:m02":{}}}"#);
    }

    #[test]
    fn request_without_valid_entries_keeps_stored_entries() {
        let stored = to_entries(vec![owner("a", Operation::Apply, 1)]);
        let other = to_entries(vec![owner("b", Operation::Update, 1)]);
        let broken = vec![ManagedFieldsEntry { operation: "Edit".to_owned(), ..other[0].clone() }];
        for (requested, subresource, expected) in [
            (vec![], "", &["a"][..]),
            (other.clone(), "", &["b"]),
            (other, "status", &["a"]),
            (broken, "", &["a"]),
            (vec![ManagedFieldsEntry::default()], "", &[]),
            (vec![ManagedFieldsEntry::default()], "scale", &["a"]),
        ] {
            assert_eq!(names(&initial_entries(&stored, requested, subresource)), expected, "{subresource}");
        }
    }
}

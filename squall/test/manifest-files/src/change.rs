//! A change to the YAML documents under test, such as a proposed fix.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
pub use squall_objects::pointer::{escape, unescape};

use crate::target::Document;

/// The JSON pointer to a workload's grace period ends with this text.
const GRACE_PERIOD: &str = "/spec/terminationGracePeriodSeconds";

/// A change to the manifests.
#[derive(Debug, Clone, PartialEq)]
pub enum Change {
    /// Sets a field, creating any missing parent objects. A pointer that ends in `/-` appends to a list.
    Set {
        /// The index of the document.
        document: usize,
        /// The JSON pointer of the field.
        pointer: String,
        /// The value.
        value: Value,
    },
    /// Removes a field.
    Remove {
        /// The index of the document.
        document: usize,
        /// The JSON pointer of the field.
        pointer: String,
    },
    /// Moves a list item to the end of another list, which is created if necessary. The later items of the first list
    /// get new indexes; see [`apply_all`].
    Move {
        /// The index of the document.
        document: usize,
        /// The JSON pointer of the list that has the item.
        from: String,
        /// The index of the item.
        index: usize,
        /// The JSON pointer of the list that gets the item.
        to: String,
    },
    /// Adds an object.
    Add(Value),
}

impl Change {
    /// Returns the change that sets a field of the first or only document.
    #[must_use]
    pub fn set(pointer: &str, value: Value) -> Self {
        Self::Set { document: 0, pointer: pointer.to_owned(), value }
    }

    /// If the change sets a workload's grace period, returns the document's index and the period in seconds.
    #[must_use]
    pub fn grace_period(&self) -> Option<(usize, u64)> {
        let Self::Set { document, pointer, value } = self else { return None };
        value.as_u64().filter(|_| pointer.ends_with(GRACE_PERIOD)).map(|seconds| (*document, seconds))
    }

    /// If this change and `others` set the grace period of the same workload, returns the change with the longest
    /// period. Otherwise, returns this change.
    #[must_use]
    pub fn with_longest_grace_period(&self, others: &[Self]) -> Self {
        let rivals = others.iter().filter(|other| self.grace_period().is_some() && other.document() == self.document());
        rivals.chain([self]).max_by_key(|change| change.grace_period()).unwrap_or(self).clone()
    }

    /// Returns the index of the document that changes; `None` for a new object.
    #[must_use]
    pub const fn document(&self) -> Option<usize> {
        match self {
            Self::Set { document, .. } | Self::Remove { document, .. } | Self::Move { document, .. } => Some(*document),
            Self::Add(_) => None,
        }
    }

    /// Returns the new object, if the change adds one.
    #[must_use]
    pub const fn added(&self) -> Option<&Value> {
        if let Self::Add(object) = self { Some(object) } else { None }
    }

    /// Whether the change adds an object of the kind `kind`.
    #[must_use]
    pub fn adds(&self, kind: &str) -> bool {
        self.added().is_some_and(|object| object["kind"] == kind)
    }

    /// Returns a copy of the change that applies to the document at `index`.
    #[must_use]
    pub fn for_document(&self, index: usize) -> Self {
        let mut change = self.clone();
        match &mut change {
            Self::Set { document, .. } | Self::Remove { document, .. } | Self::Move { document, .. } => {
                *document = index;
            }
            Self::Add(_) => {}
        }
        change
    }

    /// Applies the change. Existing documents keep their indexes.
    pub fn apply(&self, documents: &mut Vec<Document>) {
        match self {
            Self::Add(json) => documents.push(Document { json: json.clone(), ..Document::default() }),
            Self::Set { document, pointer, value } => {
                if let Some(field) =
                    documents.get_mut(*document).and_then(|document| entry(&mut document.json, pointer))
                {
                    field.clone_from(value);
                }
            }
            Self::Remove { document, pointer } => {
                let Some((parent, name)) = pointer.rsplit_once('/') else { return };
                let parent = documents.get_mut(*document).and_then(|document| document.json.pointer_mut(parent));
                if let Some(fields) = parent.and_then(Value::as_object_mut) {
                    fields.remove(&unescape(name));
                }
            }
            Self::Move { document, from, index, to } => {
                let Some(Document { json, .. }) = documents.get_mut(*document) else { return };
                let items = json.pointer_mut(from).and_then(Value::as_array_mut).filter(|items| *index < items.len());
                let Some(item) = items.map(|items| items.remove(*index)) else { return };
                if let Some(end) = entry(json, &format!("{to}/-")) {
                    *end = item;
                }
            }
        }
    }
}

/// Applies changes whose pointers all refer to the original documents.
///
/// A move shifts list indexes, so moves are applied last, from the highest index down. If several changes set a
/// workload's grace period, the longest period wins.
pub fn apply_all<'a>(changes: impl IntoIterator<Item = &'a Change>, documents: &mut Vec<Document>) {
    let mut moves = Vec::new();
    let mut grace_periods = BTreeMap::new();
    for change in changes {
        if let Some((document, seconds)) = change.grace_period() {
            let longest = grace_periods.entry(document).or_insert(seconds);
            if seconds < *longest {
                continue;
            }
            *longest = seconds;
        }
        match change {
            Change::Move { .. } => moves.push(change),
            Change::Set { .. } | Change::Remove { .. } | Change::Add(_) => change.apply(documents),
        }
    }
    moves_in_order(moves).for_each(|change| change.apply(documents));
}

/// Returns the moves among `changes`, in the order in which [`apply_all`] applies them.
pub fn moves_in_order<'a>(changes: impl IntoIterator<Item = &'a Change>) -> impl Iterator<Item = &'a Change> {
    let moves = changes.into_iter().filter_map(|change| {
        let Change::Move { document, from, index, .. } = change else { return None };
        Some(((document, from, index), change))
    });
    moves.collect::<BTreeMap<_, _>>().into_values().rev()
}

/// Returns `value` with `changes` applied. The document indexes of the changes are ignored.
#[must_use]
pub fn applied<'a>(value: &Value, changes: impl IntoIterator<Item = &'a Change>) -> Value {
    let mut documents = vec![Document { json: value.clone(), ..Document::default() }];
    apply_all(&changes.into_iter().map(|change| change.for_document(0)).collect::<Vec<_>>(), &mut documents);
    documents.swap_remove(0).json
}

fn entry<'a>(root: &'a mut Value, pointer: &str) -> Option<&'a mut Value> {
    pointer.split('/').skip(1).try_fold(root, |value, part| {
        if value.is_null() {
            *value = if part == "-" { Value::Array(Vec::new()) } else { Value::Object(Map::new()) };
        }
        match value {
            Value::Array(items) => match part {
                "-" => Some(items.push_mut(Value::Null)),
                index => items.get_mut(index.parse::<usize>().ok()?),
            },
            Value::Object(fields) => Some(fields.entry(unescape(part)).or_insert(Value::Null)),
            _ => None,
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn change_creates_missing_parents_and_keeps_other_fields() {
        let json = json!({"spec": {"containers": [{"name": "a"}, {"name": "b"}], "replicas": 3}});
        let mut documents = vec![Document { json, ..Document::default() }];
        let set = |pointer: &str, value| Change::Set { document: 0, pointer: pointer.to_owned(), value };
        for change in [
            set("/spec/containers/1/lifecycle/preStop", json!("hook")),
            set("/metadata/labels/a~1b", json!("c")),
            set("/spec/list/-", json!(1)),
            set("/spec/list/-", json!(2)),
            Change::Remove { document: 0, pointer: "/spec/replicas".to_owned() },
            Change::Add(json!({"kind": "New"})),
        ] {
            change.apply(&mut documents);
        }
        let containers = json!([{"name": "a"}, {"name": "b", "lifecycle": {"preStop": "hook"}}]);
        let expected =
            json!({"spec": {"containers": containers, "list": [1, 2]}, "metadata": {"labels": {"a/b": "c"}}});
        assert_eq!([&documents[0].json, &documents[1].json], [&expected, &json!({"kind": "New"})]);
    }

    #[test]
    fn longest_grace_period_wins() {
        let mut documents = vec![Document { json: json!({}), ..Document::default() }];
        let set = |seconds: u64| Change::Set { document: 0, pointer: GRACE_PERIOD.to_owned(), value: seconds.into() };
        apply_all(&[set(35), set(130), set(60)], &mut documents);
        assert_eq!(documents[0].json.pointer(GRACE_PERIOD), Some(&json!(130)));
    }

    #[test]
    fn move_does_not_disturb_the_indexes_of_later_changes() {
        let json = json!({"containers": [{"name": "a"}, {"name": "b"}, {"name": "c"}]});
        let mut documents = vec![Document { json, ..Document::default() }];
        let to_sidecars = |index| Change::Move { document: 0, from: "/containers".into(), index, to: "/init".into() };
        let set = Change::Set { document: 0, pointer: "/containers/2/tty".to_owned(), value: true.into() };
        apply_all(&[to_sidecars(0), to_sidecars(1), to_sidecars(0), set], &mut documents);
        let expected = json!({"containers": [{"name": "c", "tty": true}], "init": [{"name": "b"}, {"name": "a"}]});
        assert_eq!(documents[0].json, expected);
    }
}

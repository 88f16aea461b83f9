//! A set of fields and its JSON form, `FieldsV1`, such as `{"f:spec":{"f:replicas":{}}}`.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// One element of a field path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PathElement {
    /// A field of an object, or a key of a map.
    Field(String),
    /// A list item, identified by its keys as JSON text.
    Key(String),
    /// A list item, identified by its value as JSON text.
    Value(String),
}

impl PathElement {
    fn parse(text: &str) -> Option<Self> {
        match text.split_once(':')? {
            ("f", name) => Some(Self::Field(name.to_owned())),
            ("k", keys) => Some(Self::Key(keys.to_owned())),
            ("v", value) => Some(Self::Value(value.to_owned())),
            _ => None,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Field(name) => format!("f:{name}"),
            Self::Key(keys) => format!("k:{keys}"),
            Self::Value(value) => format!("v:{value}"),
        }
    }

    /// Formats the element for a message, such as `.name`, `[name="a"]` or `[="a"]`.
    pub(super) fn display(&self) -> String {
        match self {
            Self::Field(name) => format!(".{name}"),
            Self::Value(value) => format!("[={value}]"),
            Self::Key(keys) => {
                let keys: Map<String, Value> = serde_json::from_str(keys).unwrap_or_default();
                let texts: Vec<String> = keys.iter().map(|(key, value)| format!("{key}={value}")).collect();
                format!("[{}]", texts.join(","))
            }
        }
    }
}

/// A set of fields of an object, stored as a tree of path elements.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FieldSet {
    /// Whether the field at this node is in the set.
    pub(super) member: bool,
    pub(super) children: BTreeMap<PathElement, Self>,
}

impl FieldSet {
    /// Returns a set that contains only its root.
    pub(super) fn leaf() -> Self {
        Self { member: true, children: BTreeMap::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.member && self.children.values().all(Self::is_empty)
    }

    /// Returns the subset under `element`, or `None` if it is empty.
    pub(super) fn child(&self, element: &PathElement) -> Option<&Self> {
        self.children.get(element).filter(|set| !set.is_empty())
    }

    /// Adds `set` under `element`. An empty set is ignored.
    pub(super) fn put(&mut self, element: PathElement, set: Self) {
        if !set.is_empty() {
            let merged = match self.children.remove(&element) {
                Some(earlier) => earlier.union(&set),
                None => set,
            };
            self.children.insert(element, merged);
        }
    }

    /// Returns the fields that are in either set.
    pub(super) fn union(mut self, other: &Self) -> Self {
        self.member |= other.member;
        for (element, set) in &other.children {
            let merged = self.children.remove(element).unwrap_or_default().union(set);
            self.children.insert(element.clone(), merged);
        }
        self
    }

    /// Returns the fields that are not in the other set.
    pub(super) fn without(&self, other: &Self) -> Self {
        let mut remaining = Self { member: self.member && !other.member, children: BTreeMap::new() };
        for (element, set) in &self.children {
            let kept = other.children.get(element).map_or_else(|| set.clone(), |other| set.without(other));
            remaining.put(element.clone(), kept);
        }
        remaining
    }

    /// Returns the fields that are in both sets.
    pub(super) fn intersection(&self, other: &Self) -> Self {
        let mut both = Self { member: self.member && other.member, children: BTreeMap::new() };
        for (element, set) in &self.children {
            if let Some(other) = other.children.get(element) {
                both.put(element.clone(), set.intersection(other));
            }
        }
        both
    }

    /// Returns the paths of all fields as shown in messages, such as `.spec.replicas`.
    pub(super) fn paths(&self) -> Vec<String> {
        let mut paths = Vec::new();
        self.collect(&mut String::new(), &mut paths);
        paths
    }

    fn collect(&self, path: &mut String, paths: &mut Vec<String>) {
        if self.member {
            paths.push(path.clone());
        }
        for (element, set) in &self.children {
            let length = path.len();
            path.push_str(&element.display());
            set.collect(path, paths);
            path.truncate(length);
        }
    }

    /// Parses the JSON form. Ignores unknown keys.
    pub(super) fn parse(value: &Value) -> Self {
        let mut set = Self::default();
        let Value::Object(fields) = value else { return set };
        for (key, value) in fields {
            if key == "." {
                set.member = true;
                continue;
            }
            let Some(element) = PathElement::parse(key) else { continue };
            let mut child = Self::parse(value);
            child.member |= child.children.is_empty();
            set.put(element, child);
        }
        set
    }

    /// Converts the set to its JSON form.
    pub(super) fn to_value(&self) -> Value {
        let mut fields = Map::new();
        if self.member && !self.children.is_empty() {
            fields.insert(".".to_owned(), Value::Object(Map::new()));
        }
        fields.extend(self.children.iter().map(|(element, set)| (element.text(), set.to_value())));
        Value::Object(fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn field_set_round_trips_and_lists_paths() {
        let value = json!({"f:metadata": {"f:labels": {".": {}, "f:app": {}}, "f:finalizers": {"v:\"a\"": {}}},
            "f:spec": {"f:replicas": {}, "f:containers": {"k:{\"name\":\"c\"}": {".": {}, "f:image": {}}}}});
        let set = FieldSet::parse(&value);
        assert_eq!(set.to_value(), value);
        assert_eq!(
            set.paths(),
            [
                ".metadata.finalizers[=\"a\"]",
                ".metadata.labels",
                ".metadata.labels.app",
                ".spec.containers[name=\"c\"]",
                ".spec.containers[name=\"c\"].image",
                ".spec.replicas"
            ]
        );
    }

    #[test]
    fn union_intersection_and_difference() {
        let one = FieldSet::parse(&json!({"f:a": {}, "f:b": {"f:c": {}, "f:d": {}}}));
        let other = FieldSet::parse(&json!({"f:b": {"f:d": {}}, "f:e": {}}));
        assert_eq!(one.without(&other), FieldSet::parse(&json!({"f:a": {}, "f:b": {"f:c": {}}})));
        assert_eq!(one.intersection(&other), FieldSet::parse(&json!({"f:b": {"f:d": {}}})));
        assert_eq!(one.clone().union(&other).without(&one), FieldSet::parse(&json!({"f:e": {}})));
        assert!(one.without(&one).is_empty());
    }
}

//! The objects of a run under names that are the same in every run, and the places in which two such sets differ.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::objects::{Snapshot, Values, Written};

use crate::names::{InventedNames, own_part};

/// The paths of some fields, by the names of their objects.
pub type Places = BTreeMap<String, BTreeSet<String>>;

/// The objects before and after an update.
#[derive(Debug)]
pub struct Transition {
    pub before: Groups,
    pub after: Groups,
}

/// Objects by their general names.
pub type Groups = BTreeMap<String, Group>;

/// The objects with one general name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Group {
    pub count: usize,
    /// The fields of the newest.
    pub values: Values,
}

/// One object before and after an update.
#[derive(Clone, Copy)]
pub struct Versions<'a> {
    pub before: Option<&'a Group>,
    pub after: Option<&'a Group>,
}

impl Transition {
    pub fn of(before: &Snapshot, after: &Snapshot, names: &InventedNames) -> Self {
        Self { before: groups(before, names), after: groups(after, names) }
    }

    pub fn of_object(&self, name: &str) -> Versions<'_> {
        Versions { before: self.before.get(name), after: self.after.get(name) }
    }
}

impl Versions<'_> {
    /// A run lacks the objects of the cluster that its client has not touched. They are as the other run has found them.
    pub const fn or_untouched(self, other: Self) -> Self {
        match (self.before, self.after) {
            (None, None) => Self { before: other.before, after: other.before },
            _ => self,
        }
    }
}

pub fn groups(snapshot: &Snapshot, names: &InventedNames) -> Groups {
    let mut groups = Groups::new();
    for Written { name, values } in &snapshot.objects {
        let pattern = names.pattern_of(name);
        // A container can have the name of its Job.
        let general = |path: &String| match &pattern {
            Some(pattern) => path.replace(&format!(".{}.", own_part(name)), &format!(".{}.", own_part(pattern))),
            None => path.clone(),
        };
        let values = values.iter().map(|(path, value)| (general(path), value.clone())).collect();
        let group = groups.entry(pattern.unwrap_or_else(|| name.clone())).or_default();
        *group = Group { count: group.count + 1, values };
    }
    groups
}

pub fn differing_places(one: &Groups, other: &Groups) -> Places {
    let paths = |one: &Values, other: &Values| {
        union(one, other).filter(|path| one.get(*path) != other.get(*path)).map(str::to_owned).collect()
    };
    one.iter().filter_map(|(name, one)| Some((name.clone(), paths(&one.values, &other.get(name)?.values)))).collect()
}

pub fn contains(places: &Places, name: &str, path: &str) -> bool {
    places.get(name).is_some_and(|paths| paths.contains(path))
}

/// Returns the paths of the fields of two objects. Those of the metadata come last, because they say least.
pub fn union<'a>(one: &'a Values, other: &'a Values) -> impl Iterator<Item = &'a str> {
    let paths = one.keys().chain(other.keys().filter(|path| !one.contains_key(*path))).map(String::as_str);
    let is_metadata = |path: &&str| path.starts_with(".metadata.");
    paths.clone().filter(move |path| !is_metadata(path)).chain(paths.filter(is_metadata))
}

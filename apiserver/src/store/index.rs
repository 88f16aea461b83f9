//! The index that serves label and field selectors. It maps terms to keys, and is updated with every change.
//!
//! A term is the hash of one label or field together with its value, such as `app=web`. If hashes collide, a lookup may
//! return objects that do not match, but it never misses an object that does.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdSet;
use squall_api::Kind;

use crate::scan;

/// The input of a term's hash: collection, `LABEL` or `FIELD`, name and value.
type TermSource<'a> = (&'a str, &'a str, &'a str, &'a str);

const LABEL: &str = "label";
const FIELD: &str = "field";

/// A property by which objects of a collection can be found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term(u64);

impl Term {
    /// Returns the term for a label with this key and value.
    #[must_use]
    pub fn label(collection: &str, key: &str, value: &str) -> Self {
        Self::from_source((collection, LABEL, key, value))
    }

    /// Returns the term for a field with this value.
    #[must_use]
    pub fn field(collection: &str, name: &str, value: &str) -> Self {
        Self::from_source((collection, FIELD, name, value))
    }

    fn from_source(source: TermSource<'_>) -> Self {
        // The hash does not have to be stable between processes or releases, because indexes are never stored.
        let mut hasher = DefaultHasher::new();
        source.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// The index of a state. Clones are cheap.
#[derive(Debug, Clone, Default)]
pub(super) struct Index {
    keys: OrdSet<(Term, Arc<str>)>,
}

impl Index {
    /// Updates the index after a change of the value at a key.
    pub(super) fn update(&mut self, key: &Arc<str>, old: Option<&[u8]>, new: Option<&[u8]>) {
        let Some((collection, kind)) = collection_of(key) else { return };
        let old = term_sources(collection, kind, old);
        let new = term_sources(collection, kind, new);
        if old == new {
            return;
        }
        let [old, new] = [old, new].map(|sources| sources.into_iter().map(Term::from_source).collect::<BTreeSet<_>>());
        for removed in old.difference(&new) {
            self.keys.remove(&(*removed, key.clone()));
        }
        for added in new.difference(&old) {
            self.keys.insert((*added, key.clone()));
        }
    }

    /// Returns, in order, the keys that have `term`. Only keys that start with `prefix` and are not before `start` are
    /// included.
    pub(super) fn keys<'a>(&'a self, term: Term, prefix: &'a str, start: &str) -> impl Iterator<Item = &'a Arc<str>> {
        let from = (term, Arc::from(start.max(prefix)));
        self.keys
            .range((Bound::Included(from), Bound::Unbounded))
            .take_while(move |(other, key)| *other == term && key.starts_with(prefix))
            .map(|(_, key)| key)
    }

    /// Returns a superset of the keys that have at least one term of each group. The result is the keys of a single
    /// group: the group that has the fewest keys.
    pub(super) fn candidates(&self, groups: &[Vec<Term>], prefix: &str, start: &str) -> BTreeSet<Arc<str>> {
        let keys = |group: &Vec<Term>| {
            let group: Vec<Term> = group.clone();
            group.into_iter().flat_map(|term| self.keys(term, prefix, start))
        };
        let mut counters: Vec<_> = groups.iter().map(keys).collect();
        // Advance all iterators in lockstep. The first to end has the fewest keys.
        let fewest = loop {
            match counters.iter_mut().position(|counter| counter.next().is_none()) {
                Some(position) => break position,
                None if counters.is_empty() => return BTreeSet::new(),
                None => {}
            }
        };
        keys(&groups[fewest]).cloned().collect()
    }
}

/// Returns the term sources of an object. An undecodable object has none, because reading it fails anyway.
fn term_sources<'a>(collection: &'a str, kind: Option<Kind>, value: Option<&'a [u8]>) -> Vec<TermSource<'a>> {
    let mut sources = Vec::new();
    let Some(value) = value else { return sources };
    let _ = scan::for_each_label(value, |key, value| sources.push((collection, LABEL, key, value)));
    for field in kind.into_iter().flat_map(scan::fields).filter(|field| field.indexed) {
        sources.extend(field.read(value).map(|text| (collection, FIELD, field.name, text)));
    }
    sources
}

/// Returns the collection of a key, such as `deployments.apps`, and its kind if it is built in. Custom kinds are
/// recognized by the dot in their group.
fn collection_of(key: &str) -> Option<(&str, Option<Kind>)> {
    let (collection, _) = key.split_once('/')?;
    let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
    let kind = Kind::find(group, plural);
    (kind.is_some() || group.contains('.')).then_some((collection, kind))
}

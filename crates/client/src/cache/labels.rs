//! The two label indexes of a cache: from a selector to the objects that it selects, and from labels to the objects whose
//! selectors select them.
//!
//! Both file keys under hashes, which take less memory than the labels. A lookup therefore only returns candidates.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::core::v1::{ReplicationController, Service};
use squall_api::labels::{Labels, Selector};
use squall_api::policy::v1::PodDisruptionBudget;

use super::Key;

/// A kind whose objects select other objects of their namespace by labels.
pub trait Selects {
    /// Returns the selector, or `None` if the object selects nothing.
    fn selector(&self) -> Option<Selector>;
}

impl Selects for Service {
    fn selector(&self) -> Option<Selector> {
        (!self.spec.selector.is_empty()).then(|| Selector::from_map(&self.spec.selector))
    }
}

impl Selects for ReplicationController {
    fn selector(&self) -> Option<Selector> {
        Some(Selector::from_map(&self.spec.selector))
    }
}

impl Selects for ReplicaSet {
    fn selector(&self) -> Option<Selector> {
        Selector::from_label_selector(self.spec.selector.as_ref())
    }
}

impl Selects for Deployment {
    fn selector(&self) -> Option<Selector> {
        Selector::from_label_selector(self.spec.selector.as_ref())
    }
}

impl Selects for PodDisruptionBudget {
    fn selector(&self) -> Option<Selector> {
        Selector::from_label_selector(self.spec.selector.as_ref())
    }
}

/// Objects by each of their labels.
#[derive(Default)]
pub(super) struct LabelIndex(Postings);

impl LabelIndex {
    /// Follows a change of an object's labels. `None` means that the object does not exist.
    pub fn update(&mut self, key: &Key, old: Option<&Labels>, new: Option<&Labels>) {
        if old != new {
            old.into_iter().flat_map(|old| label_terms(&key.0, old)).for_each(|term| self.0.remove(term, key));
            new.into_iter().flat_map(|new| label_terms(&key.0, new)).for_each(|term| self.0.insert(term, key));
        }
    }

    /// Returns the objects that a selector may select, or `None` if it requires no label value.
    pub fn candidates(&self, namespace: &str, selector: &Selector) -> Option<Vec<&Key>> {
        Some(self.0.union(namespace, self.0.rarest_requirement(namespace, selector)?))
    }
}

/// Objects by their selectors. Labels must meet every requirement of a selector, so it is filed under only one: the one
/// that the fewest other selectors are filed under. A label that all selectors share then leads to few of them.
pub(super) struct SelectorIndex<K> {
    selector_of: fn(&K) -> Option<Selector>,
    postings: Postings,
    /// The selector of each object, and the terms that it is filed under.
    filed: BTreeMap<Key, (Selector, Vec<Term>)>,
}

impl<K> SelectorIndex<K> {
    pub fn new(selector_of: fn(&K) -> Option<Selector>) -> Self {
        Self { selector_of, postings: Postings::default(), filed: BTreeMap::new() }
    }

    /// Follows a change of an object. `None` means that the object is gone.
    pub fn update(&mut self, key: &Key, object: Option<&K>) {
        let selector = object.and_then(self.selector_of);
        if self.filed.get(key).map(|(filed, _)| filed) == selector.as_ref() {
            return;
        }
        let old_terms = self.filed.remove(key).into_iter().flat_map(|(_, terms)| terms);
        old_terms.for_each(|term| self.postings.remove(term, key));
        let Some(selector) = selector else { return };
        let terms = self.postings.rarest_requirement(&key.0, &selector).unwrap_or_else(|| vec![term(&key.0, None)]);
        terms.iter().for_each(|term| self.postings.insert(*term, key));
        self.filed.insert(key.clone(), (selector, terms));
    }

    /// Returns the objects whose selectors match the labels, sorted.
    pub fn selecting(&self, namespace: &str, labels: &Labels) -> Vec<&Key> {
        let terms = label_terms(namespace, labels).chain([term(namespace, None)]).collect();
        let mut keys = self.postings.union(namespace, terms);
        keys.retain(|key| self.filed.get(*key).is_some_and(|(selector, _)| selector.matches(labels)));
        keys
    }
}

/// The hash of a namespace and a label.
type Term = u64;

/// Without a label, the term stands for any object of the namespace.
fn term(namespace: &str, label: Option<(&str, &str)>) -> Term {
    let mut hasher = DefaultHasher::new();
    (namespace, label).hash(&mut hasher);
    hasher.finish()
}

fn label_terms(namespace: &str, labels: &Labels) -> impl Iterator<Item = Term> {
    labels.iter().map(move |(key, value)| term(namespace, Some((key, value))))
}

/// The keys that are filed under each term.
#[derive(Default)]
struct Postings(BTreeMap<Term, BTreeSet<Key>>);

impl Postings {
    fn insert(&mut self, term: Term, key: &Key) {
        self.0.entry(term).or_default().insert(key.clone());
    }

    fn remove(&mut self, term: Term, key: &Key) {
        if self.0.get_mut(&term).is_some_and(|keys| keys.remove(key) && keys.is_empty()) {
            self.0.remove(&term);
        }
    }

    /// Returns the terms of the requirement with the fewest keys, one for each value that it allows.
    fn rarest_requirement(&self, namespace: &str, selector: &Selector) -> Option<Vec<Term>> {
        let requirements = selector
            .indexable_requirements()
            .map(|(key, values)| Vec::from_iter(values.iter().map(|value| term(namespace, Some((key, value))))));
        requirements
            .min_by_key(|terms| terms.iter().filter_map(|term| self.0.get(term)).map(BTreeSet::len).sum::<usize>())
    }

    /// Returns the keys of a namespace that are filed under any of the terms, sorted.
    fn union(&self, namespace: &str, terms: Vec<Term>) -> Vec<&Key> {
        let filed = terms.iter().filter_map(|term| self.0.get(term)).flatten();
        let mut keys = Vec::from_iter(filed.filter(|key| key.0 == namespace));
        if terms.len() > 1 {
            keys.sort();
            keys.dedup();
        }
        keys
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn label_that_all_objects_share_yields_few_candidates() {
        let labels = |name: &str| Labels::from([("app", "shop"), ("part", name)].map(|(k, v)| (k.into(), v.into())));
        let mut by_label = LabelIndex::default();
        let mut by_selector = SelectorIndex::new(|labels| Some(Selector::from_map(labels)));
        for name in (0..100).map(|index| index.to_string()) {
            let key = Arc::new(("a".to_owned(), name.clone()));
            by_label.update(&key, None, Some(&labels(&name)));
            by_selector.update(&key, Some(&labels(&name)));
        }
        assert_eq!(by_label.candidates("a", &Selector::from_map(&labels("7"))).unwrap().len(), 1);
        assert!(by_selector.postings.0.values().all(|keys| keys.len() == 1));
    }
}

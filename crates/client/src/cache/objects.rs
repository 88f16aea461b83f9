//! The objects of a cache, and their indexes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use squall_api::kinds::Meta;
use squall_api::meta;

use super::labels::{LabelIndex, SelectorIndex};
use super::{Key, key};

/// Objects, sorted by namespace and name.
pub(super) type Sorted<K> = BTreeMap<Key, Arc<K>>;

pub(super) struct Objects<K> {
    pub by_key: Sorted<K>,
    /// Objects by the UID of their controller. Objects without a controller are under the empty UID.
    pub by_owner: HashMap<String, Sorted<K>>,
    /// Objects by the group that `group_of` assigns to them.
    pub by_group: HashMap<String, Sorted<K>>,
    group_of: fn(&K) -> &str,
    /// The label indexes are built by their first lookup, because most caches never need them.
    pub by_label: Option<LabelIndex>,
    pub by_selector: Option<SelectorIndex<K>>,
}

impl<K: Meta> Objects<K> {
    pub fn new(group_of: fn(&K) -> &str) -> Self {
        let (by_owner, by_group) = (HashMap::new(), HashMap::new());
        Self { by_key: BTreeMap::new(), by_owner, by_group, group_of, by_label: None, by_selector: None }
    }

    /// Stores an object, and returns its previous version.
    pub fn insert(&mut self, object: Arc<K>) -> Option<Arc<K>> {
        let key = key(object.as_ref());
        let old = self.replace(&key, &object).or_else(|| self.add(key.clone(), object.clone()));
        self.update_label_indexes(&key, old.as_deref(), Some(&object));
        old
    }

    /// Removes an object, and returns it.
    pub fn remove(&mut self, key: &Key) -> Option<Arc<K>> {
        let old = self.take(key);
        self.update_label_indexes(key, old.as_deref(), None);
        old
    }

    fn update_label_indexes(&mut self, key: &Key, old: Option<&K>, new: Option<&K>) {
        if let Some(index) = &mut self.by_label {
            index.update(key, old.map(|old| &old.meta().labels), new.map(|new| &new.meta().labels));
        }
        if let Some(index) = &mut self.by_selector {
            index.update(key, new);
        }
    }

    fn add(&mut self, key: Key, object: Arc<K>) -> Option<Arc<K>> {
        let old = self.take(&key);
        self.by_owner.entry(owner(object.as_ref()).to_owned()).or_default().insert(key.clone(), object.clone());
        self.by_group.entry((self.group_of)(&object).to_owned()).or_default().insert(key.clone(), object.clone());
        self.by_key.insert(key, object);
        old
    }

    /// Replaces an object in place if its index keys are unchanged, which is the common case. Otherwise returns `None`.
    fn replace(&mut self, key: &Key, object: &Arc<K>) -> Option<Arc<K>> {
        let stored = self.by_key.get_mut(key)?;
        let owner = owner(object.as_ref());
        let group = (self.group_of)(object);
        if owner != self::owner(stored.as_ref()) || group != (self.group_of)(stored) {
            return None;
        }
        for index in [self.by_owner.get_mut(owner), self.by_group.get_mut(group)] {
            object.clone_into(index?.get_mut(key)?);
        }
        Some(std::mem::replace(stored, object.clone()))
    }

    fn take(&mut self, key: &Key) -> Option<Arc<K>> {
        let old = self.by_key.remove(key)?;
        remove_from_index(&mut self.by_owner, owner(old.as_ref()), key);
        remove_from_index(&mut self.by_group, (self.group_of)(&old), key);
        Some(old)
    }
}

fn remove_from_index<K>(index: &mut HashMap<String, Sorted<K>>, value: &str, key: &Key) {
    if let Some(keys) = index.get_mut(value) {
        keys.remove(key);
        if keys.is_empty() {
            index.remove(value);
        }
    }
}

/// Returns the objects of a namespace whose names start with `prefix`.
pub(super) fn with_prefix<K>(objects: &Sorted<K>, namespace: &str, prefix: &str) -> Vec<Arc<K>> {
    let from = objects.range(Arc::new((namespace.to_owned(), prefix.to_owned()))..);
    from.take_while(|(key, _)| key.0 == namespace && key.1.starts_with(prefix))
        .map(|(_, object)| object.clone())
        .collect()
}

fn owner<K: Meta>(object: &K) -> &str {
    meta::controller_of(object.meta()).map_or("", |owner| &owner.uid)
}

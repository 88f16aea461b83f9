//! A local copy of a collection that a watch keeps up to date, and the revision that the copy has reached. Controllers
//! read from such caches.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use parking_lot::{RwLock, RwLockReadGuard};
use squall_api::kinds::Meta;
use squall_api::{Kind, Object, meta};
use tokio::sync::{Notify, watch};

use crate::client::Client;
use crate::error::Error;
use crate::watch::{Event, Selection, Watch};

/// How long a cache waits for the changes up to a revision that a reader needs. If none comes, the revision is probably
/// a change of another collection, and the cache asks the apiserver to confirm that.
const PROGRESS_DELAY: Duration = Duration::from_secs(2);

/// The namespace and name of an object, shared by all indexes.
type Key = Arc<(String, String)>;

/// A change of one object.
#[derive(Debug)]
pub struct Change<K> {
    /// The object before the change; `None` if it is new.
    pub old: Option<Arc<K>>,
    /// The object after the change; `None` if it is gone.
    pub new: Option<Arc<K>>,
}

/// A cache of the objects of one kind. Clones share the objects.
pub struct Cache<K> {
    inner: Arc<Inner<K>>,
    /// Applied to each object before it is stored.
    transform: fn(K) -> K,
}

impl<K> Clone for Cache<K> {
    fn clone(&self) -> Self {
        Self { inner: self.inner.clone(), transform: self.transform }
    }
}

struct Inner<K> {
    objects: RwLock<Objects<K>>,
    /// The revision up to which the cache is complete, or 0 before the first sync.
    revision: watch::Sender<u64>,
    /// The highest revision that a reader has needed.
    needed: AtomicU64,
    /// Notified when a reader needs a revision that the cache has not reached.
    is_behind: Notify,
}

struct Objects<K> {
    by_key: BTreeMap<Key, Arc<K>>,
    /// Objects by the UID of their controller. Objects without a controller are under the empty UID.
    by_owner: HashMap<String, BTreeMap<Key, Arc<K>>>,
    /// Objects by the group that `group_of` assigns to them.
    by_group: HashMap<String, BTreeMap<Key, Arc<K>>>,
    group_of: fn(&K) -> &str,
}

impl<K: Meta> Objects<K> {
    fn insert(&mut self, object: Arc<K>) -> Option<Arc<K>> {
        let key = key(object.as_ref());
        if let Some(old) = self.replace(&key, &object) {
            return Some(old);
        }
        let old = self.remove(&key);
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

    fn remove(&mut self, key: &Key) -> Option<Arc<K>> {
        let old = self.by_key.remove(key)?;
        remove_from_index(&mut self.by_owner, owner(old.as_ref()), key);
        remove_from_index(&mut self.by_group, (self.group_of)(&old), key);
        Some(old)
    }
}

fn remove_from_index<K>(index: &mut HashMap<String, BTreeMap<Key, Arc<K>>>, value: &str, key: &Key) {
    if let Some(keys) = index.get_mut(value) {
        keys.remove(key);
        if keys.is_empty() {
            index.remove(value);
        }
    }
}

fn typed<K: TryFrom<Object, Error = Kind>>(object: Object) -> Result<K, Error> {
    K::try_from(object).map_err(|kind| {
        let message = format!("the watch of a cache delivered a {}", kind.info().kind);
        Error::Api(squall_api::Error::internal(message))
    })
}

/// Frees the spare capacity that the decoder leaves in the lists of a pod. Only pods are numerous enough for this to
/// matter.
fn shrink_pod_lists(mut object: Object) -> Object {
    if let Object::Pod(pod) = &mut object {
        pod.metadata.owner_references.shrink_to_fit();
        pod.spec.containers.shrink_to_fit();
        pod.spec.init_containers.shrink_to_fit();
        pod.spec.volumes.shrink_to_fit();
        pod.status.container_statuses.shrink_to_fit();
        pod.status.init_container_statuses.shrink_to_fit();
    }
    object
}

fn key<K: Meta>(object: &K) -> Key {
    Arc::new((object.meta().namespace.clone(), object.meta().name.clone()))
}

fn owner<K: Meta>(object: &K) -> &str {
    meta::controller_of(object.meta()).map_or("", |owner| &owner.uid)
}

impl<K: Meta + TryFrom<Object, Error = Kind> + Send + Sync> Cache<K> {
    /// Creates an empty cache; [`Cache::follow`] fills it.
    #[must_use]
    pub fn new() -> Self {
        Self::grouped(|_| "")
    }

    /// Creates an empty cache that indexes each object by the string that `group_of` returns, such as a pod's node
    /// name. [`Cache::group`] reads this index.
    #[must_use]
    pub fn grouped(group_of: fn(&K) -> &str) -> Self {
        let objects = Objects { by_key: BTreeMap::new(), by_owner: HashMap::new(), by_group: HashMap::new(), group_of };
        let inner = Arc::new(Inner {
            objects: RwLock::new(objects),
            revision: watch::Sender::new(0),
            needed: AtomicU64::new(0),
            is_behind: Notify::new(),
        });
        Self { inner, transform: std::convert::identity }
    }

    /// Returns a handle to this cache that applies `transform` to each object before storing it, like `SetTransform` in
    /// client-go.
    #[must_use]
    pub fn transformed(self, transform: fn(K) -> K) -> Self {
        Self { transform, ..self }
    }

    /// Follows the collection and calls `changed` after each change. Returns only on an error that a retry cannot fix.
    pub async fn follow(&self, client: Client, selection: Selection, changed: impl Fn(Change<K>)) -> Error {
        let following = async {
            let mut watch = Watch::with_rare_bookmarks(client, selection);
            let mut relisted_keys: Option<BTreeSet<Key>> = None;
            loop {
                let event = watch.next_or_progress(&|| self.stays_behind()).await;
                if let Err(error) = event.and_then(|event| self.apply_event(event, &mut relisted_keys, &changed)) {
                    return error;
                }
            }
        };
        // A task often follows many caches. This set polls the watch only when the watch itself has been woken.
        match FuturesUnordered::from_iter([following]).next().await {
            Some(error) => error,
            None => std::future::pending().await,
        }
    }

    /// Completes once the cache has lacked a needed revision for [`PROGRESS_DELAY`].
    async fn stays_behind(&self) {
        while self.known_revision() >= self.inner.needed.load(Ordering::Relaxed) {
            self.inner.is_behind.notified().await;
        }
        tokio::time::sleep(PROGRESS_DELAY).await;
    }

    fn apply_event(
        &self,
        event: Event,
        relisted_keys: &mut Option<BTreeSet<Key>>,
        changed: &impl Fn(Change<K>),
    ) -> Result<(), Error> {
        match event {
            Event::Begin => *relisted_keys = Some(BTreeSet::new()),
            Event::Applied(object, revision) => {
                let new: Arc<K> = Arc::new((self.transform)(typed(shrink_pod_lists(*object))?));
                if let Some(relisted_keys) = relisted_keys {
                    relisted_keys.insert(key(new.as_ref()));
                }
                let old = self.write().insert(new.clone());
                if relisted_keys.is_none() {
                    self.advance_revision(revision);
                }
                changed(Change { old, new: Some(new) });
            }
            Event::Deleted(object, revision) => {
                let deleted: K = typed(*object)?;
                let old = self.write().remove(&key(&deleted));
                if relisted_keys.is_none() {
                    self.advance_revision(revision);
                }
                changed(Change { old: old.or_else(|| Some(Arc::new(deleted))), new: None });
            }
            Event::Complete(revision) => {
                let listed = relisted_keys.take().unwrap_or_default();
                let deleted: Vec<Key> =
                    self.read().by_key.keys().filter(|key| !listed.contains(*key)).cloned().collect();
                for key in deleted {
                    let old = self.write().remove(&key);
                    changed(Change { old, new: None });
                }
                // Revision 0 is reserved for "not synced". A list of a cluster without any writes has revision 0, so
                // use at least 1.
                self.advance_revision(revision.max(1));
            }
            Event::Progress(revision) => {
                if relisted_keys.is_none() {
                    self.advance_revision(revision);
                }
            }
        }
        Ok(())
    }

    /// Inserts one object as if the watch had delivered it at a revision. For tests of code that reads caches.
    pub fn insert_for_test(&self, object: K, revision: u64) {
        self.write().insert(Arc::new((self.transform)(object)));
        self.advance_revision(revision);
    }

    fn write(&self) -> parking_lot::RwLockWriteGuard<'_, Objects<K>> {
        self.inner.objects.write()
    }

    fn read(&self) -> RwLockReadGuard<'_, Objects<K>> {
        self.inner.objects.read()
    }

    /// Advances the revision. Must not be called during a relist, when the cache is incomplete.
    fn advance_revision(&self, revision: u64) {
        self.inner.revision.send_if_modified(|current| {
            let advanced = revision > *current;
            *current = revision.max(*current);
            advanced
        });
    }

    /// Returns the revision up to which the cache is complete, or 0 before the first sync. It advances within seconds of
    /// a call, even if only other collections change.
    #[must_use]
    pub fn reached_revision(&self) -> u64 {
        let reached = self.known_revision();
        self.ask_for(reached.saturating_add(1));
        reached
    }

    /// Like [`Self::reached_revision`], but costs no request. While the collection does not change, the result may lag by
    /// a minute.
    #[must_use]
    pub fn known_revision(&self) -> u64 {
        *self.inner.revision.borrow()
    }

    fn ask_for(&self, revision: u64) {
        if self.inner.needed.fetch_max(revision, Ordering::Relaxed) < revision {
            self.inner.is_behind.notify_one();
        }
    }

    /// Returns whether the cache is complete up to `revision`. If not, it will be within seconds, even if its collection
    /// does not change.
    #[must_use]
    pub fn has_reached(&self, revision: u64) -> bool {
        let has_reached = self.known_revision() >= revision;
        if !has_reached {
            self.ask_for(revision);
        }
        has_reached
    }

    /// Waits until the cache is complete up to `revision`. Pass 1 to wait for the first sync.
    pub async fn wait_for(&self, revision: u64) {
        if self.has_reached(revision) {
            return;
        }
        let mut current = self.inner.revision.subscribe();
        // This cannot fail, because the sender lives as long as this cache.
        drop(current.wait_for(|current| *current >= revision).await);
    }

    /// Returns the object with this name.
    #[must_use]
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.read().by_key.get(&(namespace.to_owned(), name.to_owned())).cloned()
    }

    /// Returns the number of objects.
    #[must_use]
    pub fn len(&self) -> usize {
        self.read().by_key.len()
    }

    /// Whether there are no objects.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns all objects, sorted by namespace and name.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<K>> {
        self.read().by_key.values().cloned().collect()
    }

    /// Returns all objects of a namespace, sorted by name.
    #[must_use]
    pub fn in_namespace(&self, namespace: &str) -> Vec<Arc<K>> {
        let from = Arc::new((namespace.to_owned(), String::new()));
        self.read()
            .by_key
            .range(from..)
            .take_while(|(key, _)| key.0 == namespace)
            .map(|(_, object)| object.clone())
            .collect()
    }

    /// Returns the objects whose controller has this UID. An empty UID selects the objects without a controller.
    #[must_use]
    pub fn controlled_by(&self, uid: &str) -> Vec<Arc<K>> {
        self.read().by_owner.get(uid).map(|objects| objects.values().cloned().collect()).unwrap_or_default()
    }

    /// Returns the objects of a group, sorted by namespace and name.
    #[must_use]
    pub fn group(&self, group: &str) -> Vec<Arc<K>> {
        self.read().by_group.get(group).map(|objects| objects.values().cloned().collect()).unwrap_or_default()
    }
}

impl<K: Meta + TryFrom<Object, Error = Kind> + Send + Sync> Default for Cache<K> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::Pod;
    use squall_api::metav1::v1::OwnerReference;

    fn pod(name: &str, owner: &str) -> Box<Object> {
        let mut pod = Pod::default();
        pod.metadata.name = name.to_owned();
        pod.metadata.namespace = "default".to_owned();
        if !owner.is_empty() {
            let reference =
                OwnerReference { uid: owner.to_owned(), controller: Some(true), ..OwnerReference::default() };
            pod.metadata.owner_references.push(reference);
        }
        Box::new(pod.into())
    }

    #[tokio::test(start_paused = true)]
    async fn polling_the_revision_asks_for_progress() {
        let cache = Cache::<Pod>::new();
        cache.advance_revision(5);
        let asks = async || tokio::time::timeout(PROGRESS_DELAY * 2, cache.stays_behind()).await.is_ok();
        assert_eq!((cache.known_revision(), asks().await), (5, false));
        assert_eq!((cache.reached_revision(), asks().await), (5, true));
    }

    #[test]
    fn relist_removes_deleted_objects() {
        let cache = Cache::<Pod>::new();
        let mut relisted_keys = None;
        let changes = std::cell::RefCell::new(Vec::new());
        let mut take = |event| {
            cache
                .apply_event(event, &mut relisted_keys, &|change: Change<Pod>| {
                    changes.borrow_mut().push((change.old.is_some(), change.new.is_some()));
                })
                .unwrap();
        };
        take(Event::Begin);
        take(Event::Applied(pod("a", "x"), 1));
        take(Event::Applied(pod("b", "x"), 2));
        assert_eq!(*cache.inner.revision.borrow(), 0, "not complete yet");
        take(Event::Complete(5));
        take(Event::Applied(pod("a", ""), 6));
        take(Event::Begin);
        take(Event::Applied(pod("a", ""), 6));
        take(Event::Complete(9));
        assert_eq!(*changes.borrow(), [(false, true), (false, true), (true, true), (true, true), (true, false)]);
        assert_eq!((cache.controlled_by("x").len(), cache.controlled_by("").len()), (0, 1));
        assert_eq!(*cache.inner.revision.borrow(), 9);
    }
}

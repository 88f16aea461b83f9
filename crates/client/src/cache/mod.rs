//! A local copy of a collection that a watch keeps up to date, and the revision that the copy has reached. Controllers
//! read from such caches.

mod labels;
mod objects;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use parking_lot::{RwLock, RwLockReadGuard};
use squall_api::kinds::Meta;
use squall_api::labels::{Labels, Selector};
use squall_api::{Kind, Object};
use tokio::sync::{Notify, watch};

use crate::client::Client;
use crate::error::Error;
use crate::watch::{Event, Selection, Watch};
pub use labels::Selects;
use labels::{LabelIndex, SelectorIndex};
use objects::{Objects, with_prefix};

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
        let inner = Arc::new(Inner {
            objects: RwLock::new(Objects::new(group_of)),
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
        self.with_prefix(namespace, "")
    }

    /// Returns the objects of a namespace whose names start with `prefix`, sorted by name.
    #[must_use]
    pub fn with_prefix(&self, namespace: &str, prefix: &str) -> Vec<Arc<K>> {
        with_prefix(&self.read().by_key, namespace, prefix)
    }

    /// Returns the objects of a namespace that a selector selects, sorted by name.
    #[must_use]
    pub fn selected_by(&self, namespace: &str, selector: &Selector) -> Vec<Arc<K>> {
        if self.read().by_label.is_none() {
            let (mut objects, mut index) = (self.write(), LabelIndex::default());
            objects.by_key.iter().for_each(|(key, object)| index.update(key, None, Some(&object.meta().labels)));
            objects.by_label = Some(index);
        }
        let objects = self.read();
        let candidates = objects.by_label.as_ref().and_then(|index| index.candidates(namespace, selector));
        // A scan is cheaper than looking up most of the objects.
        let mut found = match candidates.filter(|keys| keys.len() <= objects.by_key.len() / 2) {
            Some(keys) => keys.into_iter().filter_map(|key| objects.by_key.get(key)).cloned().collect(),
            None => with_prefix(&objects.by_key, namespace, ""),
        };
        drop(objects);
        found.retain(|object| selector.matches(&object.meta().labels));
        found
    }

    /// Returns the objects of a namespace whose selectors match these labels, sorted by name.
    #[must_use]
    pub fn selecting(&self, namespace: &str, labels: &Labels) -> Vec<Arc<K>>
    where
        K: Selects,
    {
        if self.read().by_selector.is_none() {
            let (mut objects, mut index) = (self.write(), SelectorIndex::new(K::selector));
            objects.by_key.iter().for_each(|(key, object)| index.update(key, Some(object)));
            objects.by_selector = Some(index);
        }
        let objects = self.read();
        let keys = objects.by_selector.iter().flat_map(|index| index.selecting(namespace, labels));
        keys.filter_map(|key| objects.by_key.get(key)).cloned().collect()
    }

    /// Returns the objects of a namespace that have no controller, sorted by name.
    #[must_use]
    pub fn orphans_in(&self, namespace: &str) -> Vec<Arc<K>> {
        self.read().by_owner.get("").map(|orphans| with_prefix(orphans, namespace, "")).unwrap_or_default()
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
    use serde_json::json;
    use squall_api::apps::v1::ReplicaSet;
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

    fn random_labels(random: &mut fastrand::Rng) -> Labels {
        let labels = ["a", "b", "c"].map(|key| random.bool().then(|| (key.to_owned(), random.u8(..3).to_string())));
        labels.into_iter().flatten().collect()
    }

    fn random_set(random: &mut fastrand::Rng) -> ReplicaSet {
        let expression = json!({
            "key": random.choice(["a", "b", "c"]),
            "operator": random.choice(["In", "In", "NotIn", "Exists", "DoesNotExist", "Unknown"]),
            "values": [random.u8(..3).to_string(), random.u8(..3).to_string()],
        });
        let expressions = Vec::from_iter(random.bool().then_some(expression));
        let metadata = json!({
            "namespace": random.choice(["x", "xy"]),
            "name": random.u8(..25).to_string(),
            "labels": random_labels(random),
            "ownerReferences": [{"uid": "owner", "controller": random.bool()}],
        });
        let selector = json!({"matchLabels": random_labels(random), "matchExpressions": expressions});
        serde_json::from_value(json!({"metadata": metadata, "spec": {"selector": selector}})).unwrap()
    }

    #[test]
    fn indexes_agree_with_scans() {
        for seed in 0..20 {
            let random = &mut fastrand::Rng::with_seed(seed);
            let cache = Cache::<ReplicaSet>::new();
            // The first lookup builds the label indexes from the objects that are already there.
            (0..seed).for_each(|_| cache.insert_for_test(random_set(random), 1));
            for _ in 0..200 {
                match random.u8(..4) {
                    0 => drop(cache.write().remove(&key(&random_set(random)))),
                    _ => cache.insert_for_test(random_set(random), 1),
                }
                let probe = random_set(random);
                let (namespace, labels) = (&probe.metadata.namespace, &probe.metadata.labels);
                let scan = |accepts: &dyn Fn(&ReplicaSet) -> bool| {
                    Vec::from_iter(
                        cache.all().into_iter().filter(|set| set.metadata.namespace == *namespace && accepts(set)),
                    )
                };
                let selector = probe.selector().unwrap_or_default();
                let selected = scan(&|set| selector.matches(&set.metadata.labels));
                assert_eq!(cache.selected_by(namespace, &selector), selected, "seed {seed}");
                let selecting = scan(&|set| set.selector().is_some_and(|selector| selector.matches(labels)));
                assert_eq!(cache.selecting(namespace, labels), selecting, "seed {seed}");
                let orphans = scan(&|set| squall_api::meta::controller_of(&set.metadata).is_none());
                assert_eq!(cache.orphans_in(namespace), orphans, "seed {seed}");
                let prefixed = scan(&|set| set.metadata.name.starts_with('1'));
                assert_eq!(cache.with_prefix(namespace, "1"), prefixed, "seed {seed}");
            }
        }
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

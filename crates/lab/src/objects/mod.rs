//! Follows an apiserver's journal, which is its log of all writes to the store. Provides every change, and the latest
//! state of each object, as JSON. This covers every kind, including custom resources.
//!
//! [`Aliases`] and [`fields`] remove what the cluster assigns, so that the objects of two runs can be compared. `assigned`
//! lists those fields. `snapshot` says what clients have done to the objects, and `stale` which pods have missed a change.

mod aliases;
mod assigned;
pub mod fields;
mod snapshot;
mod stale;

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, bail};
use parking_lot::{Mutex, MutexGuard};
use serde_json::Value;
use squall_api::kinds::CustomName;
use squall_api::{Kind, Object};
use squall_client::Client;
use squall_journal::{self as journal, Step};
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use tokio::sync::watch;

use crate::tap::LEADER_ANNOTATION;
pub use aliases::Aliases;
pub use assigned::descriptions as assigned_fields;
pub use snapshot::{Deletion, Snapshot, Values, Written, snapshots};
pub use stale::StaleEntry;

/// The resources that are skipped because they change continuously.
const SKIPPED_RESOURCES: [&str; 3] = ["events", "events.events.k8s.io", "leases.coordination.k8s.io"];

/// The existing objects, by store key.
pub type State = BTreeMap<Arc<str>, Change>;

/// A change to an object.
#[derive(Debug, Clone)]
pub struct Change {
    /// The revision of the change.
    pub revision: u64,
    /// When the change was read from the journal.
    pub at: Instant,
    /// The store key, such as `pods/default/web`.
    pub key: Arc<str>,
    /// The kind of the object.
    pub kind: Kind,
    /// The object after the change, or its last state if it was deleted.
    pub object: Arc<Value>,
    /// Whether the object was deleted.
    pub is_deleted: bool,
    /// Whether the object was created.
    pub is_new: bool,
    /// The user who made the change. Empty for objects in the journal's initial state.
    pub user: String,
    /// The fields that the cluster usually assigns, but that a writer has chosen, such as `nodePort`.
    pub chosen: Vec<&'static str>,
}

impl Change {
    /// Returns a string field of the object's metadata, such as `name`, or an empty string if it is unset.
    #[must_use]
    pub fn meta(&self, field: &str) -> &str {
        squall_api::manifest::meta(&self.object, field)
    }

    /// Returns the reference to the object's controller.
    fn controller(&self) -> Option<&Value> {
        self.object["metadata"]["ownerReferences"].as_array()?.iter().find(|owner| owner["controller"] == true)
    }

    /// Applies the change to `state`.
    pub fn apply(&self, state: &mut State) {
        match self.is_deleted {
            true => state.remove(&self.key),
            false => state.insert(self.key.clone(), self.clone()),
        };
    }
}

/// Everything that has been read from the journal so far.
#[derive(Debug, Default)]
pub struct ObjectLog {
    /// The changes, in order.
    pub changes: Vec<Change>,
    /// The state after the last change.
    pub state: State,
    /// The latest revision read.
    pub revision: u64,
    /// The error that stopped the reading, if any.
    pub failure: Option<String>,
    /// The custom kinds, by CRD name, such as `widgets.example.com`.
    custom_kinds: BTreeMap<String, Kind>,
}

/// Follows the journal until dropped.
pub struct Objects {
    read: Arc<Mutex<ObjectLog>>,
    updates: watch::Sender<()>,
    _task: JoinSet<()>,
}

impl Objects {
    /// Starts reading the journal from the beginning.
    #[must_use]
    pub fn follow(client: &Client) -> Self {
        let read = Arc::<Mutex<ObjectLog>>::default();
        let mut task = JoinSet::new();
        let client = client.clone();
        let shared = read.clone();
        let updates = watch::Sender::new(());
        let updated = updates.clone();
        task.spawn(async move {
            let Err(error) = follow(&client, &shared, &updated).await;
            shared.lock().failure = Some(format!("reading the journal: {error:#}"));
            updated.send_replace(());
        });
        Self { read, updates, _task: task }
    }

    /// Returns a receiver that is notified when an object has changed, or the reading has failed.
    #[must_use]
    pub fn updates(&self) -> watch::Receiver<()> {
        self.updates.subscribe()
    }

    /// Returns what has been read so far. The background task cannot add changes while the guard is held.
    pub fn read(&self) -> MutexGuard<'_, ObjectLog> {
        self.read.lock()
    }
}

async fn follow(
    client: &Client,
    read: &Mutex<ObjectLog>,
    updates: &watch::Sender<()>,
) -> anyhow::Result<std::convert::Infallible> {
    let mut journal = client.journal(0, true);
    loop {
        let step = journal.next().await?.context("the stream ended")?;
        let mut read = read.lock();
        let (known, is_first) = (read.changes.len(), read.revision == 0);
        read.play(step, journal.player())?;
        updates.send_if_modified(|()| is_first || read.changes.len() > known);
    }
}

/// Reads the journal, and returns at least the changes up to a revision.
pub async fn changes_until(client: &Client, revision: u64) -> anyhow::Result<Vec<Change>> {
    let mut log = ObjectLog::default();
    let mut journal = client.journal(0, true);
    while log.revision < revision {
        let step = journal.next().await?.context("the stream ended")?;
        log.play(step, journal.player())?;
    }
    Ok(log.changes)
}

impl ObjectLog {
    fn play(&mut self, step: Step, player: &journal::Player) -> anyhow::Result<()> {
        match step {
            Step::Missing(revisions) if self.revision > 0 => bail!("revisions {revisions:?} are missing"),
            Step::Missing(_) => {}
            Step::State => {
                for (key, value) in player.values() {
                    let (key, value, author) = (key.clone(), Some(value.clone()), Default::default());
                    self.record(journal::Change { revision: 0, key, previous: None, value, author })?;
                }
            }
            Step::Changed(change) => self.record(*change)?,
        }
        self.revision = player.revision().unwrap_or(0);
        Ok(())
    }

    fn record(
        &mut self,
        journal::Change { revision, key, previous, value, author }: journal::Change,
    ) -> anyhow::Result<()> {
        let is_deleted = value.is_none();
        let is_new = previous.is_none();
        let (Some(kind), Some(stored)) = (self.kind_of(&key), value.or(previous)) else { return Ok(()) };
        let mut object = Object::decode(kind, &stored.bytes).with_context(|| key.to_string())?;
        if object.meta().annotations.contains_key(LEADER_ANNOTATION) {
            return Ok(());
        }
        let chosen = assigned::chosen(kind.info().kind, &std::mem::take(&mut object.meta_mut().managed_fields));
        if let Object::CustomResourceDefinition(definition) = &object {
            let spec = &definition.spec;
            let names = &definition.spec.names;
            let stored = spec.versions.iter().find(|version| version.storage);
            let kind = Kind::of_custom(&CustomName {
                group: spec.group.clone(),
                version: stored.map(|version| version.name.clone()).unwrap_or_default(),
                kind: names.kind.clone(),
                plural: names.plural.clone(),
                singular: names.singular.clone(),
                is_namespaced: spec.scope == "Namespaced",
            });
            self.custom_kinds.extend(kind.map(|kind| (definition.metadata.name.clone(), kind)));
        }
        let at = Instant::now();
        let object = Arc::new(object.to_json());
        let user = author.user;
        let change = Change { revision, at, key, kind, object, is_deleted, is_new, user, chosen };
        change.apply(&mut self.state);
        self.changes.push(change);
        Ok(())
    }

    fn kind_of(&self, key: &str) -> Option<Kind> {
        let collection =
            key.split_once('/').map(|(collection, _)| collection).filter(|it| !SKIPPED_RESOURCES.contains(it))?;
        let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
        Kind::find(group, plural).map(Kind::stored).or_else(|| self.custom_kinds.get(collection).copied())
    }
}

//! Deletes an object, or marks it for deletion. A pod is marked first, even if it is removed immediately.

use squall_api::error::Reason;
use squall_api::{Error, Kind, Object};

use super::change::{Changed, Fate, Job, Start};
use super::write::{Reply, stored};
use super::{Registry, decode_stored};
use crate::admission::{self, DeleteOptions, Deletion};
use crate::request::{Ownership, ResourceRef, WriteOptions};
use crate::store::RequestId;

impl Registry {
    /// Deletes an object, or marks it for deletion.
    pub async fn delete(
        &self,
        resource: &ResourceRef,
        delete: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        // Marking for deletion does not change field ownership.
        let noted = WriteOptions { ownership: Ownership::Noted, ..options.clone() };
        let marked = self.mark_first(resource, delete, version, &noted).await?;
        let uid = marked.as_ref().map_or(&delete.uid, |marked| &marked.meta().uid).clone();
        let delete = &DeleteOptions { uid, ..delete.clone() };
        // Marking has already checked and changed the resource version.
        let version = if marked.is_some() { "" } else { version };
        let job = Job { resource, options: &noted, start: Start::MostRecent, version };
        let deleted = self.change(&job, |old, moment| {
            let deletion = admission::delete(stored(old, resource)?, delete, moment.now)?;
            Ok(fate_of(deletion).into())
        });
        let is_missed = |error: &Error| error.is(Reason::NotFound) || error.is(Reason::Conflict);
        let Changed { object, removed } = match (deleted.await, marked) {
            // Another client, such as the kubelet, saw the mark and removed the pod first. A new pod may already have
            // its name.
            (Err(error), Some(object)) if is_missed(&error) && !self.holds(resource, &object)? => {
                Changed { object, removed: true }
            }
            (deleted, _) => deleted?,
        };
        Ok(Reply { deleted: removed, ..Reply::of(&object, Vec::new()) })
    }

    /// Returns whether this member's state has the object with the same UID.
    fn holds(&self, resource: &ResourceRef, object: &Object) -> Result<bool, Error> {
        let state = self.member().view().state();
        let stored = state.get(&resource.key()?).map(|entry| decode_stored(resource, entry)).transpose()?;
        Ok(stored.is_some_and(|stored| stored.meta().uid == object.meta().uid))
    }

    /// Marks a pod for deletion and returns it, if local state shows that the delete would remove it immediately.
    async fn mark_first(
        &self,
        resource: &ResourceRef,
        delete: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Option<Object>, Error> {
        let state = self.member().view().state();
        let Some(entry) = state.get(&resource.key()?).filter(|_| resource.kind == Kind::Pod) else { return Ok(None) };
        // Local state may be stale, so ignore errors here. The delete itself reports them.
        let seen = admission::marked_first(&decode_stored(Kind::Pod, entry)?, delete, self.now());
        if !matches!(seen, Ok(Some(_))) {
            return Ok(None);
        }
        let first = WriteOptions { request_id: options.request_id.map(id_of_mark), ..options.clone() };
        let job = Job { resource, options: &first, start: Start::MostRecent, version };
        let marked = self.change(&job, |old, moment| {
            let marked = admission::marked_first(stored(old, resource)?, delete, moment.now)?;
            Ok(marked.map_or(Fate::Keep, |marked| Fate::Store(Box::new(marked))).into())
        });
        Ok(Some(marked.await?.object))
    }
}

/// Derives the request ID of the write that marks an object. The removal uses the original ID.
fn id_of_mark(mut id: RequestId) -> RequestId {
    if let Some(last) = id.last_mut() {
        *last ^= 2;
    }
    id
}

/// Maps a deletion decision to the action on the object.
fn fate_of(deletion: Deletion) -> Fate {
    match deletion {
        Deletion::Nothing => Fate::Keep,
        Deletion::Mark(new) => Fate::Store(new),
        Deletion::Remove => Fate::Remove,
    }
}

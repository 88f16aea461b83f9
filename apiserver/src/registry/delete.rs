//! Deletes an object, or marks it for deletion. A pod is marked first even if it goes at once.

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
        // A mark changes no fields of the caller's own.
        let noted = WriteOptions { ownership: Ownership::Noted, ..options.clone() };
        let marked = self.mark_first(resource, delete, version, &noted).await?;
        let uid = marked.as_ref().map_or(&delete.uid, |marked| &marked.meta().uid).clone();
        let delete = &DeleteOptions { uid, ..delete.clone() };
        // The mark has changed the version that was asked for.
        let version = if marked.is_some() { "" } else { version };
        let job = Job { resource, options: &noted, start: Start::MostRecent, version };
        let deleted = self.change(&job, |old, moment| {
            let deletion = admission::delete(stored(old, resource)?, delete, moment.now)?;
            Ok(fate_of(deletion).into())
        });
        let is_missed = |error: &Error| error.is(Reason::NotFound) || error.is(Reason::Conflict);
        let Changed { object, removed } = match (deleted.await, marked) {
            // Whoever saw the mark was faster, such as the pod's kubelet. Its successor may have the name already.
            (Err(error), Some(object)) if is_missed(&error) && !self.holds(resource, &object)? => {
                Changed { object, removed: true }
            }
            (deleted, _) => deleted?,
        };
        Ok(Reply { deleted: removed, ..Reply::of(&object, Vec::new()) })
    }

    /// Whether this member has the object, and not another one of its name.
    fn holds(&self, resource: &ResourceRef, object: &Object) -> Result<bool, Error> {
        let state = self.member().view().state();
        let stored = state.get(&resource.key()?).map(|entry| decode_stored(resource, entry)).transpose()?;
        Ok(stored.is_some_and(|stored| stored.meta().uid == object.meta().uid))
    }

    /// Marks a pod that a delete removes at once, as far as this member knows, and returns it.
    async fn mark_first(
        &self,
        resource: &ResourceRef,
        delete: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Option<Object>, Error> {
        let state = self.member().view().state();
        let Some(entry) = state.get(&resource.key()?).filter(|_| resource.kind == Kind::Pod) else { return Ok(None) };
        // This member may be behind, so it refuses nothing here. The deletion below does.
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

/// Derives the ID of the change that marks an object. Its removal has that of the request.
fn id_of_mark(mut id: RequestId) -> RequestId {
    if let Some(last) = id.last_mut() {
        *last ^= 2;
    }
    id
}

/// The fate of an object that is to be deleted.
fn fate_of(deletion: Deletion) -> Fate {
    match deletion {
        Deletion::Nothing => Fate::Keep,
        Deletion::Mark(new) => Fate::Store(new),
        Deletion::Remove => Fate::Remove,
    }
}

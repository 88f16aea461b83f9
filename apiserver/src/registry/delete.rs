//! Deletes an object, or marks it for deletion. A pod is marked first, even if it is removed immediately.

use squall_api::error::Reason;
use squall_api::metav1::v1::Time;
use squall_api::{Error, Kind, Object};

use super::change::{ChangeOutcome, ChangeRequest, ObjectAction, ReadFrom};
use super::write::{Reply, require_existing};
use super::{Registry, decode_stored};
use crate::admission::{self, DeleteOptions, Deletion};
use crate::request::{ResourceRef, WriteOptions};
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
        let marked = self.mark_first(resource, delete, version, options).await?;
        let uid = marked.as_ref().map_or(&delete.uid, |marked| &marked.meta().uid).clone();
        let delete = &DeleteOptions { uid, ..delete.clone() };
        // Marking has already checked and changed the resource version.
        let version = if marked.is_some() { "" } else { version };
        let request = ChangeRequest { resource, options, read_from: ReadFrom::MostRecent, version };
        let deleted = self.change(&request, |old, context| {
            let deletion = admission::delete(require_existing(old, resource)?, delete, context.now)?;
            Ok(action_for(deletion).into())
        });
        let is_gone = |error: &Error| error.is(Reason::NotFound) || error.is(Reason::Conflict);
        let ChangeOutcome { mut object, removed } = match (deleted.await, marked) {
            // Another client, such as the kubelet, saw the mark and removed the pod first. A new pod may already have
            // its name.
            (Err(error), Some(object)) if is_gone(&error) && !self.still_exists(resource, &object)? => {
                ChangeOutcome { object, removed: true }
            }
            (deleted, _) => deleted?,
        };
        if removed && resource.kind == Kind::Pod {
            // Kubernetes ends the grace period before it removes a pod, and the response shows that.
            let meta = object.meta_mut();
            meta.deletion_timestamp.get_or_insert(Time::from_timestamp(self.now()));
            meta.deletion_grace_period_seconds = Some(0);
        }
        let warnings = admission::orphan_warning(resource.kind, delete).into_iter().collect();
        Ok(Reply { deleted: removed, ..Reply::new(&object, warnings) })
    }

    /// Returns whether this apiserver's local state still has an object with this name and UID.
    fn still_exists(&self, resource: &ResourceRef, object: &Object) -> Result<bool, Error> {
        let state = self.member().view().state();
        let stored = state.get(&resource.key()?).map(|entry| decode_stored(resource, entry)).transpose()?;
        Ok(stored.is_some_and(|stored| stored.meta().uid == object.meta().uid))
    }

    /// Marks a pod for deletion if the delete would remove it immediately, so that watchers see the mark before the
    /// removal. Returns the marked pod, or `None` if no mark is needed.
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
        let preview = admission::mark_before_removal(&decode_stored(Kind::Pod, entry)?, delete, self.now());
        if !matches!(preview, Ok(Some(_))) {
            return Ok(None);
        }
        let mark_options = WriteOptions { request_id: options.request_id.map(mark_request_id), ..options.clone() };
        let request = ChangeRequest { resource, options: &mark_options, read_from: ReadFrom::MostRecent, version };
        let marked = self.change(&request, |old, context| {
            let marked = admission::mark_before_removal(require_existing(old, resource)?, delete, context.now)?;
            Ok(marked.map_or(ObjectAction::Keep, |marked| ObjectAction::Store(Box::new(marked))).into())
        });
        Ok(Some(marked.await?.object))
    }
}

/// Derives the request ID of the write that marks an object. The removal uses the original ID.
fn mark_request_id(mut id: RequestId) -> RequestId {
    if let Some(last) = id.last_mut() {
        *last ^= 2;
    }
    id
}

/// Maps a deletion decision to the action on the object.
fn action_for(deletion: Deletion) -> ObjectAction {
    match deletion {
        Deletion::Nothing => ObjectAction::Keep,
        Deletion::Mark(new) => ObjectAction::Store(new),
        Deletion::Remove => ObjectAction::Remove,
    }
}

//! Deletes an object, or marks it for deletion. A pod is marked first, even if it is removed immediately.

use squall_api::error::Reason;
use squall_api::metav1::v1::Time;
use squall_api::{Error, Kind};

use super::Registry;
use super::change::{ChangeOutcome, ChangeRequest, Effect, ObjectAction, ReadFrom, is_removable};
use super::dedup::next_write;
use super::write::{Reply, require_existing};
use crate::admission::{self, DeleteOptions, Deletion};
use crate::request::{ResourceRef, WriteOptions};

impl Registry {
    /// Deletes an object, or marks it for deletion.
    pub async fn delete(
        &self,
        resource: &ResourceRef,
        delete: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let request = ChangeRequest { resource, options, read_from: ReadFrom::Local, version };
        let first = self.change(&request, |old, context| {
            let old = require_existing(old, resource)?;
            Ok(match admission::mark_before_removal(old, delete, context.now)? {
                Some(marked) => marked.into(),
                None => action_for(admission::delete(old, delete, context.now)?).into(),
            })
        });
        let mut outcome = first.await?;
        if resource.kind == Kind::Pod && outcome.effect == Effect::Stored && is_removable(&outcome.object) {
            outcome = Box::pin(self.remove_marked(resource, delete, outcome, &next_write(options))).await?;
        }
        let deleted = outcome.effect == Effect::Removed;
        if deleted && resource.kind == Kind::Pod {
            // Kubernetes ends the grace period before it removes a pod, and the response shows that.
            let meta = outcome.object.meta_mut();
            meta.deletion_timestamp.get_or_insert(Time::from_timestamp(self.now()));
            meta.deletion_grace_period_seconds = Some(0);
        }
        let warnings = admission::orphan_warning(resource.kind, delete).into_iter().collect();
        Ok(Reply { deleted, ..Reply::new(&outcome, warnings) })
    }

    /// Removes a pod that was just marked.
    async fn remove_marked(
        &self,
        resource: &ResourceRef,
        delete: &DeleteOptions,
        marked: ChangeOutcome,
        options: &WriteOptions,
    ) -> Result<ChangeOutcome, Error> {
        let delete = DeleteOptions { uid: marked.object.meta().uid.clone(), ..delete.clone() };
        let request = ChangeRequest { resource, options, read_from: ReadFrom::Local, version: "" };
        let removed = self.change(&request, |old, context| {
            Ok(action_for(admission::delete(require_existing(old, resource)?, &delete, context.now)?).into())
        });
        match removed.await {
            Err(error) if is_gone(&error) => Ok(ChangeOutcome { effect: Effect::Removed, ..marked }),
            // Another client has added a finalizer.
            Ok(ChangeOutcome { effect: Effect::Unchanged, .. }) => Ok(marked),
            removed => removed,
        }
    }
}

/// Returns whether a delete that requires only a UID has failed because another client, such as the kubelet, removed the
/// pod first. A new pod may already have its name.
pub(super) fn is_gone(error: &Error) -> bool {
    error.is(Reason::NotFound) || error.is(Reason::Conflict)
}

/// Maps a deletion decision to the action on the object.
fn action_for(deletion: Deletion) -> ObjectAction {
    match deletion {
        Deletion::Nothing => ObjectAction::Keep,
        Deletion::Mark(new) => ObjectAction::Store(new),
        Deletion::Remove => ObjectAction::Remove,
    }
}

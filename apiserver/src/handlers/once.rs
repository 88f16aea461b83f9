//! Runs a write so that a client which repeats it gets one true answer. The registry's module `dedup` has the mechanism.

use std::time::Duration;

use squall_api::Error;
use squall_api::error::Reason;
use squall_server::recovery;

use super::Handlers;
use super::slow_path::ResourcePair;
use crate::conversion::storage_resource;
use crate::registry::{MISSING_AGE, Progress, Reply, reply_lost_error};
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::RequestId;

impl Handlers {
    /// Runs a write. If that writes nothing, makes sure that no other execution of the request has written or ever will.
    pub(super) async fn write_once<F>(&self, options: &WriteOptions, run: impl Fn() -> F) -> Result<Reply, Error>
    where
        F: Future<Output = Result<Reply, Error>>,
    {
        if self.is_after_error && recovery::follows_kubernetes() {
            return Err(Error::not_repeated("an earlier attempt has failed"));
        }
        // Admission reads the local state, which after a restart may lack webhooks and policies of any age.
        self.registry.catch_up().await?;
        let Some(id) = repeatable_id(options) else { return run().await };
        if self.request_age != Some(Duration::ZERO) {
            Box::pin(self.registry.check_remembered(id, self.request_age)).await?;
        }
        let mut result = run().await;
        if let (Ok(reply), None) = (&mut result, self.request_age) {
            reply.warnings.push(format!("this write would be refused in an older cluster: {MISSING_AGE}"));
        }
        if !has_written_nothing(&result) || Box::pin(self.registry.close(id)).await? == Progress::Closed {
            return result;
        }
        // Another execution has written. Now that this member knows, it repeats that reply.
        match Box::pin(run()).await {
            repeated if has_written_nothing(&repeated) && !is_refused_id(&repeated) => Err(reply_lost_error()),
            repeated => repeated,
        }
    }

    /// Returns whether this member knows that an earlier execution of the request has written.
    pub(super) fn has_written(&self, options: &WriteOptions) -> bool {
        repeatable_id(options).is_some_and(|id| matches!(self.registry.progress(id), Progress::Written(_)))
    }

    /// Returns the reply of an earlier execution, if this member has it. Admission might decide differently now.
    pub(super) async fn earlier_reply(
        &self,
        resource: &ResourceRef,
        options: &WriteOptions,
    ) -> Result<Option<Reply>, Error> {
        let progress = repeatable_id(options).map(|id| self.registry.progress(id));
        let Some(Progress::Written(revision)) = progress else { return Ok(None) };
        let stored = storage_resource(&self.registry, resource)?.unwrap_or_else(|| resource.clone());
        match self.registry.reply_at(&stored, revision).await? {
            Some(reply) if resource.subresource != Subresource::Scale => {
                self.convert_reply(ResourcePair::new(resource, &stored), reply).await.map(Some)
            }
            reply => Ok(reply),
        }
    }
}

fn repeatable_id(options: &WriteOptions) -> Option<RequestId> {
    options.request_id.filter(|_| options.is_repeatable && !options.dry_run)
}

/// Returns whether a result tells the client for good that nothing was written. After other errors, it may try again.
fn has_written_nothing(result: &Result<Reply, Error>) -> bool {
    match result {
        Ok(reply) => reply.is_unchanged,
        Err(error) => (400..500).contains(&error.status.code) && !error.is(Reason::TooManyRequests),
    }
}

/// Returns whether the error is that of an ID which the client has also used for another object.
fn is_refused_id(result: &Result<Reply, Error>) -> bool {
    result.as_ref().is_err_and(|error| error.is(Reason::BadRequest))
}

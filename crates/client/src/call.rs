//! Sends a request to one apiserver after another, until one of them responds. `failover` decides when to give up.

use std::time::Duration;

use squall_api::error::Reason;
use squall_api::timing::later;
use squall_proto::squall::api::v1 as proto;
use squall_server::grpc::{AFTER_ERROR, RARE_BOOKMARKS, REQUEST_AGE};
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Response, Status};

use crate::client::{Bookmarks, Client, DEFAULT_DEADLINE};
use crate::error::Error;
use crate::failover::{Attempts, OnOutage};
use crate::retry::with_retries;
use crate::status::api_error;
use crate::stub::{Stub, WatchStream};
use crate::transport::{is_refused_or_reset, is_transport_error, timed_out, unreachable_error};
use crate::watch_backoff::Cause;

/// The longest timeout of one attempt at one apiserver.
const MAX_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(12);

/// A failed attempt to open a watch.
pub struct WatchFailure {
    pub error: Error,
    pub cause: Cause,
}

impl From<Error> for WatchFailure {
    fn from(error: Error) -> Self {
        Self { error, cause: Cause::Response }
    }
}

impl Client {
    /// Makes one attempt to open a watch on the apiserver that responded last. Also returns the index of that
    /// apiserver.
    pub(crate) async fn watch(
        &self,
        request: proto::WatchRequest,
        bookmarks: Bookmarks,
    ) -> Result<(usize, WatchStream), WatchFailure> {
        let (index, client) = self.endpoints.current();
        let mut request = self.new_request(request)?;
        if bookmarks == Bookmarks::Rare {
            request.metadata_mut().insert(RARE_BOOKMARKS, MetadataValue::from_static("true"));
        }
        match tokio::time::timeout(MAX_ATTEMPT_TIMEOUT, client.watch(request)).await {
            Ok(Ok(stream)) => Ok((index, stream)),
            Ok(Err(status)) => {
                if is_transport_error(&status) {
                    self.endpoints.fail_over(index);
                    let error = unreachable_error(&self.endpoints(), &status);
                    let cause = if is_refused_or_reset(&status) { Cause::Down(index) } else { Cause::Silence(index) };
                    return Err(WatchFailure { error, cause });
                }
                let error = api_error(&status);
                if error.is(Reason::ServiceUnavailable) || error.is(Reason::Timeout) {
                    self.endpoints.fail_over(index);
                }
                Err(Error::from(error).into())
            }
            Err(_) => {
                self.endpoints.fail_over(index);
                Err(WatchFailure {
                    error: unreachable_error(&self.endpoints(), &timed_out()),
                    cause: Cause::Silence(index),
                })
            }
        }
    }

    async fn wait_at_request_gate(&self, deadline: Instant) -> Result<(), Error> {
        let Some(request_gate) = &self.request_gate else { return Ok(()) };
        let passed = tokio::time::timeout_at(deadline, request_gate()).await;
        passed.map_err(|_| unreachable_error(&self.endpoints(), &timed_out()))
    }

    pub(crate) async fn call<Q: Clone, A, F>(
        &self,
        request: Q,
        call: impl Fn(Stub, Request<Q>) -> F,
    ) -> Result<A, Error>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        self.call_at(request, |_, client, request| call(client, request)).await
    }

    /// Sends a request to any apiserver. `call` also receives the index of the apiserver.
    pub(crate) async fn call_at<Q: Clone, A, F>(
        &self,
        request: Q,
        call: impl Fn(usize, Stub, Request<Q>) -> F,
    ) -> Result<A, Error>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let start = Instant::now();
        with_retries(later(start, self.deadline), || self.call_with_failover(start, &request, &call)).await
    }

    /// Tries each apiserver in turn until one responds or the deadline passes. An apiserver without a quorum counts as
    /// unreachable. If an apiserver lags behind the requested resource version, the next apiserver is tried. If all of
    /// them lag, the call fails.
    async fn call_with_failover<Q: Clone, A, F>(
        &self,
        start: Instant,
        request: &Q,
        call: &impl Fn(usize, Stub, Request<Q>) -> F,
    ) -> Result<A, Error>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let deadline = later(start, self.deadline);
        let mut attempts = Attempts::new(self.endpoints.len());
        let mut lagging = 0_usize;
        loop {
            // Wait outside the attempt's timeout, so that the delay does not count against the apiserver.
            self.wait_at_request_gate(deadline).await?;
            let (index, client) = self.endpoints.current();
            let timeout = deadline.saturating_duration_since(Instant::now()).min(self.attempt_timeout());
            let mut attempt_request = self.new_request(request.clone())?;
            attempt_request.set_timeout(timeout);
            if attempts.may_have_arrived() {
                // Only a first attempt has the age 0.
                let age = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX).max(1);
                attempt_request.metadata_mut().insert(REQUEST_AGE, age.into());
            }
            if self.follows_recovery && attempts.first_error().is_some() {
                attempt_request.metadata_mut().insert(AFTER_ERROR, MetadataValue::from_static("true"));
            }
            // Boxed because the future is several kilobytes, which every caller would otherwise have to move.
            let response = Box::pin(call(index, client, attempt_request));
            let status = match tokio::time::timeout(timeout, response).await {
                Ok(Ok(reply)) => {
                    self.wait_at_request_gate(deadline).await?;
                    return Ok(reply.into_inner());
                }
                Ok(Err(status)) if !is_transport_error(&status) && status.code() != Code::Unavailable => {
                    let error = api_error(&status);
                    if let Some(first) = attempts.first_error().filter(|_| error.is_not_repeated()) {
                        return Err(squall_api::Error::not_repeated(first.message()).into());
                    }
                    lagging = lagging.saturating_add(usize::from(error.is(Reason::Timeout)));
                    let may_repeat = self.on_outage != OnOutage::NeverRepeat && lagging < self.endpoints.len();
                    if !error.is(Reason::Timeout) || !may_repeat {
                        return Err(error.into());
                    }
                    status
                }
                Ok(Err(status)) => status,
                Err(_) => timed_out(),
            };
            self.endpoints.fail_over(index);
            if let Some(delay) = self.after_failure(&mut attempts, status, deadline)? {
                tokio::time::sleep(delay).await;
            }
        }
    }

    /// Returns the delay before the next attempt, or the error with which the call ends.
    fn after_failure(
        &self,
        attempts: &mut Attempts,
        status: Status,
        deadline: Instant,
    ) -> Result<Option<Duration>, Error> {
        let error = unreachable_error(&self.endpoints(), &attempts.record(status));
        let remaining = deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() || attempts.is_hopeless(self.on_outage) {
            return Err(error);
        }
        if let Some(hook) = self.on_retry.filter(|_| attempts.is_lasting(self.on_outage)) {
            hook(&error);
        }
        Ok(attempts.delay().map(|delay| delay.min(remaining)))
    }

    /// Returns the timeout of one attempt, which leaves time to try another apiserver.
    fn attempt_timeout(&self) -> Duration {
        let share = if self.endpoints.len() > 1 {
            self.deadline.min(DEFAULT_DEADLINE).checked_div(2).unwrap_or_default()
        } else {
            self.deadline
        };
        share.min(MAX_ATTEMPT_TIMEOUT)
    }
}

//! Request interception for fault injection. A tap (`squall_server::faults::taps`) is a connection through which a test
//! intercepts the requests of one client. This module reports each stage of such a request to the tap, and applies the
//! tap's verdict, for example an error or a lost response. The client only sees behavior that a real apiserver could
//! show.

use std::collections::VecDeque;

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use prost_types::Any;
use squall_api::decode::FieldValidation;
use squall_api::error::Reason;
use squall_api::metav1::v1::{StatusCause, StatusDetails};
use squall_api::{Error, Object};
use squall_server::faults::taps::{self, Call, Sighting, Stage, Step, Verdict};
use squall_server::identity::Caller;

use super::{Body, Handlers, ListQuery};
use crate::authorization::Verb;
use crate::registry::{Listing, Reply, decode, decode_stored};
use crate::request::{ResourceRef, ServedKind};
use crate::store::Revision;
use crate::watch::{Event, EventType, Watcher};

/// The `StatusCause` reason that marks an error whose response must be dropped.
const LOST_RESPONSE_CAUSE: &str = "ResponseLost";

/// Returns whether `error` stands for a lost response, in which case the client must get no response at all.
#[must_use]
pub fn is_lost_response(error: &Error) -> bool {
    let mut causes = error.status.details.iter().flat_map(|details| &details.causes);
    error.is(Reason::Timeout) && causes.any(|cause| cause.reason == LOST_RESPONSE_CAUSE)
}

/// Returns the error that [`is_lost_response`] recognizes. A gRPC client receives it as a timeout.
fn lost_response() -> Error {
    let cause = StatusCause { reason: LOST_RESPONSE_CAUSE.to_owned(), ..StatusCause::default() };
    let details = StatusDetails { causes: vec![cause], ..StatusDetails::default() };
    Error::new(Reason::Timeout, "the connection was lost".to_owned(), Some(details))
}

/// The query or the body of a request.
#[derive(Clone, Copy)]
pub(super) enum RequestPayload<'a> {
    Nothing,
    Query(&'a ListQuery),
    Object(&'a Body),
    Patch(&'a Bytes),
}

/// An authorized request in progress. Holds the request's tap state, or `None` for the usual request that has no tap.
pub(super) struct TapGuard(Option<Box<TapState>>);

struct TapState {
    call: Call,
    resource: ResourceRef,
    stale_revision: Option<Revision>,
    detail: Detail,
}

/// How much a tap learns about the objects of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Names,
    Contents,
}

/// A response that can be reported to a tap.
pub(super) trait TapResponse {
    /// Adds the contents of the response to `step`.
    fn describe(&self, step: &mut Step, detail: Detail);
}

impl Handlers {
    /// Tells the tap about a request for a path that is not served. Such a call has no verb, and `request` as its name.
    pub async fn report_unknown_path(&self, request: String) {
        if self.is_tapped(None) {
            let agent = self.user_agent().unwrap_or_default().to_owned();
            let (user, groups) = (self.caller.user().to_owned(), self.caller.groups().to_vec());
            let call = Call { id: taps::next_id(), user, groups, agent, name: request, ..Call::default() };
            Box::pin(taps::request_ruling(Step { code: 404, ..step(&call, Stage::Done) })).await;
        }
    }

    /// Returns an error if the caller may not make a request, and reports the denial to the tap.
    pub async fn authorize_tapped(&self, verb: Verb, resource: &ResourceRef) -> Result<(), Error> {
        match self.authorize(verb, resource) {
            Err(error) if self.is_tapped(None) => {
                let call = self.call(verb, resource);
                let state = TapState { call, resource: resource.clone(), stale_revision: None, detail: Detail::Names };
                TapGuard(Some(Box::new(state))).finish(Err(error)).await
            }
            result => result,
        }
    }

    /// Authorizes a request. If the request is tapped, the tap can also reject it before it starts.
    pub(super) async fn start_request(
        &self,
        verb: Verb,
        resource: &ResourceRef,
        payload: RequestPayload<'_>,
        dry_run: DryRun,
    ) -> Result<TapGuard, Error> {
        let selected = match &payload {
            RequestPayload::Query(query) => query.selected_object(verb, resource),
            _ => None,
        };
        let target = selected.as_ref().unwrap_or(resource);
        let info = resource.kind.info();
        if !self.is_tapped(taps::written_namespace(self.caller.user(), verb.as_str(), info.plural, &resource.namespace))
        {
            return self.authorize(verb, target).map(|()| TapGuard(None));
        }
        // Boxed so that this future does not enlarge the future of every request.
        Box::pin(async {
            self.authorize_tapped(verb, target).await?;
            let mut call = Call { dry_run: dry_run.0, ..self.call(verb, resource) };
            // Converting these frequent writes to JSON is costly, and a tap on a whole namespace only counts them.
            let is_frequent = matches!(
                (info.group, info.kind, resource.subresource.as_str()),
                ("", "Pod", _) | ("discovery.k8s.io", "EndpointSlice", _) | ("apps", _, "status")
            );
            let detail = if is_frequent && !self.is_tapped(None) { Detail::Names } else { Detail::Contents };
            if detail == Detail::Contents {
                payload.describe(resource, &mut call);
            }
            let stale_revision = match taps::request_ruling(step(&call, Stage::Asked)).await {
                // Kubernetes only allows a stale read for `resourceVersion=0`.
                Some(Verdict::Older(revision)) => Some(revision).filter(|_| call.version == "0"),
                Some(verdict) => return Err(verdict_error(verdict, resource, &call.name)),
                None => None,
            };
            Ok(TapGuard(Some(Box::new(TapState { call, resource: resource.clone(), stale_revision, detail }))))
        })
        .await
    }

    fn is_tapped(&self, written: Option<&str>) -> bool {
        self.user_agent().is_some_and(|agent| taps::is_tapped(&self.caller, agent, written))
    }

    fn call(&self, verb: Verb, resource: &ResourceRef) -> Call {
        call(&self.caller, self.user_agent().unwrap_or_default(), verb, resource)
    }

    /// Wraps a watcher so that taps can intercept it, including taps that are opened later.
    pub(super) fn tap_watch(&self, watcher: Watcher, resource: &ResourceRef, query: &ListQuery) -> Watch {
        let mut call = self.call(Verb::Watch, resource);
        RequestPayload::Query(query).describe(resource, &mut call);
        let mut wakeups = taps::watch_rechecks();
        let caller = self.caller.clone();
        let open = step(&call, Stage::Open);
        let agent = call.agent.clone();
        let termination = async move {
            while wakeups.changed().await.is_ok() {
                if taps::is_tapped(&caller, &agent, None)
                    && let Some(verdict) = Box::pin(taps::request_ruling(open.clone())).await
                {
                    return verdict;
                }
            }
            std::future::pending().await
        };
        let start_revision = watcher.position();
        let caller = self.caller.clone();
        let resource = resource.clone();
        let stream = Box::new(Stream { watcher, start_revision, caller, call, pending: VecDeque::new() });
        Watch { stream, resource, termination: termination.boxed() }
    }
}

/// Whether a write is a dry run.
#[derive(Clone, Copy, Default)]
pub(super) struct DryRun(pub bool);

impl TapGuard {
    /// Returns the stale revision that the tap chose for a list, if any.
    pub(super) fn stale_revision(&self) -> Option<Revision> {
        self.0.as_ref()?.stale_revision
    }

    /// Reports `result` to the tap, and returns the result for the client.
    pub(super) async fn finish<T: TapResponse>(self, result: Result<T, Error>) -> Result<T, Error> {
        let Some(state) = self.0 else { return result };
        let mut step = Step { code: 200, ..step(&state.call, Stage::Done) };
        match &result {
            Ok(response) => response.describe(&mut step, state.detail),
            Err(error) => (step.code, step.message) = (error.status.code, error.status.message.clone()),
        }
        match Box::pin(taps::request_ruling(step)).await {
            None | Some(Verdict::Older(_)) => result,
            Some(verdict) => Err(verdict_error(verdict, &state.resource, &state.call.name)),
        }
    }
}

/// One client's watch.
pub struct Watch {
    stream: Box<Stream>,
    resource: ResourceRef,
    /// Resolves when a tap ends the watch.
    termination: BoxFuture<'static, Verdict>,
}

struct Stream {
    watcher: Watcher,
    /// The revision of the watch's initial objects.
    start_revision: Revision,
    caller: Caller,
    call: Call,
    /// Events that have been read and are waiting for a verdict.
    pending: VecDeque<Event>,
}

impl Watch {
    /// Returns the kind of the watched objects, as the client sees them.
    #[must_use]
    pub fn served(&self) -> &ServedKind {
        self.stream.watcher.served()
    }

    /// Waits for the next events and returns them, never an empty list. Returns `None` when the watch has ended.
    pub async fn next(&mut self) -> Result<Option<Vec<Event>>, Error> {
        let verdict = tokio::select! {
            biased;
            verdict = &mut self.termination => verdict,
            next = self.stream.next() => match next? {
                Ok(events) => return Ok(events),
                Err(verdict) => verdict,
            },
        };
        self.termination = std::future::ready(verdict).boxed();
        match verdict {
            Verdict::Answer(_) => Err(verdict_error(verdict, &self.resource, "")),
            Verdict::Lose(_) | Verdict::Older(_) => Ok(None),
        }
    }
}

impl Stream {
    /// Returns the next events. The inner result is `Err` if the tap returned a verdict for the next event, which ends
    /// the watch.
    async fn next(&mut self) -> Result<Result<Option<Vec<Event>>, Verdict>, Error> {
        if self.pending.is_empty() {
            match self.watcher.next().await? {
                Some(events) if taps::is_tapped(&self.caller, &self.call.agent, None) => self.pending = events.into(),
                events => return Ok(Ok(events)),
            }
        }
        if let Some(Event::Object { event_type, value, revision }) = self.pending.front() {
            let object = decode(self.watcher.served(), value, *revision)?;
            let stage = if *revision <= self.start_revision { Stage::Initial } else { Stage::Event };
            let objects = vec![Sighting { gone: *event_type == EventType::Deleted, ..sighting_with_json(&object) }];
            if let Some(verdict) = Box::pin(taps::request_ruling(Step { objects, ..step(&self.call, stage) })).await {
                return Ok(Err(verdict));
            }
        }
        Ok(Ok(self.pending.pop_front().map(|event| vec![event])))
    }
}

fn call(caller: &Caller, agent: &str, verb: Verb, resource: &ResourceRef) -> Call {
    let info = resource.kind.info();
    Call {
        id: taps::next_id(),
        user: caller.user().to_owned(),
        groups: caller.groups().to_vec(),
        agent: agent.to_owned(),
        verb: verb.as_str().to_owned(),
        group: info.group.to_owned(),
        kind: info.kind.to_owned(),
        plural: info.plural.to_owned(),
        subresource: resource.subresource.as_str().to_owned(),
        namespace: resource.namespace.clone(),
        name: resource.name.clone(),
        ..Call::default()
    }
}

fn step(call: &Call, stage: Stage) -> Step {
    Step { call: Some(call.clone()), stage: stage.into(), ..Step::default() }
}

/// Returns the error for a verdict, worded as by a real apiserver.
fn verdict_error(verdict: Verdict, resource: &ResourceRef, name: &str) -> Error {
    match verdict {
        Verdict::Answer(409) => Error::modified(resource.kind, name),
        Verdict::Answer(410) => Error::expired_list(),
        Verdict::Answer(429) => Error::too_many_requests("Too many requests, please try again later."),
        Verdict::Answer(503) => Error::unavailable("the server is currently unable to handle the request"),
        Verdict::Answer(504) => {
            Error::timeout("Timeout: request did not complete within requested timeout - context deadline exceeded")
        }
        Verdict::Answer(_) => Error::internal("etcdserver: request timed out"),
        Verdict::Lose(_) | Verdict::Older(_) => lost_response(),
    }
}

impl RequestPayload<'_> {
    fn describe(self, resource: &ResourceRef, call: &mut Call) {
        match self {
            Self::Nothing => {}
            Self::Query(query) => {
                (call.labels, call.fields) = (query.labels.clone(), query.fields.clone());
                call.version.clone_from(&query.version);
            }
            Self::Patch(bytes) => call.body = bytes.to_vec().into(),
            // Ignore a body that does not decode as this kind. It is either a Binding or a Scale, or it is invalid and
            // the handler rejects it later.
            Self::Object(body) => {
                if let Ok(decoded) = body.clone().object(resource, FieldValidation::Ignore) {
                    let sent = sighting_with_json(&decoded.object);
                    call.body = sent.json;
                    if call.name.is_empty() {
                        call.name = sent.name;
                    }
                }
            }
        }
    }
}

fn sighting(object: &Object) -> Sighting {
    let meta = object.meta();
    let namespace = meta.namespace.clone();
    let name = meta.name.clone();
    let uid = meta.uid.clone();
    Sighting { namespace, name, uid, revision: meta.resource_version.parse().unwrap_or(0), ..Sighting::default() }
}

fn sighting_with_json(object: &Object) -> Sighting {
    Sighting { json: object.to_json().to_string().into_bytes().into(), ..sighting(object) }
}

impl TapResponse for () {
    fn describe(&self, _: &mut Step, _: Detail) {}
}

impl TapResponse for Watcher {
    fn describe(&self, step: &mut Step, _: Detail) {
        step.revision = self.position();
    }
}

impl TapResponse for Any {
    fn describe(&self, step: &mut Step, detail: Detail) {
        let describe = if detail == Detail::Contents { sighting_with_json } else { sighting };
        // A Scale or TokenRequest is not a stored object and is skipped.
        step.objects.extend(Object::from_any(self).ok().as_ref().map(describe));
    }
}

impl TapResponse for Reply {
    fn describe(&self, step: &mut Step, detail: Detail) {
        self.object.describe(step, detail);
        step.objects.iter_mut().for_each(|object| object.gone = self.deleted);
        step.code = if self.created { 201 } else { 200 };
    }
}

impl TapResponse for Listing {
    fn describe(&self, step: &mut Step, _: Detail) {
        let objects = self.entries.iter().filter_map(|entry| decode_stored(&self.served, entry).ok());
        (step.objects, step.revision) = (objects.map(|object| sighting(&object)).collect(), self.revision);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_response_is_recognized_by_its_cause() {
        let lost = lost_response();
        assert!(is_lost_response(&lost));
        assert!(!is_lost_response(&Error::timeout(lost.to_string())));
    }
}

//! Implements watches with back-off (client-go: `tools/cache/reflector.go`).
//!
//! Each gRPC stream from the client, [`squall_client::Watch`], starts one *attempt* to watch the cluster's REST API.
//! The client opens a new stream as soon as the old one ends. To delay that retry, a failed attempt keeps the gRPC
//! stream open until the back-off is over.
//!
//! The client does not report errors that arrive on an open stream. To report an error, a failed attempt stores it, and
//! the client's next call to open a stream fails with that error.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt};
use http_body_util::BodyExt;
use parking_lot::Mutex;
use squall_api::error::Reason;
use squall_api::{Error, Kind};
use squall_kubeconfig::Warnings;
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::watch_reply::Type;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::codec::{FramedRead, LinesCodec, LinesCodecError};
use tokio_util::io::StreamReader;
use tonic::Status;

use super::objects::{event, path, status};
use super::reader::{Reader, collection};
use crate::connector::Body;
use crate::transport::JSON;

const INITIAL_BACKOFF: Duration = Duration::from_millis(800);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// A stream that ends sooner than this is reopened only after a back-off.
const MIN_STREAM_DURATION: Duration = Duration::from_secs(1);
/// A stream is reopened after this long, in case a proxy keeps it open without passing on events.
const MAX_STREAM_DURATION: Duration = Duration::from_secs(300);
const MAX_EVENT_BYTES: usize = 16 << 20;
/// The number of events buffered for a watcher.
const BUFFERED_EVENTS: usize = 256;

type Reply = Result<proto::WatchReply, Status>;

/// The watches whose last attempt failed, by their path and selectors.
#[derive(Default, Clone)]
pub struct Watches(Arc<Mutex<HashMap<String, Trouble>>>);

#[derive(Default)]
struct Trouble {
    /// The number of consecutive attempts that failed.
    failures: u32,
    /// Whether the user was told that the watch is interrupted.
    was_reported: bool,
    /// The error that the next attempt returns.
    error: Option<Error>,
}

/// One attempt to watch: an optional list, and then one stream of changes.
struct Attempt {
    watches: Watches,
    key: String,
    reader: Arc<Reader>,
    resource: proto::Resource,
    request: proto::WatchRequest,
    watcher: mpsc::Sender<Reply>,
}

impl Watches {
    pub fn start(&self, reader: Arc<Reader>, request: proto::WatchRequest) -> Result<mpsc::Receiver<Reply>, Error> {
        let resource = collection(request.resource.as_ref());
        let key = path(&resource, &[("labels", &request.label_selector), ("fields", &request.field_selector)])?;
        if let Some(error) = self.0.lock().get_mut(&key).and_then(|trouble| trouble.error.take()) {
            return Err(error);
        }
        let (watcher, replies) = mpsc::channel(BUFFERED_EVENTS);
        let attempt = Attempt { watches: self.clone(), key, reader, resource, request, watcher };
        tokio::spawn(async move {
            tokio::select! {
                () = attempt.run() => {}
                () = attempt.watcher.closed() => {}
            }
        });
        Ok(replies)
    }
}

impl Attempt {
    async fn run(&self) {
        let result = self.watch().await;
        let failures = self.update(|trouble| trouble.failures);
        let delay = backoff(failures).mul_f64(1.0 + fastrand::f64() / 4.0);
        let error = match result {
            Ok(lasted) if lasted >= MIN_STREAM_DURATION => return drop(self.watches.0.lock().remove(&self.key)),
            // A single short stream is no reason to alarm the user.
            Ok(_) if failures == 0 => None,
            Ok(_) => Some(Error::unavailable("the server keeps closing the connection")),
            Err(error) => Some(error),
        };
        self.update(|trouble| trouble.failures = failures.saturating_add(1));
        match (error, self.reader.warnings) {
            (None, _) => tokio::time::sleep(delay).await,
            (Some(error), _) if error.is(Reason::Expired) => {
                tokio::time::sleep(delay).await;
                self.send(Err(status(error))).await;
            }
            (Some(error), _) if is_permanent(&error) => self.update(|trouble| trouble.error = Some(error)),
            (Some(error), Warnings::Print(print)) => {
                let plural = &self.resource.plural;
                print(&format!("warning: watching {plural} failed, retrying in {:.0}s: {error}", delay.as_secs_f64()));
                self.update(|trouble| trouble.was_reported = true);
                tokio::time::sleep(delay).await;
            }
            (Some(error), Warnings::FullScreen) => {
                tokio::time::sleep(delay).await;
                // Change the reason, because the client would silently retry after `ServiceUnavailable` or `Timeout`.
                let error = Error::new(Reason::InternalError, error.status.message, None);
                self.update(|trouble| trouble.error = Some(error));
            }
        }
    }

    /// Returns how long the stream of changes lasted.
    async fn watch(&self) -> Result<Duration, Error> {
        let Self { reader, request, resource, .. } = self;
        let kind = reader.kind(resource).await?;
        if reader.hides(kind) {
            return Err(Error::bad_request("this command never reads the values of Secrets, so it cannot watch them"));
        }
        let needs_list =
            ["", "0"].contains(&request.resource_version.as_str()) || request.send_initial_events == Some(true);
        let version = if needs_list { self.send_existing().await? } else { request.resource_version.clone() };
        let query = [
            ("watch", "true"),
            ("allowWatchBookmarks", "true"),
            ("labelSelector", &request.label_selector),
            ("fieldSelector", &request.field_selector),
            ("resourceVersion", &version),
        ];
        let body = reader.transport.open(&path(resource, &query)?, JSON).await?;
        let opened = Instant::now();
        tokio::select! {
            result = self.send_changes(kind, body) => result?,
            () = self.supervise() => {}
        }
        Ok(opened.elapsed())
    }

    /// Resets the back-off once the stream has proved stable, and returns when it is time to reopen the stream.
    async fn supervise(&self) {
        tokio::time::sleep(MIN_STREAM_DURATION).await;
        if self.update(std::mem::take).was_reported {
            self.reader.warnings.print(&format!("Watching {} again.", self.resource.plural));
        }
        tokio::time::sleep(MAX_STREAM_DURATION).await;
    }

    /// Sends the existing objects, and returns the resource version of the list.
    async fn send_existing(&self) -> Result<String, Error> {
        let mut next = proto::ListRequest {
            resource: Some(self.resource.clone()),
            label_selector: self.request.label_selector.clone(),
            field_selector: self.request.field_selector.clone(),
            ..proto::ListRequest::default()
        };
        loop {
            let page = self.reader.list(&next).await?;
            let reply = |event_type: Type, object| proto::WatchReply {
                r#type: event_type.into(),
                object,
                resource_version: page.resource_version.clone(),
                initial_events_end: event_type == Type::Bookmark,
            };
            for object in page.items {
                self.send(Ok(reply(Type::Added, Some(object)))).await;
            }
            if page.continue_token.is_empty() {
                self.send(Ok(reply(Type::Bookmark, None))).await;
                return Ok(page.resource_version);
            }
            next.continue_token = page.continue_token;
        }
    }

    async fn send_changes(&self, kind: Kind, body: Body) -> Result<(), Error> {
        let bytes = StreamReader::new(TryStreamExt::map_err(body.into_data_stream(), io::Error::other));
        let mut lines = FramedRead::new(bytes, LinesCodec::new_with_max_length(MAX_EVENT_BYTES));
        loop {
            match lines.next().await {
                Some(Ok(line)) if line.trim().is_empty() => {}
                Some(Ok(line)) => self.send(Ok(event(kind, line.as_bytes())?)).await,
                Some(Err(LinesCodecError::MaxLineLengthExceeded)) => {
                    return Err(Error::internal("a watch event is too large"));
                }
                // An interrupted stream is not an error, because load balancers close idle streams. If the server is
                // down, the next attempt reports an error.
                Some(Err(LinesCodecError::Io(_))) | None => return Ok(()),
            }
        }
    }

    async fn send(&self, reply: Reply) {
        // If the watcher is gone, this attempt is about to be cancelled.
        drop(self.watcher.send(reply).await);
    }

    fn update<T>(&self, change: impl FnOnce(&mut Trouble) -> T) -> T {
        change(self.watches.0.lock().entry(self.key.clone()).or_default())
    }
}

fn backoff(earlier_failures: u32) -> Duration {
    INITIAL_BACKOFF.saturating_mul(2_u32.saturating_pow(earlier_failures)).min(MAX_BACKOFF)
}

/// Returns whether a retry would fail too. An example is a failed login.
fn is_permanent(error: &Error) -> bool {
    error.status.code < 500 && !error.is(Reason::TooManyRequests)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        let delays = [0, 1, 2, 6, u32::MAX].map(|failures| backoff(failures).as_millis());
        assert_eq!(delays, [800, 1_600, 3_200, 30_000, 30_000]);
    }
}

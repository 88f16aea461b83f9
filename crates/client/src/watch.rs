//! A watch that never ends. When its stream breaks, it resumes on another apiserver. When its revision has expired, it
//! relists all objects.

use squall_api::error::Reason;
use squall_api::meta::parse_resource_version;
use squall_api::{Kind, Object};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::watch_reply::Type;
use squall_server::recovery;

use crate::call::WatchFailure;
use crate::client::{Bookmarks, Client};
use crate::error::Error;
use crate::resource::ResourceRef;
use crate::retry::retry_after;
use crate::status::api_error;
use crate::stub::WatchStream;
use crate::watch_backoff::WatchBackoff;

/// The objects to watch.
#[derive(Debug, Clone)]
pub struct Selection {
    /// The kind of the objects.
    pub kind: Kind,
    /// Empty for all namespaces.
    pub namespace: String,
    /// A label selector; empty for all objects.
    pub labels: String,
    /// A field selector; empty for all objects.
    pub fields: String,
}

impl Selection {
    /// Selects all objects of a kind.
    #[must_use]
    pub fn all(kind: Kind) -> Self {
        Self { kind, namespace: String::new(), labels: String::new(), fields: String::new() }
    }
}

/// An event of a watch.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// A relist starts. Any object that is not delivered before [`Event::Complete`] has been deleted.
    Begin,
    /// All existing objects have been delivered, as of this revision.
    Complete(u64),
    /// The object is new or has changed, at this revision.
    Applied(Box<Object>, u64),
    /// The object was deleted or no longer matches the selectors. Holds its last state and the revision of the change.
    Deleted(Box<Object>, u64),
    /// All changes of the collection up to this revision have been delivered.
    Progress(u64),
}

/// Returns whether opening the watch may succeed later or on another apiserver.
fn is_transient(error: &squall_api::Error) -> bool {
    retry_after(error).is_some() || matches!(error.reason(), Some(Reason::ServiceUnavailable | Reason::Timeout))
}

/// A watch that reconnects by itself.
pub struct Watch {
    client: Client,
    selection: Selection,
    /// The index of the apiserver, and the stream from that apiserver.
    stream: Option<(usize, WatchStream)>,
    /// The revision to resume from, or `None` to relist.
    position: Option<u64>,
    bookmarks: Bookmarks,
    backoff: WatchBackoff,
    /// The next event. It is held here while the client's gate, a hook that delays watch events, has not released it.
    held: Option<Event>,
}

impl Watch {
    /// Creates a watch that starts with all existing objects.
    #[must_use]
    pub fn new(client: Client, selection: Selection) -> Self {
        Self {
            client,
            selection,
            stream: None,
            position: None,
            bookmarks: Bookmarks::Frequent,
            backoff: WatchBackoff::default(),
            held: None,
        }
    }

    /// Like [`Self::new`], for a caller that asks for [`Event::Progress`] when it needs it.
    pub(crate) fn with_rare_bookmarks(client: Client, selection: Selection) -> Self {
        Self { bookmarks: Bookmarks::Rare, ..Self::new(client, selection) }
    }

    /// Creates a watch of the changes after a revision.
    #[must_use]
    pub fn after(client: Client, selection: Selection, revision: u64) -> Self {
        Self { position: Some(revision), ..Self::new(client, selection) }
    }

    /// Waits for the next event. Fails only on an error that a retry cannot fix.
    pub async fn next(&mut self) -> Result<Event, Error> {
        self.next_or_progress(&std::future::pending).await
    }

    /// Like [`Self::next`]. If the future from `needs_progress` completes first, asks for an [`Event::Progress`].
    pub(crate) async fn next_or_progress<F>(&mut self, needs_progress: &impl Fn() -> F) -> Result<Event, Error>
    where
        F: Future<Output = ()>,
    {
        if self.held.is_none() {
            self.held = Some(self.receive(needs_progress).await?);
        }
        // If the caller stops waiting here, the event stays in `held`.
        if let Some(Event::Applied(object, _) | Event::Deleted(object, _)) = &self.held {
            self.client.wait_at_watch_gate(object).await;
        }
        match self.held.take() {
            Some(event) => Ok(event),
            None => self.receive(needs_progress).await,
        }
    }

    async fn receive<F: Future<Output = ()>>(&mut self, needs_progress: &impl Fn() -> F) -> Result<Event, Error> {
        loop {
            let Some((index, stream)) = &mut self.stream else {
                if self.open().await? && self.position.is_none() {
                    return Ok(Event::Begin);
                }
                continue;
            };
            let index = *index;
            let message = tokio::select! {
                biased;
                message = stream.message() => message,
                // Reopening the stream during a relist would start the relist again.
                () = needs_progress(), if self.position.is_some() => Ok(None),
            };
            match message {
                Ok(Some(reply)) => {
                    self.backoff.succeed();
                    if let Some(event) = self.read(reply)? {
                        return Ok(event);
                    }
                }
                Ok(None) => self.stream = None,
                Err(status) => {
                    self.stream = None;
                    let error = api_error(&status);
                    if error.is(Reason::Expired) {
                        self.position = None;
                    } else {
                        tracing::debug!(kind = self.selection.kind.info().kind, %error, "a watch stream broke");
                        self.client.fail_over(index);
                    }
                }
            }
        }
    }

    /// Opens the stream. Returns false if the caller should try again.
    async fn open(&mut self) -> Result<bool, Error> {
        let request = proto::WatchRequest {
            resource: Some(ResourceRef::collection(self.selection.kind, &self.selection.namespace).to_proto()),
            label_selector: self.selection.labels.clone(),
            field_selector: self.selection.fields.clone(),
            resource_version: self.position.map(|position| position.to_string()).unwrap_or_default(),
            bookmarks: true,
            ..proto::WatchRequest::default()
        };
        match self.client.watch(request, self.bookmarks).await {
            Ok(stream) => match self.backoff.expiry(recovery::watch_timing()).filter(|_| self.position.is_some()) {
                Some(delay) => {
                    drop(stream);
                    tokio::time::sleep(delay).await;
                }
                None => {
                    self.stream = Some(stream);
                    return Ok(true);
                }
            },
            Err(WatchFailure { error, .. }) if error.is(Reason::Expired) => self.position = None,
            Err(WatchFailure { error: Error::Api(error), .. }) if !is_transient(&error) => return Err(error.into()),
            Err(WatchFailure { error, cause }) => {
                tracing::debug!(kind = self.selection.kind.info().kind, %error, "failed to open a watch");
                let requested_delay = if let Error::Api(error) = &error { retry_after(error) } else { None };
                let delay = self.backoff.fail(cause, self.client.endpoints.len(), recovery::watch_timing());
                tokio::time::sleep(delay.max(requested_delay.unwrap_or_default())).await;
            }
        }
        Ok(false)
    }

    fn read(&mut self, reply: proto::WatchReply) -> Result<Option<Event>, Error> {
        let revision = parse_resource_version(&reply.resource_version)?;
        let initial = self.position.is_none();
        let object = |reply: &proto::WatchReply| -> Result<Box<Object>, Error> {
            let any =
                reply.object.as_ref().ok_or_else(|| squall_api::Error::internal("the watch event has no object"))?;
            Ok(Box::new(Object::from_any(any)?))
        };
        if !initial {
            self.position = Some(revision);
        }
        Ok(match reply.r#type() {
            Type::Added | Type::Modified => Some(Event::Applied(object(&reply)?, revision)),
            Type::Deleted => Some(Event::Deleted(object(&reply)?, revision)),
            Type::Bookmark if reply.initial_events_end => {
                self.position = Some(revision);
                Some(Event::Complete(revision))
            }
            Type::Bookmark => Some(Event::Progress(revision)),
            Type::Unknown => None,
        })
    }
}

//! Direct calls of the objects service. They skip the apiserver's flow control and its limit on the size of a request,
//! but not its authorization.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::{Arc, Weak};

use futures_util::StreamExt;
use futures_util::future::{self, BoxFuture};
use futures_util::stream::BoxStream;
use squall_platform::task::{self, JoinSet};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::objects_server::Objects;
use tokio::sync::mpsc;
use tonic::{Request, Response, Status};

use super::routes::{CallKind, ROUND_TRIP, Route, Servers, connection_closed};
use crate::Guarded;
use crate::identity::Caller;

/// The number of messages of a stream that its client has not read yet.
const MAX_UNREAD_REPLIES: usize = 16;

type Stream<T> = BoxStream<'static, Result<T, Status>>;
type Handling<A> = BoxFuture<'static, Result<Response<A>, Status>>;
type Service = dyn Objects<
        WatchStream = Stream<proto::WatchReply>,
        WriteStream = Stream<proto::WriteReply>,
        LogsStream = Stream<proto::LogsReply>,
    >;

thread_local! {
    static SERVERS: Servers<Weak<Service>> = const { Servers::new() };
}

/// Serves the direct calls of the objects service at `address`, if they are allowed. Dropping the future refuses further
/// calls.
pub async fn serve_objects(address: String, service: Arc<Service>) -> Infallible {
    SERVERS.with(|servers| servers.add(address, Arc::downgrade(&service)));
    future::pending().await
}

/// The route of one direct call of the objects service.
pub struct ObjectsRoute {
    route: Route<Weak<Service>>,
    caller: Caller,
}

impl ObjectsRoute {
    pub(super) fn find(address: &str, caller: &Caller, kind: CallKind) -> Option<Self> {
        let route = super::routes::may_be_direct(kind).then(|| SERVERS.with(|servers| servers.route(address)))??;
        (route.server.strong_count() > 0).then(|| Self { route, caller: caller.clone() })
    }

    /// Calls `method` in the server's process.
    pub async fn call<Q, A: Send + 'static>(
        self,
        mut request: Request<Q>,
        method: impl FnOnce(Arc<Service>, Request<Q>) -> Handling<A>,
    ) -> Result<Response<A>, Status> {
        tokio::time::sleep(ROUND_TRIP).await;
        self.route.check_link()?;
        let (service, process) =
            self.route.server.upgrade().zip(self.route.process.as_ref()).ok_or_else(connection_closed)?;
        request.extensions_mut().insert(self.caller);
        let handling = method(service, request);
        // Unless all calls are direct, a fault may freeze the caller. That must not freeze a handler that holds a lock.
        let handling = if super::is_allowed() { handling } else { in_own_task(handling) };
        let response = process.host(pin!(Guarded::new(handling))).await.ok_or_else(connection_closed)?;
        self.route.check_link()?;
        response.unwrap_or_else(|panic| Err(panicked(&panic)))
    }

    /// Opens a watch.
    pub async fn watch(self, request: Request<proto::WatchRequest>) -> Result<Replies<proto::WatchReply>, Status> {
        let opened = self.call(request, |service, request| {
            Box::pin(async move { Ok(service.watch(request).await?.map(Replies::forward)) })
        });
        opened.await.map(Response::into_inner)
    }
}

/// Moves the work to a task of the process that polls the result. Dropping the result cancels that task.
fn in_own_task<A: Send + 'static>(handling: Handling<A>) -> Handling<A> {
    Box::pin(async move {
        let mut task = JoinSet::new();
        task.spawn(Guarded::new(handling));
        let response = task.join_next().await.and_then(Result::ok).ok_or_else(connection_closed)?;
        response.unwrap_or_else(|panic| Err(panicked(&panic)))
    })
}

fn panicked(panic: &str) -> Status {
    tracing::error!(panic, "a handler panicked");
    Status::internal("a handler panicked")
}

/// The messages of a streamed response. `None` marks their end.
pub struct Replies<T>(mpsc::Receiver<Option<Result<T, Status>>>);

impl<T: Send + 'static> Replies<T> {
    /// Reads `stream` in a task of the current process, so that the exit of that process frees the stream at once.
    fn forward(mut stream: Stream<T>) -> Self {
        let (sender, receiver) = mpsc::channel(MAX_UNREAD_REPLIES);
        task::spawn(async move {
            let forward = async {
                loop {
                    let reply = stream.next().await;
                    let is_last = !matches!(reply, Some(Ok(_)));
                    if sender.send(reply).await.is_err() || is_last {
                        return;
                    }
                }
            };
            future::select(pin!(forward), pin!(sender.closed())).await;
        });
        Self(receiver)
    }

    /// Returns the next message, or `None` at the end. Fails if the server exits before the end.
    pub async fn message(&mut self) -> Result<Option<T>, Status> {
        self.0.recv().await.ok_or_else(connection_closed)?.transpose()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::*;

    #[tokio::test]
    async fn stream_ends_normally_only_if_its_server_has_ended_it() {
        let mut replies = Replies::forward(stream::iter([Ok(1)]).boxed());
        assert_eq!([replies.message().await.unwrap(), replies.message().await.unwrap()], [Some(1), None]);
        let mut cut_off = Replies::<u8>(mpsc::channel(1).1);
        assert_eq!(cut_off.message().await.unwrap_err().code(), tonic::Code::Unavailable);
    }
}

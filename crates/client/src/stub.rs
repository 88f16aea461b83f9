//! The objects service of one apiserver. Its busiest methods are [direct calls](squall_server::direct) where a simulation
//! allows that.

use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::objects_client::ObjectsClient;
use squall_proto::squall::api::v1::operation::Write;
use squall_server::direct::{Channel, Replies};
use tonic::{Request, Response, Status, Streaming};

use crate::bearer::{AuthChannel, Bearer};

/// The maximum size of a reply. Lists of many objects are large.
const MAX_REPLY_BYTES: usize = 1 << 30;

/// The means to make one call.
pub struct Stub {
    pub channel: Channel,
    pub bearer: Bearer,
}

/// The events of a watch.
pub enum WatchStream {
    Remote(Box<Streaming<proto::WatchReply>>),
    Direct(Replies<proto::WatchReply>),
}

/// Defines methods with one request and one reply.
macro_rules! unary_methods {
    ($($method:ident($request:ident) -> $reply:ident;)*) => {$(
        pub async fn $method(self, request: Request<proto::$request>) -> Result<Response<proto::$reply>, Status> {
            match self.channel.objects_route() {
                Some(route) => {
                    route.call(request, |service, request| Box::pin(async move { service.$method(request).await })).await
                }
                None => Box::pin(async move { self.remote().$method(request).await }).await,
            }
        }
    )*};
}

impl Stub {
    unary_methods! {
        get(GetRequest) -> ObjectReply;
        list(ListRequest) -> ListReply;
        create(CreateRequest) -> ObjectReply;
        update(UpdateRequest) -> ObjectReply;
        patch(PatchRequest) -> ObjectReply;
        delete(DeleteRequest) -> ObjectReply;
        record(RecordRequest) -> RecordReply;
    }

    /// Sends a write in its own request.
    pub async fn write(self, request: Request<Write>) -> Result<Response<proto::ObjectReply>, Status> {
        let (metadata, extensions, write) = request.into_parts();
        match write {
            Write::Create(request) => self.create(Request::from_parts(metadata, extensions, request)).await,
            Write::Update(request) => self.update(Request::from_parts(metadata, extensions, request)).await,
            Write::Patch(request) => self.patch(Request::from_parts(metadata, extensions, request)).await,
            Write::Delete(request) => self.delete(Request::from_parts(metadata, extensions, request)).await,
        }
    }

    pub async fn watch(self, request: Request<proto::WatchRequest>) -> Result<WatchStream, Status> {
        if let Some(route) = self.channel.watch_route().await {
            return route.watch(request).await.map(WatchStream::Direct);
        }
        let stream = Box::pin(async move { self.remote().watch(request).await }).await?;
        Ok(WatchStream::Remote(Box::new(stream.into_inner())))
    }

    /// Returns whether a unary call would be direct now.
    pub fn is_direct(&self) -> bool {
        self.channel.objects_route().is_some()
    }

    /// Returns the generated client, which has all methods.
    pub fn remote(self) -> ObjectsClient<AuthChannel> {
        ObjectsClient::new(AuthChannel::new(self.channel, self.bearer)).max_decoding_message_size(MAX_REPLY_BYTES)
    }
}

impl WatchStream {
    /// Returns the next message, or `None` at the end.
    pub async fn message(&mut self) -> Result<Option<proto::WatchReply>, Status> {
        match self {
            Self::Remote(stream) => stream.message().await,
            Self::Direct(replies) => replies.message().await,
        }
    }
}

//! In-process gRPC services that forward reads to a cluster's REST API, and refuse everything else.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::{BoxStream, Pending};
use http_body_util::BodyExt;
use prost::Message;
use prost_types::Any;
use squall_client::Connect;
use squall_kubeconfig::{Secrets, Warnings};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::access_server::{Access, AccessServer};
use squall_proto::squall::api::v1::objects_server::{Objects, ObjectsServer};
use squall_server::{grpc, transport};
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::transport::Endpoint;
use tonic::{Request, Response, Status, async_trait};

use super::objects::status;
use super::reader::{Reader, read_only};
use super::resumable::Resumable;
use super::watch::Watches;
use crate::connector::Body;
use crate::transport::Transport;

/// The capacity of the in-memory connection between a client and the bridge.
const BUFFER_BYTES: usize = 1 << 20;

/// A read-only gRPC view of a cluster.
pub struct Bridge {
    reader: Arc<Reader>,
    gets: Resumable<Any>,
    lists: Resumable<proto::ListReply>,
    logs: Resumable<Body>,
    metrics: Resumable<proto::MetricsReply>,
    watches: Watches,
}

impl Bridge {
    pub fn new(transport: Arc<Transport>, secrets: Secrets, warnings: Warnings) -> Self {
        Self {
            reader: Arc::new(Reader::new(transport, secrets, warnings)),
            gets: Resumable::default(),
            lists: Resumable::default(),
            logs: Resumable::default(),
            metrics: Resumable::default(),
            watches: Watches::default(),
        }
    }

    /// Returns a function that connects a client to this bridge in memory.
    pub fn into_connector(self) -> Connect {
        let bridge = Arc::new(self);
        Arc::new(move |endpoint| {
            let bridge = bridge.clone();
            // Drop the client's keep-alive pings, which would time out whenever this process is busy or suspended.
            let endpoint = Endpoint::from(endpoint.uri().clone());
            Ok(grpc::channel(endpoint, move |_| {
                let (client_io, server_io) = tokio::io::duplex(BUFFER_BYTES);
                let routes = Routes::new(ObjectsServer::from_arc(bridge.clone()))
                    .add_service(AccessServer::from_arc(bridge.clone()));
                // The server task ends when the connection closes.
                tokio::spawn(grpc::serve_connection(transport::boxed(server_io), routes.prepare(), None));
                std::future::ready(Ok::<_, io::Error>(client_io))
            }))
        })
    }
}

fn unsupported<T>() -> Result<T, Status> {
    Err(status(read_only()))
}

#[async_trait]
impl Objects for Bridge {
    type WatchStream = ReceiverStream<Result<proto::WatchReply, Status>>;
    type WriteStream = Pending<Result<proto::WriteReply, Status>>;
    type LogsStream = BoxStream<'static, Result<proto::LogsReply, Status>>;

    async fn get(&self, request: Request<proto::GetRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        let (reader, request) = (self.reader.clone(), request.into_inner());
        let object = self.gets.run(request.encode_to_vec(), async move { reader.get(request).await }).await;
        Ok(Response::new(proto::ObjectReply { object: Some(object.map_err(status)?), ..proto::ObjectReply::default() }))
    }

    async fn list(&self, request: Request<proto::ListRequest>) -> Result<Response<proto::ListReply>, Status> {
        let (reader, request) = (self.reader.clone(), request.into_inner());
        let page = self.lists.run(request.encode_to_vec(), async move { reader.list(&request).await }).await;
        page.map(Response::new).map_err(status)
    }

    async fn watch(&self, request: Request<proto::WatchRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let replies = self.watches.start(self.reader.clone(), request.into_inner()).map_err(status)?;
        Ok(Response::new(ReceiverStream::new(replies)))
    }

    async fn logs(&self, request: Request<proto::LogsRequest>) -> Result<Response<Self::LogsStream>, Status> {
        let (reader, request) = (self.reader.clone(), request.into_inner());
        let is_following = request.follow;
        let body = self.logs.run(request.encode_to_vec(), async move { reader.logs(request).await }).await;
        let transport = self.reader.transport.clone();
        // With `follow`, a log may be silent for any length of time.
        let limit = if is_following { Duration::MAX } else { transport.timeout };
        let chunks = tokio_stream::StreamExt::timeout(body.map_err(status)?.into_data_stream(), limit);
        let replies = chunks.map(move |chunk| match chunk {
            Ok(Ok(data)) => Ok(proto::LogsReply { data }),
            Ok(Err(error)) => Err(status(transport.broken(&error))),
            Err(_) => Err(status(transport.timed_out())),
        });
        Ok(Response::new(replies.boxed()))
    }

    async fn metrics(&self, request: Request<proto::MetricsRequest>) -> Result<Response<proto::MetricsReply>, Status> {
        let (reader, request) = (self.reader.clone(), request.into_inner());
        let usage = self.metrics.run(request.encode_to_vec(), async move { reader.metrics(request).await }).await;
        usage.map(Response::new).map_err(status)
    }

    async fn create(&self, _: Request<proto::CreateRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        unsupported()
    }

    async fn record(&self, _: Request<proto::RecordRequest>) -> Result<Response<proto::RecordReply>, Status> {
        unsupported()
    }

    async fn update(&self, _: Request<proto::UpdateRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        unsupported()
    }

    async fn patch(&self, _: Request<proto::PatchRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        unsupported()
    }

    async fn delete(&self, _: Request<proto::DeleteRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        unsupported()
    }

    async fn write(&self, _: Request<proto::WriteRequest>) -> Result<Response<Self::WriteStream>, Status> {
        unsupported()
    }

    async fn delete_collection(
        &self,
        _: Request<proto::DeleteCollectionRequest>,
    ) -> Result<Response<proto::ListReply>, Status> {
        unsupported()
    }
}

#[async_trait]
impl Access for Bridge {
    async fn review(&self, _: Request<proto::ReviewRequest>) -> Result<Response<proto::ReviewReply>, Status> {
        unsupported()
    }

    async fn rules(&self, _: Request<proto::RulesRequest>) -> Result<Response<proto::RulesReply>, Status> {
        unsupported()
    }

    async fn who_am_i(&self, _: Request<proto::WhoAmIRequest>) -> Result<Response<proto::WhoAmIReply>, Status> {
        unsupported()
    }

    async fn kinds(&self, request: Request<proto::KindsRequest>) -> Result<Response<proto::KindsReply>, Status> {
        let definitions = self.reader.definitions(&request.into_inner().name).await.map_err(status)?;
        Ok(Response::new(proto::KindsReply { definitions }))
    }
}

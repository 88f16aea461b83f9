//! Implements Squall's gRPC services on top of an external cluster's REST API.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use futures_util::stream::Pending;
use squall_api::error::Reason;
use squall_api::{Error, Kind, Object};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::access_server::Access;
use squall_proto::squall::api::v1::objects_server::Objects;
use tokio::sync::{OnceCell, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, async_trait};

use super::objects::{self, status};
use super::server::Server;
use crate::kinds::Kinds;
use crate::output::line_error;

/// The number of events buffered for a watcher.
const WATCH_BUFFER: usize = 256;

/// A read-only gRPC view of an external cluster.
pub struct Bridge {
    server: Arc<Server>,
    /// The cluster's custom resource kinds, fetched on first use.
    kinds: OnceCell<Kinds>,
    /// The Forbidden errors that were already reported to the user.
    reported: Mutex<BTreeSet<String>>,
}

impl Bridge {
    pub fn new(server: Server) -> Self {
        Self { server: Arc::new(server), kinds: OnceCell::new(), reported: Mutex::default() }
    }

    async fn kind(&self, resource: Option<&proto::Resource>) -> Result<Kind, Error> {
        let resource = resource.ok_or_else(|| Error::bad_request("the request names no resource"))?;
        if let Some(kind) = Kind::find(&resource.group, &resource.plural) {
            return Ok(kind);
        }
        let defined = async || Ok::<_, Error>(Kinds::of(&self.definitions().await?));
        let kinds = self.kinds.get_or_try_init(defined).await?;
        let type_name = format!("{}.{}.{}", resource.plural, resource.version, resource.group);
        kinds.resolve(&type_name).ok_or_else(|| Error::bad_request(format!("the cluster has no {type_name}")))
    }

    /// Returns the cluster's CRDs, or none if the user is not allowed to list them.
    async fn definitions(&self) -> Result<Vec<squall_api::apiextensions::v1::CustomResourceDefinition>, Error> {
        let kind = Kind::CustomResourceDefinition;
        let info = kind.info();
        let resource = proto::Resource {
            group: info.group.to_owned(),
            version: info.version.to_owned(),
            plural: info.plural.to_owned(),
            ..proto::Resource::default()
        };
        let mut request = proto::ListRequest { resource: Some(resource), ..proto::ListRequest::default() };
        let mut found = Vec::new();
        loop {
            let page = match objects::list(&self.server, kind, &request).await {
                Err(error) if error.is(Reason::Forbidden) => return Ok(found),
                page => page?,
            };
            for item in &page.items {
                if let Object::CustomResourceDefinition(definition) = Object::from_any(item)? {
                    found.push(*definition);
                }
            }
            if page.continue_token.is_empty() {
                return Ok(found);
            }
            request.continue_token = page.continue_token;
        }
    }
}

/// Returns the error for a write or any other unsupported request.
fn unsupported<T>() -> Result<T, Status> {
    let text = "this is not a Squall cluster, so only get, list and watch are supported";
    Err(status(Error::new(Reason::MethodNotAllowed, text.to_owned(), None)))
}

#[async_trait]
impl Objects for Bridge {
    type WatchStream = ReceiverStream<Result<proto::WatchReply, Status>>;
    type WriteStream = Pending<Result<proto::WriteReply, Status>>;
    type LogsStream = Pending<Result<proto::LogsReply, Status>>;

    async fn get(&self, request: Request<proto::GetRequest>) -> Result<Response<proto::ObjectReply>, Status> {
        let request = request.into_inner();
        let read = async {
            let kind = self.kind(request.resource.as_ref()).await?;
            let path =
                objects::path(&request.resource.unwrap_or_default(), &[("resourceVersion", &request.resource_version)]);
            objects::object(kind, self.server.read(&path).await?)
        };
        let object = read.await.map_err(status)?;
        Ok(Response::new(proto::ObjectReply { object: Some(object), ..proto::ObjectReply::default() }))
    }

    async fn list(&self, request: Request<proto::ListRequest>) -> Result<Response<proto::ListReply>, Status> {
        let request = request.into_inner();
        let read = async {
            let kind = self.kind(request.resource.as_ref()).await?;
            objects::list(&self.server, kind, &request).await
        };
        read.await.map(Response::new).map_err(|error| {
            // The caller may continue without these objects, so warn once that they are missing.
            let is_new = error.is(Reason::Forbidden)
                && self.reported.lock().is_ok_and(|mut reported| reported.insert(error.status.message.clone()));
            if is_new {
                line_error(&format!("left out: {}", error.status.message));
            }
            status(error)
        })
    }

    async fn watch(&self, request: Request<proto::WatchRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let request = request.into_inner();
        let kind = self.kind(request.resource.as_ref()).await.map_err(status)?;
        let (watcher, events) = mpsc::channel(WATCH_BUFFER);
        let server = self.server.clone();
        tokio::spawn(async move {
            if let Err(error) = objects::watch(&server, kind, request, &watcher).await {
                // If the watcher is gone, there is no one to report the error to.
                watcher.send(Err(status(error))).await.ok();
            }
        });
        Ok(Response::new(ReceiverStream::new(events)))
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

    async fn logs(&self, _: Request<proto::LogsRequest>) -> Result<Response<Self::LogsStream>, Status> {
        unsupported()
    }

    async fn metrics(&self, _: Request<proto::MetricsRequest>) -> Result<Response<proto::MetricsReply>, Status> {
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
        let name = request.into_inner().name;
        let mut definitions = self.definitions().await.map_err(status)?;
        definitions.retain(|definition| name.is_empty() || definition.metadata.name == name);
        Ok(Response::new(proto::KindsReply { definitions }))
    }
}

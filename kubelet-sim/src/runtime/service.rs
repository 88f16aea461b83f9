//! The runtime's gRPC service, served on a socket or called in the kubelet's process.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt, StreamExt};
use hyper::http;
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_input::Input;
use squall_proto::squall::cri::v1::runtime_server::{Runtime, RuntimeServer};
use tokio::sync::{Mutex, mpsc};
use tokio_stream::wrappers::{BroadcastStream, ReceiverStream};
use tonic::body::Body;
use tonic::{Request, Response, Status, Streaming};
use tower::{BoxError, Service};

use super::RuntimeConfig;
use super::containers::Containers;
use super::network::Services;
use super::network::proxy::Proxy;

/// A proxy that several tasks control.
pub type SharedProxy = Arc<Mutex<Proxy>>;

/// Serves one kubelet.
pub struct RuntimeService {
    containers: Containers,
    /// `None` if the kubelet has no say in the routes, because the process watches Services itself.
    proxy: Option<SharedProxy>,
    services: Services,
}

impl RuntimeService {
    /// Creates the service, which applies the routes that it receives to `proxy`.
    pub fn new(config: &RuntimeConfig, proxy: Option<SharedProxy>) -> Self {
        Self { containers: Containers::new(config), proxy, services: config.services.clone() }
    }

    /// Kills all containers immediately, as if the process had exited.
    pub fn kill_all(&self) {
        self.containers.kill_all();
    }
}

#[tonic::async_trait]
impl Runtime for RuntimeService {
    type EventsStream = BoxStream<'static, Result<cri::Event, Status>>;

    async fn state(&self, _: Request<cri::StateRequest>) -> Result<Response<cri::StateReply>, Status> {
        Ok(Response::new(self.containers.snapshot()))
    }

    async fn image_status(
        &self,
        request: Request<cri::ImageStatusRequest>,
    ) -> Result<Response<cri::ImageStatusReply>, Status> {
        Ok(Response::new(self.containers.image_status(&request.into_inner().image).await))
    }

    type ExecStream = BoxStream<'static, Result<cri::ExecOutput, Status>>;

    async fn exec(&self, request: Request<Streaming<cri::ExecInput>>) -> Result<Response<Self::ExecStream>, Status> {
        let mut input = request.into_inner();
        let Some(Input::Request(command)) = input.message().await?.and_then(|first| first.input) else {
            return Err(Status::invalid_argument("the first message must specify the command"));
        };
        let (stdin_sender, stdin) = mpsc::channel(1);
        let output = self.containers.exec(command, stdin)?;
        task::spawn(async move {
            // Runs until the client closes the stream or the command exits.
            while let Ok(Some(cri::ExecInput { input: Some(Input::Stdin(bytes)) })) = input.message().await {
                if stdin_sender.send(bytes).await.is_err() {
                    break;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(output).map(|chunk| Ok(cri::ExecOutput { output: Some(chunk) })).boxed()))
    }

    async fn pull_image(
        &self,
        request: Request<cri::PullImageRequest>,
    ) -> Result<Response<cri::PullImageReply>, Status> {
        Ok(Response::new(self.containers.pull(&request.into_inner().image).await?))
    }

    async fn start_container(
        &self,
        request: Request<cri::StartContainerRequest>,
    ) -> Result<Response<cri::StartContainerReply>, Status> {
        let links = request.extensions().get().cloned().unwrap_or_default();
        Ok(Response::new(self.containers.start(request.into_inner(), links).await?))
    }

    async fn stop_container(
        &self,
        request: Request<cri::StopContainerRequest>,
    ) -> Result<Response<cri::StopContainerReply>, Status> {
        let request = request.into_inner();
        let grace = Duration::from_millis(u64::try_from(request.grace_period_millis).unwrap_or(0));
        self.containers.stop(&request.id, grace);
        Ok(Response::new(cri::StopContainerReply {}))
    }

    async fn resize_container(
        &self,
        request: Request<cri::ResizeContainerRequest>,
    ) -> Result<Response<cri::ResizeContainerReply>, Status> {
        let request = request.into_inner();
        self.containers.resize(&request.id, request.resources.unwrap_or_default()).await?;
        Ok(Response::new(cri::ResizeContainerReply {}))
    }

    async fn sync_ports(
        &self,
        request: Request<cri::SyncPortsRequest>,
    ) -> Result<Response<cri::SyncPortsReply>, Status> {
        self.containers.sync_ports(&request.into_inner().id).await;
        Ok(Response::new(cri::SyncPortsReply {}))
    }

    async fn remove_pod(
        &self,
        request: Request<cri::RemovePodRequest>,
    ) -> Result<Response<cri::RemovePodReply>, Status> {
        self.containers.remove_pod(&request.into_inner().pod_uid);
        Ok(Response::new(cri::RemovePodReply {}))
    }

    async fn events(&self, _: Request<cri::EventsRequest>) -> Result<Response<Self::EventsStream>, Status> {
        let events = BroadcastStream::new(self.containers.events()).map(|event| match event {
            Ok(container) => Ok(cri::Event { container: Some(Arc::unwrap_or_clone(container)) }),
            // A kubelet that missed an event must resync.
            Err(_) => Err(Status::data_loss("events were missed")),
        });
        Ok(Response::new(events.boxed()))
    }

    type LogsStream = BoxStream<'static, Result<cri::LogLine, Status>>;

    async fn logs(&self, request: Request<cri::LogsRequest>) -> Result<Response<Self::LogsStream>, Status> {
        let request = request.into_inner();
        let log = self.containers.log(&request.id)?;
        Ok(Response::new(super::log::lines(log, request).map(Ok).boxed()))
    }

    async fn usage(&self, _: Request<cri::UsageRequest>) -> Result<Response<cri::UsageReply>, Status> {
        Ok(Response::new(self.containers.usage()))
    }

    async fn set_services(
        &self,
        request: Request<cri::SetServicesRequest>,
    ) -> Result<Response<cri::SetServicesReply>, Status> {
        let proxy = self.proxy.as_ref().ok_or_else(|| Status::already_exists("the runtime watches Services itself"))?;
        let table = Arc::new(request.into_inner());
        self.services.store(table.clone());
        let unbound = proxy.lock().await.set(table);
        Ok(Response::new(cri::SetServicesReply { unbound }))
    }
}

impl RuntimeConfig {
    /// Creates a proxy for Services.
    pub(crate) fn service_proxy(&self) -> SharedProxy {
        Arc::new(Mutex::new(Proxy::new(self.dialer.clone(), self.retries)))
    }

    /// Handles a request to the firewall, which all runtimes with this configuration share.
    pub fn handle_firewall_request(
        &self,
        request: http::Request<Body>,
    ) -> BoxFuture<'static, Result<http::Response<Body>, BoxError>> {
        let response = self.dialer.firewall.server().call(request);
        response.map(|response| response.map_err(|never| match never {})).boxed()
    }
}

/// An in-process runtime. Dropping it kills its containers.
pub struct InProcessRuntime {
    service: Arc<RuntimeService>,
}

impl InProcessRuntime {
    /// Starts a runtime without containers.
    pub fn new(config: &RuntimeConfig) -> Self {
        Self::with_proxy(config, config.service_proxy())
    }

    /// Like [`Self::new`], with a proxy that the caller controls too.
    pub(crate) fn with_proxy(config: &RuntimeConfig, proxy: SharedProxy) -> Self {
        Self { service: Arc::new(RuntimeService::new(config, Some(proxy))) }
    }

    /// Handles a request.
    pub fn handle(&self, request: http::Request<Body>) -> BoxFuture<'static, Result<http::Response<Body>, BoxError>> {
        let response = RuntimeServer::from_arc(self.service.clone()).call(request);
        response.map(|response| response.map_err(|never| match never {})).boxed()
    }
}

impl Drop for InProcessRuntime {
    fn drop(&mut self) {
        self.service.kill_all();
    }
}

//! The gRPC service that injects faults into a process.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use anyhow::anyhow;
use futures_util::stream::BoxStream;
use squall_platform::net::UnixListener;
use squall_platform::task;
use squall_proto::squall::faults::v1::faults_server::{Faults, FaultsServer};
use squall_proto::squall::faults::v1::{
    Fault, HealReply, HealRequest, InForce, InjectPodFaultRequest, InjectReply, InjectRequest, ListPodFaultsReply,
    ListReply, ListRequest, PodFault, PodFaultStatus, Receipt, Step, SyncLinksReply, SyncLinksRequest, TapOrder,
};
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use crate::faults::taps;
use crate::{grpc, links};

/// Something that faults can be injected into: a process, or the network links between a cluster's processes.
pub trait Target: Send + Sync + 'static {
    /// Activates a fault, replacing any fault with the same name. The error explains why the fault is not supported.
    fn inject(&self, fault: Fault) -> Result<(), String>;
    /// Removes a fault and returns its receipt, which reports the fault's effect. Returns `None` if no fault has this
    /// name.
    fn heal(&self, name: &str) -> Option<Receipt>;
    /// Returns the active faults, except those on pods.
    fn list(&self) -> Vec<InForce>;
    /// Like [`Self::inject`], for a fault on pods.
    fn inject_pod_fault(&self, _name: &str, _fault: PodFault) -> Result<(), String> {
        Err("this process supports no faults on pods".to_owned())
    }
    /// Returns the active faults on pods.
    fn list_pod_faults(&self) -> Vec<PodFaultStatus> {
        Vec::new()
    }
}

struct Service(Arc<dyn Target>);

#[tonic::async_trait]
impl Faults for Service {
    type TapStream = BoxStream<'static, Result<Step, Status>>;

    async fn tap(&self, request: Request<Streaming<TapOrder>>) -> Result<Response<Self::TapStream>, Status> {
        taps::open(request.into_inner()).await.map(Response::new)
    }

    async fn inject(&self, request: Request<InjectRequest>) -> Result<Response<InjectReply>, Status> {
        let fault = request.into_inner().fault.ok_or_else(|| Status::invalid_argument("the request has no fault"))?;
        let text = format!("{fault:?}");
        self.0.inject(fault).map_err(Status::invalid_argument)?;
        tracing::info!(fault = text, "fault injected");
        Ok(Response::new(InjectReply {}))
    }

    async fn heal(&self, request: Request<HealRequest>) -> Result<Response<HealReply>, Status> {
        let name = request.into_inner().name;
        let receipt = self.0.heal(&name);
        let receipt = receipt.ok_or_else(|| Status::not_found(format!("no active fault is named {name:?}")))?;
        tracing::info!(fault = name, receipt = receipt.text, "fault healed");
        Ok(Response::new(HealReply { receipt: Some(receipt) }))
    }

    async fn sync_links(&self, _: Request<SyncLinksRequest>) -> Result<Response<SyncLinksReply>, Status> {
        let effects = links::sync().map_err(|error| Status::invalid_argument(format!("{error:#}")))?;
        Ok(Response::new(SyncLinksReply { effects }))
    }

    async fn list(&self, _: Request<ListRequest>) -> Result<Response<ListReply>, Status> {
        Ok(Response::new(ListReply { faults: self.0.list() }))
    }

    async fn inject_pod_fault(&self, request: Request<InjectPodFaultRequest>) -> Result<Response<InjectReply>, Status> {
        let InjectPodFaultRequest { name, fault } = request.into_inner();
        let fault = fault.ok_or_else(|| Status::invalid_argument("the request has no fault"))?;
        let text = format!("{name}: {fault:?}");
        self.0.inject_pod_fault(&name, fault).map_err(Status::invalid_argument)?;
        tracing::info!(fault = text, "fault injected");
        Ok(Response::new(InjectReply {}))
    }

    async fn list_pod_faults(&self, _: Request<ListRequest>) -> Result<Response<ListPodFaultsReply>, Status> {
        Ok(Response::new(ListPodFaultsReply { faults: self.0.list_pod_faults() }))
    }
}

/// Accepts faults for a target on a socket, until the current runtime shuts down.
pub fn serve(socket: &Path, target: Arc<dyn Target>) -> anyhow::Result<()> {
    let listener = UnixListener::bind(socket).map_err(|error| {
        let hint = match error.kind() {
            ErrorKind::Unsupported | ErrorKind::PermissionDenied => {
                "; the cluster's directory may be unable to hold Unix sockets, so name another one with --dir"
            }
            _ => "",
        };
        anyhow!("listening on {}: {error}{hint}", socket.display())
    })?;
    task::spawn(grpc::serve_unix(listener, Routes::new(FaultsServer::new(Service(target)))));
    Ok(())
}

//! A client that injects faults into a process and heals them.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use squall_platform::net::UnixStream;
use squall_proto::squall::faults::v1::faults_client::FaultsClient;
use squall_proto::squall::faults::v1::{
    Fault, HealRequest, InForce, InjectPodFaultRequest, InjectRequest, ListRequest, PodFault, PodFaultStatus, Receipt,
    SyncLinksReply, SyncLinksRequest,
};
use tokio_stream::StreamExt;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};

use crate::faults::taps::{Askers, Steps, TapHandle};
use crate::grpc;

/// The request timeout. A process that does not respond in time is probably frozen.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Why a request to a process failed.
#[derive(Debug, thiserror::Error)]
pub enum FaultClientError {
    /// No response: the process has exited, is still starting, or is frozen.
    #[error("{0}")]
    NoResponse(String),
    /// The process has no such fault. It may have restarted, which removes all faults.
    #[error("{0}")]
    NoSuchFault(String),
    /// The process does not support the fault.
    #[error("{0}")]
    Rejected(String),
}

/// A lazy connection to the faults service of a process.
#[derive(Debug, Clone)]
pub struct FaultClient {
    client: FaultsClient<Channel>,
}

impl FaultClient {
    /// Creates a client for the process that listens on `socket` in `dir`.
    pub fn of(dir: &Path, socket: &str) -> anyhow::Result<Self> {
        // A simulation knows a socket only by the path with which it was bound.
        let dir = match squall_platform::is_simulated() {
            true => dir.to_owned(),
            false => dir.canonicalize().with_context(|| format!("opening {}", dir.display()))?,
        };
        let socket = socket.to_owned();
        // The address is a placeholder: the connector ignores it.
        let channel = grpc::channel(Endpoint::from_static("http://faults").timeout(TIMEOUT), move |_| {
            let (dir, socket) = (dir.clone(), socket.clone());
            async move { UnixStream::connect_in(&dir, &socket).await }
        });
        Ok(Self { client: FaultsClient::new(channel) })
    }

    /// Activates a fault, replacing one of the same name.
    pub async fn inject(&self, fault: Fault) -> Result<(), FaultClientError> {
        let result = self.client.clone().inject(InjectRequest { fault: Some(fault) }).await;
        convert_response(result).map(drop)
    }

    /// Removes a fault and returns its receipt, which reports how often the fault took effect.
    pub async fn heal(&self, name: &str) -> Result<Receipt, FaultClientError> {
        let result = self.client.clone().heal(HealRequest { name: name.to_owned() }).await;
        convert_response(result)?
            .receipt
            .ok_or_else(|| FaultClientError::Rejected("the reply has no receipt".to_owned()))
    }

    /// Opens a tap, which intercepts the apiserver requests of the clients that match `filter`. Returns once the tap is
    /// active. From then on, each step of such a request waits for a decision, which the caller sends through the
    /// handle.
    pub async fn tap(&self, filter: Askers) -> Result<(TapHandle, Steps), FaultClientError> {
        let (handle, sent) = TapHandle::with_filter(filter);
        let mut client = self.client.clone().max_decoding_message_size(usize::MAX);
        Ok((handle, Box::pin(convert_response(client.tap(sent).await)?.map_while(Result::ok))))
    }

    /// Makes the process read the cluster's link faults again, and returns their effects in that process.
    pub async fn sync_links(&self) -> Result<SyncLinksReply, FaultClientError> {
        convert_response(self.client.clone().sync_links(SyncLinksRequest {}).await)
    }

    /// Returns the active faults, except those on pods.
    pub async fn list(&self) -> Result<Vec<InForce>, FaultClientError> {
        Ok(convert_response(self.client.clone().list(ListRequest {}).await)?.faults)
    }

    /// Like [`Self::inject`], for a fault on pods.
    pub async fn inject_pod_fault(&self, name: &str, fault: PodFault) -> Result<(), FaultClientError> {
        let request = InjectPodFaultRequest { name: name.to_owned(), fault: Some(fault) };
        convert_response(self.client.clone().inject_pod_fault(request).await).map(drop)
    }

    /// Returns the active faults on pods.
    pub async fn list_pod_faults(&self) -> Result<Vec<PodFaultStatus>, FaultClientError> {
        Ok(convert_response(self.client.clone().list_pod_faults(ListRequest {}).await)?.faults)
    }
}

fn convert_response<T>(result: Result<Response<T>, Status>) -> Result<T, FaultClientError> {
    result.map(Response::into_inner).map_err(|status| {
        let text = status.message().to_owned();
        match status.code() {
            Code::NotFound => FaultClientError::NoSuchFault(text),
            Code::InvalidArgument => FaultClientError::Rejected(text),
            _ => FaultClientError::NoResponse(text),
        }
    })
}

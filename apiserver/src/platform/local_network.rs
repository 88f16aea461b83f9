//! The [`Network`] implementation for TLS over TCP.

use std::io;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use squall_server::{Gateway, grpc, ports};
use tonic::codegen::http::Uri;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint, Error};

use super::network::Network;

/// The timeout for a TCP connection to a member. It excludes the TLS handshake, which takes longer on a slow link.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The TLS client credentials of a member (one apiserver of the Raft group), and its route to kubelets.
#[derive(Debug, Clone)]
pub struct LocalNetwork {
    /// For connections to other members.
    pub members: ClientTlsConfig,
    /// For connections to kubelets.
    pub kubelets: ClientTlsConfig,
    /// Route to nodes and their pods.
    pub gateway: Gateway,
}

impl Network for LocalNetwork {
    fn channel(&self, endpoint: Endpoint) -> Result<Channel, Error> {
        let connect = |address| async { tokio::time::timeout(CONNECT_TIMEOUT, grpc::connect_internal(address)).await? };
        Ok(grpc::channel(endpoint.tls_config(self.members.clone())?, connect))
    }

    fn kubelet(&self, endpoint: Endpoint) -> Result<Channel, Error> {
        let gateway = self.gateway;
        let connect = move |address: Uri| async move {
            let target = address.authority().map(|authority| authority.as_str().parse());
            let target = target.ok_or(io::ErrorKind::AddrNotAvailable)?.map_err(io::Error::other)?;
            gateway.dial(target).await
        };
        Ok(grpc::channel(endpoint.tls_config(self.kubelets.clone())?, connect))
    }

    fn gateway(&self) -> Gateway {
        self.gateway
    }

    fn probe(&self, address: String) -> BoxFuture<'static, io::Result<()>> {
        async move {
            let (host, port) = address.rsplit_once(':').ok_or(io::ErrorKind::InvalidInput)?;
            ports::connect_to_host(host, port.parse().map_err(io::Error::other)?).await.map(drop)
        }
        .boxed()
    }
}

//! Read-only access to external clusters, which are Kubernetes clusters other than Squall's.
//!
//! Commands reach such a cluster through an in-process bridge that translates Squall's gRPC requests into REST
//! requests. Nothing is ever written.
//!
//! `server` sends the REST requests, with credentials from `login`. `bridge` implements the gRPC services using
//! `objects`. `history` reconstructs what it can of an object's past.

mod bridge;
pub mod history;
mod login;
mod objects;
mod server;

use std::io;
use std::sync::Arc;

use hyper::Uri;
use hyper_util::rt::TokioIo;
use squall_api::error::Reason;
use squall_client::{Client, Connect, Kubeconfig, OtherCluster, Trust};
use squall_proto::squall::api::v1::access_server::AccessServer;
use squall_proto::squall::api::v1::objects_server::ObjectsServer;
use tonic::transport::{Certificate, ClientTlsConfig, Identity, Server as Service};
use tower::service_fn;

use crate::failure::Failure;
use bridge::Bridge;
use server::Server;

/// The maximum size of a bridge message, and the size of the bridge's buffer.
const MESSAGE: usize = 256 << 20;
const BUFFER: usize = 1 << 20;

/// A client for a cluster that is not reached with Squall's usual certificates.
pub struct Found {
    pub client: Client,
    /// Whether the cluster is a Squall cluster after all, and therefore writable.
    pub is_own: bool,
}

/// Returns a client for the kubeconfig's cluster, or `None` if it is a Squall cluster with the usual certificates.
pub async fn client(config: &Kubeconfig) -> Result<Option<Found>, Failure> {
    let Some(cluster) = config.other_cluster()? else { return Ok(None) };
    let server = Server::of(&cluster).await?;
    match server.version().await {
        Ok(version) if version.contains("+squall") => return own(&cluster),
        Ok(_) => {}
        // The server did not respond. It may be a Squall cluster, whose own client retries and gives a better error.
        Err(error)
            if error.is(Reason::InternalError)
                && !error.status.message.contains("certificate")
                && cluster.login.is_none()
                && matches!(cluster.trust, Trust::Authority(_)) =>
        {
            return Ok(None);
        }
        Err(error) => return Err(Failure::error(error)),
    }
    // This address is only a label; the client connects to the in-process bridge.
    let address = format!("http://{}", cluster.server.trim_start_matches("https://").trim_start_matches("http://"));
    Ok(Some(Found { client: Client::connect(&[address], over(Arc::new(Bridge::new(server))))?, is_own: false }))
}

/// Returns a client for a Squall cluster whose certificate names its address, such as one that serves a test suite.
/// Returns `None` for token authentication, which the usual client handles.
fn own(cluster: &OtherCluster) -> Result<Option<Found>, Failure> {
    let (Trust::Authority(authority), (certificate, key)) = (&cluster.trust, &cluster.identity) else {
        return Ok(None);
    };
    if certificate.is_empty() {
        return Ok(None);
    }
    let address: Uri = cluster.server.parse().map_err(Failure::error)?;
    let name = Some(cluster.server_name.as_str()).filter(|name| !name.is_empty()).or(address.host());
    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(authority))
        .identity(Identity::from_pem(certificate, key))
        .domain_name(name.unwrap_or_default());
    let connect: Connect = Arc::new(move |endpoint| Ok(endpoint.tls_config(tls.clone())?.connect_lazy()));
    Ok(Some(Found { client: Client::connect(std::slice::from_ref(&cluster.server), connect)?, is_own: true }))
}

/// Returns a connector to an in-process bridge.
fn over(bridge: Arc<Bridge>) -> Connect {
    Arc::new(move |endpoint| {
        let bridge = bridge.clone();
        Ok(endpoint.connect_with_connector_lazy(service_fn(move |_| {
            let (near, far) = tokio::io::duplex(BUFFER);
            let objects = ObjectsServer::from_arc(bridge.clone()).max_encoding_message_size(MESSAGE);
            let access = AccessServer::from_arc(bridge.clone());
            let once = tokio_stream::once(Ok::<_, io::Error>(far));
            // The server task ends when the connection closes.
            tokio::spawn(Service::builder().add_service(objects).add_service(access).serve_with_incoming(once));
            std::future::ready(Ok::<_, io::Error>(TokioIo::new(near)))
        })))
    })
}

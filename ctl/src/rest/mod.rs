//! Read-only access to external clusters, which are Kubernetes clusters other than Squall's.
//!
//! Commands reach such a cluster through an in-process bridge that translates Squall's gRPC requests into REST
//! requests. Nothing is ever written.
//!
//! - `server` sends the REST requests, with credentials from the `login` module.
//! - `bridge` implements the gRPC services, and `objects` converts their messages.
//! - `history` reconstructs an object's past as far as possible.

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
use squall_client::{Client, Connect, ExternalCluster, Kubeconfig, Trust};
use squall_proto::squall::api::v1::access_server::AccessServer;
use squall_proto::squall::api::v1::objects_server::ObjectsServer;
use tonic::transport::{Certificate, ClientTlsConfig, Identity, Server as Service};
use tower::service_fn;

use crate::failure::Failure;
use bridge::Bridge;
use server::Server;

/// The maximum size of a gRPC message from the bridge.
const MAX_MESSAGE_BYTES: usize = 256 << 20;
const BUFFER_BYTES: usize = 1 << 20;

/// A client for a cluster whose kubeconfig was not written by Squall.
pub struct Connection {
    pub client: Client,
    /// Whether the server turned out to be a Squall cluster, which is writable.
    pub is_squall: bool,
}

/// Returns a client for the kubeconfig's cluster. Returns `None` if the caller should use the normal Squall client
/// instead.
pub async fn client(config: &Kubeconfig) -> Result<Option<Connection>, Failure> {
    let Some(cluster) = config.external_cluster()? else { return Ok(None) };
    let server = Server::of(&cluster).await?;
    match server.version().await {
        Ok(version) if version.contains("+squall") => return squall_connection(&cluster),
        Ok(_) => {}
        // The server did not respond. It may be a Squall cluster, so fall back to the normal client, which retries and
        // gives a better error.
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
    Ok(Some(Connection {
        client: Client::connect(&[address], bridge_connector(Arc::new(Bridge::new(server))))?,
        is_squall: false,
    }))
}

/// Returns a client for a Squall cluster whose server certificate is issued for its address, such as a cluster that
/// serves an envtest suite. Returns `None` for token authentication, which the normal Squall client handles.
fn squall_connection(cluster: &ExternalCluster) -> Result<Option<Connection>, Failure> {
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
    Ok(Some(Connection { client: Client::connect(std::slice::from_ref(&cluster.server), connect)?, is_squall: true }))
}

/// Returns a connector to an in-process bridge.
fn bridge_connector(bridge: Arc<Bridge>) -> Connect {
    Arc::new(move |endpoint| {
        let bridge = bridge.clone();
        Ok(endpoint.connect_with_connector_lazy(service_fn(move |_| {
            let (client_io, server_io) = tokio::io::duplex(BUFFER_BYTES);
            let objects = ObjectsServer::from_arc(bridge.clone()).max_encoding_message_size(MAX_MESSAGE_BYTES);
            let access = AccessServer::from_arc(bridge.clone());
            let once = tokio_stream::once(Ok::<_, io::Error>(server_io));
            // The server task ends when the connection closes.
            tokio::spawn(Service::builder().add_service(objects).add_service(access).serve_with_incoming(once));
            std::future::ready(Ok::<_, io::Error>(TokioIo::new(client_io)))
        })))
    })
}

//! Opens connections to pods.

use std::net::SocketAddr;
use std::time::Duration;

use hyper::client::conn::{http1, http2};
use squall_platform::task::{self, Executor};
use squall_server::links::LinkStream;
use squall_server::{ports, transport};

use crate::headers::Failure;
use crate::upstream::{Connection, Protocol, Upstream};

/// The default of ingress-nginx.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn tcp(upstream: &Upstream, pod: SocketAddr) -> Result<LinkStream, Failure> {
    // A real network drops the packets. Failing at once gives the same result without the wait.
    if upstream.is_blocked(pod) {
        return Err(Failure::Blocked);
    }
    let connected = tokio::time::timeout(CONNECT_TIMEOUT, LinkStream::to_pod(None, pod, ports::connect)).await;
    let stream = connected.map_err(|_| Failure::Timeout)?.map_err(|_| Failure::Refused)?;
    stream.set_nodelay().map_err(|_| Failure::Refused)?;
    Ok(stream)
}

pub async fn http(upstream: &Upstream, pod: SocketAddr, protocol: Protocol) -> Result<Connection, Failure> {
    let stream = transport::boxed(tcp(upstream, pod).await?);
    // An error of a connection's task also reaches the requests on that connection, which report it.
    match protocol {
        Protocol::Http1 => {
            let (mut sender, connection) = http1::handshake(stream).await.map_err(|_| Failure::Refused)?;
            task::spawn(async move { drop(connection.with_upgrades().await) });
            sender.ready().await.map_err(|_| Failure::Refused)?;
            Ok(Connection::Http1(sender))
        }
        Protocol::Http2 => {
            let (sender, connection) = http2::handshake(Executor, stream).await.map_err(|_| Failure::Refused)?;
            task::spawn(async move { drop(connection.await) });
            upstream.keep(pod, Connection::Http2(sender.clone()));
            Ok(Connection::Http2(sender))
        }
    }
}

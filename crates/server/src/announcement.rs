//! How a Service proxy tells one of Squall's own clients which pod it has chosen.
//!
//! Such a client connects from a reserved range of addresses. The proxy sends it the address of the pod, and forwards the
//! connection when the client has confirmed that with one byte. The client thus knows who served or failed each request,
//! and can apply NetworkPolicies as the pod that it stands for.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The reserved range. One address would run out of ports, because they are bound before the destination is known.
const SOURCES: [u8; 3] = [127, 0, 3];

/// Returns a source address for a connection whose pod is to be announced.
#[must_use]
pub fn source() -> SocketAddr {
    let [a, b, c] = SOURCES;
    ([a, b, c, fastrand::u8(1..u8::MAX)], 0).into()
}

/// Returns whether a client expects an announcement.
#[must_use]
pub fn is_expected_by(client: IpAddr) -> bool {
    matches!(client, IpAddr::V4(client) if client.octets().starts_with(&SOURCES))
}

/// Announces a pod, and waits for the confirmation.
pub async fn send(client: &mut (impl AsyncRead + AsyncWrite + Unpin), pod: SocketAddr) -> io::Result<()> {
    let IpAddr::V4(ip) = pod.ip() else { return Err(io::ErrorKind::Unsupported.into()) };
    client.write_u64((u64::from(ip.to_bits()) << u16::BITS) | u64::from(pod.port())).await?;
    client.read_u8().await.map(drop)
}

/// Returns the pod that the proxy announces.
pub async fn receive(proxy: &mut (impl AsyncRead + Unpin)) -> io::Result<SocketAddr> {
    let [_, _, a, b, c, d, high, low] = proxy.read_u64().await?.to_be_bytes();
    Ok((Ipv4Addr::new(a, b, c, d), u16::from_be_bytes([high, low])).into())
}

/// Lets the proxy forward the connection.
pub async fn confirm(proxy: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    proxy.write_u8(0).await
}

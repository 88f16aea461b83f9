//! Fallback ports for privileged ports, which unprivileged users cannot listen on.

use std::io;
use std::net::SocketAddr;

use squall_platform::net::{TcpSocket, TcpStream};

/// The first unprivileged port (`ip_unprivileged_port_start` on Linux).
const FIRST_UNPRIVILEGED: u16 = 1_024;
/// The offset of a fallback port: 80 becomes 40080.
const FALLBACK_OFFSET: u16 = 40_000;

/// Returns the fallback for an address with a privileged port, or `None` for any other port.
#[must_use]
pub fn fallback(address: SocketAddr) -> Option<SocketAddr> {
    let port = address.port();
    (1..FIRST_UNPRIVILEGED).contains(&port).then(|| SocketAddr::new(address.ip(), port.saturating_add(FALLBACK_OFFSET)))
}

/// Returns whether this user is not permitted to listen on `address`.
#[must_use]
pub fn is_forbidden(address: SocketAddr) -> bool {
    TcpSocket::bind(address).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
}

/// Returns a message that says that `address` is served at `fallback` instead.
#[must_use]
pub fn fallback_notice(address: SocketAddr, fallback: SocketAddr) -> String {
    let port = address.port();
    format!("Ordinary users may not listen on port {port}: {address} is served at {fallback}")
}

/// Connects to `address`, or to its fallback if the connection is refused.
///
/// # Errors
/// If nothing listens at either address.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    connect_with(address, TcpStream::connect).await
}

/// Like [`connect`], with a custom connect function.
///
/// # Errors
/// If nothing listens at either address.
pub async fn connect_with<S, F>(address: SocketAddr, connect: impl Fn(SocketAddr) -> F) -> io::Result<S>
where
    F: Future<Output = io::Result<S>>,
{
    match (connect(address).await, fallback(address)) {
        (Err(error), Some(fallback)) if error.kind() == io::ErrorKind::ConnectionRefused => connect(fallback).await,
        (result, _) => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connect_falls_back_for_privileged_port() {
        let address = SocketAddr::from(([127, 0, 0, 77], 81));
        assert!(connect(address).await.is_err(), "nothing is listening");
        let fallback = fallback(address).unwrap();
        assert_eq!(fallback.to_string(), "127.0.0.77:40081");
        let listener = squall_platform::net::TcpListener::bind(fallback).unwrap();
        assert_eq!(connect(address).await.unwrap().peer_addr().unwrap(), fallback);
        drop(listener);
        assert_eq!(super::fallback(SocketAddr::from(([127, 0, 0, 77], 8080))), None);
    }
}

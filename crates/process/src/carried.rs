//! Fallback ports for privileged ports, which unprivileged users cannot listen on.

use std::io;
use std::net::{SocketAddr, TcpListener};

use tokio::net::TcpStream;

/// The first unprivileged port (`ip_unprivileged_port_start` on Linux).
const FIRST_FREE: u16 = 1_024;
/// The offset of a fallback port: 80 becomes 40080.
const DISTANCE: u16 = 40_000;

/// Returns the fallback for an address with a privileged port, or `None` for any other port.
#[must_use]
pub fn carrier(address: SocketAddr) -> Option<SocketAddr> {
    let port = address.port();
    (1..FIRST_FREE).contains(&port).then(|| SocketAddr::new(address.ip(), port.saturating_add(DISTANCE)))
}

/// Returns whether this user is not permitted to listen on `address`.
#[must_use]
pub fn is_forbidden(address: SocketAddr) -> bool {
    TcpListener::bind(address).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
}

/// Returns a message that says that `address` is served at `fallback` instead.
#[must_use]
pub fn refused(address: SocketAddr, carrier: SocketAddr) -> String {
    let port = address.port();
    format!("Ordinary users may not listen on port {port}: {address} is served at {carrier}")
}

/// Connects to `address`, or to its fallback if the connection is refused.
///
/// # Errors
/// If nothing listens at either address.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    connect_by(address, TcpStream::connect).await
}

/// Like [`connect`], with a custom connect function.
///
/// # Errors
/// If nothing listens at either address.
pub async fn connect_by<F>(address: SocketAddr, connect: impl Fn(SocketAddr) -> F) -> io::Result<TcpStream>
where
    F: Future<Output = io::Result<TcpStream>>,
{
    match (connect(address).await, carrier(address)) {
        (Err(error), Some(carrier)) if error.kind() == io::ErrorKind::ConnectionRefused => connect(carrier).await,
        (result, _) => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_of_the_privileged_is_found_at_its_carrier() {
        let address = SocketAddr::from(([127, 0, 0, 77], 81));
        assert!(connect(address).await.is_err(), "nothing is listening");
        let carrier = carrier(address).unwrap();
        assert_eq!(carrier.to_string(), "127.0.0.77:40081");
        let listener = tokio::net::TcpListener::bind(carrier).await.unwrap();
        assert_eq!(connect(address).await.unwrap().peer_addr().unwrap(), carrier);
        drop(listener);
        assert_eq!(super::carrier(SocketAddr::from(([127, 0, 0, 77], 8080))), None);
    }
}

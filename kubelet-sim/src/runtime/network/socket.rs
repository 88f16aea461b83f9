//! Binds the listening sockets of containers.

use std::io;
use std::net::SocketAddr;

use squall_platform::net::TcpSocket;
use squall_server::privileged_ports::fallback;

/// Binds a socket to `address`. If the port is in use or privileged, binds a substitute port instead.
pub fn bind_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    match (TcpSocket::bind(address), fallback(address)) {
        (Err(error), Some(substitute)) if error.kind() == io::ErrorKind::PermissionDenied => {
            TcpSocket::bind(substitute)
        }
        (Err(error), _) if error.kind() == io::ErrorKind::AddrInUse => {
            TcpSocket::bind(SocketAddr::new(address.ip(), 0))
        }
        (result, _) => result,
    }
}

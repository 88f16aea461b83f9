//! Binds the listening sockets of containers.

use std::io;
use std::net::SocketAddr;

use squall_platform::net::TcpSocket;
use squall_server::ports;

/// Binds the socket that serves `address`. If another container of the pod has it, binds any free port instead, because
/// a simulated container may listen where the real one would not.
pub fn bind_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    match ports::bind(address) {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => TcpSocket::bind(SocketAddr::new(address.ip(), 0)),
        result => result,
    }
}

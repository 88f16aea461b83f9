//! Binds the listening sockets of containers.

use std::io;
use std::net::SocketAddr;

use squall_server::privileged_ports::fallback;
use tokio::net::TcpSocket;

/// Binds a socket to `address`. If the port is in use or privileged, binds a substitute port instead.
pub fn bind_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    let bind = |address| -> io::Result<TcpSocket> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        Ok(socket)
    };
    match (bind(address), fallback(address)) {
        (Err(error), Some(substitute)) if error.kind() == io::ErrorKind::PermissionDenied => bind(substitute),
        (Err(error), _) if error.kind() == io::ErrorKind::AddrInUse => bind(SocketAddr::new(address.ip(), 0)),
        (result, _) => result,
    }
}

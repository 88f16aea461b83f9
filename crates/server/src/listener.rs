//! Opens listening TCP sockets for servers.

use std::io;
use std::net::{SocketAddr, TcpListener};

/// The number of connections that may wait to be accepted. The kernel caps it at `net.core.somaxconn`.
///
/// The standard library's default is 128. When the queue is full, the kernel drops new connection attempts, and each
/// client waits a second before it tries again. A burst from one client would then stall every other client.
const BACKLOG: i32 = 4_096;

/// Returns a non-blocking listener whose accept queue is long enough for bursts of connections.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    // On a socket that is already listening, this call only changes the backlog.
    rustix::net::listen(&listener, BACKLOG)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;
    use std::time::Duration;

    use super::*;

    #[test]
    fn burst_of_connections_waits_in_accept_queue() {
        let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listener.local_addr().unwrap();
        // Nothing is accepted, so an attempt that the kernel drops can never succeed.
        let connections: io::Result<Vec<TcpStream>> =
            (0..300).map(|_| TcpStream::connect_timeout(&address, Duration::from_secs(30))).collect();
        assert_eq!(connections.unwrap().len(), 300);
    }
}

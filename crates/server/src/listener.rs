//! Opens a listening socket of the operating system, which can be handed to another process.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use squall_platform::net::BACKLOG;

/// The pause after a failed accept. The likely cause is running out of file descriptors, and an immediate retry would
/// only spin the CPU.
pub const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(20);

/// Returns a non-blocking listener whose accept queue is long enough for bursts of connections.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    // On a socket that is already listening, this call only changes the backlog.
    rustix::net::listen(&listener, BACKLOG.cast_signed())?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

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

//! Stream sockets with the interface of `tokio::net`. In a simulation, they use the in-memory network.

mod socket;
mod tcp;
mod transport;
mod unix;

pub use socket::{TcpListener, TcpSocket};
pub use tcp::{OwnedReadHalf, OwnedWriteHalf, TcpStream};
pub use unix::{UnixListener, UnixStream};

/// The number of connections that may wait to be accepted. The kernel caps it at `net.core.somaxconn`.
///
/// The standard library's default is 128. When the queue is full, the kernel drops new connection attempts, and each
/// client waits a second before it tries again. A burst from one client would then stall every other client.
pub const BACKLOG: u32 = 4_096;

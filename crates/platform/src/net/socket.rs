//! TCP sockets that are not connected: listeners, and sockets that are being configured.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsFd;

use super::BACKLOG;
use super::tcp::TcpStream;
use crate::sim::is_simulated;
use crate::sim::network::{self, Address, Listener, Sharing};

/// A listening socket. The methods work like those of [`tokio::net::TcpListener`].
#[derive(Debug)]
pub struct TcpListener(ListenerKind);

#[derive(Debug)]
enum ListenerKind {
    System(tokio::net::TcpListener),
    Simulated(Listener, SocketAddr),
}

impl TcpListener {
    /// Listens on an address, with an accept queue of [`BACKLOG`] connections.
    pub fn bind(address: SocketAddr) -> io::Result<Self> {
        TcpSocket::bind(address)?.listen(BACKLOG)
    }

    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            ListenerKind::System(listener) => listener.accept().await.map(|(stream, peer)| (stream.into(), peer)),
            ListenerKind::Simulated(listener, _) => {
                let stream = listener.accept().await?;
                let peer = stream.peer;
                Ok((TcpStream::simulated(stream), peer))
            }
        }
    }

    /// Stops listening, and returns the connections that were waiting. Dropping the listener would reset them.
    #[must_use]
    pub fn close(self) -> Vec<TcpStream> {
        match self.0 {
            ListenerKind::System(listener) => {
                // Only the kernel knows of the latest connections.
                let waiting: Vec<_> = listener
                    .into_std()
                    .map(|listener| listener.incoming().map_while(Result::ok).collect())
                    .unwrap_or_default();
                let register = |stream: std::net::TcpStream| {
                    stream.set_nonblocking(true).and_then(|()| tokio::net::TcpStream::from_std(stream)).ok()
                };
                waiting.into_iter().filter_map(register).map(TcpStream::from).collect()
            }
            ListenerKind::Simulated(mut listener, _) => {
                std::iter::from_fn(|| listener.try_accept()).map(TcpStream::simulated).collect()
            }
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            ListenerKind::System(listener) => listener.local_addr(),
            ListenerKind::Simulated(_, address) => Ok(*address),
        }
    }
}

impl From<tokio::net::TcpListener> for TcpListener {
    fn from(listener: tokio::net::TcpListener) -> Self {
        Self(ListenerKind::System(listener))
    }
}

/// A socket that has an address, but does not listen yet. Connections to it are refused.
#[derive(Debug)]
pub struct TcpSocket(SocketKind);

#[derive(Debug)]
enum SocketKind {
    System(tokio::net::TcpSocket),
    Simulated(SocketAddr, Sharing),
}

impl TcpSocket {
    /// Binds a socket with `SO_REUSEADDR`.
    pub fn bind(address: SocketAddr) -> io::Result<Self> {
        Self::new(address, Sharing::Exclusive)
    }

    /// Binds a socket with `SO_REUSEPORT`, so that other such sockets can listen on the same address.
    pub fn bind_shared(address: SocketAddr) -> io::Result<Self> {
        Self::new(address, Sharing::Shared)
    }

    fn new(address: SocketAddr, sharing: Sharing) -> io::Result<Self> {
        if is_simulated() {
            return Ok(Self(SocketKind::Simulated(network::reserve(address, sharing)?, sharing)));
        }
        let socket = system_socket(address)?;
        socket.set_reuseaddr(true)?;
        if sharing == Sharing::Shared {
            socket.set_reuseport(true)?;
        }
        socket.bind(address)?;
        Ok(Self(SocketKind::System(socket)))
    }

    /// Takes a shared socket out of the group of its address. Linux keeps a second group for the sockets that are bound to
    /// the loopback device, and gives all connections to the group that was joined last.
    pub fn join_second_group(&self) -> io::Result<()> {
        match &self.0 {
            #[cfg(target_os = "linux")]
            SocketKind::System(socket) => socket.bind_device(Some(b"lo")),
            _ => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            SocketKind::System(socket) => socket.local_addr(),
            SocketKind::Simulated(address, _) => Ok(*address),
        }
    }

    pub fn listen(self, backlog: u32) -> io::Result<TcpListener> {
        match self.0 {
            SocketKind::System(socket) => socket.listen(backlog).map(TcpListener::from),
            SocketKind::Simulated(address, sharing) => {
                let listener = Listener::open(Address::Tcp(address), sharing, backlog)?;
                Ok(TcpListener(ListenerKind::Simulated(listener, address)))
            }
        }
    }

    /// Connects from the address of this socket.
    pub async fn connect(self, to: SocketAddr) -> io::Result<TcpStream> {
        match self.0 {
            SocketKind::System(socket) => socket.connect(to).await.map(TcpStream::from),
            SocketKind::Simulated(from, _) => {
                let ip = if from.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { from.ip() };
                let from = SocketAddr::new(ip, from.port());
                network::connect(Some(from), &Address::Tcp(to)).await.map(TcpStream::simulated)
            }
        }
    }
}

impl TcpStream {
    /// Connects, and reports the local address of the connection. The address is also reported if the server resets
    /// the connection so quickly that connecting fails.
    pub async fn connect_and_report(to: SocketAddr, on_local_address: impl FnOnce(SocketAddr)) -> io::Result<Self> {
        if is_simulated() {
            let stream = Self::connect(to).await?;
            on_local_address(stream.local_addr()?);
            return Ok(stream);
        }
        let socket = system_socket(to)?;
        // A failed `connect` consumes the socket. The duplicate keeps its address readable.
        let duplicate = std::net::TcpStream::from(socket.as_fd().try_clone_to_owned()?);
        let connected = socket.connect(to).await;
        if connected.as_ref().err().is_none_or(|error| error.kind() == io::ErrorKind::ConnectionReset) {
            on_local_address(duplicate.local_addr()?);
        }
        connected.map(Self::from)
    }
}

fn system_socket(address: SocketAddr) -> io::Result<tokio::net::TcpSocket> {
    if address.is_ipv4() { tokio::net::TcpSocket::new_v4() } else { tokio::net::TcpSocket::new_v6() }
}

//! TCP connections.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::io::ReadBuf;
use tokio::net::tcp;

use super::transport::{Transport, impl_read, impl_write};
use crate::sim::is_simulated;
use crate::sim::network::{self, Address, Stream};

/// A TCP connection. The methods work like those of [`tokio::net::TcpStream`].
#[derive(Debug)]
pub struct TcpStream(Transport<tokio::net::TcpStream>);

/// The reading half of a [`TcpStream`].
#[derive(Debug)]
pub struct OwnedReadHalf(Transport<tcp::OwnedReadHalf>);

/// The writing half of a [`TcpStream`]. Dropping it shuts down that direction.
#[derive(Debug)]
pub struct OwnedWriteHalf(Transport<tcp::OwnedWriteHalf>);

impl_read!(TcpStream);
impl_write!(TcpStream);
impl_read!(OwnedReadHalf);
impl_write!(OwnedWriteHalf);

impl TcpStream {
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        if is_simulated() {
            network::connect(None, &Address::Tcp(address)).await.map(Self::simulated)
        } else {
            tokio::net::TcpStream::connect(address).await.map(Self::from)
        }
    }

    /// Connects to a host, which is a name or an IP address. A simulation resolves no names.
    pub async fn connect_to_host(host: &str, port: u16) -> io::Result<Self> {
        let host = host.trim_start_matches('[').trim_end_matches(']');
        match host.parse() {
            Ok(ip) => Self::connect(SocketAddr::new(ip, port)).await,
            Err(_) if is_simulated() => Err(io::Error::new(io::ErrorKind::NotFound, format!("no such host: {host}"))),
            Err(_) => tokio::net::TcpStream::connect((host, port)).await.map(Self::from),
        }
    }

    pub(super) fn simulated(stream: Stream) -> Self {
        Self(Transport::Simulated(Arc::new(stream)))
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Transport::System(stream) => stream.local_addr(),
            Transport::Simulated(stream) => Ok(stream.local),
        }
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Transport::System(stream) => stream.peer_addr(),
            Transport::Simulated(stream) => Ok(stream.peer),
        }
    }

    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.0 {
            Transport::System(stream) => stream.set_nodelay(nodelay),
            Transport::Simulated(_) => Ok(()),
        }
    }

    /// Makes the peer see a reset when this stream is dropped.
    pub fn set_zero_linger(&self) -> io::Result<()> {
        match &self.0 {
            Transport::System(stream) => stream.set_zero_linger(),
            Transport::Simulated(stream) => {
                stream.reset_on_close();
                Ok(())
            }
        }
    }

    /// Waits for data, and copies it into `bytes` without consuming it.
    pub async fn peek(&self, bytes: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Transport::System(stream) => stream.peek(bytes).await,
            Transport::Simulated(stream) => {
                let mut buffer = ReadBuf::new(bytes);
                poll_fn(|context| stream.poll_peek(context, &mut buffer)).await?;
                Ok(buffer.filled().len())
            }
        }
    }

    #[must_use]
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        match self.0 {
            Transport::System(stream) => {
                let (read, write) = stream.into_split();
                (OwnedReadHalf(Transport::System(read)), OwnedWriteHalf(Transport::System(write)))
            }
            Transport::Simulated(stream) => {
                (OwnedReadHalf(Transport::Simulated(stream.clone())), OwnedWriteHalf(Transport::Simulated(stream)))
            }
        }
    }
}

impl From<tokio::net::TcpStream> for TcpStream {
    fn from(stream: tokio::net::TcpStream) -> Self {
        Self(Transport::System(stream))
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        if let Transport::Simulated(stream) = &self.0 {
            stream.shutdown();
        }
    }
}

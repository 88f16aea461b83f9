//! Unix sockets. In a simulation, they have no file.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::sync::Arc;

use super::BACKLOG;
use super::transport::{Transport, impl_read, impl_write};
use crate::process::resolve;
use crate::sim::is_simulated;
use crate::sim::network::{self, Address, Listener, Sharing};

/// A connection over a Unix socket.
#[derive(Debug)]
pub struct UnixStream(Transport<tokio::net::UnixStream>);

impl_read!(UnixStream);
impl_write!(UnixStream);

impl UnixStream {
    pub async fn connect(path: &Path) -> io::Result<Self> {
        Ok(Self(if is_simulated() {
            Transport::Simulated(Arc::new(network::connect(None, &Address::Unix(resolve(path))).await?))
        } else {
            Transport::System(tokio::net::UnixStream::connect(path).await?)
        }))
    }

    /// Connects to the socket `name` in `dir`. Unlike the path of a socket, `dir` may be of any length.
    pub async fn connect_in(dir: &Path, name: &str) -> io::Result<Self> {
        if is_simulated() {
            return Self::connect(&dir.join(name)).await;
        }
        let dir = File::open(dir)?;
        Self::connect(Path::new(&format!("/proc/self/fd/{}/{name}", dir.as_raw_fd()))).await
    }
}

/// A listening Unix socket.
#[derive(Debug)]
pub struct UnixListener(ListenerKind);

#[derive(Debug)]
enum ListenerKind {
    System(tokio::net::UnixListener),
    Simulated(Listener),
}

impl UnixListener {
    /// Listens at a path. Replaces the socket that a killed process may have left there.
    pub fn bind(path: &Path) -> io::Result<Self> {
        if is_simulated() {
            let listener = Listener::open(Address::Unix(resolve(path)), Sharing::Exclusive, BACKLOG)?;
            return Ok(Self(ListenerKind::Simulated(listener)));
        }
        match std::fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Self(ListenerKind::System(tokio::net::UnixListener::bind(path)?))),
        }
    }

    pub async fn accept(&self) -> io::Result<UnixStream> {
        Ok(UnixStream(match &self.0 {
            ListenerKind::System(listener) => Transport::System(listener.accept().await?.0),
            ListenerKind::Simulated(listener) => Transport::Simulated(Arc::new(listener.accept().await?)),
        }))
    }
}

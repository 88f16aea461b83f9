//! A TCP connection that is subject to the link faults of this process.
//!
//! Without faults, each read and write costs one atomic load more than on the socket itself. The first one that meets a
//! fault hands the socket to a task, which relays the bytes through [`Lanes`] from then on.

use std::io::{self, IoSlice};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use squall_platform::net::{TcpSocket, TcpStream};
use squall_platform::{is_simulated, task};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf, duplex, split};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::lane::Lanes;
use super::member::{MemberLinks, Peer};
use super::pods::PodLinks;
use crate::ports::{self, API_PORT};
use crate::transport::Duplex;

/// The source address by which a local apiserver knows that a connection does not come from a client.
const INTERNAL_SOURCE: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));
const PIPE_BYTES: usize = 64 << 10;
/// How long a relay tries to deliver the last bytes of a closed stream. This bounds the sockets that a long cut holds.
const LINGER: Duration = Duration::from_secs(30);

/// A TCP connection that link faults can hold, delay or reset.
#[derive(Debug)]
pub struct LinkStream {
    path: Path,
    /// One for each link that a fault can affect, until the stream is relayed through the lanes of that link.
    monitors: Vec<Monitor>,
}

#[derive(Debug)]
enum Path {
    Direct(TcpStream),
    Relayed { pipe: DuplexStream, broken: CancellationToken, _closed: DropGuard },
}

/// What a direct stream needs in order to notice a fault.
struct Monitor {
    link: Link,
    /// The generation of the faults that was last checked.
    generation: u64,
    /// The tasks that may be waiting on the socket, by [`Operation`]. They must move to the pipe when relaying starts.
    wakers: [Waker; 2],
}

/// A link that a connection uses. One between two pods also uses the link between their nodes.
#[derive(Clone, Copy)]
enum Link {
    Members(&'static MemberLinks, Peer),
    Pods { links: &'static PodLinks, from: Option<IpAddr>, to: IpAddr },
}

#[derive(Clone, Copy)]
enum Operation {
    Read,
    Write,
}

impl LinkStream {
    /// Connects as a member of a cluster, or as a tool that manages it. Faults on clients do not apply.
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        let links = MemberLinks::of_process();
        let peer = Peer::Server(address.ip());
        if let Some(lanes) = links.and_then(|links| links.faulty_lanes(peer)) {
            Box::pin(lanes.handshake()).await?;
        }
        let is_local = address.is_ipv4() && address.ip().is_loopback() && !is_simulated();
        let is_local_apiserver = is_local && ports::candidates((address.ip(), API_PORT).into()).any(|at| at == address);
        let connect = move |at| async move {
            match is_local_apiserver {
                true => TcpSocket::bind((INTERNAL_SOURCE, 0).into())?.connect(at).await,
                false => TcpStream::connect(at).await,
            }
        };
        let socket = ports::connect_with(address, connect).await?;
        socket.set_nodelay(true)?;
        Ok(Self::monitored(socket, links, peer))
    }

    /// Connects to the pod at `to`, from the pod at `from` or from outside any pod. The faults between pods apply.
    pub async fn to_pod<S: Into<Self>, F: Future<Output = io::Result<S>>>(
        from: Option<IpAddr>,
        to: SocketAddr,
        connect: impl FnOnce(SocketAddr) -> F,
    ) -> io::Result<Self> {
        let links = PodLinks::of_process();
        if let Some(lanes) = links.faulty_lanes(from, to.ip()) {
            Box::pin(lanes.handshake()).await?;
        }
        let mut stream: Self = connect(to).await?.into();
        stream.monitors.push(Monitor::of(Link::Pods { links, from, to: to.ip() }));
        Ok(stream)
    }

    /// Disables Nagle's algorithm, unless the stream is already relayed.
    pub fn set_nodelay(&self) -> io::Result<()> {
        self.socket().map_or(Ok(()), |socket| socket.set_nodelay(true))
    }

    /// Wraps a connection that an apiserver has accepted. If it comes from a client, faults on clients apply.
    #[must_use]
    pub fn accepted(socket: TcpStream) -> Self {
        let is_client = socket.peer_addr().is_ok_and(|source| source.ip() != INTERNAL_SOURCE);
        Self::monitored(socket, MemberLinks::of_process().filter(|_| is_client), Peer::Client)
    }

    fn monitored(socket: TcpStream, links: Option<&'static MemberLinks>, peer: Peer) -> Self {
        let monitors = links.map(|links| Monitor::of(Link::Members(links, peer))).into_iter().collect();
        Self { path: Path::Direct(socket), monitors }
    }

    /// Returns the socket, unless the stream is relayed.
    #[must_use]
    pub fn socket(&self) -> Option<&TcpStream> {
        match &self.path {
            Path::Direct(socket) => Some(socket),
            Path::Relayed { .. } => None,
        }
    }

    /// Returns the stream that the next operation must use.
    fn route(&mut self, operation: Operation, context: &Context<'_>) -> Pin<&mut dyn Duplex> {
        for index in (0..self.monitors.len()).rev() {
            if let Some(lanes) = self.monitors[index].check(operation, context) {
                self.start_relay(lanes);
                self.monitors.remove(index).wakers.into_iter().for_each(Waker::wake);
            }
        }
        match &mut self.path {
            Path::Direct(socket) => Pin::new(socket),
            Path::Relayed { pipe, .. } => Pin::new(pipe),
        }
    }

    #[cold]
    fn start_relay(&mut self, lanes: Lanes) {
        let (pipe, other_end) = duplex(PIPE_BYTES);
        let (closed, broken) = (CancellationToken::new(), CancellationToken::new());
        let relayed = Path::Relayed { pipe, broken: broken.clone(), _closed: closed.clone().drop_guard() };
        let far = Self { path: std::mem::replace(&mut self.path, relayed), monitors: Vec::new() };
        task::spawn(relay(other_end, far, lanes, closed, broken));
    }
}

impl Monitor {
    fn of(link: Link) -> Self {
        Self { link, generation: 0, wakers: [Waker::noop(); 2].map(Waker::clone) }
    }

    /// Returns the lanes of the connection if a new fault affects them.
    fn check(&mut self, operation: Operation, context: &Context<'_>) -> Option<Lanes> {
        self.wakers[operation as usize].clone_from(context.waker());
        let mut is_new = |generation| std::mem::replace(&mut self.generation, generation) != generation;
        match self.link {
            Link::Members(links, peer) => is_new(links.generation()).then(|| links.faulty_lanes(peer))?,
            Link::Pods { links, from, to } => is_new(links.generation()).then(|| links.faulty_lanes(from, to))?,
        }
    }
}

impl std::fmt::Debug for Monitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.link {
            Link::Members(_, peer) => peer.fmt(f),
            Link::Pods { to, .. } => to.fmt(f),
        }
    }
}

/// Relays bytes until both directions end. `closed` says that the stream was dropped, and `broken` reports a reset to it.
async fn relay(
    mut pipe: DuplexStream,
    mut far: LinkStream,
    lanes: Lanes,
    closed: CancellationToken,
    broken: CancellationToken,
) {
    let relaying = async {
        let (near_read, near_write) = split(&mut pipe);
        let (far_read, far_write) = split(&mut far);
        tokio::try_join!(lanes.forward.forward(near_read, far_write), lanes.back.forward(far_read, near_write))
    };
    let abandoned = async {
        closed.cancelled().await;
        tokio::time::sleep(LINGER).await;
    };
    let is_broken = tokio::select! {
        result = lanes.until_reset(relaying) => result.is_err(),
        () = abandoned => true,
    };
    if is_broken {
        broken.cancel();
        // Best effort: if this fails, the peer sees a normal close instead of a reset.
        drop(far.socket().map(TcpStream::set_zero_linger));
    }
}

/// Wraps a connection to which this process applies no faults.
impl From<TcpStream> for LinkStream {
    fn from(socket: TcpStream) -> Self {
        Self { path: Path::Direct(socket), monitors: Vec::new() }
    }
}

impl AsyncRead for LinkStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let room = buffer.remaining();
        ready!(self.route(Operation::Read, context).poll_read(context, buffer))?;
        // A pipe can only end, which would make a truncated response look complete.
        let is_reset =
            buffer.remaining() == room && matches!(&self.path, Path::Relayed { broken, .. } if broken.is_cancelled());
        Poll::Ready(if is_reset { Err(io::ErrorKind::ConnectionReset.into()) } else { Ok(()) })
    }
}

impl AsyncWrite for LinkStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.route(Operation::Write, context).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.route(Operation::Write, context).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    // Neither a socket nor a pipe has anything to flush.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.route(Operation::Write, context).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use squall_platform::net::TcpListener;
    use squall_proto::squall::faults::v1::{LinkFault, LinkFaults, Passage};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn open_connection_is_held_released_and_reset() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let links: &MemberLinks = Box::leak(Box::new(MemberLinks::new(file.path(), "apiserver-0")));
        let set = |from: &str, passage: Passage| {
            let fault = LinkFault { from: from.to_owned(), passage: passage.into(), ..LinkFault::default() };
            let faults = LinkFaults { faults: [("cut".to_owned(), fault)].into(), ..LinkFaults::default() };
            std::fs::write(file.path(), faults.encode_to_vec()).unwrap();
            links.reload().unwrap();
        };
        let listener = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let mut server = LinkStream::monitored(listener.accept().await.unwrap().0, Some(links), Peer::Client);

        set("kubelet-0", Passage::Held);
        server.write_u8(1).await.unwrap();
        assert_eq!(client.read_u8().await.unwrap(), 1);
        assert!(server.socket().is_some(), "a fault on another link needs no relay");

        // The reader waits on the socket when the writer meets the fault.
        let (mut reader, mut writer) = split(server);
        let reading = task::spawn(async move { (reader.read_u8().await.unwrap(), reader) });
        tokio::task::yield_now().await;
        set("client-0", Passage::Held);
        writer.write_u8(2).await.unwrap();
        assert!(tokio::time::timeout(Duration::from_millis(50), client.read_u8()).await.is_err());
        set("client-0", Passage::Open);
        client.write_u8(3).await.unwrap();
        let (received, mut reader) = reading.await.unwrap();
        assert_eq!((client.read_u8().await.unwrap(), received), (2, 3));

        set("client-0", Passage::Reset);
        assert_eq!(reader.read_u8().await.unwrap_err().kind(), io::ErrorKind::ConnectionReset);
        assert_eq!(client.read_u8().await.unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    }
}

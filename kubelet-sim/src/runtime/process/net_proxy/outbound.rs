//! Outbound TCP connections from sandboxed programs.
//!
//! The proxy holds a program's SYN until the destination accepts, so the program sees a refused connection or a timeout
//! exactly as it would in a cluster. After that, the proxy rewrites the packets and injects them back into the sandbox.
//! They now go to the relay, a listener of the proxy inside the sandbox, and appear to come from an alias address that
//! stands for the destination. The kernel therefore handles TCP on both ends.

use std::collections::HashMap;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_platform::net::TcpStream;
use squall_sandbox::Transport;
use squall_sandbox::namespaces::RELAY;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::packet::Segment;
use super::{Ends, Owner, Shared, name_server};
use crate::environment::NAME_SERVER;
use crate::runtime::network::relay::relay;

/// The maximum number of outbound connections per pod. Further connections wait.
const MAX_CONNECTIONS: usize = 4_096;
/// How long to wait for the destination to accept, which is as long as Linux retries a SYN. The next constant is how
/// long a program may then take to complete the handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(130);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection that the relay has not accepted yet.
enum PendingConnection {
    /// The destination has not responded yet.
    Dialing,
    /// The destination has accepted. Waiting for the relay's end of the connection.
    Accepted(oneshot::Sender<TcpStream>),
}

/// The pending connections, by the source address that the relay sees.
type PendingConnections = Arc<Mutex<HashMap<SocketAddrV4, PendingConnection>>>;

/// The outbound connections of a sandbox.
pub struct Outbound {
    shared: Arc<Shared>,
    pending: PendingConnections,
    connections: JoinSet<()>,
}

impl Outbound {
    /// Creates a handler without connections.
    pub fn new(shared: Arc<Shared>) -> Self {
        Self { shared, pending: PendingConnections::default(), connections: JoinSet::new() }
    }

    /// Handles a packet from a program or from the relay.
    pub fn handle(&mut self, packet: &Segment<'_>) {
        let shared = &self.shared;
        if packet.from == RELAY {
            let ends = shared.aliases.lock().resolve(*packet.to.ip());
            if let Some(Ends { inside, outside }) = ends
                && let Some(bytes) = packet.readdressed(outside, SocketAddrV4::new(inside, packet.to.port()))
            {
                shared.send(&bytes);
            }
            return;
        }
        let inside = match shared.owner {
            Owner::Pod(_) => shared.address,
            Owner::Client(_) => *packet.from.ip(),
        };
        let alias = shared.aliases.lock().alias_for(Ends { inside, outside: packet.to });
        let alias = SocketAddrV4::new(alias, packet.from.port());
        let Some(relayed) = packet.readdressed(alias, RELAY) else { return };
        let mut pending = self.pending.lock();
        while self.connections.try_join_next().is_some() {}
        match (packet.is_syn(), pending.get(&alias)) {
            (false, _) | (true, Some(PendingConnection::Accepted(_))) => shared.send(&relayed),
            (true, None) if self.connections.len() < MAX_CONNECTIONS => {
                let Some(reset) = packet.reset() else { return };
                pending.insert(alias, PendingConnection::Dialing);
                let shared = shared.clone();
                let pending = self.pending.clone();
                let request = Request { shared, pending, from: packet.from, to: packet.to, alias, relayed, reset };
                self.connections.spawn(request.serve());
            }
            (true, None | Some(PendingConnection::Dialing)) => {}
        }
    }

    /// Handles a connection that the relay has accepted.
    pub fn accepted(&self, stream: TcpStream, alias: SocketAddrV4) {
        if let Some(PendingConnection::Accepted(waiting)) = self.pending.lock().remove(&alias) {
            // If the handshake has already timed out, sending fails, and dropping the stream closes the connection.
            drop(waiting.send(stream));
        }
    }
}

/// A connection request, with the prepared packets that accept or refuse it.
struct Request {
    shared: Arc<Shared>,
    pending: PendingConnections,
    from: SocketAddrV4,
    to: SocketAddrV4,
    alias: SocketAddrV4,
    relayed: Vec<u8>,
    reset: Vec<u8>,
}

impl Request {
    async fn serve(self) {
        let owner = &self.shared.owner;
        if self.to == NAME_SERVER
            && let Some(network) = owner.pod()
        {
            if !network.allows(Transport::Tcp, NAME_SERVER.into()) {
                return self.drop_syn();
            }
            if let Some(stream) = self.complete_handshake().await {
                // Ignore the error, because the session normally ends with an end-of-file error.
                drop(name_server::serve_tcp(stream, network).await);
            }
            return;
        }
        let Some(pod) = fastrand::choice(owner.targets(Transport::Tcp, self.to.into())) else {
            return self.send_reset();
        };
        if !owner.allows(Transport::Tcp, pod) {
            return self.drop_syn();
        }
        let dialing = owner.connect((*self.from.ip()).into(), pod);
        let Ok(Ok(outside)) = timeout(CONNECT_TIMEOUT, dialing).await else { return self.send_reset() };
        let Some(inside) = self.complete_handshake().await else { return };
        let relaying = relay(inside, outside);
        match owner.pod() {
            Some(network) => network.run_while_connected(pod.ip(), relaying).await,
            None => relaying.await,
        }
    }

    /// Ignores the request, as a firewall does. The program's kernel retransmits the SYN until it times out.
    fn drop_syn(&self) {
        self.pending.lock().remove(&self.alias);
    }

    fn send_reset(&self) {
        self.pending.lock().remove(&self.alias);
        self.shared.send(&self.reset);
    }

    /// Completes the handshake and returns the relay's end of the connection, or `None` if the program has given up.
    async fn complete_handshake(&self) -> Option<TcpStream> {
        let (waiting, accepted) = oneshot::channel();
        self.pending.lock().insert(self.alias, PendingConnection::Accepted(waiting));
        self.shared.send(&self.relayed);
        let accepted = timeout(HANDSHAKE_TIMEOUT, accepted).await;
        accepted.inspect_err(|_| drop(self.pending.lock().remove(&self.alias))).ok()?.ok()
    }
}

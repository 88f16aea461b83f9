//! Outbound connections from programs. The SYN is held until the destination accepts, so the program sees a refused
//! connection or a timeout exactly as it would in a cluster. After that, packets are rewritten and injected back into
//! the sandbox: they go to the relay and appear to come from an alias of their destination. The kernel therefore
//! handles TCP on both ends.

use std::collections::HashMap;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::packet::Packet;
use super::{Shared, carry, listening, name_server};
use crate::environment::NAME_SERVER;
use crate::keeper::netlink::Transport;
use crate::keeper::room::RELAY;

/// The maximum number of outbound connections per pod. Further connections wait.
const MOST: usize = 4_096;
/// How long Linux retries a SYN, and how long a program may take to complete the handshake once it is accepted.
const ASKING: Duration = Duration::from_secs(130);
const HANDSHAKE: Duration = Duration::from_secs(10);

/// A connection that the relay has not accepted yet.
enum Opening {
    /// The destination has not responded yet.
    Dialing,
    /// The destination has accepted. Waiting for the relay's end of the connection.
    Accepted(oneshot::Sender<TcpStream>),
}

/// The pending connections, by the source address that the relay sees.
type Openings = Arc<Mutex<HashMap<SocketAddrV4, Opening>>>;

/// The outbound connections of a sandbox.
pub struct Outbound {
    shared: Arc<Shared>,
    openings: Openings,
    connections: JoinSet<()>,
}

impl Outbound {
    /// Creates a handler without connections.
    pub fn new(shared: Arc<Shared>) -> Self {
        Self { shared, openings: Openings::default(), connections: JoinSet::new() }
    }

    /// Handles a packet from a program or from the relay.
    pub fn take(&mut self, packet: &Packet<'_>) {
        let shared = &self.shared;
        if packet.from == RELAY {
            let outside = shared.stand_ins.lock().behind(*packet.to.ip());
            let program = SocketAddrV4::new(shared.address, packet.to.port());
            return outside.into_iter().for_each(|outside| shared.send(&packet.between(outside, program)));
        }
        let stand_in = SocketAddrV4::new(shared.stand_ins.lock().of(packet.to), packet.from.port());
        let relayed = packet.between(stand_in, RELAY);
        let mut openings = self.openings.lock();
        while self.connections.try_join_next().is_some() {}
        match (packet.opens(), openings.get(&stand_in)) {
            (false, _) | (true, Some(Opening::Accepted(_))) => shared.send(&relayed),
            (true, None) if self.connections.len() < MOST => {
                openings.insert(stand_in, Opening::Dialing);
                let (shared, openings, refusal) = (shared.clone(), self.openings.clone(), packet.refusal());
                let request =
                    Request { shared, openings, from: packet.from, to: packet.to, stand_in, relayed, refusal };
                self.connections.spawn(request.serve());
            }
            (true, None | Some(Opening::Dialing)) => {}
        }
    }

    /// Handles a connection that the relay has accepted.
    pub fn accepted(&self, stream: TcpStream, stand_in: SocketAddrV4) {
        if let Some(Opening::Accepted(waiting)) = self.openings.lock().remove(&stand_in) {
            // If the handshake has timed out, the connection is closed.
            drop(waiting.send(stream));
        }
    }
}

/// A connection request, with the prepared packets that accept or refuse it.
struct Request {
    shared: Arc<Shared>,
    openings: Openings,
    from: SocketAddrV4,
    to: SocketAddrV4,
    stand_in: SocketAddrV4,
    relayed: Vec<u8>,
    refusal: Vec<u8>,
}

impl Request {
    async fn serve(self) {
        let network = &self.shared.network;
        if self.to == NAME_SERVER {
            if let Some(stream) = self.grant().await {
                // The session normally ends with an end-of-file error.
                drop(name_server::converse(stream, network).await);
            }
            return;
        }
        let Some(pod) = fastrand::choice(network.targets(Transport::Tcp, self.to.into())) else { return self.refuse() };
        let dialing = async {
            network.between(pod.ip(), async {}).await;
            network.dialer().connect(listening(Transport::Tcp, pod)?).await.ok()
        };
        let is_answered = match timeout(ASKING, dialing).await {
            Ok(Some(outside)) => match self.grant().await {
                Some(inside) => network.between(pod.ip(), carry(inside, outside)).await,
                None => return,
            },
            Ok(None) | Err(_) => {
                self.refuse();
                false
            }
        };
        if !is_answered && pod != self.to.into() {
            network.dialer().losses.note(self.from.into(), pod);
        }
    }

    fn refuse(&self) {
        self.openings.lock().remove(&self.stand_in);
        self.shared.send(&self.refusal);
    }

    /// Completes the handshake and returns the relay's end of the connection, or `None` if the program has given up.
    async fn grant(&self) -> Option<TcpStream> {
        let (waiting, accepted) = oneshot::channel();
        self.openings.lock().insert(self.stand_in, Opening::Accepted(waiting));
        self.shared.send(&self.relayed);
        let accepted = timeout(HANDSHAKE, accepted).await;
        accepted.inspect_err(|_| drop(self.openings.lock().remove(&self.stand_in))).ok()?.ok()
    }
}

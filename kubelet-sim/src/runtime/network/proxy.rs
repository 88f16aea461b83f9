//! The Service data plane, which forwards each connection to one of the Service's backends. The backend is chosen at
//! random, unless `sessionAffinity: ClientIP` fixes it for each client. As with kube-proxy, the connection fails if
//! that backend refuses it. With `--retry-backends`, the proxy tries the next backend instead.
//!
//! All nodes listen on the addresses of Services, and the kernel spreads the connections like a load balancer. A node
//! leaves that load balancer with [`Proxy::withdraw`], and leaves frozen nodes behind with [`Proxy::regroup`].

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use squall_collections::Order;
use squall_platform::net::{TcpListener, TcpStream};
use squall_platform::task::{self, JoinHandle};
use squall_proto::squall::cri::v1 as cri;
use squall_server::faults::mutants::Mutant;
use squall_server::{announcement, ports};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::backends::{rank, socket_address};
use super::dialer::Dialer;
use super::relay::relay;

const BACKLOG: u32 = 1_024;
/// A backend that does not accept within this time is skipped, if there are others to try.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The connect timeout if there is only one backend to try. Most clients give up sooner.
const SOLE_BACKEND_TIMEOUT: Duration = Duration::from_secs(30);

/// How many backends are tried for a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retries {
    /// Try only one backend, as kube-proxy does.
    None,
    /// Try the backends one after the other, until one accepts.
    EachBackend,
}

type Backends = Arc<ArcSwap<Table>>;

/// The backends of one frontend address.
#[derive(Debug, Default, PartialEq, Eq)]
struct Table {
    backends: Vec<SocketAddr>,
    client_affinity: bool,
}

impl Table {
    /// Returns the backends to try for a connection.
    fn attempts(&self, client: IpAddr, retries: Retries) -> Vec<SocketAddr> {
        let mut order =
            self.order(if announcement::is_expected_by(client) { Ipv4Addr::LOCALHOST.into() } else { client });
        if retries == Retries::None {
            order.truncate(1);
        }
        order
    }

    /// Returns the backends in the order in which to try them for a client. With affinity, each client has its own
    /// order, which is the same on every node. When a backend is added or removed, most clients keep their first choice
    /// (rendezvous hashing).
    fn order(&self, client: IpAddr) -> Vec<SocketAddr> {
        let mut order = self.backends.clone();
        if self.client_affinity {
            order.order_by_key(|backend| Reverse(rank(client, *backend)));
        } else {
            fastrand::shuffle(&mut order);
        }
        order
    }
}

/// The listeners of all services.
pub struct Proxy {
    table: Arc<cri::SetServicesRequest>,
    frontends: HashMap<SocketAddr, Frontend>,
    dialer: Dialer,
    retries: Retries,
    /// Whether the proxy leaves an address to the other nodes that listen on it.
    is_withdrawn: bool,
    /// Whether the listeners are in the kernel's second group, because a frozen node is in the first.
    is_in_second_group: bool,
}

struct Frontend {
    backends: Backends,
    /// Accepts connections until `running` is dropped, and then returns its listener.
    task: JoinHandle<TcpListener>,
    running: DropGuard,
}

impl Proxy {
    /// Creates a proxy without listeners.
    pub fn new(dialer: Dialer, retries: Retries) -> Self {
        let retries = if Mutant::OneBackend.is_on() { Retries::None } else { retries };
        Self {
            table: Arc::default(),
            frontends: HashMap::new(),
            dialer,
            retries,
            is_withdrawn: false,
            is_in_second_group: false,
        }
    }

    /// Stops listening on the addresses that other nodes serve too. As with a load balancer whose targets all fail their
    /// health checks, the last node keeps its traffic. `node` is this node's own address.
    pub async fn withdraw(&mut self, node: IpAddr) {
        self.is_withdrawn = true;
        let shared = self.take_shared(node);
        self.close(shared).await;
        self.set(self.table.clone());
    }

    /// Moves the listeners away from those of frozen nodes, which the kernel would keep assigning connections to, or back.
    pub async fn regroup(&mut self, node: IpAddr, has_frozen_nodes: bool) {
        if std::mem::replace(&mut self.is_in_second_group, has_frozen_nodes) != has_frozen_nodes {
            let shared = self.take_shared(node);
            self.set(self.table.clone());
            self.close(shared).await;
        }
    }

    fn take_shared(&mut self, node: IpAddr) -> Vec<Frontend> {
        self.frontends.extract_if(|address, _| address.ip() != node).map(|(_, frontend)| frontend).collect()
    }

    /// Closes listeners, and serves the connections in their queues.
    async fn close(&self, frontends: Vec<Frontend>) {
        let mut stopped = Vec::new();
        for Frontend { backends, task, running } in frontends {
            drop(running);
            stopped.extend(task.await.map(|listener| (listener, backends)));
        }
        for (listener, backends) in stopped {
            for client in listener.close() {
                let Ok(from) = client.peer_addr() else { continue };
                let order = backends.load().attempts(from.ip(), self.retries);
                task::spawn(forward(client, from, order, self.dialer.clone()));
            }
        }
    }

    /// Ends the effect of [`Self::withdraw`].
    pub fn rejoin(&mut self) {
        if std::mem::take(&mut self.is_withdrawn) {
            self.set(self.table.clone());
        }
    }

    /// Applies the table: listens on each address that has backends, and stops listening on all others. Returns the
    /// addresses that could not be bound as requested, with the reason. Existing connections stay open.
    pub fn set(&mut self, table: Arc<cri::SetServicesRequest>) -> Vec<cri::Unbound> {
        self.table = table;
        let mut desired: HashMap<SocketAddr, (Table, &str)> = HashMap::new();
        for port in self.table.ports.iter().filter(|port| !port.udp && port.client_nodes.is_empty()) {
            let backends: Vec<SocketAddr> = port.backends.iter().filter_map(socket_address).collect();
            for frontend in port.frontends.iter().filter_map(socket_address).filter(|_| !backends.is_empty()) {
                let table = Table { backends: backends.clone(), client_affinity: port.client_affinity };
                desired.insert(frontend, (table, &port.name));
            }
        }
        self.frontends.retain(|address, _| desired.contains_key(address));
        let mut unbound = Vec::new();
        for (address, (table, name)) in desired {
            let mut report_unbound = |reason| unbound.push(cri::Unbound { name: name.to_owned(), reason });
            match self.frontends.get(&address) {
                Some(frontend) => frontend.backends.store(Arc::new(table)),
                None if self.is_withdrawn && has_listener(address) => {}
                None => match self.listen(address) {
                    Ok((listener, problem)) => {
                        problem.into_iter().for_each(&mut report_unbound);
                        let backends: Backends = Arc::new(ArcSwap::from_pointee(table));
                        let (served, dialer, retries) = (backends.clone(), self.dialer.clone(), self.retries);
                        let stopped = CancellationToken::new();
                        let running = stopped.clone().drop_guard();
                        let task = task::spawn(async move {
                            stopped.run_until_cancelled(accept(&listener, served, dialer, retries)).await;
                            listener
                        });
                        self.frontends.insert(address, Frontend { backends, task, running });
                    }
                    Err(error) => report_unbound(format!("{address} is not served: {error}")),
                },
            }
        }
        unbound
    }

    /// Listens with `SO_REUSEPORT`, because every node listens on the addresses of every Service. Also returns a warning if
    /// the listener has a substitute port.
    fn listen(&self, address: SocketAddr) -> std::io::Result<(TcpListener, Option<String>)> {
        let socket = ports::bind_shared(address)?;
        if self.is_in_second_group
            && address.ip().is_loopback()
            && let Err(error) = socket.join_second_group()
        {
            tracing::warn!(%error, %address, "a frozen node keeps its share of the connections");
        }
        let listener = socket.listen(BACKLOG)?;
        let notice = ports::notice(address, listener.local_addr()?);
        Ok((listener, notice))
    }
}

fn has_listener(address: SocketAddr) -> bool {
    ports::bind(address).is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
}

async fn accept(listener: &TcpListener, backends: Backends, dialer: Dialer, retries: Retries) {
    // If the listener is a node port, its address belongs to a node. A partition of that node must pause the
    // connections.
    let node_link = listener.local_addr().ok().and_then(|address| (dialer.links)(address.ip()));
    loop {
        if let Ok((client, from)) = listener.accept().await {
            let order = backends.load().attempts(from.ip(), retries);
            let node_link = node_link.clone();
            let forwarding = forward(client, from, order, dialer.clone());
            task::spawn(async move {
                match node_link {
                    Some(link) => link.run_while_up(forwarding).await,
                    None => forwarding.await,
                }
            });
        }
    }
}

/// Forwards a connection to the first backend that accepts it. If none does, the client sees a reset, which is the
/// closest thing to refusing a connection that is already accepted.
async fn forward(mut client: TcpStream, from: SocketAddr, backends: Vec<SocketAddr>, dialer: Dialer) {
    let limit = if backends.len() == 1 { SOLE_BACKEND_TIMEOUT } else { CONNECT_TIMEOUT };
    let announce = async |client: &mut TcpStream, backend| {
        !announcement::is_expected_by(from.ip()) || announcement::send(client, backend).await.is_ok()
    };
    for &backend in &backends {
        // The last backend is announced first, so that the client knows it even if it refuses or hangs.
        let is_last = backends.last() == Some(&backend);
        if is_last && !announce(&mut client, backend).await {
            return;
        }
        if let Ok(Ok(server)) = tokio::time::timeout(limit, dialer.connect(None, backend)).await {
            if is_last || announce(&mut client, backend).await {
                let relaying = relay(client, server);
                match (dialer.links)(backend.ip()) {
                    Some(link) => link.run_while_up(relaying).await,
                    None => relaying.await,
                }
            }
            return;
        }
    }
    // Best effort: if this fails, the client sees a normal close instead of a reset.
    drop(client.set_zero_linger());
}

#[cfg(test)]
mod tests {
    use squall_server::Gateway;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn table(backends: &[u8]) -> Table {
        let backends = backends.iter().map(|last| SocketAddr::from(([127, 64, 64, *last], 8080)));
        Table { backends: backends.collect(), client_affinity: true }
    }

    #[test]
    fn affinity_is_stable_when_other_backends_change() {
        let before = table(&[1, 2, 3, 4]);
        let after = table(&[4, 2, 1]);
        let clients = (1..=100).map(|last| IpAddr::from([127, 0, 1, last]));
        let mut used = std::collections::BTreeSet::new();
        let mut unchanged = 0;
        for client in clients {
            let first = before.order(client)[0];
            used.insert(first);
            if after.backends.contains(&first) {
                assert_eq!(after.order(client)[0], first);
                unchanged += 1;
            }
        }
        assert_eq!(used.len(), 4, "all backends have clients");
        assert!(unchanged > 50, "only {unchanged} of 100 clients kept their backend");
    }

    /// Connects 40 times to a Service with one live and one dead backend, and returns the number of responses.
    async fn count_responses(retries: Retries) -> usize {
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let alive = TcpListener::bind(any_port).unwrap();
        let dead = TcpListener::bind(any_port).unwrap().local_addr().unwrap();
        let backends = vec![dead, alive.local_addr().unwrap()];
        let table = Arc::new(ArcSwap::from_pointee(Table { backends, client_affinity: false }));
        let frontend = TcpListener::bind(any_port).unwrap();
        let address = frontend.local_addr().unwrap();
        let dialer = Dialer::new(Gateway::default());
        task::spawn(async move { accept(&frontend, table, dialer, retries).await });
        task::spawn(async move {
            loop {
                let (mut stream, _) = alive.accept().await.unwrap();
                stream.write_all(b"hello").await.unwrap();
            }
        });
        let mut responses = 0;
        for _ in 0..40 {
            let mut response = Vec::new();
            let mut client = TcpStream::connect(address).await.unwrap();
            // A refused backend connection reaches the client as a reset.
            let result = client.read_to_end(&mut response).await;
            assert_eq!(result.is_ok(), !response.is_empty());
            responses += usize::from(!response.is_empty());
        }
        responses
    }

    #[tokio::test]
    async fn only_retry_backends_tries_another_backend() {
        let some = count_responses(Retries::None).await;
        assert!((5..36).contains(&some), "{some} of 40 connections reached the live pod");
        assert_eq!(count_responses(Retries::EachBackend).await, 40);
    }
}

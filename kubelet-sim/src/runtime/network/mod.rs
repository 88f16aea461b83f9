//! The network as seen by a container: cluster DNS names, and connections to Services and pods. No connection ever
//! leaves the cluster.
//!
//! [`proxy`] is the Service data plane. It picks a pod from `backends` and connects through the [`dialer`], and
//! `relay` copies the data. `firewall` applies NetworkPolicies to the connections that containers open.

mod backends;
pub mod dialer;
mod firewall;
pub mod proxy;
pub mod relay;
mod socket;

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::future::BoxFuture;
use squall_proto::squall::cri::v1 as cri;
use squall_server::links::{LinkStream, is_pod_link_open};
use squall_sim_shell::network::{Connection, Lookup, PodIdentity, PodNetwork};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::catalog::Image;
use crate::environment::NAME_SERVER;
use backends::{rank, socket_address};
use dialer::Dialer;
pub use socket::bind_socket;
use squall_sandbox::Transport;

/// The Service table of the cluster, shared by all nodes of a process.
pub type Services = Arc<ArcSwap<cri::SetServicesRequest>>;

/// The cluster domain and the Service subdomain.
const DOMAINS: [&str; 2] = [".cluster.local", ".svc"];

/// The top-level domains that mark a name as external. Any other suffix is taken as a namespace, as in `db.production`.
const EXTERNAL_TLDS: &[&str] = &[
    "ai", "app", "at", "au", "be", "br", "ca", "ch", "cloud", "cn", "co", "com", "cz", "de", "dev", "edu", "es", "eu",
    "fr", "gov", "in", "info", "internal", "io", "it", "jp", "kr", "lan", "local", "me", "net", "nl", "no", "nz",
    "org", "pl", "ru", "se", "sh", "tech", "tv", "uk", "us", "xyz",
];

/// The network of a pod.
#[derive(Clone)]
pub struct Network {
    services: Services,
    dialer: Dialer,
    pod: PodIdentity,
    /// The port of the container's server, if neither the image nor the container specifies a port. When a connection
    /// to another port of this pod fails, it is retried on this port.
    fallback_port: Option<u16>,
}

impl Network {
    /// Creates the network of a pod.
    pub fn new(services: Services, dialer: Dialer, pod: PodIdentity) -> Self {
        Self { services, dialer, pod, fallback_port: None }
    }

    /// Sets the port on which failed connections to this pod are retried.
    pub fn with_fallback_port(self, port: Option<u16>) -> Self {
        Self { fallback_port: port, ..self }
    }

    /// Maps an address used by a container to a cluster address, or returns `None` if it is outside the cluster.
    fn cluster_address(&self, address: IpAddr) -> Option<IpAddr> {
        let (IpAddr::V4(address), IpAddr::V4(own)) = (address, self.pod.address) else { return None };
        let is_own = address.is_loopback() || address == Ipv4Addr::UNSPECIFIED;
        if address != Ipv4Addr::LOCALHOST
            && (address.octets().get(..2) == own.octets().get(..2) || self.is_service(address.into()))
        {
            return Some(address.into());
        }
        // Inside a container, loopback and the unspecified address refer to its own pod.
        is_own.then_some(self.pod.address)
    }

    fn is_service(&self, address: IpAddr) -> bool {
        let text = address.to_string();
        let services = self.services.load();
        services.ports.iter().flat_map(|port| &port.frontends).any(|frontend| frontend.address == text)
    }

    /// Returns the address that `host` resolves to, and the address of the pod that receives the connection. If there
    /// is no such pod, returns the outcome of the connection attempt as the error.
    fn route(&self, host: &str, port: u16) -> Result<(SocketAddr, SocketAddr), Connection> {
        if matches!(host, "localhost" | "127.0.0.1")
            && let Some(pod) = self.loopback_host_ports().get(&port)
        {
            return Ok(((Ipv4Addr::LOCALHOST, port).into(), *pod));
        }
        let addresses = match self.look_up(host) {
            Lookup::Found(_, addresses) => addresses,
            Lookup::Missing => return Err(Connection::Unknown),
            Lookup::Outside => return Err(Connection::Outside),
        };
        let address = fastrand::choice(addresses).ok_or(Connection::Unknown)?;
        let address = SocketAddr::new(address, port);
        let Some(pods) = self.backends(Transport::Tcp, address) else { return Ok((address, address)) };
        let pod = fastrand::choice(pods).ok_or(Connection::Refused(address))?;
        if pod.ip().is_loopback() { Ok((address, pod)) } else { Err(Connection::Outside) }
    }

    /// Resolves an address, or a name in the pod's hosts file. Returns `None` if that needs the name server.
    fn look_up_locally(&self, host: &str) -> Option<Lookup> {
        let found = |name: &str, address| Lookup::Found(name.to_owned(), vec![address]);
        if host == "localhost" || host == self.pod.name {
            return Some(found(host, self.pod.address));
        }
        // The hosts file takes precedence, so these names resolve before the pod is ready.
        let full_name = &self.pod.fqdn;
        if full_name.split_once('.').is_some_and(|(short, _)| host == short || host == full_name) {
            return Some(found(full_name, self.pod.address));
        }
        let alias = self.pod.aliases.iter().find(|alias| alias.names.iter().any(|name| name == host));
        let address = alias.map_or(host, |alias| &alias.address).parse().ok()?;
        Some(self.cluster_address(address).map_or(Lookup::Outside, |address| found(host, address)))
    }

    /// Returns the outcome of a connection to an external host. No connection is made, but a policy can block it.
    async fn connect_outside(&self, host: &str, port: u16, limit: Duration) -> Connection {
        let address = host.parse().ok().filter(|address: &IpAddr| !address.is_loopback());
        let is_allowed = match address {
            Some(address) => self.allows(Transport::Tcp, SocketAddr::new(address, port)),
            None => self.dialer.firewall.may_leave_cluster(self.pod.address, port),
        };
        if is_allowed {
            return Connection::Outside;
        }
        tokio::time::sleep(limit).await;
        Connection::TimedOut(SocketAddr::new(address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()), port))
    }

    async fn dial(&self, pod: SocketAddr) -> io::Result<LinkStream> {
        self.dialer.firewall.wait_until_allowed(self.pod.address, pod).await;
        match (self.dialer.connect(Some(self.pod.address), pod).await, self.fallback_port) {
            (Err(_), Some(port)) if pod.ip() == self.pod.address => {
                self.dialer.connect(Some(self.pod.address), SocketAddr::new(pod.ip(), port)).await
            }
            (result, _) => result,
        }
    }

    /// Calls a dependency, given as `host` or `host:port`, and waits until one of its pods reacts. Returns `false` if
    /// the network rejects the call. The call is an empty connection, which a server of any protocol closes.
    pub async fn call(&self, dependency: &str) -> bool {
        let (host, port) = dependency.split_once(':').unwrap_or((dependency, ""));
        let Some(port) = port.parse().ok().or_else(|| self.first_port(host)) else { return true };
        let Ok((_, pod)) = self.route(host, port) else { return true };
        self.dialer.firewall.wait_until_allowed(self.pod.address, pod).await;
        match self.dialer.connect(Some(self.pod.address), pod).await {
            Ok(mut stream) => {
                // Any reaction will do, even an error.
                drop((stream.shutdown().await, stream.read_u8().await));
                true
            }
            // The simulated container of a dependency need not listen on the port of its Service.
            Err(error) => error.kind() != io::ErrorKind::ConnectionReset,
        }
    }

    /// Returns a TCP port of a Service. Of a headless Service, only the named ports are known.
    fn first_port(&self, host: &str) -> Option<u16> {
        let Lookup::Found(_, addresses) = self.look_up(host) else { return None };
        let address = addresses.first()?.to_string();
        let services = self.services.load();
        let frontends = services.ports.iter().filter(|port| !port.udp).flat_map(|port| &port.frontends);
        let named = services
            .names
            .iter()
            .filter(|name| name.addresses.contains(&address))
            .flat_map(|name| name.ports.values().copied());
        let mut ports =
            frontends.filter(|frontend| frontend.address == address).map(|frontend| frontend.port).chain(named);
        Some(ports.find_map(|port| u16::try_from(port).ok()).unwrap_or(Image::DEFAULT_PORT))
    }

    /// Returns whether an entry of the Service table applies to the pods on this pod's node.
    fn may_use(&self, port: &cri::ServicePort) -> bool {
        port.client_nodes.is_empty() || port.client_nodes.contains(&self.pod.node_address)
    }

    /// Returns the TCP host ports that other pods have at the node's `localhost`, with their backends. Only a pod with
    /// `hostNetwork` reaches them.
    pub fn loopback_host_ports(&self) -> BTreeMap<u16, SocketAddr> {
        if self.pod.host_network_node.is_none() {
            return BTreeMap::new();
        }
        let services = self.services.load();
        let of_node =
            services.ports.iter().filter(|port| !port.udp && port.client_nodes.contains(&self.pod.node_address));
        let ports = of_node.filter_map(|port| {
            let frontend = socket_address(port.frontends.first()?)?;
            let backend = socket_address(port.backends.first()?)?;
            (frontend.ip() == Ipv4Addr::LOCALHOST && backend.ip() != self.pod.address)
                .then_some((frontend.port(), backend))
        });
        ports.collect()
    }

    /// Returns the backends of a Service port, or `None` if the address does not belong to a Service.
    fn backends(&self, transport: Transport, address: SocketAddr) -> Option<Vec<SocketAddr>> {
        let text = address.ip().to_string();
        let services = self.services.load();
        let is_here = |at: &cri::Endpoint| at.address == text;
        let mut of_service = services.ports.iter().filter(|port| port.frontends.iter().any(is_here)).peekable();
        of_service.peek()?;
        let is_port = |at: &cri::Endpoint| is_here(at) && at.port == u32::from(address.port());
        let is_match =
            |port: &&cri::ServicePort| port.udp == (transport == Transport::Udp) && port.frontends.iter().any(is_port);
        let Some(port) = of_service.filter(is_match).find(|port| self.may_use(port)) else { return Some(Vec::new()) };
        let pods = port.backends.iter().filter_map(socket_address);
        if port.client_affinity {
            return Some(pods.max_by_key(|pod| rank(self.pod.address, *pod)).into_iter().collect());
        }
        Some(pods.collect())
    }
}

/// The operations for the network proxy of a sandbox, which carries the traffic of real programs.
impl Network {
    /// Returns the dialer for connections to pods.
    pub const fn dialer(&self) -> &Dialer {
        &self.dialer
    }

    /// Returns whether NetworkPolicies allow this pod to reach one of its [`Self::targets`], or the name server.
    pub fn allows(&self, transport: Transport, target: SocketAddr) -> bool {
        self.dialer.firewall.allows(self.pod.address, transport, target)
    }

    /// Returns the address of the pod's node, if the pod has `hostNetwork`.
    pub fn host_network_address(&self) -> Option<Ipv4Addr> {
        self.pod.host_network_node.as_ref().and_then(|_| self.pod.node_address.parse().ok())
    }

    /// Returns the current Service table.
    pub fn table(&self) -> Arc<cri::SetServicesRequest> {
        self.services.load_full()
    }

    /// Returns the possible destinations of a connection or datagram: the backends of a Service, or the address itself
    /// if it is in the cluster.
    pub fn targets(&self, transport: Transport, address: SocketAddr) -> Vec<SocketAddr> {
        let is_in_node_network =
            |at: &SocketAddr| matches!(at, SocketAddr::V4(at) if self.is_in_node_network(*at.ip()));
        let Some(mut pods) = self.backends(transport, address) else {
            return Some(address).filter(is_in_node_network).into_iter().collect();
        };
        // Also keep backends in the Service's own /16. API servers have their addresses there, even if the nodes use a
        // separate network.
        pods.retain(|pod| is_in_node_network(pod) || share_prefix(pod.ip(), address.ip(), 16));
        pods
    }

    /// Returns whether an address is in the network of nodes and pods. That network is a /16, or a /11 in clusters with
    /// very many nodes.
    pub fn is_in_node_network(&self, address: Ipv4Addr) -> bool {
        let is_wide = matches!(address.octets(), [127, 128..=255, _, _]);
        share_prefix(address.into(), self.pod.address, if is_wide { 11 } else { 16 })
    }

    /// Runs `work`, pausing it whenever this pod's node or the node that owns `other` is partitioned.
    pub async fn run_while_connected<T>(&self, other: IpAddr, work: impl Future<Output = T>) -> T {
        match [self.pod.address, other].map(&*self.dialer.links) {
            [Some(own), Some(theirs)] => own.run_while_up(theirs.run_while_up(work)).await,
            [Some(link), None] | [None, Some(link)] => link.run_while_up(work).await,
            [None, None] => work.await,
        }
    }

    /// Returns whether a fault separates this pod from `other`.
    pub fn is_cut_from(&self, other: IpAddr) -> bool {
        [self.pod.address, other].into_iter().filter_map(&*self.dialer.links).any(|link| link.is_cut())
            || !is_pod_link_open(self.pod.address, other)
    }
}

impl PodNetwork for Network {
    fn pod(&self) -> &PodIdentity {
        &self.pod
    }

    fn look_up(&self, host: &str) -> Lookup {
        let host = normalize(host);
        self.look_up_locally(&host)
            .unwrap_or_else(|| resolve_name(&self.services.load().names, &self.pod.namespace, &host))
    }

    fn is_lookup_blocked(&self, host: &str) -> bool {
        !self.allows(Transport::Udp, NAME_SERVER.into()) && self.look_up_locally(&normalize(host)).is_none()
    }

    fn name_of(&self, address: &str) -> Option<String> {
        let services = self.services.load();
        let entry = services.names.iter().find(|entry| entry.addresses.iter().any(|known| known == address))?;
        Some(format!("{}.svc{}", entry.name, DOMAINS[0]))
    }

    fn has_endpoints(&self, address: IpAddr) -> Option<bool> {
        let text = address.to_string();
        let services = self.services.load();
        let mut ports = services.ports.iter().filter(|port| port.frontends.iter().any(|at| at.address == text));
        let first = ports.next()?;
        Some(!first.backends.is_empty() || ports.any(|port| !port.backends.is_empty()))
    }

    fn destinations(&self, host: &str, port: u16) -> Vec<SocketAddr> {
        let Lookup::Found(_, addresses) = self.look_up(host) else { return Vec::new() };
        addresses.into_iter().flat_map(|address| self.targets(Transport::Tcp, SocketAddr::new(address, port))).collect()
    }

    fn connect<'a>(&'a self, host: &'a str, port: u16, limit: Duration) -> BoxFuture<'a, Connection> {
        Box::pin(async move {
            if self.is_lookup_blocked(host) {
                return Connection::Unknown;
            }
            let (address, pod) = match self.route(host, port) {
                Ok(route) => route,
                Err(Connection::Outside) => return self.connect_outside(host, port, limit).await,
                Err(end) => return end,
            };
            match tokio::time::timeout(limit, self.dial(pod)).await {
                Ok(Ok(stream)) => Connection::Open(stream, address),
                Ok(Err(_)) => Connection::Refused(address),
                Err(_) => Connection::TimedOut(address),
            }
        })
    }
}

/// Removes the differences between spellings of a host name.
fn normalize(host: &str) -> String {
    host.trim_end_matches('.').to_ascii_lowercase()
}

/// Returns whether two addresses have the same first `bits` bits.
fn share_prefix(one: IpAddr, other: IpAddr, bits: u32) -> bool {
    matches!((one, other), (IpAddr::V4(one), IpAddr::V4(other)) if (one.to_bits() ^ other.to_bits()).leading_zeros() >= bits)
}

/// Resolves a name as a pod's resolver does: first in the pod's namespace, then as a qualified name.
fn resolve_name(names: &[cri::HostName], namespace: &str, host: &str) -> Lookup {
    let is_fully_qualified = host.ends_with(DOMAINS[0]);
    let short = DOMAINS.iter().fold(host, |name, domain| name.strip_suffix(domain).unwrap_or(name));
    let is_service = short != host;
    let entry = |name: &str| names.iter().find(|entry| entry.name == name);
    let in_namespace = if is_service { None } else { entry(&format!("{short}.{namespace}")) };
    let found = in_namespace.or_else(|| entry(short));
    match found {
        Some(entry) => {
            let addresses: Vec<IpAddr> = entry.addresses.iter().filter_map(|text| text.parse().ok()).collect();
            match (addresses.is_empty(), entry.addresses.is_empty()) {
                (false, _) => Lookup::Found(format!("{}.svc{}", entry.name, DOMAINS[0]), addresses),
                // A headless Service without endpoints.
                (true, true) => Lookup::Missing,
                // An `ExternalName` Service.
                (true, false) => Lookup::Outside,
            }
        }
        None if is_fully_qualified || is_service => Lookup::Missing,
        None => match host.rsplit_once('.') {
            Some((_, last)) if EXTERNAL_TLDS.contains(&last) => Lookup::Outside,
            _ => Lookup::Missing,
        },
    }
}

#[cfg(test)]
impl Network {
    /// Creates the network of a pod `p` in an otherwise empty cluster. The name `elsewhere` refers to an external host.
    pub fn for_test() -> Self {
        let elsewhere = cri::HostName {
            name: "elsewhere.default".to_owned(),
            addresses: vec!["elsewhere.invalid".to_owned()],
            ..Default::default()
        };
        let table = cri::SetServicesRequest { names: vec![elsewhere], ..Default::default() };
        let dialer = Dialer::new(squall_server::Gateway::default());
        let address = Ipv4Addr::new(127, 99, 0, 2).into();
        let namespace = "default".to_owned();
        let name = "p".to_owned();
        let pod = PodIdentity {
            namespace,
            name,
            address,
            fqdn: String::new(),
            aliases: Vec::new(),
            node_address: "127.99.0.1".to_owned(),
            host_network_node: None,
        };
        Self::new(Arc::new(ArcSwap::from_pointee(table)), dialer, pod)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_file_has_fqdn_and_aliases() {
        let mut network = Network::for_test();
        let full_name = "db-0.db.default.svc.cluster.local";
        assert_eq!(network.look_up(full_name), Lookup::Missing);
        let alias = |address: &str, name: &str| cri::HostAlias { address: address.into(), names: vec![name.into()] };
        network.pod.fqdn = full_name.to_owned();
        network.pod.aliases = vec![alias("127.0.0.1", "me"), alias("192.0.2.1", "far")];
        let own = |name: &str| Lookup::Found(name.to_owned(), vec![network.pod.address]);
        for (host, found) in
            [(full_name, own(full_name)), ("db-0", own(full_name)), ("me", own("me")), ("far", Lookup::Outside)]
        {
            assert_eq!(network.look_up(host), found, "{host}");
        }
        let end = format!("{full_name}\tdb-0\n\n# Entries added by HostAliases.\n127.0.0.1\tme\n192.0.2.1\tfar\n");
        assert!(network.pod.hosts_file("db-0").ends_with(&end));
    }

    fn names() -> Vec<cri::HostName> {
        let name = |name: &str, addresses: &[&str]| cri::HostName {
            name: name.to_owned(),
            addresses: addresses.iter().map(|address| (*address).to_owned()).collect(),
            ..Default::default()
        };
        vec![
            name("db.shop", &["127.80.0.1"]),
            name("db.other", &["127.80.0.2"]),
            name("peers.shop", &[]),
            name("db-0.db.shop", &["127.80.64.2"]),
            name("elsewhere.shop", &["db.example.com"]),
        ]
    }

    #[test]
    fn lookup_searches_own_namespace_first() {
        let found = |host: &str| match resolve_name(&names(), "shop", host) {
            Lookup::Found(name, addresses) => format!("{name} {}", addresses[0]),
            other => format!("{other:?}"),
        };
        for (host, expected) in [
            ("db", "db.shop.svc.cluster.local 127.80.0.1"),
            ("db.shop", "db.shop.svc.cluster.local 127.80.0.1"),
            ("db.other", "db.other.svc.cluster.local 127.80.0.2"),
            ("db.other.svc", "db.other.svc.cluster.local 127.80.0.2"),
            ("db.other.svc.cluster.local", "db.other.svc.cluster.local 127.80.0.2"),
            ("db-0.db", "db-0.db.shop.svc.cluster.local 127.80.64.2"),
            ("peers", "Missing"),
            ("dbb", "Missing"),
            ("db.production", "Missing"),
            ("github.com", "Outside"),
            ("elsewhere", "Outside"),
            ("db.svc.cluster.local", "Missing"),
            ("", "Missing"),
        ] {
            assert_eq!(found(host), expected, "{host}");
        }
    }

    #[test]
    fn client_affinity_selects_one_backend() {
        let endpoint = |last: u32| cri::Endpoint { address: format!("127.80.0.{last}"), port: 80 };
        let network = Network::for_test();
        let address = "127.80.0.1:80".parse().unwrap();
        let counts = [false, true].map(|client_affinity| {
            let frontends = vec![endpoint(1)];
            let backends = (2..9).map(endpoint).collect();
            let port = cri::ServicePort { frontends, backends, client_affinity, ..Default::default() };
            network.services.store(Arc::new(cri::SetServicesRequest { ports: vec![port], names: names() }));
            network.backends(Transport::Tcp, address).unwrap().len()
        });
        assert_eq!(counts, [7, 1]);
    }

    #[tokio::test]
    async fn service_connection_is_refused_without_endpoints() {
        let listener = squall_platform::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let pod = listener.local_addr().unwrap();
        let endpoint = |at: SocketAddr| cri::Endpoint { address: at.ip().to_string(), port: at.port().into() };
        let service: SocketAddr = "127.80.0.1:5432".parse().unwrap();
        let port = |backends| cri::ServicePort { frontends: vec![endpoint(service)], backends, ..Default::default() };
        let network = Network::for_test();
        let set = |backends| {
            let table = cri::SetServicesRequest { ports: vec![port(backends)], names: names() };
            network.services.store(Arc::new(table));
        };
        let connect = async |host, port| network.connect(host, port, Duration::from_secs(30)).await;
        set(Vec::new());
        let up = || ["db.shop", "db.shop:5432", "nobody", "example.com"].map(|service| network.is_up(service));
        assert_eq!(up(), [false, false, false, true]);
        assert!(matches!(connect("db.shop", 5432).await, Connection::Refused(at) if at == service));
        set(vec![endpoint(pod)]);
        assert_eq!(up(), [true, true, false, true]);
        assert!(matches!(connect("db.shop", 5432).await, Connection::Open(_, at) if at == service));
        assert!(matches!(connect("db.shop", 5433).await, Connection::Refused(_)), "the service has no such port");
        assert!(matches!(connect("nobody", 5432).await, Connection::Unknown));
        assert_eq!(network.name_of("127.80.0.2").as_deref(), Some("db.other.svc.cluster.local"));
        // External addresses are never connected to.
        assert!(matches!(network.route("192.0.2.1", 80), Err(Connection::Outside)));
        set(vec![endpoint("192.0.2.1:5432".parse().unwrap())]);
        assert!(matches!(network.route("db.shop", 5432), Err(Connection::Outside)));
    }

    #[test]
    fn loopback_host_port_is_reached_only_from_the_network_of_its_node() {
        let at = |address: &str| vec![cri::Endpoint { address: address.to_owned(), port: 81 }];
        for (node, host_network_node, expected) in [
            ("127.99.0.1", Some("n"), "127.99.0.7:81"),
            ("127.99.0.1", None, "127.99.0.2:81"),
            ("127.99.1.1", Some("n"), "127.99.0.2:81"),
        ] {
            let mut network = Network::for_test();
            network.pod.host_network_node = host_network_node.map(str::to_owned);
            let client_nodes = vec![node.to_owned()];
            let port = cri::ServicePort {
                frontends: at("127.0.0.1"),
                backends: at("127.99.0.7"),
                client_nodes,
                ..Default::default()
            };
            let ports = vec![port.clone(), cri::ServicePort { client_nodes: Vec::new(), ..port }];
            network.services.store(Arc::new(cri::SetServicesRequest { ports, names: Vec::new() }));
            assert_eq!(network.route("127.0.0.1", 81).unwrap().1.to_string(), expected);
        }
    }
}

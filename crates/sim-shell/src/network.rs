//! The network that simulated commands use. The container runtime implements it.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::BoxFuture;
use squall_proto::squall::cri::v1 as cri;
use squall_server::links::LinkStream;

/// The network of a pod: name resolution and TCP connections inside the cluster.
pub trait PodNetwork: Send + Sync {
    /// Returns the pod that this network belongs to.
    fn pod(&self) -> &PodIdentity;

    /// Resolves a host name or an address.
    fn look_up(&self, host: &str) -> Lookup;

    /// Returns whether resolving the host needs the name server, and a NetworkPolicy blocks that server.
    /// [`Self::look_up`] ignores policies.
    fn is_lookup_blocked(&self, host: &str) -> bool;

    /// Returns the fully qualified name of the Service or pod that has this address.
    fn name_of(&self, address: &str) -> Option<String>;

    /// Returns whether the Service with this address has endpoints, or `None` if no Service has the address.
    fn has_endpoints(&self, address: IpAddr) -> Option<bool>;

    /// Returns the pods among which a connection to a port of a host chooses.
    fn destinations(&self, host: &str, port: u16) -> Vec<SocketAddr>;

    /// Connects to a port of a host, and gives up after `timeout`.
    fn connect<'a>(&'a self, host: &'a str, port: u16, timeout: Duration) -> BoxFuture<'a, Connection>;

    /// Returns whether a dependency, given as `host` or `host:port`, is available. Hosts outside the cluster are
    /// assumed to be available.
    fn is_up(&self, service: &str) -> bool {
        let host = service.split_once(':').map_or(service, |(host, _)| host);
        match self.look_up(host) {
            Lookup::Found(_, addresses) => addresses.iter().any(|address| self.has_endpoints(*address) != Some(false)),
            Lookup::Missing => false,
            Lookup::Outside => true,
        }
    }
}

/// The network identity of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodIdentity {
    /// The namespace of the pod.
    pub namespace: String,
    /// The name of the pod, which is also its host name.
    pub name: String,
    /// The pod IP.
    pub address: IpAddr,
    /// The fully qualified host name, or empty if the pod has no subdomain.
    pub fqdn: String,
    /// The entries that the pod adds to its hosts file.
    pub aliases: Vec<cri::HostAlias>,
    /// The address of the pod's node.
    pub node_address: String,
    /// The name of the pod's node, if the pod has `hostNetwork`.
    pub host_network_node: Option<String>,
}

impl PodIdentity {
    /// Creates the pod's identity from a start request. Moves the host name and the host aliases out of `request`.
    pub fn from_request(request: &mut cri::StartContainerRequest, address: IpAddr) -> Self {
        Self {
            namespace: request.pod_namespace.clone(),
            name: request.pod_name.clone(),
            address,
            fqdn: std::mem::take(&mut request.whole_host_name),
            aliases: std::mem::take(&mut request.host_aliases),
            node_address: request.node_ip.clone(),
            host_network_node: Some(request.host_network_node.clone()).filter(|name| !name.is_empty()),
        }
    }

    /// Returns the hosts file of a container with the given host name (Kubernetes: `managedHostsFileContent`).
    pub fn hosts_file(&self, host: &str) -> String {
        let own = match self.fqdn.split_once('.') {
            Some((short, _)) => format!("{}\t{short}", self.fqdn),
            None => host.to_owned(),
        };
        let entry = |alias: &cri::HostAlias| format!("{}\t{}\n", alias.address, alias.names.join("\t"));
        let added: String = self.aliases.iter().map(entry).collect();
        let heading = if added.is_empty() { "" } else { "\n# Entries added by HostAliases.\n" };
        if let Some(node) = &self.host_network_node {
            let of_node = node_hosts_file(node, &self.node_address);
            return format!("# Kubernetes-managed hosts file (host network).\n{of_node}{heading}{added}");
        }
        format!("# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n{}\t{own}\n{heading}{added}", self.address)
    }
}

/// Returns the hosts file of a node.
pub fn node_hosts_file(name: &str, address: &str) -> String {
    format!("127.0.0.1\tlocalhost\n{address}\t{name}\n")
}

/// The result of a name lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup {
    /// A Service or a pod, with its fully qualified name and its addresses.
    Found(String, Vec<IpAddr>),
    /// Nothing in the cluster has this name.
    Missing,
    /// The name is outside the cluster.
    Outside,
}

/// The result of a connection attempt.
#[derive(Debug)]
pub enum Connection {
    /// The connection was established.
    Open(LinkStream, SocketAddr),
    /// The connection was refused.
    Refused(SocketAddr),
    /// The attempt timed out.
    TimedOut(SocketAddr),
    /// The name could not be resolved.
    Unknown,
    /// The destination is outside the cluster.
    Outside,
}
